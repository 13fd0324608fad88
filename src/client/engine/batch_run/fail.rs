//! Gathers the facts about a failure, gets the verdict from `failure/decision.rs` and remembers it. `settle.rs` carries
//! the verdict out, or `abandon.rs` if the transaction is lost.

use std::time::Duration;

use super::super::failure::{
    Decision, Disposal, Facts, FailedAttempt, FailureKind, Place, Subject, Verdict, describe_pause, ways_out,
};
use super::super::state::State;
use super::super::stats::count;
use super::BatchRun;
use super::admit::is_from_queue;
use super::attempts::Counted;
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
    pub(super) facts: Facts,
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
        self.decide(in_table, false);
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

    /// Gets the verdict and remembers it, under one lock.
    pub(super) fn decide(&mut self, in_table: Counted, is_rolled_back: bool) {
        let Some((position, attempt)) = self.undecided.take() else { return };
        let engine = self.engine;
        let message = &self.messages[position];
        let now = Instant::now();
        let mut state = engine.state();
        let was_paused = state.outage.is_paused();
        let mut facts = self.gather(&mut state, message, &attempt, in_table, is_rolled_back, now);
        self.detect_outage(&mut state, position, &attempt, &mut facts, now);
        let verdict = self.judge(&mut state, message, facts, &attempt.reason, now);

        let is_report_due = state.outage.is_report_due(now);
        drop(state);
        if is_report_due {
            self.report_pause(&attempt.reason, !was_paused);
        }
        self.failure = Some(Failure {
            position,
            attempt,
            facts,
            verdict,
            disposal: None,
            notifies_sender: false,
            stays: false,
        });
    }

    /// Gets the verdict on these facts, and remembers it for the next attempt.
    pub(super) fn judge(
        &self,
        state: &mut State,
        message: &Message,
        facts: Facts,
        reason: &str,
        now: Instant,
    ) -> Verdict {
        let engine = self.engine;
        let verdict = engine.settings.retries.decide(facts, random_fraction());
        state.failed.record(message.key(), &facts, &verdict, reason, is_from_queue(self.selection), now);

        if matches!(verdict.decision, Decision::GiveUp(_)) {
            if facts.rollbacks.is_some() {
                state.rollbacks.urgent = Some(message.conversation);
            }
            if let Some(wait) = state.failed.entry(message.key()).wait.take() {
                state.last_attempts.failed_after_wait(message.key(), wait, now);
            }
        } else if engine.settings.retries.awaits_last_attempt(verdict.attempts) && !facts.wait_left.is_zero()
        {
            state.note_wait(message.key());
        }

        let waiting_unit =
            engine.settings.retries.outage_wait(&facts).map(|_| engine.settings.unit_of(message));
        state.young_failures.set_waiting_unit(message.key(), waiting_unit);
        if !engine.settings.retries.only_waits(&facts) {
            state.outage.expect_retry(verdict.delay, now);
        }
        verdict
    }

    /// Counts a rollback of the whole transaction if it can disable the queue. Returns [`Facts::rollbacks`].
    pub(super) fn add_rollback(
        &self,
        state: &mut State,
        message: &Message,
        now: Instant,
    ) -> Option<(usize, usize)> {
        self.can_disable_queue().then(|| {
            let (all, own) = state.rollbacks.add(message.key(), now);
            // Among many readers, the victims of one deadlock fail in a row just before its winner commits.
            (all, if self.limits_rollbacks() { all } else { own })
        })
    }

    fn place(&self) -> Place {
        if self.is_work_item() {
            Place::Item
        } else if self.has_own_row() {
            Place::Row
        } else {
            Place::Queue
        }
    }

    fn report_pause(&self, reason: &str, is_new: bool) {
        let engine = self.engine;
        let queue = &*self.engine.queue;
        if is_new {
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

    /// Counts a rollback, and returns the facts about the message that the verdict depends on.
    fn gather(
        &self,
        state: &mut State,
        message: &Message,
        attempt: &FailedAttempt,
        in_table: Counted,
        is_rolled_back: bool,
        now: Instant,
    ) -> Facts {
        let rule = &self.engine.settings.retries;
        let rollbacks = if is_rolled_back { self.add_rollback(state, message, now) } else { None };
        let is_transient = if is_rolled_back {
            // A handler may have hidden the deadlock behind an error of its own.
            attempt.is_transient || self.effects.ends_with_transient()
        } else {
            attempt.is_transient && attempt.kind == FailureKind::Error
        };
        let tries = state.failed.entry(message.key());
        // Counting in advance includes this attempt, and after a rollback perhaps that of the next replica too.
        let in_advance = u32::from(self.in_ledger > 0);
        let counted = if in_advance > 0 && in_table.attempts > 0 {
            // The previous replica may have taken its count back since this attempt began.
            tries.attempts.min(in_table.attempts - in_advance)
        } else {
            tries.attempts.max(in_table.attempts)
        };
        let known = counted.max(self.consumer.recorded_failures(message));
        let attempts = self.attempts_in_row().saturating_add(known);
        // If this process made the last attempt, it has already deferred the message. If another process did, its
        // jitter is unknown, so assume the longest delay.
        let mut delay_left = if self.shares_delay() && in_table.attempts > tries.counted_here + in_advance {
            rule.delay.after(attempts.saturating_sub(1), 1.0).saturating_sub(in_table.elapsed)
        } else {
            Duration::ZERO
        };
        let (transient, uncounted) = (tries.transient, tries.uncounted);
        let is_first_in_process = rule.outage_waits.is_some() && !tries.was_young_failure;

        // Other messages would roll back during the wait.
        let wait_left = if rollbacks.is_some() {
            Duration::ZERO
        } else {
            state.wait_left(message.key(), if attempts > 0 { in_table.elapsed } else { Duration::ZERO }, now)
        };
        if rule.awaits_last_attempt(attempts) && self.shares_delay() {
            // A replica that did not know of the earlier attempts may have made this one too early.
            delay_left = delay_left.max(wait_left);
        }

        Facts {
            kind: attempt.kind,
            is_rolled_back,
            rollbacks,
            is_transient,
            transient,
            attempts,
            uncounted,
            retries: if self.is_work_item() { rule.retries_among(attempts) } else { self.earlier.retries },
            age: message.known_age(),
            is_first_in_process,
            delay: rule.delay.after(attempts, random_fraction()),
            is_scheduled: rule.delay.is_scheduled(),
            delay_left,
            wait_left,
            place: self.place(),
            has_tables: self.engine.counts_in_table(),
            ..Facts::default()
        }
    }

    /// Records the failure for outage detection, and adds the result to the facts.
    fn detect_outage(
        &self,
        state: &mut State,
        position: usize,
        attempt: &FailedAttempt,
        facts: &mut Facts,
        now: Instant,
    ) {
        let settings = &self.engine.settings;
        let rule = &settings.retries;
        let message = &self.messages[position];
        // Earlier successes explain nothing once another message has begun to fail.
        let is_explained = state.last_attempts.explains(message.key(), facts.age.unwrap_or_default(), now)
            && !state.outage.has_evidence();

        // A requester never pauses, because its callers are waiting.
        if settings.own_group().is_some() || !rule.suggests_outage(facts, attempt.presumption) {
            state.outage.answered();
            return;
        }

        let unit = settings.unit_of(message);
        let is_new_evidence = facts.is_new_evidence() && !is_explained;
        let subject =
            Subject { message: message.key(), unit, ticket: self.ticket(position), is_new_evidence };
        (facts.kind, facts.health) = state.outage.failed(subject, attempt, rule.outage_patience, now);
        state.outage.failed_kinds.add(&message.kind);
        facts.has_no_success_since =
            rule.outage_waits.is_some() && state.note_young_failure(subject.message, subject.ticket);
        if rule.only_waits(facts) {
            // This confirms the outage, so the time paused so far must not count against a message that fails later.
            state.outage.restart_patience(now);
        }
    }
}
