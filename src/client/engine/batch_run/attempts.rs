//! Tracks how often the messages of a batch have failed, in this process and in others. The replicas of a consumer
//! share their counts in `ssbroker.attempts`. With `with_ledger`, `ledger.rs` counts each attempt there before the
//! handler runs.

use std::time::Duration;

use super::super::failure::{FailedAttempt, FailureKind};
use super::BatchRun;
use super::admit::is_from_queue;
use crate::client::error::Result;
use crate::client::receive::Batch;
use crate::client::runtime::Instant;
use crate::client::statements::{self, Selection};
use crate::client::values::{DeadLetterCause, Message, Results};

/// How long another replica may take to count a rollback: at least this time, and at least this many round trips.
const COUNTING_TIME: Duration = Duration::from_millis(100);
const COUNTING_ROUND_TRIPS: u32 = 8;
pub(super) const LONGEST_COUNTING_TIME: Duration = Duration::from_secs(2);

impl BatchRun<'_> {
    /// Reads the attempts of other replicas if the first message may have failed before. Returns whether there were new
    /// ones.
    ///
    /// After a rollback, the next idle replica receives the message before the attempt has been counted. So a replica
    /// that sees signs of a recent rollback holds the message briefly and then reads the attempts again. Otherwise the
    /// message would pass from replica to replica until the fifth rollback disables the queue.
    pub(super) async fn learn_attempts(&mut self, batch: &mut Batch) -> Result<bool> {
        let engine = self.engine;
        let first = &self.messages[0];
        let known = engine.state().failed.get(first.key()).cloned();
        if !is_from_queue(self.selection) {
            // Another replica has moved the message to this table, so this process's record from the queue is out of
            // date.
            if known.is_some_and(|tries| tries.was_in_queue) {
                engine.state().failed.forget(first.key());
            }
            return Ok(false);
        }
        if !engine.reads_attempts() || !(known.is_some() || self.earlier.has_recent_failures) {
            return Ok(false);
        }
        let begun = Instant::now();
        let mut has_learned = self.read_attempts_on(batch, first).await?;
        if has_learned || known.is_some_and(|tries| tries.was_rolled_back && tries.verdict.is_none()) {
            tokio::time::sleep(counting_time(begun.elapsed())).await;
            has_learned |= self.read_attempts_on(batch, first).await?;
        }
        Ok(has_learned)
    }

    /// Defers the first message if other replicas have left it only its last attempt, and that is not due yet.
    pub(super) async fn defers_last_attempt(&mut self, batch: &mut Batch) -> Result<bool> {
        let engine = self.engine;
        let rule = &engine.settings.retries;
        let first = &self.messages[0];
        let was_rolled_back =
            engine.state().failed.get(first.key()).is_some_and(|tries| tries.was_rolled_back);
        if !rule.delays_last_attempt || !self.shares_delay() || (was_rolled_back && self.can_disable_queue())
        {
            return Ok(false);
        }

        let counted = Counted::read(&batch.run(statements::read_attempts(first)).await?)?;
        let wait = engine.state().wait_left(first.key(), counted.elapsed, Instant::now());
        let must_wait = rule.awaits_last_attempt(counted.attempts) && !wait.is_zero();
        if must_wait {
            engine.state().note_wait(first.key());
            engine.defer(first, wait);
        }
        Ok(must_wait)
    }

    /// Returns whether the table has more attempts for a message of this conversation than this process knew of.
    async fn read_attempts_on(&mut self, batch: &mut Batch, message: &Message) -> Result<bool> {
        let rows = batch.run(statements::attempts_on(message.conversation)).await?.into_rows();
        let failed = &mut self.engine.state().failed;
        let mut has_learned = false;
        for row in rows {
            let key = (message.conversation, row.get("message_sequence_number")?);
            if !self.messages.iter().any(|received| received.key() == key) {
                continue;
            }
            let tries = failed.entry(key);
            let attempts = row.get::<i32>("attempts")?.unsigned_abs();
            has_learned |= attempts > tries.attempts;
            tries.attempts = tries.attempts.max(attempts);
            tries.was_in_queue = true;
            if attempts >= self.engine.settings.retries.max_attempts() && tries.verdict.is_none() {
                let reason: Option<String> = row.get("last_reason")?;
                tries.verdict = reason.map(|reason| (DeadLetterCause::Interrupted, reason));
            }
        }
        Ok(has_learned)
    }

    /// The number of this attempt, or the failure to report for a message that has used all its attempts.
    pub(super) fn next_attempt(&self, message: &Message) -> Result<u32, FailedAttempt> {
        let tries = self.engine.state().failed.get(message.key()).cloned().unwrap_or_default();
        let attempts = tries.attempts.max(self.consumer.recorded_failures(message));
        match tries.verdict {
            Some((cause, reason)) => Err(FailedAttempt::new(FailureKind::Exhausted(cause), reason)),
            None if attempts >= self.engine.settings.retries.max_attempts() => {
                Err(FailedAttempt::interrupted(None))
            }
            None => Ok(self.attempts_in_row().saturating_add(attempts).saturating_add(tries.uncounted) + 1),
        }
    }

    /// The earlier attempts that are stored in the message's table row. Claiming a work item has already counted the
    /// current attempt, so that is subtracted.
    pub(super) fn attempts_in_row(&self) -> u32 {
        self.earlier.attempts.saturating_sub(u32::from(self.is_work_item()))
    }

    /// Whether the message's own row holds its attempts, rather than memory and `ssbroker.attempts`.
    pub(super) fn has_own_row(&self) -> bool {
        matches!(self.selection, Selection::DueRetries | Selection::LeftJobs | Selection::WorkItem { .. })
    }

    pub(super) fn counts_in_table(&self) -> bool {
        self.engine.counts_in_table() && !self.has_own_row()
    }

    /// Whether the replicas need `ssbroker.attempts` to agree on the delay after an attempt. A row of any other table
    /// has a due time.
    pub(super) fn shares_delay(&self) -> bool {
        let rule = &self.engine.settings.retries;
        (rule.delay.waits_in_queue() || rule.delays_last_attempt)
            && is_from_queue(self.selection)
            && self.counts_in_table()
    }
}

/// How long to wait for another replica to count a rollback.
pub(super) fn counting_time(round_trip: Duration) -> Duration {
    (round_trip * COUNTING_ROUND_TRIPS).clamp(COUNTING_TIME, LONGEST_COUNTING_TIME)
}

/// The row of `ssbroker.attempts` for one message.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Counted {
    pub(super) attempts: u32,
    /// The time since the last attempt, by the server's clock.
    pub(super) elapsed: Duration,
}

impl Counted {
    pub(super) fn read(results: &Results) -> Result<Self> {
        let Some(row) = results.first_row() else { return Ok(Self::default()) };
        Ok(Self {
            attempts: u32::try_from(row.get::<i32>("attempts")?).unwrap_or(0),
            elapsed: Duration::from_millis(u64::try_from(row.get::<i64>("elapsed")?).unwrap_or(0)),
        })
    }
}
