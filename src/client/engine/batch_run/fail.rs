//! Reports a failure to the engine's `FailureState`, and keeps its verdict. `settle.rs` carries the verdict out, or
//! `abandon.rs` if the transaction is lost.

use super::super::failure::{
    Counted, Counts, Disposal, FailedAttempt, FailureReport, Grounds, Judgement, Pause, Rollback, Verdict,
    describe_pause, ways_out,
};
use super::super::stats::count;
use super::BatchRun;
use crate::client::error::{Error, Result};
use crate::client::receive::Batch;
use crate::client::runtime::{Instant, random_fraction};
use crate::client::values::Message;
use crate::client::{statements, telemetry};

/// The message of a batch that failed, and what happens to it.
#[derive(Debug)]
pub(super) struct Failure {
    pub(super) position: usize,
    pub(super) attempt: FailedAttempt,
    pub(super) grounds: Grounds,
    pub(super) verdict: Verdict,
    /// How it leaves the queue, if it gets no further attempt.
    pub(super) disposal: Option<Disposal>,
    /// Whether its conversation is ended with an error in addition to the dead letter.
    pub(super) notifies_sender: bool,
    /// Whether it stays on the queue whatever the verdict, because an earlier message does.
    pub(super) stays: bool,
}

impl BatchRun<'_> {
    /// Decides about the message at this position. The messages after it are not committed.
    pub(super) async fn fail(
        &mut self,
        batch: &mut Batch,
        position: usize,
        attempt: FailedAttempt,
    ) -> Result<()> {
        self.handled = position;
        self.note_successes();
        self.note_failure(position, attempt);
        batch.check_transaction().await?;
        let in_table = if self.counts_in_table() {
            Counted::read(&batch.run(statements::read_attempts(&self.messages[position])).await?)?
        } else {
            Counted::default()
        };
        self.decide(in_table, Rollback::ToSavepoint);
        self.choose_disposal(batch).await
    }

    /// Treats a deferred reply that the server has rejected as a failure of the message that it answers. The next
    /// attempt sends the reply immediately, so that the handler sees the error.
    pub(super) async fn reply_rejected(
        &mut self,
        batch: &mut Batch,
        position: usize,
        error: Error,
    ) -> Result<()> {
        if error.is_connection_lost() {
            return Err(error);
        }
        self.engine.accepted_replies.clear();
        self.fail(batch, position, error.into()).await
    }

    /// Logs a failure. The attempt is not counted until it is known whether the connection and the transaction have
    /// survived.
    pub(super) fn note_failure(&mut self, position: usize, attempt: FailedAttempt) {
        let Message { conversation, sequence_number: sequence, .. } = self.messages[position];
        if attempt.kind.is_from_handler() {
            count(&self.engine.counters.failures);
            let queue = &*self.engine.queue;
            let reason = attempt.reason.as_str();
            tracing::warn!(queue, %conversation, sequence, reason, "a message failed");
        }
        self.undecided = Some((position, attempt));
        self.failure = None;
    }

    /// Gets the verdict on the failure that was noted last.
    pub(super) fn decide(&mut self, in_table: Counted, rollback: Rollback) {
        let Some((position, attempt)) = self.undecided.take() else { return };
        let message = &self.messages[position];
        let report = FailureReport {
            message,
            location: self.location,
            age: self.engine.clock.age_of(message),
            attempt: &attempt,
            attempt_id: self.attempt_ids.get(position).copied().unwrap_or_default(),
            rollback,
            ends_with_transient: self.effects.ends_with_transient(),
            counts: Counts {
                has_tables: self.engine.counts_in_table(),
                in_table,
                is_counted_in_advance: self.in_ledger > 0,
                in_row: self.attempts_in_row(),
                retries: self.earlier.retries,
                by_consumer: self.consumer.recorded_failures(message),
            },
        };

        let jitter = [random_fraction(), random_fraction()];
        let Judgement { verdict, grounds, pause } =
            self.engine.state().failures.failed(&report, Instant::now(), jitter);
        if let Some(pause) = pause {
            self.report_pause(&attempt.reason, pause);
        }
        self.failure = Some(Failure {
            position,
            attempt,
            grounds,
            verdict,
            disposal: None,
            notifies_sender: false,
            stays: false,
        });
    }

    /// What a rollback of the whole transaction means for the queue.
    pub(super) fn full_rollback(&self) -> Rollback {
        if self.can_disable_queue() { Rollback::EndangersQueue } else { Rollback::Full }
    }

    fn report_pause(&self, reason: &str, pause: Pause) {
        let engine = self.engine;
        let queue = &*self.engine.queue;
        if pause == Pause::Begins {
            count(&engine.counters.outages);
            telemetry::outage(queue);
        }
        tracing::warn!(
            queue,
            reason,
            "the consumer has paused because different messages have failed in a row, and probes with one message at \
             a time; {}; {}",
            describe_pause(engine.blocked_conversations()),
            ways_out(&format!("'{}'", queue.replace('\'', r"'\''")))
        );
    }
}
