//! Removes rows of the library's tables that are no longer needed, a bounded number at a time.
//!
//! A row of `ssbroker.attempts` outlives its message if another process handled the message without knowing of earlier
//! attempts.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::runtime::Instant;
use crate::client::statements;
use crate::client::values::QueueName;

/// How long a row of `ssbroker.attempts` is kept. A message that waits longer starts counting its attempts again.
const KEEP: Duration = Duration::from_secs(7 * 24 * 3600);
/// Rows removed in one statement.
const AT_ONCE: u32 = 1000;
/// The time limit for one round of pruning.
const BUDGET: Duration = Duration::from_secs(2);
/// The interval between rounds.
const EVERY: Duration = Duration::from_secs(3600);

/// Which rows are removed when they are old.
pub(super) enum OldRows {
    /// The attempts, of all queues.
    Attempts,
    /// The handled messages of a queue, and how long they are kept.
    Handled(QueueName, Duration),
}

/// Prunes immediately and then every hour until `stop`. A failure is only logged.
pub(super) async fn remove_old_rows(sessions: SessionPool, rows: OldRows, stop: CancellationToken) {
    loop {
        if let Err(error) = rows.prune(&sessions).await {
            tracing::debug!(%error, "old rows were not removed");
        }
        tokio::select! {
            biased;
            () = stop.cancelled() => return,
            () = tokio::time::sleep(EVERY) => {}
        }
    }
}

impl OldRows {
    async fn prune(&self, sessions: &SessionPool) -> Result<()> {
        let begun = Instant::now();
        while begun.elapsed() < BUDGET {
            if self.prune_some(sessions).await? < u64::from(AT_ONCE) {
                return Ok(());
            }
        }
        Ok(())
    }

    async fn prune_some(&self, sessions: &SessionPool) -> Result<u64> {
        match self {
            Self::Handled(queue, age) => super::forget_handled(sessions, queue, *age, AT_ONCE).await,
            Self::Attempts => {
                let mut session = sessions.get().await?;
                let results = session.execute(&statements::prune_attempts(AT_ONCE, KEEP)).await?;
                Ok(results.row_counts().iter().sum())
            }
        }
    }
}
