//! Messages that wait in a queue or for another attempt, although nothing is known to be stuck.
//!
//! `doctor` reports them only after minutes, and some only to a login with VIEW SERVER STATE. The console must not
//! call them flowing in the meantime.

use std::collections::BTreeMap;

use super::{Health, Page, Problem, Remedy};
use crate::cli::console::observation::{Observation, QueueView};
use crate::cli::console::reasons;
use crate::client::{RetryCount, counted};
use crate::diagnosis::age;

/// A queue whose oldest message has waited this many seconds has a backlog.
const BACKLOG_SECONDS: i64 = 30;

pub(super) fn add(problems: &mut Vec<Problem>, seen: &Observation) {
    let is_explained = |queue: &i32| {
        let explains =
            |it: &Problem| it.health == Health::Stuck || ["paused", "poison-suspected"].contains(&&*it.id);
        problems.iter().any(|problem| problem.queues.contains(queue) && explains(problem))
    };
    let backlogs = seen.queues.iter().filter(|queue| !queue.is_shipped).filter_map(backlog);
    let repeats_finding = |retries: &Problem| {
        problems
            .iter()
            .any(|it| matches!(&*it.id, "jobs-failing" | "jobs-postponed") && it.page == retries.page)
    };
    let retries = retries(seen).filter(|it| !repeats_finding(it));
    let found: Vec<Problem> =
        retries.chain(backlogs).filter(|it| !it.queues.iter().any(is_explained)).collect();
    problems.extend(found);
}

fn backlog(queue: &QueueView) -> Option<Problem> {
    let seconds = queue.row.oldest_seconds.filter(|seconds| *seconds >= BACKLOG_SECONDS)?;
    let messages =
        queue.row.messages.map_or_else(|| "messages".to_owned(), |depth| counted(depth, "message"));
    Some(Problem {
        health: Health::Warning,
        id: "backlog".to_owned(),
        subject: format!("queue {}", queue.label),
        seen: vec![format!(
            "the queue has a backlog of {messages}, and the oldest has waited for {}",
            age(seconds)
        )],
        evidence: format!("a ready message that is at least {BACKLOG_SECONDS} s old"),
        cure:
            "Check that the queue's consumer is running. If it is and the queue does not shrink, add readers."
                .to_owned(),
        page: Some(Page::Queue(queue.row.queue.clone())),
        queues: vec![queue.id],
        ..Problem::default()
    })
}

/// One problem for each queue with retries, requeued letters or failed jobs.
fn retries(seen: &Observation) -> impl Iterator<Item = Problem> {
    let mut by_queue: BTreeMap<String, RetryCount> = BTreeMap::new();
    for it in seen.waiting.retries.iter().chain(&seen.waiting.requeued).chain(&seen.waiting.jobs) {
        by_queue
            .entry(it.queue.to_lowercase())
            .or_insert_with(|| RetryCount { count: 0, ..it.clone() })
            .count += it.count;
    }
    by_queue.into_values().map(|RetryCount { queue: name, count, reason }| {
        let queue = seen.queue(&name);
        let waiting = Problem {
            health: Health::Warning,
            id: "retries-waiting".to_owned(),
            subject: format!("queue {}", queue.map_or(&name, |queue| &queue.label)),
            seen: vec![format!(
                "another attempt is pending for {}; one of the errors: {}",
                counted(count, "failed message"),
                reasons::summary(&reason)
            )],
            evidence: "rows of ssbroker.retries and ssbroker.work_items, and requeued dead letters"
                .to_owned(),
            cure: "The queue's consumer tries them again when they are due. Check that it is running."
                .to_owned(),
            page: Some(Page::Retries(Some(name.clone()))),
            remedy: Some(Remedy::RunRetries(name.clone())),
            queues: queue.iter().map(|queue| queue.id).collect(),
            ..Problem::default()
        };
        if !seen.lacks_queue(&name) {
            return waiting;
        }
        Problem {
            health: Health::Stuck,
            seen: vec![format!(
                "the queue does not exist, so no consumer retries {}",
                counted(count, "failed message")
            )],
            cure: "Create the queue again, or move the messages to the dead letters.".to_owned(),
            remedy: None,
            ..waiting
        }
    })
}
