//! Checks of the schedules. A snapshot has only those that are in trouble, and none that is paused.

use super::facts::{Facts, age};
use super::finding::{Sightings, Subject};
use super::fix::{self, prose, with_commands};
use super::jobs::{self, Progress};
use super::pump::{FIX_OTHERS_FIRST, LATE_SECONDS};
use crate::client::inspect::snapshot::{Queue, TroubledSchedule};
use crate::printable::shell_word;

/// One slow run can skip a few others, so fewer are no problem.
const SKIPPED_RUNS: i64 = 3;

pub(super) fn failing(facts: &Facts<'_>, found: &mut Sightings) {
    for schedule in &facts.seen.schedules {
        let Some(error) = &schedule.error else { continue };
        let run = format!(
            "ssbroker schedule run --from={} -- {}",
            shell_word(&schedule.from_service),
            shell_word(&schedule.name)
        );
        found.add(
            subject(schedule),
            format!("its message to {} has failed: {error}", schedule.service),
            "ssbroker.schedules.last_error",
            fix::command(
                &run,
                with_commands(
                "Fix the cause first; `ssbroker schedule list` shows the whole error. The pump also retries a due run by \
                 itself, within 30 seconds.",
            ),
            ),
        );
    }
}

pub(super) fn overdue(facts: &Facts<'_>, found: &mut Sightings) {
    let is_overdue = |it: &&TroubledSchedule| it.error.is_none() && it.seconds >= LATE_SECONDS;
    for schedule in facts.seen.schedules.iter().filter(is_overdue) {
        found.add(
            subject(schedule),
            format!("it has been due for {}, and nothing has sent it", age(schedule.seconds)),
            "ssbroker.schedules.due",
            format!(
                "Commit or roll back any open transaction that has changed this schedule, or has locked its target's \
                 queue, ssbroker.work_items or ssbroker.retries. {FIX_OTHERS_FIRST}"
            ),
        );
    }
}

pub(super) fn skipped(facts: &Facts<'_>, found: &mut Sightings) {
    for schedule in facts.seen.schedules.iter().filter(|it| it.skipped >= SKIPPED_RUNS) {
        let queue = facts.queue_of(&schedule.service).map(Queue::quoted);
        let paused = queue.filter(|queue| jobs::progress(facts, queue) == Progress::Paused);
        found.add(
            subject(schedule),
            format!("its last {} runs were skipped, because an earlier run has not finished", schedule.skipped),
            "ssbroker.schedules.skipped",
            paused.map(|queue| jobs::resume(facts.seen, &queue)).unwrap_or_else(|| prose![
                format!("Check that a consumer handles the messages to {}", schedule.service),
                with_commands(
                    ", and look for the earlier run with `ssbroker schedule list`. If a run needs this long, schedule \
                     it less often.",
                ),
            ].into()),
        );
    }
}

fn subject(schedule: &TroubledSchedule) -> Subject {
    let label = format!("schedule {} of {}", schedule.name, schedule.from_service);
    Subject { label, ..Subject::pair(&schedule.from_service, &schedule.service) }
}
