//! Gathers the facts about the failure of a job, for `decision.rs`. Pure.

use std::time::Duration;

use super::super::location::Location;
use super::super::settings::RetryRule;
use super::attempt::{DeploymentSign, FailedAttempt};
use super::decision::{Facts, FailureKind};
use super::failed_messages::Tries;
use super::last_attempt::LAST_ATTEMPT_AFTER;
use crate::client::runtime::Instant;

/// How long after its first failure a job's failures can be put down to a deployment.
const DEPLOYMENT_TIME: Duration = Duration::from_secs(15 * 60);
/// The limits of the pause after such a failure, unless the usual delay is longer.
const MIN_DEPLOYMENT_PAUSE: Duration = Duration::from_millis(250);
const MAX_DEPLOYMENT_PAUSE: Duration = Duration::from_secs(30);

/// What the row of a job says about its past.
#[derive(Debug, Default)]
pub(crate) struct JobHistory {
    pub(crate) attempts: u32,
    /// The time since its first failure.
    pub(crate) failing_for: Duration,
    /// The time since it was enqueued, unless that time is unknown.
    pub(crate) age: Option<Duration>,
}

/// Whether a failure is put down to a deployment, and so uses up none of a limited number of attempts.
fn is_due_to_deployment(
    row: &JobHistory,
    tries: &Tries,
    failure: &FailedAttempt,
    last_good_start: Option<Instant>,
) -> bool {
    let is_plausible = match failure.deployment_sign {
        None => false,
        Some(DeploymentSign::NoHandler) => true,
        // Jobs succeed until the moment of a restart, so only a success between two failures speaks against the job.
        Some(DeploymentSign::Restarting) => {
            tries.met_restart.is_none() || last_good_start < tries.met_restart
        }
    };
    is_plausible && row.failing_for < DEPLOYMENT_TIME
}

/// `tries` and `last_good_start` are this process's in-memory records, and `jitter` is a number from 0 to 1.
pub(super) fn job_facts(
    rule: &RetryRule,
    row: &JobHistory,
    tries: &Tries,
    failure: &FailedAttempt,
    last_good_start: Option<Instant>,
    jitter: f64,
) -> Facts {
    let usual = rule.delay.after(row.attempts, jitter);
    let (kind, delay) = match failure.kind {
        // Every job probes an endpoint that is down, so it waits at least the usual delay. That uses up no attempt of a
        // limited number, but it starts the day.
        FailureKind::RetryAfter(asked) if failure.shows_outage() => {
            let delay = asked.max(usual);
            (if rule.attempts.is_some() { FailureKind::RetryAfter(delay) } else { FailureKind::Error }, delay)
        }
        _ if rule.attempts.is_some() && is_due_to_deployment(row, tries, failure, last_good_start) => {
            // The usual delay grows only with counted attempts.
            let delay = (row.failing_for / 4).clamp(MIN_DEPLOYMENT_PAUSE, MAX_DEPLOYMENT_PAUSE).max(usual);
            (FailureKind::RetryAfter(delay), delay)
        }
        kind => (kind, usual),
    };
    Facts {
        kind,
        is_transient: failure.is_transient,
        transient: tries.transient,
        attempts: row.attempts,
        uncounted: tries.uncounted,
        retries: rule.retries_among(row.attempts),
        age: row.age,
        delay,
        // A waiting job holds up no other, so its wait is never skipped. Its first retry keeps the usual delay.
        wait_left: if row.attempts == 0 {
            Duration::ZERO
        } else {
            LAST_ATTEMPT_AFTER.saturating_sub(row.failing_for)
        },
        location: Location::Job,
        failing_for: row.failing_for,
        ..Facts::default()
    }
}
