//! Decides whether and when a failed job runs again. Pure.

use std::time::Duration;

use super::super::failure::{
    DeadLetterCause, Decision, Facts, FailedAttempt, FailureKind, Presumption, Tries, Verdict,
};
use super::super::settings::{EngineSettings, Leasing};
use super::board::LeasedRow;
use crate::client::statements::jobs::SUSPECT_AFTER;
use crate::client::values::Backoff;

/// The default delays between the attempts of a job.
pub(crate) const JOB_DELAYS: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(15 * 60));
/// If attempts are not limited, a job that still fails this long after its first failure is dead-lettered.
const RETRY_FOR: Duration = Duration::from_secs(24 * 60 * 60);
/// The minimum delay before a job runs again, which prevents a busy loop.
pub(super) const SHORTEST_DELAY: Duration = Duration::from_millis(10);
/// How often a job may lose its lease while it is the only suspect in its process.
const MAX_CRASHES: u32 = 3;

/// The failure to report for a job that is not run again because its process has died too often while running it.
pub(super) fn kills_its_process(row: &LeasedRow) -> Option<FailedAttempt> {
    let last = row.last_reason.as_deref().unwrap_or("not recorded");
    let reason = || {
        format!("its process died or stopped answering in {} attempts; last error: {last}", row.lost_leases)
    };
    (row.lost_leases >= SUSPECT_AFTER + MAX_CRASHES).then(|| FailedAttempt::interrupted(Some(&reason())))
}

/// Whether a failure shows by itself that the dependency of the handler is down or overloaded.
pub(super) fn shows_outage(failure: &FailedAttempt) -> bool {
    matches!((failure.kind, failure.presumption), (FailureKind::RetryAfter(_), Presumption::Outage(_)))
}

/// Collects the facts about a failure. `tries` is this process's in-memory record, and `jitter` is a number from 0 to
/// 1.
pub(super) fn facts(
    settings: &EngineSettings,
    (row, tries): (&LeasedRow, &Tries),
    failure: &FailedAttempt,
    jitter: f64,
) -> Facts {
    let delay = settings.retry_delay.after(row.attempts, jitter);
    Facts {
        kind: match failure.kind {
            // An ordered consumer probes a failed endpoint with only a few messages. Here every job would act as a
            // probe, so wait at least the usual retry delay.
            FailureKind::RetryAfter(asked) if shows_outage(failure) => {
                FailureKind::RetryAfter(asked.max(delay))
            }
            kind => kind,
        },
        is_transient: failure.is_transient,
        transient: tries.transient,
        attempts: row.attempts,
        // The row holds only attempts. Those beyond the policy's are its retries.
        retries: row.attempts.saturating_sub(settings.policy.max_attempts() - 1),
        age: row.message.age(),
        delay,
        has_own_row: true,
        is_work_item: true,
        has_tables: true,
        ..Facts::default()
    }
}

/// By default every failure counts and the job is retried for a day. If attempts are limited, the policy decides
/// instead.
pub(super) fn decide(settings: &EngineSettings, facts: Facts, failing_for: Duration, jitter: f64) -> Verdict {
    let verdict = |decision, delay: Duration, is_counted| {
        facts.verdict(decision, delay.max(SHORTEST_DELAY), is_counted)
    };
    let give_up = |cause, is_counted| verdict(Decision::GiveUp(cause), Duration::ZERO, is_counted);
    match facts.kind {
        FailureKind::NotNow => verdict(Decision::Return, Duration::ZERO, false),
        FailureKind::BreakerOpen(pause) => verdict(Decision::Return, pause, false),
        _ if settings.leasing == Some(Leasing::Jobs { limits_attempts: true }) => {
            let verdict = settings.policy.decide(facts, jitter);
            Verdict { delay: verdict.delay.max(SHORTEST_DELAY), ..verdict }
        }
        FailureKind::Refused => give_up(DeadLetterCause::Refused, true),
        FailureKind::Exhausted(cause) => give_up(cause, false),
        FailureKind::TimedOut if failing_for >= RETRY_FOR => give_up(DeadLetterCause::TimedOut, true),
        _ if failing_for >= RETRY_FOR => give_up(DeadLetterCause::Attempts, true),
        FailureKind::RetryAfter(asked) => verdict(Decision::Return, asked, true),
        FailureKind::Error | FailureKind::TimedOut => verdict(Decision::Return, facts.delay, true),
    }
}
