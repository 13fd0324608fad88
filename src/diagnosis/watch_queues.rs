//! Checks of the consumers of watches, as `ssbroker.watch_states` shows them to a login that cannot read their queues
//! or ssbroker's tables.
//!
//! Each function supplements a general check of all queues, and reports only the queues for which that check has found
//! nothing.

use super::facts::{Facts, age};
use super::finding::{Sightings, Subject};
use super::fix::{self, Prose, code, prose};
use super::jobs::explains_backlog;
use super::sessions::is_stalled;
use crate::client::inspect::snapshot::WatchQueue;
use crate::client::{WATCH_SCHEMA, counted, quote};
use crate::printable::{shell_command, shell_word};

/// An event counts as unread after this many seconds.
const UNREAD_SECONDS: i64 = 600;
/// The shorter limit that applies if the server has notified an activator that has not begun to read.
const NOTIFIED_SECONDS: i64 = 60;

fn unreported<'a>(facts: &Facts<'a>, found: &Sightings) -> Vec<&'a WatchQueue> {
    let is_reported = |id: i32| found.0.iter().any(|sighting| sighting.subject.queues.contains(&id));
    facts.seen.watch_queues.iter().filter(|it| !is_reported(it.id)).collect()
}

fn subject(queue: &WatchQueue) -> Subject {
    let label = format!("queue {WATCH_SCHEMA}.{}", queue.name);
    Subject { label, queues: vec![queue.id], ..Subject::default() }
}

fn full_name(queue: &WatchQueue) -> String {
    format!("{}.{}", quote(WATCH_SCHEMA), quote(&queue.name))
}

fn quoted(queue: &WatchQueue) -> String {
    shell_word(full_name(queue))
}

/// Unlike other queues, a watch's queue fills by itself. So old events are reported regardless of how it is read.
pub(super) fn unread(facts: &Facts<'_>, found: &mut Sightings) {
    for it in unreported(facts, found) {
        let queue = facts.queues().find(|queue| queue.id == it.id);
        let has_other_cause = queue.is_some_and(|queue| {
            !queue.is_receive_enabled || is_stalled(facts, queue) || explains_backlog(facts, &queue.quoted())
        });
        let is_notified = facts.seen.monitor(it.id).is_some_and(|monitor| monitor.state == "NOTIFIED");
        let limit = if is_notified { NOTIFIED_SECONDS } else { UNREAD_SECONDS };
        let Some(seconds) = it.seconds.filter(|seconds| *seconds >= limit && !has_other_cause) else {
            continue;
        };
        found.add(
            subject(it),
            format!("an event has waited for {}, so its consumer is not running or is behind", age(seconds)),
            "the oldest ready message, as ssbroker.watch_states reports it",
            unread_advice(it),
        );
    }
}

pub(super) fn unread_advice(queue: &WatchQueue) -> Prose {
    let watch = queue.watch.as_deref().unwrap_or(&queue.name);
    match &queue.subscriber {
        Some(subscriber) => prose![
            "Start the subscriber's consumer. If it has none, ",
            code(shell_command("watch unsubscribe", &[watch, subscriber], "--yes")),
            " deletes its events.",
        ],
        None => prose![
            "Start the watch's consumer. If only subscribers need the events, add --no-queue to the command that ",
            code(shell_command("watch show", &[watch], "")),
            " prints. That deletes this queue.",
        ],
    }
}

/// The advice that follows a command that lists the dead letters of the watch's queue with this quoted name.
pub(super) fn requeue_advice(facts: &Facts<'_>, queue: &str) -> Prose {
    let known = facts.seen.watch_queues.iter().find(|it| full_name(it).eq_ignore_ascii_case(queue));
    let watch = known.and_then(|it| it.watch.as_deref()).unwrap_or("WATCH");
    prose![
        "This shows why each event failed. Fix the handler, then use ",
        code(format!("ssbroker dlq requeue --all --queue {}", shell_word(queue))),
        ", and with --cause cancelled for cancelled jobs. The events then arrive late, so a copy must compare their \
         seq. If it does not, or if you delete them, also run ",
        code(shell_command("watch reload", &[watch], "")),
        ".",
    ]
}

pub(super) fn dead_letters(facts: &Facts<'_>, found: &mut Sightings) {
    let is_relevant = |it: &&WatchQueue| it.dead_letters > 0 && !facts.is_of_another_team(&full_name(it));
    // A cancelled event has not failed, but a copy lacks it all the same.
    for it in unreported(facts, found).into_iter().filter(is_relevant) {
        found.add(
            subject(it),
            format!(
                "the dead-letter queue holds {} from this queue, the oldest for {}",
                counted(it.dead_letters, "unhandled event"),
                age(it.dead_seconds)
            ),
            "ssbroker.dead_letters, as ssbroker.watch_states counts it",
            fix::command(
                &format!("ssbroker dlq list --queue {}", quoted(it)),
                requeue_advice(facts, &full_name(it)),
            ),
        );
    }
}

pub(super) fn retries_overdue(facts: &Facts<'_>, found: &mut Sightings, limit: i64) {
    // Jobs have a check of their own for a login that sees them.
    let has_jobs = |it: &WatchQueue| {
        let name = full_name(it);
        explains_backlog(facts, &name) || facts.seen.jobs_of(&name).is_some_and(|jobs| jobs.stored() > 0)
    };
    for it in unreported(facts, found).into_iter().filter(|it| it.overdue_seconds >= limit && !has_jobs(it)) {
        found.add(
            subject(it),
            format!(
                "no consumer has handled the events in ssbroker's tables, due for up to {}",
                age(it.overdue_seconds)
            ),
            "ssbroker.retries and ssbroker.work_items, as ssbroker.watch_states counts them",
            fix::command(
                &format!("ssbroker jobs list --queue {}", quoted(it)),
                "This lists them. Start the consumer.",
            ),
        );
    }
}

pub(super) fn conversation_blocked(facts: &Facts<'_>, found: &mut Sightings) {
    for it in unreported(facts, found).into_iter().filter(|it| it.failing > 0) {
        found.add(
            subject(it),
            format!("a failed event holds up {}", counted(it.failing, "conversation")),
            "ssbroker.attempts, as ssbroker.watch_states counts it",
            fix::command(
                &format!("ssbroker dlq add {} --failing", quoted(it)),
                "This lists the events, for a login that can read the queue. Do nothing during an outage: the consumer \
                 keeps trying.",
            ),
        );
    }
}
