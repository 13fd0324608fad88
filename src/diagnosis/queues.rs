//! Checks of queues: disabled, unread, full of unexpected messages, or with the wrong number of readers.

use super::conversations::unread_in;
use super::facts::{Facts, age, typed};
use super::finding::Sightings;
use super::fix::commands::{self, SOME_APP};
use super::fix::{Fix, prose};
use super::jobs::explains_backlog;
use super::sessions::is_stalled;
use super::{fix, recipes, unread_errors, watch_queues};
use crate::client::counted;
use crate::client::inspect::snapshot::{Monitor, QUEUED_MESSAGES, Queue};

/// A message counts as stuck after this many seconds.
const STUCK_SECONDS: i64 = 600;
/// This many messages make a backlog.
const BACKLOG: i64 = 100;

/// The fix that enables a queue, preceded by advice on how to keep it from being disabled again.
pub(super) fn enable(facts: &Facts<'_>, queue: &Queue) -> Fix {
    Fix::from(recipes::poison_message(&typed(queue))).then(facts.alter_queue(queue, "STATUS = ON"))
}

pub(super) fn off(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues().filter(|queue| !queue.is_receive_enabled) {
        let why = match queue.detects_poison {
            true => {
                "; the server disables a queue after five consecutive rollbacks of a RECEIVE, which can come from a \
                     failing message or from a stop of busy readers"
            }
            false => "",
        };
        found.add(
            facts.queue(queue),
            format!("the queue is disabled, so nothing is received from it or delivered to it{why}"),
            "sys.service_queues.is_receive_enabled = 0",
            enable(facts, queue),
        );
    }
}

pub(super) fn poison_undetected(facts: &Facts<'_>, found: &mut Sightings) {
    // ssbroker chooses this setting for every queue that it creates, and asks for it on every queue that it reads. With
    // the dead-letter table, any queue may have such a reader. `poison_suspected` reports one that keeps rolling back.
    if facts.seen.kept.iter().any(|it| it.name == "dead_letters") {
        return;
    }
    let is_own = |queue: &Queue| {
        facts.seen.pump_queue() == Some(queue) || facts.seen.watch_queues.iter().any(|it| it.id == queue.id)
    };
    for queue in facts.queues().filter(|queue| !queue.detects_poison && !is_own(queue)) {
        found.add(
            facts.queue(queue),
            "poison message handling is disabled, so the server lets a failing message be retried forever",
            "sys.service_queues.is_poison_message_handling_enabled = 0",
            "Keep this setting if ssbroker reads the queue, because its consumers count attempts themselves. Make sure \
             that any other reader does so too.",
        );
    }
}

/// The queues that have readers and a short backlog, with the seconds that their oldest message has waited.
fn slow_to_read<'a>(facts: &Facts<'a>) -> Vec<(&'a Queue, i64)> {
    let waited = |queue: &'a Queue| {
        let contents = facts.contents(queue);
        let is_read = facts.monitor(queue).is_some_and(|it| it.state == "RECEIVES_OCCURRING");
        let kept = facts.seen.kept_errors(queue.id).min(contents.errors);
        let is_short = contents.ready > 0 && contents.seen - kept < i64::from(QUEUED_MESSAGES);
        let seconds =
            unread_errors::oldest_seconds(facts, queue).filter(|seconds| *seconds >= STUCK_SECONDS)?;
        (is_read && is_short && !is_stalled(facts, queue)).then_some((queue, seconds))
    };
    facts.queues().filter_map(waited).collect()
}

/// A job leaves its queue before it runs, so it cannot be rolled back into it.
pub(super) fn poison_suspected(facts: &Facts<'_>, found: &mut Sightings) {
    for (queue, seconds) in
        slow_to_read(facts).into_iter().filter(|(it, _)| !explains_backlog(facts, &it.quoted()))
    {
        found.add(
            facts.queue(queue),
            format!("the queue has readers, but its oldest message has waited for {}", age(seconds)),
            format!("monitor RECEIVES_OCCURRING, {} ready", counted(facts.contents(queue).ready, "message")),
            fix::command(
                &format!("ssbroker peek {}", typed(queue)),
                "Check whether the readers keep rolling back.",
            )
            .then(recipes::poison_message(&typed(queue))),
        );
    }
}

pub(super) fn retention(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues().filter(|queue| queue.is_retention_enabled) {
        let retained = facts.contents(queue).retained;
        if retained >= BACKLOG {
            found.add(
                facts.queue(queue),
                "the queue retains every message until its conversation ends, and the conversations stay open",
                format!("is_retention_enabled = 1, at least {retained} retained messages"),
                facts.alter_queue(queue, "RETENTION = OFF"),
            );
        }
    }
}

/// A queue also has no monitor while its broker or its activation is disabled, which other checks report.
pub(super) fn unread(facts: &Facts<'_>, found: &mut Sightings) {
    if !facts.here.is_broker_enabled || facts.is_secondary() {
        return;
    }
    let sees_monitors = facts.seen.server.sees_server_state;
    for queue in facts.queues().filter(|it| sees_monitors && it.is_receive_enabled && it.procedure.is_none())
    {
        let contents = facts.contents(queue);
        let oldest = unread_errors::oldest_seconds(facts, queue);
        let Some(seconds) = oldest.filter(|seconds| *seconds >= STUCK_SECONDS) else { continue };
        let is_explained = is_stalled(facts, queue) || explains_backlog(facts, &queue.quoted());
        if contents.ready == 0 || is_explained {
            continue;
        }

        let (cause, evidence, cure) = match facts.monitor(queue) {
            None => (
                "the queue has no activation".to_owned(),
                "no row in sys.dm_broker_queue_monitors",
                "Start the queue's reader, or have one started by ALTER QUEUE .. WITH ACTIVATION or by the activator.".into(),
            ),
            Some(monitor) => {
                let Some(notified) = unanswered_seconds(monitor) else { continue };
                (
                    format!("no reader has answered the notification that was sent {} ago", age(notified)),
                    "monitor NOTIFIED",
                    fix::command(
                        commands::status(),
                        prose![
                            "This names the application, and shows whether it is paused. ",
                            commands::history(SOME_APP),
                            " shows why its program exits before its RECEIVE. Start the activator if it is not running.",
                        ],
                    ),
                )
            }
        };
        let of_watch = facts.seen.watch_queues.iter().find(|it| it.id == queue.id);
        found.add(
            facts.queue(queue),
            format!("a message has waited for {}, and {cause}", age(seconds)),
            format!("{} ready, {evidence}", counted(contents.ready, "message")),
            of_watch.map_or(cure, |it| watch_queues::unread_advice(it).into()),
        );
    }
    watch_queues::unread(facts, found);
}

/// The age of a notification that no RECEIVE has followed for too long (M111). A monitor is also NOTIFIED for a moment
/// whenever busy readers fall behind.
fn unanswered_seconds(monitor: &Monitor) -> Option<i64> {
    let is_unanswered = monitor.state == "NOTIFIED" && monitor.waiting == 0;
    monitor.activated_seconds.filter(|seconds| is_unanswered && *seconds >= STUCK_SECONDS)
}

pub(super) fn without_service(facts: &Facts<'_>, found: &mut Sightings) {
    let lists_services = facts.sees_all() && facts.seen.unread.iter().all(|it| it.part != "services");
    if !lists_services {
        return;
    }

    for queue in facts.queues() {
        if facts.services_on(queue.id).next().is_none() {
            found.add(
                facts.queue(queue),
                "no service uses the queue, so no message can reach it",
                "no row of sys.services has it as service_queue_id",
                format!(
                    "Create a service ON QUEUE {}, and grant its senders SEND on it. Or drop the queue, which deletes any message in it.",
                    queue.quoted()
                ),
            );
        }
    }
}

/// C109: programs that create a queue for each of their processes leave it behind when they crash.
pub(super) fn left_over(facts: &Facts<'_>, found: &mut Sightings) {
    let is_idle = |queue: &&Queue| facts.monitor(queue).is_none_or(|it| it.waiting == 0 && it.tasks == 0);
    let made = |queue: &&Queue| {
        holds_guid(&queue.name) || facts.services_on(queue.id).any(|service| holds_guid(&service.name))
    };
    // A watch has the name of its table, and some products put a GUID into that.
    let is_of_watch = |queue: &Queue| queue.schema == crate::client::WATCH_SCHEMA;
    let sees = facts.seen.server.sees_server_state;
    for queue in facts.queues().filter(|queue| sees && made(queue) && is_idle(queue) && !is_of_watch(queue)) {
        found.add(
            facts.queue(queue),
            "the queue seems to belong to one process and has no reader; it may be left over from a crash",
            format!("a GUID in its name, no reader, {}", counted(queue.depth.unwrap_or_default(), "message")),
            format!(
                "Make sure that the process is gone. Receive the messages, because dropping the queue deletes them. \
                 Then drop its services and run DROP QUEUE {}.",
                queue.quoted()
            ),
        );
    }
}

fn holds_guid(name: &str) -> bool {
    let parts: Vec<&str> = name.split(|c: char| !c.is_ascii_hexdigit()).collect();
    parts.windows(5).any(|it| it.iter().map(|part| part.len()).eq([8, 4, 4, 4, 12]))
}

pub(super) fn errors_unread(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues() {
        let errors = unread_errors::other_errors(facts, queue);
        if errors > 0 {
            let unread = unread_in(facts, Some(queue), |it| it.state == "ER");
            found.add(
                facts.queue(queue),
                format!(
                    "the queue holds {} about failed conversations; {}",
                    counted(errors, "unread Error message"),
                    unread.describe()
                ),
                "messages of type http://schemas.microsoft.com/SQL/ServiceBroker/Error",
                fix::command(
                    &format!("ssbroker peek {}", typed(queue)),
                    "This shows the errors. Have the reader handle the other messages of a failed conversation \
                     before END CONVERSATION, which deletes the unread and pending ones.",
                ),
            );
        }
    }
}

pub(super) fn too_many_readers(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues().filter(|queue| queue.is_activation_enabled) {
        let contents = facts.contents(queue);
        let is_seen = contents.seen < i64::from(QUEUED_MESSAGES);
        if is_seen && contents.ready >= BACKLOG && contents.groups < i64::from(queue.max_readers) {
            found.add(
                facts.queue(queue),
                format!(
                    "MAX_QUEUE_READERS is {}, but only {} can work, because a conversation group has one reader at \
                     a time",
                    queue.max_readers, contents.groups
                ),
                format!("{} messages ready in {}", contents.ready, counted(contents.groups, "group")),
                "Spread the messages over more dialogs, for example with a dialog pool and a key.",
            );
        }
    }
}

pub(super) fn readers_at_limit(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues().filter(|queue| queue.is_activation_enabled && queue.max_readers > 0) {
        if is_stalled(facts, queue) {
            continue;
        }
        let Some(monitor) = facts.monitor(queue) else { continue };
        let contents = facts.contents(queue);
        let is_late = contents.seconds.is_some_and(|seconds| seconds >= 60);
        if monitor.tasks >= queue.max_readers && is_late && contents.groups > i64::from(monitor.tasks) {
            let more = queue.max_readers.saturating_mul(2).min(i16::MAX.into());
            found.add(
                facts.queue(queue),
                "every allowed reader is busy, and messages still wait",
                format!("MAX_QUEUE_READERS = {}, {} groups wait", queue.max_readers, contents.groups),
                facts.alter_queue(queue, &format!("ACTIVATION (MAX_QUEUE_READERS = {more})")),
            );
        }
    }
}

pub(super) fn lost_events(facts: &Facts<'_>, found: &mut Sightings) {
    let errors = facts.seen.queues.iter().find(|queue| queue.name == "EventNotificationErrorsQueue");
    let depth = errors.and_then(|queue| queue.depth).unwrap_or_default();
    if let (Some(queue), 1..) = (errors, depth) {
        found.add(
            facts.queue(queue),
            format!("the queue holds {} about event notifications that failed", counted(depth, "message")),
            "rows in dbo.EventNotificationErrorsQueue",
            fix::command(
                "ssbroker peek dbo.EventNotificationErrorsQueue",
                "This shows the errors. Fix their cause, then create the event notifications again.",
            ),
        );
    }
}
