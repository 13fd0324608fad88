//! The rows that the inspection commands show, computed from a snapshot. Pure.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use serde::Serialize;

use crate::client::counted;
use crate::client::inspect::snapshot::{Conversations, Jobs, Monitor, Outgoing, Queue, Snapshot};
use crate::diagnosis::{Progress, age, held_reason};

/// A consumer of jobs reports at least every 20 seconds, and is shown as absent after this many.
const ABSENT_SECONDS: i64 = 30;

/// One queue. `None` means that the login cannot see the value.
#[derive(Debug, Default, PartialEq, Serialize)]
pub(in crate::cli) struct QueueRow {
    pub(in crate::cli) queue: String,
    /// Whether messages can be received.
    pub(in crate::cli) receive: Option<bool>,
    /// The number of messages, from the count that the server maintains, and with those that wait outside the queue.
    pub(in crate::cli) messages: Option<i64>,
    /// How many of them are keyed messages in the pump, or requeued letters.
    #[serde(skip)]
    pub(in crate::cli) outside: i64,
    /// Age of the oldest among those and the first messages that are ready.
    pub(in crate::cli) oldest_seconds: Option<i64>,
    /// Its activation procedure.
    pub(in crate::cli) activation: Option<String>,
    /// The services that event notifications for it go to.
    pub(in crate::cli) notifies: Vec<String>,
    pub(in crate::cli) monitor: Option<String>,
    /// Sessions that wait in RECEIVE.
    pub(in crate::cli) waiting: Option<i32>,
    /// Activated procedures that run.
    pub(in crate::cli) running: Option<i32>,
    /// Its running jobs, and those waiting for a retry or a handler. Jobs have already left the queue.
    pub(in crate::cli) jobs_running: Option<i64>,
    pub(in crate::cli) jobs_waiting: Option<i64>,
    /// How long it has been paused.
    #[serde(skip_serializing_if = "Option::is_none")]
    jobs_paused_seconds: Option<i64>,
    /// The jobs that have finished in the last minute, if it keeps a history.
    #[serde(skip_serializing_if = "Option::is_none")]
    jobs_finished_last_minute: Option<i64>,
    /// All that is known of its jobs.
    #[serde(skip)]
    pub(in crate::cli) job_counts: Option<Jobs>,
}

impl QueueRow {
    pub(in crate::cli) fn readers(&self) -> Option<i32> {
        self.waiting.zip(self.running).map(|(waiting, running)| waiting.max(running))
    }

    /// The messages that are in the queue itself.
    #[cfg(feature = "console")]
    pub(in crate::cli) fn inside(&self) -> Option<i64> {
        Some(self.messages? - self.outside)
    }

    /// A row with nothing but the jobs of a queue.
    fn of_jobs(seen: &Snapshot, queue: String) -> Self {
        let jobs = seen.jobs_of(&queue);
        Self {
            queue,
            jobs_running: jobs.as_ref().map(|jobs| jobs.running),
            jobs_waiting: jobs.as_ref().map(|jobs| jobs.waiting + jobs.due),
            jobs_paused_seconds: jobs.as_ref().and_then(|jobs| jobs.paused_seconds),
            jobs_finished_last_minute: jobs.as_ref().and_then(|jobs| jobs.finished_last_minute),
            job_counts: jobs,
            ..Self::default()
        }
    }

    /// Its jobs in words, unless there is nothing to say.
    pub(in crate::cli) fn jobs(&self) -> Option<String> {
        let Some(jobs) = &self.job_counts else { return Some("?".to_owned()) };
        let has_work = jobs.due > 0 || self.messages.is_some_and(|messages| messages > 0);
        let state = match Progress::of(jobs, ABSENT_SECONDS) {
            Progress::Paused => Some("PAUSED".to_owned()),
            Progress::Absent(seconds) if has_work => Some(format!("no consumer for {}", age(seconds))),
            _ => None,
        };
        let facts = [
            state,
            (jobs.stored() > 0)
                .then(|| format!("{} running, {} waiting", jobs.running, jobs.waiting + jobs.due)),
            (jobs.running_seconds >= 60).then(|| format!("one has run for {}", age(jobs.running_seconds))),
            jobs.finished_last_minute
                .filter(|count| *count > 0)
                .map(|count| format!("{count} finished a minute")),
            jobs.limits().map(|limits| format!("at most {limits}")),
        ];
        facts.into_iter().flatten().reduce(|text, fact| format!("{text}, {fact}"))
    }

    /// The activation procedure and event notifications that start its readers.
    pub(in crate::cli) fn started_by(&self) -> Vec<String> {
        let events = self.notifies.iter().map(|service| format!("event to {service}"));
        self.activation.iter().cloned().chain(events).collect()
    }
}

pub(in crate::cli) fn queues(seen: &Snapshot) -> Vec<QueueRow> {
    let own = seen.queues.iter().filter(|queue| !queue.is_shipped || queue.depth.unwrap_or_default() > 0);
    let monitors: HashMap<i32, &Monitor> = seen.live_monitors().rev().map(|it| (it.queue, it)).collect();
    let mut notifies: HashMap<i32, Vec<String>> = HashMap::new();
    for it in seen.notifications.iter().filter(|it| it.event == "QUEUE_ACTIVATION") {
        notifies.entry(it.queue).or_default().push(it.service.clone());
    }

    let row = |queue: &Queue| {
        queue_row(
            seen,
            queue,
            monitors.get(&queue.id).copied(),
            notifies.remove(&queue.id).unwrap_or_default(),
        )
    };
    let mut rows: Vec<QueueRow> = own.map(row).collect();

    // A member of ssbroker_monitor can count the jobs of queues that it does not see.
    let listed: HashSet<String> = rows.iter().map(|row| row.queue.to_lowercase()).collect();
    let hidden = seen
        .jobs
        .iter()
        .filter(|it| !listed.contains(&it.queue.to_lowercase()) && !seen.lacks_queue(&it.queue));
    rows.extend(
        hidden.map(|it| QueueRow::of_jobs(seen, it.queue.clone())).filter(|row| row.jobs().is_some()),
    );

    rows.sort_by(|one, other| one.queue.cmp(&other.queue));
    rows
}

fn queue_row(seen: &Snapshot, queue: &Queue, monitor: Option<&Monitor>, notifies: Vec<String>) -> QueueRow {
    let of_monitor =
        |number: fn(&Monitor) -> i32| seen.server.sees_server_state.then(|| monitor.map_or(0, number));
    let outside = seen.outside_of(queue);
    let oldest_inside = seen.contents.iter().find(|it| it.queue == queue.id).and_then(|it| it.seconds);
    QueueRow {
        receive: Some(queue.is_receive_enabled),
        messages: seen.backlog_of(queue),
        outside: outside.map_or(0, |it| it.messages),
        oldest_seconds: oldest_inside.max(outside.map(|it| it.seconds.max(0))),
        activation: queue.procedure.clone().filter(|_| queue.is_activation_enabled),
        notifies,
        monitor: monitor.map(|it| it.state.clone()),
        waiting: of_monitor(|monitor| monitor.waiting),
        running: of_monitor(|monitor| monitor.tasks),
        ..QueueRow::of_jobs(seen, queue.quoted())
    }
}

/// A note for each queue that has jobs but no longer exists.
pub(in crate::cli) fn stranded_jobs(seen: &Snapshot) -> impl Iterator<Item = String> {
    seen.jobs.iter().filter(|it| it.stored() > 0 && seen.lacks_queue(&it.queue)).map(|it| {
        format!("{} does not exist, but has {}; see ssbroker doctor", it.queue, counted(it.stored(), "job"))
    })
}

/// Conversations between two services in one state.
#[derive(Debug, PartialEq, Serialize)]
pub(in crate::cli) struct DialogRow {
    pub(in crate::cli) from: String,
    pub(in crate::cli) to: String,
    /// Which side of them this database has.
    pub(in crate::cli) side: &'static str,
    pub(in crate::cli) state: &'static str,
    pub(in crate::cli) count: i64,
    /// The age of the oldest, if the server keeps the data to compute it.
    pub(in crate::cli) oldest_days: Option<i64>,
    /// One of them, for `doctor --conversation`.
    pub(in crate::cli) example: String,
}

/// The dialog rows, largest count first.
pub(in crate::cli) fn dialogs(seen: &Snapshot) -> Vec<DialogRow> {
    let mut rows: Vec<DialogRow> = Vec::new();
    for it in &seen.conversations {
        let row = dialog_row(seen, it);
        let same = |other: &&mut DialogRow| {
            (&other.from, &other.to, other.side, other.state) == (&row.from, &row.to, row.side, row.state)
        };
        match rows.iter_mut().find(same) {
            Some(other) => {
                other.count += row.count;
                other.oldest_days = other.oldest_days.max(row.oldest_days);
            }
            None => rows.push(row),
        }
    }
    rows.sort_by_key(|row| Reverse(row.count));
    rows
}

fn dialog_row(seen: &Snapshot, it: &Conversations) -> DialogRow {
    let own = seen.services.iter().find(|service| service.id == it.service);
    let own = own.map_or_else(|| format!("(service {})", it.service), |service| service.name.clone());
    let far = it.far_service.clone();
    let (from, to, side) = if it.is_initiator { (own, far, "initiator") } else { (far, own, "target") };
    DialogRow {
        from,
        to,
        side,
        state: state(&it.state),
        count: it.count,
        oldest_days: it.days,
        example: it.example.clone(),
    }
}

/// The states in plain words.
fn state(code: &str) -> &'static str {
    match code {
        "SO" => "nothing sent yet",
        "SI" => "first message coming",
        "CO" => "open",
        "DI" => "ended by the other side",
        "DO" => "ended by this side",
        "ER" => "broken",
        "CD" => "over",
        _ => "unknown",
    }
}

/// The rows in the library's tables that may need attention, each with the command that shows them.
pub(in crate::cli) fn kept(seen: &Snapshot) -> Vec<(&'static str, i64)> {
    let shown =
        [("dead_letters", "dlq"), ("unsent", "unsent"), ("retries", "retries"), ("waiters", "requests")];
    let rows = |table| seen.kept.iter().find(|it| it.name == table).map_or(0, |it| it.rows);
    shown.iter().map(|(table, command)| (*command, rows(*table))).filter(|(_, rows)| *rows > 0).collect()
}

pub(in crate::cli) const TRANSMISSION_QUEUE: &str = "transmission queue";

/// Messages that wait to be sent, for one reason.
#[derive(Debug, PartialEq, Serialize)]
pub(in crate::cli) struct OutboxRow {
    /// Where they wait: [`TRANSMISSION_QUEUE`], `log` or `delayed`.
    pub(in crate::cli) place: &'static str,
    pub(in crate::cli) from: String,
    pub(in crate::cli) to: String,
    pub(in crate::cli) messages: i64,
    pub(in crate::cli) oldest_seconds: i64,
    /// A short explanation. `None` if only the server's own text is known.
    pub(in crate::cli) reason: Option<&'static str>,
    pub(in crate::cli) cure: Option<&'static str>,
    /// The server's text.
    pub(in crate::cli) status: String,
    pub(in crate::cli) example: String,
}

/// The oldest first.
pub(in crate::cli) fn outbox(seen: &Snapshot) -> Vec<OutboxRow> {
    let row = |it: &crate::client::inspect::snapshot::Held| {
        let known = held_reason(&it.status);
        let is_blank = it.status.trim().is_empty();
        OutboxRow {
            place: TRANSMISSION_QUEUE,
            from: it.from_service.clone(),
            to: it.to_service.clone(),
            messages: it.count,
            oldest_seconds: it.seconds,
            reason: known.map(|(means, _)| means).or(is_blank.then_some("on the way, or not acknowledged")),
            cure: known.map(|(_, cure)| cure),
            status: it.status.clone(),
            example: it.example.clone(),
        }
    };

    let stored = |it: &Outgoing, place, reason| OutboxRow {
        place,
        from: it.from_service.clone(),
        to: it.service.clone(),
        messages: it.count,
        oldest_seconds: it.seconds,
        reason: it.reason.is_none().then_some(reason),
        cure: None,
        status: it.reason.as_ref().map(|reason| format!("in the pump's log: {reason}")).unwrap_or_default(),
        example: String::new(),
    };
    let logged = seen.outgoing.iter().map(|it| stored(it, "log", "in the pump's log"));
    let overdue = seen.overdue.iter().map(|it| stored(it, "delayed", "delayed, and due"));

    let mut rows: Vec<OutboxRow> = seen.held.iter().map(row).chain(logged).chain(overdue).collect();
    rows.sort_by_key(|row| Reverse(row.oldest_seconds));
    rows
}
