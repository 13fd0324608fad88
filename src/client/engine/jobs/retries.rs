//! Gathers the facts about the failure of a job, for `failure/decision.rs`. Pure.

use std::time::Duration;

use super::super::failure::{
    Excuse, Facts, FailedAttempt, FailureKind, LAST_ATTEMPT_AFTER, Place, Presumption, Tries,
};
use super::super::settings::RetryRule;
use super::board::LeasedRow;
use crate::client::runtime::Instant;
use crate::client::statements::jobs::SUSPECT_AFTER;

/// How often a job may lose its lease while it is the only suspect in its process.
const MAX_CRASHES: u32 = 3;
/// How long after its first failure a job's failures can be put down to a deployment.
const DEPLOYMENT_TIME: Duration = Duration::from_secs(15 * 60);
/// The limits of the pause after such a failure, unless the usual delay is longer.
const MIN_EXCUSED_PAUSE: Duration = Duration::from_millis(250);
const MAX_EXCUSED_PAUSE: Duration = Duration::from_secs(30);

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

/// Whether a failure is put down to a deployment, and so uses up none of a limited number of attempts.
fn is_excused(
    row: &LeasedRow,
    tries: &Tries,
    failure: &FailedAttempt,
    last_good_start: Option<Instant>,
) -> bool {
    let is_plausible = match failure.excuse {
        None => false,
        Some(Excuse::NoHandler) => true,
        // Jobs succeed until the moment of a restart, so only a success between two failures speaks against the job.
        Some(Excuse::Restarting) => tries.met_restart.is_none() || last_good_start < tries.met_restart,
    };
    is_plausible && row.failing_for < DEPLOYMENT_TIME
}

/// `tries` and `last_good_start` are this process's in-memory records, and `jitter` is a number from 0 to 1.
pub(super) fn facts(
    rule: &RetryRule,
    row: &LeasedRow,
    tries: &Tries,
    failure: &FailedAttempt,
    last_good_start: Option<Instant>,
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
        _ if rule.attempts.is_some() && is_excused(row, tries, failure, last_good_start) => {
            // The usual delay grows only with counted attempts.
            let delay = (row.failing_for / 4).clamp(MIN_EXCUSED_PAUSE, MAX_EXCUSED_PAUSE).max(usual);
            (FailureKind::RetryAfter(delay), delay)
        }
        kind => (kind, usual),
    };
    Facts {
        kind,
        is_transient: failure.is_transient,
        transient: tries.transient,
        attempts: row.attempts,
        retries: rule.retries_among(row.attempts),
        age: row.message.known_age(),
        delay,
        // A waiting job holds up no other, so its wait is never skipped. Its first retry keeps the usual delay.
        wait_left: if row.attempts == 0 {
            Duration::ZERO
        } else {
            LAST_ATTEMPT_AFTER.saturating_sub(row.failing_for)
        },
        place: Place::Job(row.failing_for),
        ..Facts::default()
    }
}
