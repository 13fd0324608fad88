//! Checks of the messages that ssbroker keeps in its own tables: attempts, dead letters, retries and unsent messages.

use super::facts::{Facts, age, typed};
use super::finding::{Sightings, Subject};
use super::{fix, watch_queues};
use crate::client::engine::{WITHOUT_ORDER, describe_pause};
use crate::client::{WATCH_SCHEMA, counted, quote};
use crate::printable::shell_word;

/// A retry is overdue this many seconds after it became due.
const OVERDUE_SECONDS: i64 = 60;
/// A snapshot counts this many rows of the dead-letter table.
const COUNTED_DEAD_LETTERS: i64 = 1_000;
/// The advice that follows a command that lists dead letters.
const REQUEUE: &str = "This shows why each message failed. Fix the handler, then use ssbroker dlq requeue.";

/// `name` is quoted.
fn subject(facts: &Facts<'_>, name: &str) -> Subject {
    let queue = facts.queues().find(|queue| queue.quoted().to_lowercase() == name.to_lowercase());
    queue.map_or_else(|| Subject::of_all(format!("queue {name}")), |queue| facts.queue(queue))
}

fn rows(facts: &Facts<'_>, table: &str) -> i64 {
    facts.seen.kept.iter().find(|it| it.name == table).map_or(0, |it| it.rows)
}

pub(super) fn dead_letters(facts: &Facts<'_>, found: &mut Sightings) {
    let at_least = if rows(facts, "dead_letters") > COUNTED_DEAD_LETTERS { "at least " } else { "" };
    for it in facts.seen.dead_letters.iter().filter(|it| it.count > 0) {
        let is_of_watch = it.queue.to_lowercase().starts_with(&quote(WATCH_SCHEMA));
        let advice = if is_of_watch { watch_queues::REQUEUE_EVENTS } else { REQUEUE };
        found.add(
            subject(facts, &it.queue),
            format!(
                "the dead-letter queue holds {at_least}{} from this queue, the oldest for {}",
                counted(it.count, "failed message"),
                age(it.seconds)
            ),
            "the first 1000 rows of ssbroker.dead_letters",
            fix::command(&format!("ssbroker dlq list --queue {}", shell_word(&it.queue)), advice),
        );
    }
    watch_queues::dead_letters(facts, found);
    // The row count is visible without SELECT on the table, and is all that older snapshots have.
    let count = rows(facts, "dead_letters");
    let of_watches: i64 = facts.seen.watch_queues.iter().map(|it| it.dead_letters).sum();
    if facts.seen.dead_letters.is_empty() && count > of_watches {
        found.add(
            facts.database(),
            format!("the dead-letter queue holds {}", counted(count, "failed message")),
            "the row count of ssbroker.dead_letters",
            fix::command("ssbroker dlq list", REQUEUE),
        );
    }
}

pub(super) fn retries_overdue(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.due_retries.iter().filter(|it| it.seconds >= OVERDUE_SECONDS) {
        found.add(
            subject(facts, &it.queue),
            format!(
                "no worker has retried {}, due for up to {}; a retry is in a table, where RECEIVE and activation do \
                 not see it",
                counted(it.count, "failed message"),
                age(it.seconds)
            ),
            "rows of ssbroker.retries whose due time has passed",
            fix::command(
                &format!("ssbroker retries --queue {}", shell_word(&it.queue)),
                "This lists them. Start the queue's worker or feed-mode handler with its retry schedule.",
            ),
        );
    }
    watch_queues::retries_overdue(facts, found, OVERDUE_SECONDS);
}

fn list_jobs(queue: &str, then: &str) -> String {
    fix::command(&format!("ssbroker retries --queue {}", shell_word(queue)), then)
}

pub(super) fn jobs_failing(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.jobs.iter().filter(|it| it.failing > 0) {
        found.add(
            subject(facts, &it.queue),
            format!("{} failed for more than an hour and will be tried again", jobs_have(it.failing)),
            "rows of ssbroker.work_items whose first failure is that old",
            list_jobs(
                &it.queue,
                "This shows their last errors. By default a job is a dead letter after a day of failures.",
            ),
        );
    }
}

pub(super) fn jobs_postponed(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.jobs.iter().filter(|it| it.postponed > 0) {
        found.add(
            subject(facts, &it.queue),
            format!("{} been tried 100 times or more without finishing", jobs_have(it.postponed)),
            "rows of ssbroker.work_items that their handler has postponed",
            list_jobs(
                &it.queue,
                "This shows the handler's reasons. A postponed job never becomes a dead letter by itself.",
            ),
        );
    }
}

/// While any job runs, the due ones only wait for a free handler.
pub(super) fn jobs_overdue(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.jobs.iter().filter(|it| it.due_seconds >= OVERDUE_SECONDS && it.running == 0) {
        found.add(
            subject(facts, &it.queue),
            format!("{} been due for up to {}, and none is running", jobs_have(it.due), age(it.due_seconds)),
            "rows of ssbroker.work_items whose due time has passed",
            list_jobs(
                &it.queue,
                "This lists those that have failed. Start or resume the queue's worker or application.",
            ),
        );
    }
}

pub(super) fn jobs_stored(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.jobs.iter().filter(|it| it.running + it.waiting > 0) {
        found.add(
            subject(facts, &it.queue),
            format!("jobs: {} running, {} waiting for a retry, {} due", it.running, it.waiting, it.due),
            "the rows of ssbroker.work_items",
            list_jobs(&it.queue, "This lists those that have failed, with their last errors."),
        );
    }
}

fn jobs_have(count: i64) -> String {
    format!("{} {}", counted(count, "job"), if count == 1 { "has" } else { "have" })
}

/// Reports each queue once, because an outage or a run of bad messages blocks all its conversations.
pub(super) fn conversation_blocked(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues() {
        let blockers: Vec<_> = facts.seen.blockers.iter().filter(|it| it.queue == queue.id).collect();
        let same_reason = |reason: &str| blockers.iter().filter(|it| it.reason == reason).count();
        let Some(it) = blockers.iter().max_by_key(|it| same_reason(&it.reason)) else { continue };
        // The snapshots of older versions have no total.
        let total = blockers.len().max(usize::try_from(it.total).unwrap_or(0));
        if total > 1 {
            found.add(
                facts.queue(queue),
                format!("{}; their most common last error: {}", describe_pause(total), it.reason),
                "rows of ssbroker.attempts whose messages are still in the queue",
                fix::command(
                    &format!("ssbroker dlq add {} --failing", typed(queue)),
                    &format!(
                        "This lists the messages, and with --yes moves them to the dead letters. Do nothing during an \
                         outage: the consumer keeps trying. For the future, {WITHOUT_ORDER}."
                    ),
                ),
            );
            continue;
        }
        let (conversation, sequence) = (&it.conversation, it.sequence);
        found.add(
            facts.queue(queue),
            format!(
                "message {sequence} of conversation {conversation} waits after {}, with {} behind it; its last error: {}",
                counted(it.attempts, "counted attempt"),
                counted(it.behind, "message"),
                it.reason
            ),
            "a row of ssbroker.attempts whose message is still in the queue",
            fix::command(
                &format!("ssbroker dlq add {} {} {sequence}", typed(queue), shell_word(conversation)),
                "This moves the message to the dead letters, so that the later ones are handled. Do nothing during an \
                 outage: the consumer keeps trying.",
            ),
        );
    }
    watch_queues::conversation_blocked(facts, found);
}

pub(super) fn unsent(facts: &Facts<'_>, found: &mut Sightings) {
    let count = rows(facts, "unsent");
    if count > 0 {
        found.add(
            facts.database(),
            format!("senders have saved {} that could not be delivered", counted(count, "message")),
            "the row count of ssbroker.unsent",
            fix::command(
                "ssbroker unsent list",
                "This shows why. Fix the cause, then use ssbroker unsent resend.",
            ),
        );
    }
}
