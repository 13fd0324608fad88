//! Checks of the messages that ssbroker keeps in its own tables: attempts, dead letters, retries and unsent messages.

use super::facts::{Facts, age, typed};
use super::finding::Sightings;
use super::fix::commands::{self, SOME_APP};
use super::fix::{Prose, code, prose, with_commands};
use super::jobs::{Progress, progress};
use super::recipes::{REQUEUE_FOR_PLAIN_READERS, TAKE_BACK_A_REQUEUE};
use super::{fix, summary, watch_queues};
use crate::client::engine::{WITHOUT_ORDER, describe_pause};
use crate::client::{WATCH_SCHEMA, counted, quote};
use crate::printable::shell_word;

/// A retry is overdue this many seconds after it became due.
const OVERDUE_SECONDS: i64 = 60;
/// The advice that follows a command that lists dead letters.
const REQUEUE: &str = "This shows why each message failed. Fix the handler, then use ";

pub(super) fn dead_letters(facts: &Facts<'_>, found: &mut Sightings) {
    let (_, is_complete) = facts.seen.dead_letter_total();
    let at_least = if is_complete { "" } else { "at least " };
    for it in facts.seen.dead_letters.iter().filter(|it| it.count > 0 && !facts.is_of_another_team(&it.queue))
    {
        let advice = requeue_advice(facts, &it.queue);
        found.add(
            facts.queue_by_name(&it.queue),
            format!(
                "the dead-letter queue holds {at_least}{} from this queue, the oldest for {}",
                counted(it.count, "failed message"),
                age(it.seconds)
            ),
            "rows of ssbroker.dead_letters",
            fix::command(&format!("ssbroker dlq list --queue {}", shell_word(&it.queue)), advice),
        );
    }
    watch_queues::dead_letters(facts, found);

    // The row count includes cancelled jobs and the rows of other teams, but it is all that older snapshots have.
    let count = facts.rows_in("dead_letters");
    let of_watches: i64 = facts.seen.watch_queues.iter().map(|it| it.dead_letters).sum();
    if !facts.seen.counts_dead_letters && facts.seen.dead_letters.is_empty() && count > of_watches {
        found.add(
            facts.database(),
            format!("the dead-letter queue holds {}", counted(count, "failed message")),
            "the row count of ssbroker.dead_letters",
            fix::command(
                "ssbroker dlq list",
                prose![
                    REQUEUE,
                    code("ssbroker dlq requeue NUMBER"),
                    ". ",
                    with_commands(REQUEUE_FOR_PLAIN_READERS)
                ],
            ),
        );
    }
}

/// The advice that follows the command that lists the dead letters of the queue with this quoted name.
fn requeue_advice(facts: &Facts<'_>, queue: &str) -> Prose {
    if facts.seen.lacks_queue(queue) {
        return "This shows why each message failed. Their queue does not exist, so they cannot be requeued until they \
                belong to another one."
            .into();
    }
    if queue.to_lowercase().starts_with(&quote(WATCH_SCHEMA)) {
        return watch_queues::requeue_advice(facts, queue);
    }

    prose![
        REQUEUE,
        code(format!("ssbroker dlq requeue --all --queue {}", shell_word(queue))),
        ".",
        unless_consumed(facts, queue, &[REQUEUE_FOR_PLAIN_READERS]),
    ]
}

/// Further sentences for a program that runs RECEIVE itself. There are none if a consumer is recorded for the queue.
fn unless_consumed(facts: &Facts<'_>, queue: &str, sentences: &[&'static str]) -> Prose {
    if facts.seen.queues_with_consumer.iter().any(|it| it == queue) {
        return Prose::default();
    }
    sentences.iter().fold(Prose::default(), |text, sentence| prose![text, " ", with_commands(sentence)])
}

pub(super) fn retries_overdue(facts: &Facts<'_>, found: &mut Sightings) {
    // A consumer of jobs turns due retries into jobs, and those of a queue that is gone have a check of their own.
    let lacks_consumer = |queue: &str| {
        matches!(progress(facts, queue), Progress::Absent(_) | Progress::Unknown)
            && !facts.seen.lacks_queue(queue)
    };
    for it in
        facts.seen.due_retries.iter().filter(|it| it.seconds >= OVERDUE_SECONDS && lacks_consumer(&it.queue))
    {
        found.add(
            facts.queue_by_name(&it.queue),
            format!(
                "no worker has retried {}, due for up to {}; a retry is in a table, where RECEIVE and activation do \
                 not see it",
                counted(it.count, "failed message"),
                age(it.seconds)
            ),
            "rows of ssbroker.retries whose due time has passed",
            fix::command(
                &format!("ssbroker jobs list --queue {}", shell_word(&it.queue)),
                prose![
                    "This lists them. Start the queue's worker or feed-mode handler with its retry schedule, or \
                     launch it with ",
                    commands::kick(SOME_APP),
                    ".",
                    unless_consumed(facts, &it.queue, &[REQUEUE_FOR_PLAIN_READERS, TAKE_BACK_A_REQUEUE]),
                ],
            ),
        );
    }
    watch_queues::retries_overdue(facts, found, OVERDUE_SECONDS);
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
                format!("{}; their most common last error: {}", describe_pause(total), summary(&it.reason)),
                "rows of ssbroker.attempts whose messages are still in the queue",
                fix::command(
                    &format!("ssbroker dlq add {} --failing", typed(queue)),
                    format!(
                        "This lists the messages, and with --yes moves them to the dead letters. Do nothing during an \
                         outage: the consumer keeps trying. For the future, {WITHOUT_ORDER}."
                    ),
                ),
            );
            continue;
        }

        let conversation = &it.conversation;
        let sequence = it.sequence;
        found.add(
            facts.queue(queue),
            format!(
                "message {sequence} of conversation {conversation} waits after {}, with {} behind it; its last error: {}",
                counted(it.attempts, "counted attempt"),
                counted(it.behind, "message"),
                summary(&it.reason)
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
    let (count, evidence) = match &facts.seen.own_unsent {
        Some(own) => (
            own.iter().map(|it| it.count).sum(),
            "the rows of ssbroker.unsent from or to this login's queues",
        ),
        None => (facts.rows_in("unsent"), "the row count of ssbroker.unsent"),
    };
    if count > 0 {
        found.add(
            facts.database(),
            format!("senders have saved {} that could not be delivered", counted(count, "message")),
            evidence,
            fix::command(
                "ssbroker unsent list",
                with_commands("This shows why. Fix the cause, then use `ssbroker unsent resend --all`"),
            ),
        );
    }
}
