//! Waits for an empty job queue to get a message. This is the only regular request of an idle queue: a wait that
//! finds nothing also reports the next due row, and runs the periodic checks that are due.

use std::time::Duration;

use super::super::shared::Engine;
use super::answer::{flag, read_schema, span};
use super::board::HORIZON;
use super::exchanges::note_schema;
use super::lease::Leases;
use super::maintenance::{NextReport, REPORT_INTERVAL};
use crate::client::connect::JobSessions;
use crate::client::error::Result;
use crate::client::runtime::{Instant, random_fraction};
use crate::client::statements::jobs::{self, JobSchema};
use crate::client::values::{Backoff, Row};

/// The table was last checked at most a second before a wait begins. So a row that another process has changed is found
/// within five seconds.
pub(super) const WAIT: Duration = Duration::from_secs(4);
/// The wait after a message is shorter, because other replicas may soon release the jobs that they have prefetched.
const FIRST_WAIT: Duration = Duration::from_secs(2);
/// The most rows of history that a wait removes, because the queue is not watched meanwhile.
const MAX_REMOVED: i32 = 100;

pub(super) struct Watcher<'a> {
    pub(super) engine: &'a Engine,
    pub(super) leases: &'a Leases,
    pub(super) shared: &'a JobSessions,
    pub(super) next_report: &'a NextReport,
}

impl Watcher<'_> {
    /// Notifies the board when the queue has a message. After an error it does so too, and the next take reports the
    /// cause. This never returns.
    pub(super) async fn run(self) {
        let leases = self.leases;
        let mut is_idle = false;
        let mut failures = 0;
        loop {
            let answered = leases.answered.notified();
            if !leases.board().awaits_messages() {
                answered.await;
                continue;
            }

            self.shared.open_reserve().await;
            let waited = self.wait(is_idle).await;
            is_idle = matches!(waited, Ok(false));
            failures = if waited.is_ok() { 0 } else { failures + 1 };
            if let Err(error) = waited {
                tracing::debug!(queue = &*self.engine.queue, %error, "waiting for messages failed and is repeated");
                leases.change(|board| board.note_failed_wait(error, Instant::now()));
                tokio::time::sleep(Backoff::reconnect().delay(failures, random_fraction())).await;
            }
        }
    }

    /// Returns whether the queue has a message. Unless it `is_idle`, one is likely to come, so the request has no
    /// checks. A check that fails or does not run stays due, and `maintenance.rs` then does it and logs its error.
    async fn wait(&self, is_idle: bool) -> Result<bool> {
        let engine = self.engine;
        let queue = &engine.settings.queue;
        let schema = self.leases.board().schema;
        let wait = if is_idle { WAIT } else { FIRST_WAIT };
        let end = Instant::now() + wait;

        let mut checks = Vec::new();
        // The end of the next wait would be too late for it.
        if is_idle && engine.is_table_check_due_by(end + WAIT) {
            checks.push(engine.table_check());
        }
        let may_report = is_idle && schema >= JobSchema::Settings;
        let mut next_report = self.next_report.try_lock().ok().filter(|due| may_report && **due <= end);
        if next_report.is_some() {
            checks.push(jobs::note_consumer(queue, schema, MAX_REMOVED));
        }

        let statement = jobs::wait_for_messages(queue, schema, wait, HORIZON, checks);
        let mut is_ready = false;
        for row in self.shared.execute(&statement).await?.into_rows() {
            match row.columns().first().map(String::as_str) {
                Some("is_ready") => is_ready = self.note_outcome(&row)?,
                Some("retry") => engine.note_early_table_check(&row)?,
                Some("removed") if row.get::<i32>("removed")? < MAX_REMOVED => {
                    if let Some(due) = next_report.as_deref_mut() {
                        *due = Instant::now() + REPORT_INTERVAL;
                    }
                }
                _ => {}
            }
        }
        Ok(is_ready)
    }

    /// Returns whether the queue has a message.
    fn note_outcome(&self, row: &Row) -> Result<bool> {
        // The first take after an upgrade must already obey a pause.
        if let Some(schema) = read_schema(row)? {
            note_schema(self.engine, self.leases, schema);
            self.leases.answered.notify_waiters();
        }

        let is_ready = flag(row, "is_ready")?;
        let next_row = span(row, "wait")?;
        if is_ready {
            self.leases.change(|board| board.expect_messages(Instant::now()));
        } else {
            self.leases.change(|board| board.note_empty_wait(next_row, Instant::now()));
        }
        Ok(is_ready)
    }
}
