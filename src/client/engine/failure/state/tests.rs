//! Stories of one process. Those with several processes are in `tests/delivery`, because locks and `ssbroker.attempts`
//! decide them.

use std::time::Duration;

use uuid::Uuid;

use super::super::super::counting::Counting;
use super::super::super::location::Location;
use super::super::super::settings::{EngineSettings, RetryRule};
use super::super::{Counted, Decision, FailedAttempt, FailureKind, LedgerEntry, Verdict};
use super::{Counts, FailureReport, FailureState, Judgement, Pause, Recovery, Rollback};
use crate::client::runtime::Instant;
use crate::client::values::{Body, DeadLetterCause, Message, MessageKind, QueueName, SqlDateTime};

const SECOND: Duration = Duration::from_secs(1);
const OLD: Duration = Duration::from_secs(3_600);

/// The first message of the dialog with this number.
fn message(dialog: u128) -> Message {
    let id = Uuid::from_u128(dialog);
    Message {
        kind: MessageKind::User,
        conversation: id.into(),
        group: id.into(),
        sequence_number: 0,
        service: "orders".to_owned(),
        contract: "DEFAULT".to_owned(),
        message_type: "DEFAULT".to_owned(),
        enqueued_at: None,
        priority: 5,
        body: Body::empty(),
    }
}

/// A worker with three attempts, which reports to its state as a batch does.
struct Process {
    failures: FailureState,
    now: Instant,
    /// The age of every message.
    age: Duration,
    /// What a failure reads from `ssbroker.attempts`.
    in_table: Counted,
}

impl Process {
    fn new(counting: Counting, age: Duration) -> Self {
        let defaults = EngineSettings::new(QueueName::in_schema("dbo", "Orders").unwrap());
        let retries = RetryRule { counting, delays_last_attempt: true, ..defaults.retries.clone() };
        let failures = FailureState::new(EngineSettings { retries, ..defaults });
        Self { failures, now: Instant::now(), age, in_table: Counted::default() }
    }

    fn ordinary() -> Self {
        Self::new(Counting::AfterFailure, OLD)
    }

    fn launched(age: Duration) -> Self {
        Self::new(Counting::LaunchedDefault { outage_waits: (SECOND, 30 * SECOND) }, age)
    }

    fn admits(&mut self, dialog: u128) -> bool {
        self.failures.admit(&[message(dialog)], Location::Queue, self.now) == 1
    }

    fn judge(&mut self, dialog: u128, rollback: Rollback) -> Judgement {
        let report = FailureReport {
            message: &message(dialog),
            location: Location::Queue,
            age: Some(self.age),
            attempt: &FailedAttempt::new(FailureKind::Error, "it failed"),
            attempt_id: self.failures.begin_attempt(),
            rollback,
            ends_with_transient: false,
            counts: Counts { has_tables: true, in_table: self.in_table, ..Counts::default() },
        };
        self.failures.failed(&report, self.now, [1.0; 2])
    }

    fn fail(&mut self, dialog: u128) -> Verdict {
        let verdict = self.judge(dialog, Rollback::ToSavepoint).verdict;
        self.failures.defer(&message(dialog), verdict.delay, self.now);
        verdict
    }

    fn succeed(&mut self, dialog: u128) -> Recovery {
        let (batch, attempt_id) = ([message(dialog)], self.failures.begin_attempt());
        self.failures.committed(&batch, Location::Queue, self.now);
        self.failures.succeeded(&batch, &[attempt_id], Message::is_user_message, self.now)
    }
}

#[test]
fn an_outage_pauses_at_the_fifth_message_and_counts_nothing_until_a_probe_succeeds() {
    let mut process = Process::ordinary();
    let counted = [1, 2, 3, 4].map(|dialog| process.fail(dialog).is_counted);
    assert_eq!((counted, process.failures.is_paused()), ([true; 4], false));

    let fifth = process.judge(5, Rollback::ToSavepoint);
    assert_eq!((fifth.verdict.is_counted, fifth.pause), (false, Some(Pause::Begins)));
    assert!(!process.admits(6), "the first probe is not due");

    for _ in 0..10 {
        process.now += 10 * SECOND;
        assert_eq!([process.admits(1), process.admits(2)], [true, false], "there is one probe at a time");
        let verdict = process.fail(1);
        assert_eq!((verdict.decision, verdict.attempts), (Decision::Return, 1));
    }

    assert!(process.succeed(1).ends_pause);
    assert_eq!(
        ([2, 6].map(|it| process.admits(it)), process.failures.pause_reason(process.now)),
        ([true; 2], None)
    );
}

#[test]
fn an_outage_under_an_old_backlog_costs_a_launched_worker_no_attempt_even_after_a_success() {
    let mut process = Process::launched(OLD);
    process.succeed(9);

    let verdicts = [1, 2, 3, 4, 5].map(|dialog| process.fail(dialog));
    assert_eq!(verdicts.map(|it| (it.attempts, it.delay)), [(0, SECOND); 5]);
    assert!(process.failures.is_paused());
}

#[test]
fn a_bad_message_runs_alone_and_becomes_a_dead_letter_after_the_wait_for_its_last_attempt() {
    let mut process = Process::ordinary();
    assert_eq!([1, 1].map(|dialog| process.fail(dialog).delay), [Duration::ZERO, 6 * SECOND]);
    assert_eq!([process.admits(1), process.admits(2)], [false, true]);
    let shared = |dialogs: [u128; 3]| process.failures.isolated(&dialogs.map(message));
    assert_eq!([[1, 2, 3], [2, 3, 1], [2, 3, 4]].map(shared), [1, 2, 3]);

    process.now += 6 * SECOND;
    assert!(process.admits(1));
    assert_eq!(process.fail(1).decision, Decision::GiveUp(DeadLetterCause::Attempts));
    assert!(process.failures.next_attempt(message(1).key(), 0, 0).is_err() && !process.failures.is_paused());

    process.failures.committed(&[message(1)], Location::Queue, process.now);
    assert!(!process.failures.is_suspect(message(1).key()));
}

#[test]
fn a_young_bad_message_waits_in_a_launched_worker_until_another_one_succeeds() {
    let mut process = Process::launched(20 * SECOND);
    let verdicts = [1, 1, 1, 1].map(|dialog| process.fail(dialog));
    assert_eq!(
        (verdicts.map(|it| (it.attempts, it.delay)), process.admits(1)),
        ([(0, 20 * SECOND); 4], false)
    );

    assert!(process.succeed(2).ends_waits && process.admits(1));
    assert_eq!(process.fail(1).attempts, 1);
}

#[test]
fn a_rollback_after_the_verdict_replaces_that_verdict_and_counts_the_failure_once() {
    for (rollback, expected) in [(Rollback::Full, (0, 1)), (Rollback::EndangersQueue, (1, 0))] {
        let mut process = Process::launched(SECOND);
        let grounds = process.judge(1, Rollback::ToSavepoint).grounds;

        let Process { failures, now, .. } = &mut process;
        let verdict =
            failures.rolled_back_after_verdict(&message(1), grounds, "it failed", rollback, *now, 1.0);
        assert_eq!((verdict.attempts, failures.uncounted_attempts(message(1).key())), expected);
    }
}

/// A row of `ssbroker.attempts` that the statement of this batch has inserted.
fn entry(batch: u64, attempts: u32, reason: Option<&str>) -> LedgerEntry {
    let last_attempt = Some(SqlDateTime { days: 0, nanoseconds: batch, offset_minutes: None });
    LedgerEntry { attempts, reason: reason.map(str::to_owned), last_attempt, postponed_for: None }
}

#[test]
fn a_crashed_batch_is_waited_for_once_except_for_its_repeated_attempts() {
    let mut failures = Process::launched(OLD).failures;
    assert!(failures.awaits_outcome(&entry(1, 1, None), 0));
    failures.assume_crash(&entry(1, 1, None));
    assert!(!failures.awaits_outcome(&entry(1, 1, None), 0));

    let others = [entry(2, 1, None), entry(1, 1, Some("the attempt did not finish")), entry(1, 2, None)];
    assert_eq!(others.map(|it| failures.awaits_outcome(&it, 0)), [true; 3]);
    assert!(
        failures.awaits_outcome(&entry(1, 3, None), 3),
        "a last attempt is waited for although it is known"
    );
}

#[test]
fn a_message_that_keeps_crashing_waits_before_its_last_attempt_and_then_gets_none() {
    let Process { mut failures, now, .. } = Process::launched(OLD);
    let (crashing, reason) = (message(1), Some("the attempt did not finish"));

    assert!(failures.learn_entry(crashing.key(), &entry(1, 2, reason), Location::Queue, 0));
    let is_deferred = [2 * SECOND, 6 * SECOND]
        .map(|elapsed| failures.defer_last_attempt(&crashing, Counted { attempts: 2, elapsed }, now));
    assert_eq!(is_deferred, [true, false]);

    assert!(!failures.learn_entry(crashing.key(), &entry(1, 3, reason), Location::Queue, 0));
    let failure = failures.next_attempt(crashing.key(), 0, 0).unwrap_err();
    assert_eq!(
        (failure.kind, Some(&*failure.reason)),
        (FailureKind::Exhausted(DeadLetterCause::Interrupted), reason)
    );
}

#[test]
fn the_last_attempt_counts_although_another_replica_has_made_the_first() {
    let mut process = Process::ordinary();
    process.in_table = Counted { attempts: 1, elapsed: SECOND };
    assert_eq!(process.fail(1).delay, 5 * SECOND);

    process.now += 5 * SECOND;
    process.in_table = Counted { attempts: 2, elapsed: 5 * SECOND };
    assert_eq!(process.fail(1).decision, Decision::GiveUp(DeadLetterCause::Attempts));
}

#[test]
fn the_last_attempt_counts_after_its_wait_although_the_servers_clock_is_behind() {
    let mut process = Process::ordinary();
    let counted = Counted { attempts: 2, elapsed: SECOND };
    assert!(process.failures.defer_last_attempt(&message(1), counted, process.now));

    process.now += 5 * SECOND;
    process.in_table = Counted { attempts: 2, elapsed: Duration::from_millis(5_999) };
    assert_eq!(process.fail(1).decision, Decision::GiveUp(DeadLetterCause::Attempts));
}
