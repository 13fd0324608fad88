//! For tests: describes what happens to a message that fails in the same way in every attempt.

use std::time::Duration;

use uuid::Uuid;

use super::super::location::Location;
use super::super::settings::EngineSettings;
use super::attempt::FailedAttempt;
use super::decision::{Decision, Facts};
use super::failed_messages::Tries;
use super::job_facts::{JobHistory, job_facts};
use super::last_attempt::LAST_ATTEMPT_AFTER;

/// The first four delays without jitter, each with `*` if it follows no counted attempt, and then the end.
pub(crate) fn retry_trace(settings: &EngineSettings, failure: &FailedAttempt) -> String {
    let mut row = JobHistory::default();
    let mut tries = Tries::default();
    let mut retries = 0;
    let mut trace = String::new();
    for call in 1..=20_000 {
        let facts = if settings.runs_jobs() {
            job_facts(&settings.retries, &row, &tries, failure, None, 1.0)
        } else {
            in_order(settings, &row, &tries, retries, failure)
        };
        let verdict = settings.retries.decide(facts, 1.0);
        if let Decision::GiveUp(cause) = verdict.decision {
            return format!("{trace}{} at {call}", cause.as_str());
        } else if call <= 4 {
            trace += &format!("{:?}{} ", verdict.delay, if verdict.is_counted { "" } else { "*" });
        }
        row.attempts = verdict.attempts;
        retries = verdict.retries;
        row.failing_for += if row.attempts > 0 { verdict.delay } else { Duration::ZERO };
        tries.transient += u32::from(failure.is_transient);
    }
    trace + "for ever"
}

/// The facts about one message among others that succeed.
fn in_order(
    settings: &EngineSettings,
    row: &JobHistory,
    tries: &Tries,
    retries: u32,
    failure: &FailedAttempt,
) -> Facts {
    let rule = &settings.retries;
    let is_item = settings.stores_messages();
    Facts {
        kind: failure.kind,
        is_transient: failure.is_transient,
        transient: tries.transient,
        attempts: row.attempts,
        retries: if is_item { rule.retries_among(row.attempts) } else { retries },
        delay: rule.delay.after(row.attempts, 1.0),
        is_scheduled: rule.delay.is_scheduled(),
        wait_left: LAST_ATTEMPT_AFTER.saturating_sub(row.failing_for),
        location: if is_item { Location::Item { id: 1, lease: Uuid::nil() } } else { Location::Queue },
        has_tables: true,
        ..Facts::default()
    }
}
