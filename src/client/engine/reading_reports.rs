//! Tells the rule for sharing dialogs that a consumer still reads its queue. That takes back a clean-up by hand, and records a
//! queue that a deployment has created again.

use std::sync::Mutex;
use std::time::Duration;

use super::lock;
use super::shared::Engine;
use crate::client::connect::SessionPool;
use crate::client::runtime::Instant;
use crate::client::statements::consuming;

/// The shortest time between two reports of a consumer.
const INTERVAL: Duration = Duration::from_secs(10);

/// When the next report is due. `None` means after the next batch.
#[derive(Debug, Default)]
pub(super) struct ReadingReports(Mutex<Option<Instant>>);

impl ReadingReports {
    /// For a consumer whose start has found that no target waits for a report.
    pub(super) fn skip_first(&self, now: Instant) {
        *lock(&self.0) = Some(now + INTERVAL);
    }

    /// Whether the caller is to report now.
    fn take_turn(&self, now: Instant) -> bool {
        let mut due = lock(&self.0);
        let is_due = due.is_none_or(|due| due <= now);
        if is_due {
            *due = Some(now + INTERVAL);
        }
        is_due
    }
}

impl Engine {
    /// Call it after handling messages. The reader may hold its next batch, so this never waits for a pooled connection. If it
    /// fails, the target only stays separate for longer.
    pub(super) async fn report_reading(&self, sessions: &SessionPool) {
        let may_report = self.settings.records_services && sessions.free_connections() > 0;
        if !(may_report && self.reading_reports.take_turn(Instant::now())) {
            return;
        }

        let statement = consuming::note_reading(&self.settings.queue);
        let reported = Box::pin(async { sessions.get().await?.execute(&statement).await }).await;
        if let Err(error) = reported {
            tracing::debug!(queue = &*self.queue, %error, "the record of this queue could not be renewed");
        }
    }
}
