//! Decides what happens to a message whose handler failed. Pure: it computes the whole verdict from the facts.

use std::time::Duration;

use super::super::location::Location;
use super::super::settings::RetryRule;
use super::attempt::LikelyCause;
use super::outage::Health;
use super::policy::{PoisonAction, RetrySchedule};
use super::rollbacks::SAFE_ROLLBACKS;
use crate::client::values::{Backoff, DeadLetterCause, Message};

/// The server disables a queue with poison message handling at the fifth rollback in a row. So after this many, the
/// message that caused the last one is not tried again.
const MAX_ROLLBACKS: usize = 3;
/// This many transient failures of a message, such as deadlocks, do not count as attempts.
const MAX_TRANSIENT: u32 = 10;
/// The pauses after transient failures.
const TRANSIENT_PAUSES: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));
/// A job, and a handler that asks for a later attempt, wait at least this long, so that they cannot spin.
const SHORTEST_RETRY: Duration = Duration::from_millis(10);
/// Without a number of attempts, a job is dead-lettered once it has failed for this long and this many times.
const RETRY_FOR: Duration = Duration::from_secs(24 * 60 * 60);
const MIN_FAILURES: u32 = 10;
/// Below this age, a launched worker lets a failed message wait for an outage to show.
const YOUNG: Duration = Duration::from_secs(120);

/// The kind of failure, which determines what happens to the message next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum FailureKind {
    /// The handler returned an error or panicked.
    #[default]
    Error,
    /// The handler asks for another attempt after this time.
    RetryAfter(Duration),
    /// The handler rejected the message, so it is not retried.
    Refused,
    /// The handler was cancelled because it took too long.
    TimedOut,
    /// The handler was not called: the circuit breaker of the message's type stays open for this long.
    BreakerOpen(Duration),
    /// The handler was not called, because the message has had all its attempts.
    Exhausted(DeadLetterCause),
    /// The message cannot be handled right now. This does not count as an attempt.
    NotNow,
}

impl FailureKind {
    /// Whether a handler was called and failed.
    pub(crate) fn is_from_handler(self) -> bool {
        matches!(self, Self::Error | Self::RetryAfter(_) | Self::Refused | Self::TimedOut)
    }
}

/// What is known about a failure, its message and its consumer.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Facts {
    pub(crate) kind: FailureKind,
    pub(crate) is_rolled_back: bool,
    /// Set if the rollback counts towards disabling the queue: the number of consecutive rollbacks, and how many of
    /// them count against this message if its failure is transient.
    pub(crate) rollbacks: Option<(usize, usize)>,
    /// Whether the cause was transient, such as a deadlock, and how many such failures the message had before.
    pub(crate) is_transient: bool,
    pub(crate) transient: u32,
    /// How many earlier failures count as attempts, and how many do not.
    pub(crate) attempts: u32,
    pub(crate) uncounted: u32,
    /// How often the message has been moved to the retries.
    pub(crate) retries: u32,
    /// The time since the message was enqueued, unless that time is unknown. For a requeued letter in a launched
    /// worker, it is the time for which the process has had only failures.
    pub(crate) age: Option<Duration>,
    /// Whether this process has handled nothing since it first failed the message. Only a launched worker tracks that.
    pub(crate) has_no_success_since: bool,
    /// Whether this process fails the message for the first time. Only a launched worker tracks that.
    pub(crate) is_first_in_process: bool,
    /// How long it would wait before its next attempt, and whether that is a step of `http.retry_schedule`.
    pub(crate) delay: Duration,
    pub(crate) is_scheduled: bool,
    /// The remaining delay after the last counted attempt, if another process counted that attempt.
    pub(crate) delay_left: Duration,
    /// The time until its last attempt may start (`last_attempt.rs`).
    pub(crate) wait_left: Duration,
    pub(crate) location: Location,
    /// The time since its first failure, if it is a job.
    pub(crate) failing_for: Duration,
    pub(crate) health: Health,
    /// Whether the tables of `sql/05-dead-letters.sql` exist.
    pub(crate) has_tables: bool,
}

/// The decision about a failed message. The counts include this failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub(crate) decision: Decision,
    pub(crate) delay: Duration,
    /// Whether the failure counts as an attempt.
    pub(crate) is_counted: bool,
    pub(crate) attempts: u32,
    pub(crate) retries: u32,
}

impl Verdict {
    /// Whether the attempt is counted in the message's current location. A message that moves to the retry table takes
    /// its count with it.
    pub(crate) fn counts_in_place(&self) -> bool {
        self.is_counted && self.decision != Decision::RetryLater
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// The message stays where it is, ahead of the later messages of its group.
    Return,
    /// It moves to the retries.
    RetryLater,
    /// It is not tried again; [`Disposal`] says how it leaves the queue.
    GiveUp(DeadLetterCause),
}

/// How a message leaves the queue after its last attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Disposal {
    DeadLetter,
    /// Its conversation is ended with an error, so that the sender learns of the failure.
    EndConversation,
    /// It is an EndDialog or Error message, and its conversation is ended as usual.
    Drop,
    /// It cannot leave the queue without being lost, so it stays, and holds up its conversation group.
    Keep,
}

impl RetryRule {
    /// The first rule that applies decides. `jitter` is a random number from 0 to 1.
    pub(crate) fn decide(&self, facts: Facts, jitter: f64) -> Verdict {
        use DeadLetterCause::{Attempts, Expired, Refused, Retries, TimedOut};
        use FailureKind::{BreakerOpen, RetryAfter};
        let kind = self.outage_wait(&facts).map_or(facts.kind, RetryAfter);
        let facts = Facts { kind, ..facts }.protecting_queue(self.max_attempts());
        let Facts { kind, retries, health, delay, .. } = facts;

        let is_uncounted = facts.is_transient && self.attempts.is_some() && facts.transient < MAX_TRANSIENT;
        if is_uncounted && !facts.is_last_rollback() {
            return facts.stay(TRANSIENT_PAUSES.delay(facts.transient, jitter), false);
        }

        let later = |schedule: RetrySchedule, counts: bool| {
            let pause = match kind {
                RetryAfter(asked) | BreakerOpen(asked) => asked,
                _ => schedule.pause(retries, jitter),
            };
            if schedule.is_over(facts.age.unwrap_or_default(), pause) {
                facts.give_up(Expired, counts)
            } else {
                facts.move_to_retries(pause, counts)
            }
        };

        let out_of_attempts =
            facts.give_up(if kind == FailureKind::TimedOut { TimedOut } else { Attempts }, true);
        let has_attempts_left = match (self.attempts, facts.location) {
            (None, Location::Job) => facts.failing_for < RETRY_FOR || facts.attempts < MIN_FAILURES - 1,
            _ => retries == 0 && facts.attempts.saturating_add(1) < self.max_attempts(),
        };

        match (kind, self.schedule) {
            (FailureKind::NotNow, _) => facts.stay(Duration::ZERO, false),
            (FailureKind::Refused, _) => facts.give_up(Refused, true),
            (FailureKind::Exhausted(cause), _) => facts.give_up(cause, false),
            (RetryAfter(asked) | BreakerOpen(asked), None) => facts.stay(asked.max(SHORTEST_RETRY), false),
            (BreakerOpen(pause), _) if facts.location == Location::Job => facts.stay(pause, false),
            (BreakerOpen(_), Some(schedule)) => later(schedule, false),
            // A paused consumer assumes that a dependency is down, so it counts no attempts until `outage_patience` has
            // passed.
            (_, Some(schedule)) if health == Health::Paused => later(schedule, false),
            (_, None) if self.is_stuck(&facts) => out_of_attempts,
            (_, None) if health != Health::Working => facts.stay(delay, false),
            // Otherwise each replica would spend one attempt at once, and no delay would outlast an outage.
            (FailureKind::Error | FailureKind::TimedOut, _) if !facts.delay_left.is_zero() => {
                facts.stay(facts.delay_left, false)
            }
            _ if has_attempts_left && !matches!(kind, RetryAfter(_)) => {
                if facts.is_scheduled && !facts.is_rolled_back {
                    // The position in `http.retry_schedule` follows from the attempts alone, so no retry is used up.
                    facts.verdict(Decision::RetryLater, delay, true)
                } else if self.awaits_last_attempt(facts.attempts.saturating_add(1)) {
                    facts.stay(delay.max(facts.wait_left), true)
                } else {
                    facts.stay(delay, true)
                }
            }
            (_, Some(schedule)) if retries >= schedule.most() => facts.give_up(Retries, true),
            (_, Some(schedule)) => later(schedule, true),
            (_, None) => out_of_attempts,
        }
    }

    /// Whether a failure is evidence of an outage. A rejected message says nothing about the handler, and neither does
    /// the first move to the retries that a handler asks for. `http.retry_schedule` is meant to outlast an outage.
    pub(crate) fn suggests_outage(&self, facts: &Facts, likely_cause: LikelyCause) -> bool {
        match facts.kind {
            FailureKind::Error | FailureKind::TimedOut => {
                !facts.is_scheduled || likely_cause != LikelyCause::None
            }
            FailureKind::RetryAfter(_) => self.schedule.is_none() || facts.retries > 0,
            _ => false,
        }
    }

    /// Whether the message waits in place without an attempt being counted, whatever the state of the consumer.
    pub(crate) fn only_waits(&self, facts: &Facts) -> bool {
        let waits = matches!(facts.kind, FailureKind::RetryAfter(_)) || self.outage_wait(facts).is_some();
        waits && self.schedule.is_none()
    }

    /// How long the message waits for an outage to show, if its failure acts as `retry_after`. Waiting for as long as
    /// the message is old doubles the delays, in whichever process it fails.
    ///
    /// An old message waits once in each process. Until then it has no attempt, so every process that shares its dialog
    /// gets it as evidence of an outage. That wait is short, so that even a process with a short life counts an attempt.
    /// The message has to be in the queue, because its wait must keep the process alive.
    pub(crate) fn outage_wait(&self, facts: &Facts) -> Option<Duration> {
        let (shortest, longest) = self.counting.outage_waits()?;
        let waits_once = facts.is_first_in_process && facts.location == Location::Queue;
        let wait = match facts.age? {
            age if age < YOUNG => age.clamp(shortest, longest),
            _ if waits_once => shortest,
            _ => return None,
        };

        let is_error = matches!(facts.kind, FailureKind::Error | FailureKind::TimedOut);
        let endangers_queue = facts.rollbacks.is_some();
        (is_error && facts.has_no_success_since && !endangers_queue).then_some(wait)
    }

    /// How a message leaves the queue after its last attempt.
    pub(crate) fn disposal(&self, message: &Message, has_dead_letters: bool) -> Disposal {
        match (self.action, has_dead_letters) {
            (PoisonAction::Park, true) => Disposal::DeadLetter,
            (PoisonAction::Park, false) => Disposal::Keep,
            _ if message.ends_conversation() => Disposal::Drop,
            (PoisonAction::EndConversation, true) => Disposal::EndConversation,
            // The guard checks that no other message has come after it.
            (PoisonAction::EndConversation, false) if message.sequence_number <= 0 => {
                Disposal::EndConversation
            }
            (PoisonAction::EndConversation, false) => Disposal::Keep,
        }
    }

    /// A long run of poison messages looks like an outage that never ends. So once `outage_patience` has passed, a
    /// message that has failed several probes is dead-lettered. That loses no data.
    fn is_stuck(&self, facts: &Facts) -> bool {
        let can_dead_letter = facts.has_tables && self.action == PoisonAction::Park;
        facts.health == Health::Overdue && can_dead_letter && facts.uncounted >= self.max_attempts()
    }
}

impl Facts {
    /// Whether this is the first failure of the message that suggests an outage. Its retries are not new evidence.
    ///
    /// Failures that only another process has seen and not counted do not matter, because each process needs evidence
    /// of its own to pause.
    pub(crate) fn is_new_evidence(&self) -> bool {
        let has_only_asked =
            matches!(self.kind, FailureKind::RetryAfter(_)) && (self.attempts, self.retries) == (1, 1);
        // `suggests_outage` has ignored these earlier attempts.
        let attempts = if self.is_scheduled || has_only_asked { 0 } else { self.attempts };
        (attempts, self.uncounted, self.transient) == (0, 0, 0)
    }

    /// Whether the message has to leave the queue before another rollback disables the queue.
    pub(crate) fn is_last_rollback(&self) -> bool {
        self.rollbacks.is_some_and(|(all, own)| {
            if self.is_transient { own >= SAFE_ROLLBACKS } else { all >= MAX_ROLLBACKS }
        })
    }

    /// Waiting and retrying would disable a queue that has poison message handling on. On such a queue every rollback
    /// therefore counts as an attempt, even during an outage, during a delay, or if the handler asked to wait.
    fn protecting_queue(mut self, max_attempts: u32) -> Self {
        if self.rollbacks.is_some() {
            self.health = Health::Working;
            self.delay_left = Duration::ZERO;
            if let FailureKind::RetryAfter(asked) = self.kind {
                self.kind = FailureKind::Error;
                self.delay = asked;
            }
        }
        if self.is_last_rollback() && self.is_transient {
            // Its earlier rollbacks were not counted, but they have used up its attempts all the same.
            self.attempts = self.attempts.max(max_attempts - 1);
        }
        self
    }

    fn verdict(&self, decision: Decision, delay: Duration, is_counted: bool) -> Verdict {
        let attempts = self.attempts.saturating_add(is_counted.into());
        Verdict { decision, delay, is_counted, attempts, retries: self.retries }
    }

    fn stay(&self, delay: Duration, counts: bool) -> Verdict {
        match self.location {
            _ if self.is_last_rollback() => self.give_up(DeadLetterCause::Interrupted, true),
            Location::Job => self.verdict(Decision::Return, delay.max(SHORTEST_RETRY), counts),
            _ => self.verdict(Decision::Return, delay, counts),
        }
    }

    fn move_to_retries(&self, delay: Duration, counts: bool) -> Verdict {
        let is_waiting = self.health != Health::Working || matches!(self.kind, FailureKind::RetryAfter(_));
        match self.location {
            // Moving a message out of the queue needs the transaction that was rolled back.
            Location::Queue | Location::Requeued if self.is_rolled_back && is_waiting => {
                self.stay(delay, false)
            }
            Location::Queue | Location::Requeued if self.is_rolled_back => {
                self.give_up(DeadLetterCause::Interrupted, true)
            }
            Location::Item { .. } | Location::Job => self.stay(delay, counts),
            Location::Queue | Location::Requeued | Location::Retry | Location::LeftJob => Verdict {
                retries: self.retries + u32::from(counts),
                ..self.verdict(Decision::RetryLater, delay, counts)
            },
        }
    }

    fn give_up(&self, cause: DeadLetterCause, counts: bool) -> Verdict {
        use DeadLetterCause::{Attempts, Interrupted, Retries};
        let cause =
            if self.is_rolled_back && matches!(cause, Attempts | Retries) { Interrupted } else { cause };
        self.verdict(Decision::GiveUp(cause), Duration::ZERO, counts)
    }
}

#[cfg(test)]
mod tests {
    use DeadLetterCause::{Attempts, Expired, Interrupted, Refused, TimedOut};
    use Decision::{GiveUp, RetryLater, Return};

    use super::super::PoisonPolicy;
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const MINUTE: Duration = Duration::from_secs(60);
    const ASKS_TO_WAIT: FailureKind = FailureKind::RetryAfter(MINUTE);

    fn failed(attempts: u32) -> Facts {
        Facts { attempts, has_tables: true, ..Facts::default() }
    }

    /// The decision, the attempts, the retries and the longest delay in seconds.
    fn after(policy: PoisonPolicy, facts: Facts) -> (Decision, u32, u32, u64) {
        let verdict = policy.in_order().decide(facts, 1.0);
        (verdict.decision, verdict.attempts, verdict.retries, verdict.delay.as_secs())
    }

    #[test]
    fn the_last_attempt_decides_and_later_ones_stay_decided() {
        let decisions = [0, 1, 2, 3].map(|attempts| after(PoisonPolicy::default(), failed(attempts)).0);
        assert_eq!(decisions, [Return, Return, GiveUp(Attempts), GiveUp(Attempts)]);
    }

    #[test]
    fn the_number_of_attempts_stays_below_the_servers_own_limit() {
        assert_eq!(PoisonPolicy::new(0, PoisonAction::Park).max_attempts(), 1);
        assert_eq!(PoisonPolicy::new(9, PoisonAction::Park).max_attempts(), 3);
    }

    #[test]
    fn without_a_schedule_a_requested_retry_always_waits_in_place_and_counts_nothing() {
        for health in [Health::Working, Health::Paused, Health::Overdue] {
            let facts = Facts { kind: ASKS_TO_WAIT, health, uncounted: 99, ..failed(2) };
            assert_eq!(after(PoisonPolicy::default(), facts), (Return, 2, 0, 60));
        }
    }

    #[test]
    fn an_outage_counts_no_attempt_until_the_patience_has_run_out() {
        let policy = PoisonPolicy::default();
        let waits = (Return, 2, 0, 0);
        let paused = Facts { health: Health::Paused, uncounted: 9, ..failed(2) };
        assert_eq!(after(policy, paused), waits);
        assert_eq!(after(policy.with_retries(RetrySchedule::default()), paused), (RetryLater, 2, 0, 3));
        let overdue = Facts { health: Health::Overdue, ..paused };
        assert_eq!(after(policy, overdue), (GiveUp(Attempts), 3, 0, 0));
        assert_eq!(after(policy, Facts { uncounted: 0, ..overdue }), waits);
        assert_eq!(after(policy, Facts { has_tables: false, ..overdue }), waits);
        assert_eq!(after(PoisonPolicy::new(3, PoisonAction::EndConversation), overdue), waits);
    }

    #[test]
    fn a_message_that_would_be_too_old_at_its_next_attempt_is_given_up() {
        let schedule = RetrySchedule::new(Backoff::new(SECOND, SECOND), 10).with_max_age(MINUTE);
        let policy = PoisonPolicy::new(1, PoisonAction::Park).with_retries(schedule);
        let aged = |age, kind| after(policy, Facts { age: Some(age), kind, ..failed(0) });
        assert_eq!(aged(MINUTE - SECOND, FailureKind::Error), (RetryLater, 1, 1, 1));
        assert_eq!(aged(MINUTE, FailureKind::Error), (GiveUp(Expired), 1, 0, 0));
        let wait = FailureKind::BreakerOpen(SECOND);
        assert_eq!(aged(SECOND, wait), (RetryLater, 0, 0, 1), "waiting is no attempt");
        assert_eq!(aged(MINUTE, wait), (GiveUp(Expired), 0, 0, 0));
    }

    #[test]
    fn a_failure_within_the_delay_of_another_process_waits_for_the_rest_and_counts_nothing() {
        let early = |attempts| Facts { delay: MINUTE, delay_left: 7 * SECOND, ..failed(attempts) };
        for policy in
            [PoisonPolicy::default(), PoisonPolicy::default().with_retries(RetrySchedule::default())]
        {
            assert_eq!([1, 2].map(|it| after(policy, early(it))), [(Return, 1, 0, 7), (Return, 2, 0, 7)]);
            assert_eq!(after(policy, Facts { kind: FailureKind::Refused, ..early(1) }).0, GiveUp(Refused));
        }
    }

    #[test]
    fn every_rollback_that_could_disable_the_queue_counts_and_the_third_in_a_row_is_the_last() {
        let policy = PoisonPolicy::default();
        let once = Facts { is_rolled_back: true, rollbacks: Some((1, 1)), ..failed(0) };
        assert_eq!(
            after(policy, Facts { health: Health::Paused, delay_left: MINUTE, ..once }),
            (Return, 1, 0, 0)
        );
        assert_eq!(after(policy, Facts { kind: ASKS_TO_WAIT, ..once }), (Return, 1, 0, 60));
        assert_eq!(after(policy, Facts { rollbacks: Some((3, 1)), ..once }), (GiveUp(Interrupted), 1, 0, 0));
        let deadlocks = |own| after(policy, Facts { is_transient: true, rollbacks: Some((4, own)), ..once });
        assert_eq!([deadlocks(3), deadlocks(4)], [(Return, 0, 0, 0), (GiveUp(Interrupted), 3, 0, 0)]);
    }

    #[test]
    fn only_a_message_that_keeps_its_transaction_or_has_a_row_can_wait_for_a_scheduled_retry() {
        let policy = PoisonPolicy::default().with_retries(RetrySchedule::default());
        let rolled_back = Facts { is_rolled_back: true, ..failed(2) };
        assert_eq!(after(policy, rolled_back), (GiveUp(Interrupted), 3, 0, 0));
        assert_eq!(after(policy, Facts { kind: ASKS_TO_WAIT, ..rolled_back }), (Return, 2, 0, 60));
        assert_eq!(after(policy, Facts { location: Location::Retry, ..rolled_back }), (RetryLater, 3, 1, 3));
        let item = Location::Item { id: 1, lease: uuid::Uuid::nil() };
        assert_eq!(after(policy, Facts { location: item, ..failed(2) }), (Return, 3, 0, 3));
    }

    #[test]
    fn only_the_first_failure_that_suggests_an_outage_is_evidence() {
        let asked_again = |times| Facts { kind: ASKS_TO_WAIT, retries: times, ..failed(times) };
        let first = [failed(0), asked_again(1), Facts { is_scheduled: true, ..failed(4) }];
        assert!(first.iter().all(Facts::is_new_evidence));
        let later = [
            failed(1),
            asked_again(2),
            Facts { uncounted: 1, ..failed(0) },
            Facts { transient: 1, ..failed(0) },
        ];
        assert!(!later.iter().any(Facts::is_new_evidence));
    }

    #[test]
    fn only_the_error_of_a_young_message_that_no_success_has_followed_waits_for_an_outage() {
        let counting =
            crate::client::engine::Counting::LaunchedDefault { outage_waits: (SECOND, 30 * SECOND) };
        let rule = RetryRule { counting, ..PoisonPolicy::default().in_order() };
        let wait =
            |facts| Some(rule.decide(facts, 1.0)).filter(|it| !it.is_counted).map(|it| it.delay.as_secs());
        let aged =
            |seconds: u32| Facts { age: Some(seconds * SECOND), has_no_success_since: true, ..failed(2) };
        assert_eq!([0, 7, 119, 120].map(aged).map(wait), [Some(1), Some(7), Some(30), None]);
        assert_eq!(wait(Facts { kind: FailureKind::TimedOut, ..aged(7) }), Some(7));
        assert_eq!(wait(Facts { kind: ASKS_TO_WAIT, ..aged(7) }), Some(60));
        let found_old = Facts { is_first_in_process: true, ..aged(120) };
        assert_eq!((wait(found_old), found_old.is_new_evidence()), (Some(1), false));

        let counted = [
            Facts { age: None, ..found_old },
            Facts { location: Location::Retry, ..found_old },
            Facts { age: None, ..aged(7) },
            Facts { has_no_success_since: false, ..aged(7) },
            Facts { kind: FailureKind::Refused, ..aged(7) },
            Facts { is_rolled_back: true, rollbacks: Some((1, 1)), ..aged(7) },
        ];
        assert_eq!(counted.map(wait), [None; 6]);
        assert_eq!(after(PoisonPolicy::default(), aged(7)).0, GiveUp(Attempts));
    }

    #[test]
    fn a_cause_is_read_as_it_was_written() {
        for cause in [Attempts, Refused, TimedOut, Expired, Interrupted] {
            assert_eq!(DeadLetterCause::read(cause.as_str()), cause);
        }
        assert_eq!(DeadLetterCause::read("boredom"), DeadLetterCause::Other);
    }
}
