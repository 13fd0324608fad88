//! Gathers the facts about the failure of a job, for `failure/decision.rs`. Pure.

use super::super::failure::{Facts, FailedAttempt, FailureKind, Place, Presumption, Tries};
use super::super::settings::RetryRule;
use super::board::LeasedRow;
use crate::client::statements::jobs::SUSPECT_AFTER;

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

/// Whether the handler itself has asked for a later attempt, which is no failure.
pub(super) fn is_postponement(failure: &FailedAttempt) -> bool {
    matches!(failure.kind, FailureKind::RetryAfter(_)) && !shows_outage(failure)
}

/// `tries` is this process's in-memory record, and `jitter` is a number from 0 to 1.
pub(super) fn facts(
    rule: &RetryRule,
    (row, tries): (&LeasedRow, &Tries),
    failure: &FailedAttempt,
    jitter: f64,
) -> Facts {
    let usual = rule.delay.after(row.attempts, jitter);
    let (kind, delay) = match failure.kind {
        // Every job probes an endpoint that is down, so it waits at least the usual delay. That uses up no attempt of a
        // limited number, but it starts the day.
        FailureKind::RetryAfter(asked) if shows_outage(failure) => {
            let delay = asked.max(usual);
            (if rule.attempts.is_some() { FailureKind::RetryAfter(delay) } else { FailureKind::Error }, delay)
        }
        kind => (kind, usual),
    };
    Facts {
        kind,
        is_transient: failure.is_transient,
        transient: tries.transient,
        attempts: row.attempts,
        retries: rule.retries_among(row.attempts),
        age: row.message.age(),
        delay,
        place: Place::Job(row.failing_for),
        ..Facts::default()
    }
}
