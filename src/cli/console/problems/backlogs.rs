//! Messages that wait in a queue, for another attempt or to be sent, although nothing is known to be stuck.
//!
//! `doctor` reports them only after minutes, and some only to a login with VIEW SERVER STATE. The console must not
//! call them flowing in the meantime.

use std::collections::BTreeMap;

use super::{Health, Page, Problem, Remedy};
use crate::activator::status::AppStatus;
use crate::admin::repairs::RetryCount;
use crate::cli::console::observation::{Observation, QueueView};
use crate::cli::console::reasons;
use crate::cli::inspect::view::{OutboxRow, TRANSMISSION_QUEUE};
use crate::client::counted;
use crate::client::inspect::snapshot::Jobs;
use crate::diagnosis::fix::with_commands;
use crate::diagnosis::{Progress, age, raise_limit};

/// Work that has waited this many seconds is a backlog, and a consumer of jobs that was last seen this long ago is absent.
const BACKLOG_SECONDS: i64 = 30;
/// The warnings that say why nothing moves in a queue.
const CAUSES: [&str; 2] = ["paused", "poison-suspected"];
/// The warnings that say why jobs wait to start.
const CAUSES_FOR_JOBS: [&str; 3] = ["jobs-paused", "jobs-slowed", "jobs-busy"];

pub(super) fn add(problems: &mut Vec<Problem>, seen: &Observation) {
    name_running_handlers(problems, seen);

    let is_explained = |waiting: &Problem, more_causes: &[&str]| {
        let is_of_queue = |it: &&Problem| it.shares_queue_with(waiting);
        let explains = |it: &Problem| {
            let is_stuck = it.health == Health::Stuck && it.id != "messages-stranded";
            is_stuck || CAUSES.contains(&&*it.id) || more_causes.contains(&&*it.id)
        };
        problems.iter().filter(is_of_queue).any(explains)
    };
    let repeats_finding = |retries: &Problem| {
        problems.iter().any(|it| {
            matches!(&*it.id, "jobs-failing" | "jobs-postponed" | "jobs-slowed")
                && it.shares_queue_with(retries)
        })
    };
    let is_reported = |row: &OutboxRow| {
        let explains = |it: &Problem| match row.place {
            TRANSMISSION_QUEUE => it.services.contains(&row.to),
            _ => it.id == "delayed-overdue" || it.id.starts_with("pump-"),
        };
        problems.iter().any(|it| it.health.is_problem() && explains(it))
    };
    let retries = retries(seen).filter(|it| !repeats_finding(it) && !is_explained(it, &[]));
    let queues = seen.queues.iter().filter(|queue| !queue.is_shipped);
    let visible = queues.filter_map(|queue| backlog(seen, &queue.row.queue, Some(queue), queue.jobs()));
    let hidden = seen
        .snapshot
        .jobs
        .iter()
        .filter(|it| seen.queue(&it.queue).is_none() && !seen.lacks_queue(&it.queue));
    let hidden = hidden.filter_map(|jobs| backlog(seen, &jobs.queue, None, Some(jobs)));
    let backlogs = visible.chain(hidden).filter(|it| !is_explained(it, &CAUSES_FOR_JOBS));
    let unsent = seen.outbox.iter().filter(|row| row.oldest_seconds >= BACKLOG_SECONDS && !is_reported(row));
    let found: Vec<Problem> = retries.chain(backlogs).chain(unsent.map(waiting_to_be_sent)).collect();
    problems.extend(found);
}

/// The old messages and the due jobs of the queue with this quoted name. `queue` is `None` if the login cannot see it.
fn backlog(
    seen: &Observation,
    name: &str,
    queue: Option<&QueueView>,
    jobs: Option<&Jobs>,
) -> Option<Problem> {
    let progress = jobs.map_or(Progress::Unknown, |jobs| Progress::of(jobs, BACKLOG_SECONDS));
    let messages = queue.and_then(|queue| {
        // `doctor` reports the Error messages that the pump keeps, and any others among them.
        let contents = seen.snapshot.contents.iter().find(|it| it.queue == queue.id)?;
        let kept = seen.snapshot.kept_errors(queue.id).min(contents.errors);
        let oldest = if kept > 0 { contents.seconds_without_errors } else { contents.seconds };
        let seconds = oldest.filter(|seconds| *seconds >= BACKLOG_SECONDS)?;
        let depth = queue.row.inside().map(|depth| (depth - kept).max(1));
        let messages = depth.map_or_else(|| "messages".to_owned(), |depth| counted(depth, "message"));
        Some(format!("the queue has a backlog of {messages}, and the oldest has waited for {}", age(seconds)))
    });

    let is_absent = matches!(progress, Progress::Absent(_));
    let due =
        jobs.filter(|jobs| jobs.due > 0 && (is_absent || jobs.due_seconds >= BACKLOG_SECONDS)).map(|jobs| {
            format!(
                "no handler has taken {}, due for up to {}",
                counted(jobs.due, "job"),
                age(jobs.due_seconds)
            )
        });

    let page = match (&messages, &due) {
        (None, None) => return None,
        (Some(_), _) => Page::Queue(name.to_owned()),
        (None, Some(_)) => Page::Retries(Some(name.to_owned())),
    };

    let of_application = |app: &AppStatus| (Some(running_handlers(app)), advice_for_backlog(app).into());
    let running = queue.and_then(QueueView::running_application);
    let (cause, fix) = match (progress, running) {
        (Progress::Limited, _) => {
            (jobs.and_then(Jobs::limits).map(|limits| format!("its jobs have a limit of {limits}")), raise_limit(&seen.snapshot, name))
        }
        (Progress::Unknown | Progress::Absent(_), Some(app)) => of_application(app),
        (Progress::Busy, Some(app)) if app.running >= app.max => of_application(app),
        (Progress::Absent(seconds), None) => (
            Some(format!("no consumer of jobs has been seen for {}", age(seconds))),
            "Start or resume the queue's worker or application.".into(),
        ),
        (Progress::Paused | Progress::Busy | Progress::Idle, _) => (
            None,
            "The queue has a consumer. If its jobs fail, fix their error. If they succeed, run more jobs at once.".into(),
        ),
        (Progress::Unknown, None) => (
            None,
            "Check that the queue's consumer is running. If it is and the queue does not shrink, add readers.".into(),
        ),
    };

    Some(Problem {
        health: Health::Warning,
        id: "backlog".to_owned(),
        subject: format!("queue {}", queue.map_or(name, |queue| &queue.label)),
        seen: [messages, due, cause].into_iter().flatten().collect(),
        evidence: format!(
            "a ready message or a due job that has waited for {BACKLOG_SECONDS} s, or that has no consumer"
        ),
        fix,
        page: Some(page),
        unseen_queue: queue.is_none().then(|| name.to_owned()),
        queues: queue.iter().map(|queue| queue.id).collect(),
        ..Problem::default()
    })
}

fn running_handlers(app: &AppStatus) -> String {
    let limit = if app.running >= app.max { "and is at its max" } else { "below its max" };
    format!("application {} runs {}, {limit} of {}", app.name, counted(app.running, "handler"), app.max)
}

fn advice_for_backlog(app: &AppStatus) -> &'static str {
    match app.running >= app.max {
        true => {
            "The application is at `max`. If its handlers succeed and the queue does not shrink, raise `max` or make them faster."
        }
        false => {
            "If the queue does not shrink, make the handlers faster, or spread the messages over more conversations."
        }
    }
}

/// `doctor` does not see busy external readers, so its findings about an old backlog lack them.
fn name_running_handlers(problems: &mut [Problem], seen: &Observation) {
    for problem in problems.iter_mut().filter(|it| matches!(&*it.id, "queue-unread" | "poison-suspected")) {
        let Some(queue) = seen.queues.iter().find(|queue| problem.queues == [queue.id]) else { continue };
        let Some(app) = queue.running_application() else { continue };
        problem.seen.push(running_handlers(app));
        if problem.id == "queue-unread" {
            problem.fix =
                format!("Find out what the running handlers are waiting for. {}", advice_for_backlog(app))
                    .into();
        }
    }
}

fn waiting_to_be_sent(row: &OutboxRow) -> Problem {
    let messages = counted(row.messages, "message");
    let oldest = age(row.oldest_seconds);
    let (seen, advice) = match row.place {
        TRANSMISSION_QUEUE => (
            format!("the transmission queue holds {messages}, the oldest for {oldest}"),
            with_commands(
                "Check the network, and run `ssbroker doctor` on the target's server. Do not send the messages again.",
            ),
        ),
        _ => (
            format!("{messages} should have been sent, the oldest {oldest} ago"),
            with_commands("If this lasts for a minute, `ssbroker doctor` gives the cause."),
        ),
    };
    Problem {
        health: Health::Warning,
        id: "sending-backlog".to_owned(),
        subject: format!("{} to {}", row.from, row.to),
        seen: [seen].into_iter().chain(row.reason.map(str::to_owned)).collect(),
        evidence: format!("a message that has waited for {BACKLOG_SECONDS} s to be sent"),
        fix: advice.into(),
        services: vec![row.from.clone(), row.to.clone()],
        ..Problem::default()
    }
}

/// One problem for each queue with retries, requeued letters or failed jobs. `doctor` reports those of a queue that is gone.
fn retries(seen: &Observation) -> impl Iterator<Item = Problem> {
    let mut by_queue: BTreeMap<String, Vec<&RetryCount>> = BTreeMap::new();
    for it in seen.waiting.retries.iter().chain(&seen.waiting.requeued).chain(&seen.waiting.jobs) {
        by_queue.entry(it.queue.to_lowercase()).or_default().push(it);
    }
    by_queue.into_values().filter_map(|counts| {
        let RetryCount { queue: name, reason, .. } = *counts.iter().max_by_key(|it| it.count)?;
        let messages = counted(counts.iter().map(|it| it.count).sum::<i64>(), "failed message");
        let error = match reasons::summary(reason) {
            error if error.is_empty() => error,
            error => format!("; the most common error: {error}"),
        };
        let queue = seen.queue(name);
        let is_paused = seen.snapshot.jobs_of(name).is_some_and(|jobs| jobs.paused_seconds.is_some());
        let advice = match is_paused {
            true => "The queue's consumer tries them again after the pause.",
            false => "The queue's consumer tries them again when they are due.",
        };
        (!seen.lacks_queue(name)).then(|| Problem {
            health: Health::Warning,
            id: "retries-waiting".to_owned(),
            subject: format!("queue {}", queue.map_or(name, |queue| &queue.label)),
            seen: vec![format!("another attempt is pending for {messages}{error}")],
            evidence: "rows of ssbroker.retries and ssbroker.work_items, and requeued dead letters"
                .to_owned(),
            fix: advice.into(),
            page: Some(Page::Retries(Some(name.clone()))),
            unseen_queue: queue.is_none().then(|| name.clone()),
            remedy: (!is_paused).then(|| Remedy::RunRetries(name.clone())),
            queues: queue.iter().map(|queue| queue.id).collect(),
            ..Problem::default()
        })
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::console::observation::Reading;
    use crate::client::inspect::Snapshot;

    /// The backlog of a queue with three Error messages that are an hour old, and perhaps a reply of this age.
    fn backlog_with(kept: i64, reply_seconds: Option<i64>) -> Option<String> {
        let depth = 3 + i64::from(reply_seconds.is_some());
        let document = json!({
            "ssbroker_snapshot": 1,
            "queues": [{ "id": 1, "schema": "dbo", "name": "Replies", "depth": depth, "is_receive_enabled": true }],
            "services": [{ "id": 70_000, "name": "web", "queue": 1 }],
            "contents": [{
                "queue": 1, "seen": depth, "ready": depth, "errors": 3,
                "seconds": 3600, "seconds_without_errors": reply_seconds,
            }],
            "unread_errors": [{ "service": 70_000, "far_service": "orders", "count": kept }],
        });
        let snapshot = Snapshot::from_json(&document.to_string()).unwrap();
        let seen = Observation::new(Reading { snapshot, waiting: Default::default() }, None);
        backlog(&seen, "[dbo].[Replies]", seen.queues.first(), None).map(|problem| problem.seen.concat())
    }

    #[test]
    fn the_errors_that_the_pump_keeps_are_no_backlog() {
        assert_eq!(
            [backlog_with(3, None), backlog_with(2, None), backlog_with(3, Some(5))],
            [None, None, None]
        );
        let of_reply = backlog_with(3, Some(40)).unwrap();
        assert!(of_reply.ends_with("of 1 message, and the oldest has waited for 40 s"), "{of_reply}");
        assert!(backlog_with(0, None).unwrap().contains("of 3 messages"));
    }

    #[test]
    fn the_advice_for_a_backlog_knows_how_many_handlers_run() {
        for (running, advice) in
            [(0, "consumer is running"), (2, "make the handlers faster"), (3, "raise `max`")]
        {
            let document = json!({
                "ssbroker_snapshot": 1,
                "queues": [{ "id": 1, "schema": "dbo", "name": "Orders", "depth": 9, "is_receive_enabled": true }],
                "contents": [{ "queue": 1, "seen": 9, "ready": 9, "seconds": 40 }],
            });
            let app = json!({
                "name": "orders", "kind": "launch", "queue": "Shop.dbo.Orders", "running": running, "min": 1, "max": 3,
                "pending": false, "paused": false, "children": [], "notifications": 0, "launches": 0, "warnings": [],
            });
            let snapshot = Snapshot::from_json(&document.to_string()).unwrap();
            let mut seen = Observation::new(Reading { snapshot, waiting: Default::default() }, None);
            seen.queues[0].application = Some(serde_json::from_value(app).unwrap());

            let problem = backlog(&seen, "[dbo].[Orders]", seen.queues.first(), None).unwrap();
            assert!(problem.fix.to_string().contains(advice), "{problem:?}");
        }
    }
}
