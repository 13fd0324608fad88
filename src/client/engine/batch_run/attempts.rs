//! Tracks how often the messages of a batch have failed, in this process and in others. The replicas of a consumer
//! share their counts in `ssbroker.attempts`. With `with_ledger`, `ledger.rs` counts each attempt there before the
//! handler runs.

use std::time::Duration;

use super::super::failure::{Counted, FailedAttempt};
use super::super::location::Location;
use super::BatchRun;
use crate::client::error::Result;
use crate::client::receive::Batch;
use crate::client::runtime::Instant;
use crate::client::statements;
use crate::client::values::Message;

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
        let key = first.key();
        if self.location != Location::Queue {
            engine.state().failures.found_in_table(key);
            return Ok(false);
        }

        let (is_suspect, is_retry_after_rollback) = {
            let failures = &engine.state().failures;
            (failures.is_suspect(key), failures.was_rolled_back(key) && !failures.has_verdict(key))
        };
        if !engine.reads_attempts() || !(is_suspect || self.earlier.has_recent_failures) {
            return Ok(false);
        }

        let begun = Instant::now();
        let mut has_learned = self.read_attempts_on(batch, first).await?;
        if has_learned || is_retry_after_rollback {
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
        let was_rolled_back = engine.state().failures.was_rolled_back(first.key());
        if !rule.delays_last_attempt || !self.shares_delay() || (was_rolled_back && self.can_disable_queue())
        {
            return Ok(false);
        }

        let counted = Counted::read(&batch.run(statements::read_attempts(first)).await?)?;
        Ok(engine.state().failures.defer_last_attempt(first, counted, Instant::now()))
    }

    /// Returns whether the table has more attempts for a message of this conversation than this process knew of.
    async fn read_attempts_on(&mut self, batch: &mut Batch, message: &Message) -> Result<bool> {
        let rows = batch.run(statements::attempts_on(message.conversation)).await?.into_rows();
        let failures = &mut self.engine.state().failures;
        let mut has_learned = false;
        for row in rows {
            let key = (message.conversation, row.get("message_sequence_number")?);
            if self.messages.iter().any(|received| received.key() == key) {
                let attempts = row.get::<i32>("attempts")?.unsigned_abs();
                has_learned |= failures.learn(key, attempts, row.get("last_reason")?);
            }
        }
        Ok(has_learned)
    }

    /// The number of this attempt, or the failure to report for a message that has used all its attempts.
    pub(super) fn next_attempt(&self, message: &Message) -> Result<u32, FailedAttempt> {
        let by_consumer = self.consumer.recorded_failures(message);
        self.engine.state().failures.next_attempt(message.key(), self.attempts_in_row(), by_consumer)
    }

    /// The earlier attempts that are stored in the message's table row. Claiming a work item has already counted the
    /// current attempt, so that is subtracted.
    pub(super) fn attempts_in_row(&self) -> u32 {
        self.earlier.attempts.saturating_sub(u32::from(self.location.is_item()))
    }

    pub(super) fn counts_in_table(&self) -> bool {
        self.engine.counts_in_table() && !self.location.has_attempts_in_row()
    }

    /// Whether the replicas agree on the delay after an attempt through `ssbroker.attempts`.
    pub(super) fn shares_delay(&self) -> bool {
        self.engine.settings.retries.shares_delay(self.location) && self.engine.counts_in_table()
    }
}

/// How long to wait for another replica to count a rollback.
pub(super) fn counting_time(round_trip: Duration) -> Duration {
    (round_trip * COUNTING_ROUND_TRIPS).clamp(COUNTING_TIME, LONGEST_COUNTING_TIME)
}
