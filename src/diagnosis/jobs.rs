//! Checks of jobs, and of the backlog in a job queue.
//!
//! [`Progress`] gives one reason why the work of a queue waits, so that no two checks blame different things.

use super::facts::{Facts, age, typed_name};
use super::finding::Sightings;
use super::fix::{Fix, Prose, commands, prose, with_commands};
use super::sessions::is_stalled;
use super::{fix, summary};
use crate::client::inspect::snapshot::{Failures, Jobs, Queue, Snapshot};
use crate::client::{JobNames, counted};
use crate::printable::shell_word;

/// Work is overdue after this many seconds.
const OVERDUE_SECONDS: i64 = 60;
/// A consumer reports at least every 20 seconds, and counts as absent after this many.
const ABSENT_SECONDS: i64 = 60;
/// A running job, or a backlog that a consumer is working on, is reported after this many seconds.
const LONG_SECONDS: i64 = 600;

/// What decides whether the next job of a queue starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    Paused,
    /// A consumer lives, and obeys a limit.
    Limited,
    /// Jobs are running.
    Busy,
    /// A consumer lives, but runs no job at the moment.
    Idle,
    /// Its consumer has not been seen for this many seconds.
    Absent(i64),
    /// No job is running, and no consumer of jobs has reported.
    Unknown,
}

impl Progress {
    /// A consumer that has not been seen for `patience` seconds counts as absent.
    pub(crate) fn of(jobs: &Jobs, patience: i64) -> Self {
        match jobs.consumer_seconds {
            _ if jobs.paused_seconds.is_some() => Self::Paused,
            Some(seconds) if seconds < patience && jobs.limits().is_some() => Self::Limited,
            _ if jobs.running > 0 => Self::Busy,
            Some(seconds) if seconds < patience => Self::Idle,
            Some(seconds) => Self::Absent(seconds),
            None => Self::Unknown,
        }
    }
}

/// The progress of the jobs of the queue with this quoted name.
pub(super) fn progress(facts: &Facts<'_>, queue: &str) -> Progress {
    facts.seen.jobs_of(queue).map_or(Progress::Unknown, |jobs| Progress::of(&jobs, ABSENT_SECONDS))
}

/// Whether a check of this module gives the reason if messages wait in the queue. Other checks then do not guess at one.
pub(super) fn explains_backlog(facts: &Facts<'_>, queue: &str) -> bool {
    progress(facts, queue) != Progress::Unknown
}

/// The jobs of each queue. Those of a queue that is gone have a check of their own.
fn all<'a>(facts: &Facts<'a>) -> impl Iterator<Item = &'a Jobs> + use<'a> {
    let seen = facts.seen;
    seen.jobs.iter().filter(move |it| !seen.lacks_queue(&it.queue))
}

fn with_progress<'a>(facts: &Facts<'a>, wanted: Progress) -> impl Iterator<Item = &'a Jobs> + use<'a> {
    all(facts).filter(move |it| Progress::of(it, ABSENT_SECONDS) == wanted)
}

/// The age of the oldest message in the queue itself. It is 0 if another check explains that age.
fn backlog_seconds(facts: &Facts<'_>, jobs: &Jobs) -> i64 {
    let is_readable = |queue: &&Queue| queue.is_receive_enabled && !is_stalled(facts, queue);
    let queue = facts.queue_named(&jobs.queue).filter(is_readable);
    queue.and_then(|queue| facts.contents(queue).seconds).unwrap_or(0)
}

/// The due jobs and the backlog, such as "2 jobs have been due for up to 5 min". `None` if nothing waits.
fn waiting_work(facts: &Facts<'_>, jobs: &Jobs) -> Option<String> {
    let due = (jobs.due > 0)
        .then(|| format!("{} been due for up to {}", jobs_have(jobs.due), age(jobs.due_seconds)));
    let backlog = facts.queue_named(&jobs.queue).and_then(|queue| {
        let contents = facts.contents(queue);
        let messages = counted(queue.depth.unwrap_or(0).max(contents.ready), "message");
        Some(format!("the queue holds {messages}, the oldest for {}", age(contents.seconds?)))
    });
    due.into_iter().chain(backlog).reduce(|due, backlog| format!("{due}, and {backlog}"))
}

/// The failures of the queue's jobs, if their most common error is known.
fn failures<'a>(seen: &'a Snapshot, jobs: &Jobs) -> Option<&'a Failures> {
    let failures = seen.job_failures.iter().find(|it| it.queue.to_lowercase() == jobs.queue.to_lowercase());
    failures.filter(|it| !it.reason.trim().is_empty())
}

/// Adds the most common error of the queue's jobs to a text, if the login may read it.
fn with_error(facts: &Facts<'_>, jobs: &Jobs, text: String) -> String {
    match failures(facts.seen, jobs) {
        Some(it) => format!("{text}; the most common error: {}", summary(&it.reason)),
        None => text,
    }
}

/// The queue with this quoted name as an argument of `ssbroker jobs`. That is `mail` for the queue of `init mail`,
/// unless the command could take it for another queue.
fn short_name(seen: &Snapshot, quoted: &str) -> String {
    let full = typed_name(quoted);
    let Some(name) = quoted.strip_prefix("[dbo].[").and_then(|rest| rest.strip_suffix("_queue]")) else {
        return full;
    };

    let is_meant = seen.queue_for_short_name(name).is_some() && seen.has_service(&JobNames::of(name).service);
    if is_meant && !name.starts_with('-') { shell_word(name) } else { full }
}

fn list(facts: &Facts<'_>, jobs: &Jobs, options: &str, then: impl Into<Prose>) -> Fix {
    fix::command(
        &format!("ssbroker jobs list --queue {}{options}", short_name(facts.seen, &jobs.queue)),
        then,
    )
}

fn jobs_have(count: i64) -> String {
    format!("{} {}", counted(count, "job"), if count == 1 { "has" } else { "have" })
}

/// The command that ends the pause of the queue with this quoted name.
pub(super) fn resume(seen: &Snapshot, queue: &str) -> Fix {
    fix::command(
        &format!("ssbroker jobs resume {}", short_name(seen, queue)),
        "This lets its jobs start again.",
    )
}

pub(super) fn paused(facts: &Facts<'_>, found: &mut Sightings) {
    for it in with_progress(facts, Progress::Paused) {
        let reason = it.pause_reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
        let effect = match it.consumer_seconds {
            Some(_) => ", so no job starts",
            None => ", but ordered consumers and programs that run RECEIVE themselves ignore that",
        };
        let waiting = waiting_work(facts, it).map(|work| format!("; {work}")).unwrap_or_default();
        found.add(
            facts.queue_by_name(&it.queue),
            format!(
                "the queue has been paused for {}{reason}{effect}{waiting}",
                age(it.paused_seconds.unwrap_or(0))
            ),
            "ssbroker.job_queues.paused",
            resume(facts.seen, &it.queue),
        );
    }
}

pub(super) fn limited(facts: &Facts<'_>, found: &mut Sightings) {
    let has_waited = |it: &&Jobs| it.due_seconds.max(backlog_seconds(facts, it)) >= OVERDUE_SECONDS;
    for it in with_progress(facts, Progress::Limited).filter(has_waited) {
        let Some((work, limits)) = waiting_work(facts, it).zip(it.limits()) else { continue };
        found.add(
            facts.queue_by_name(&it.queue),
            with_error(facts, it, format!("{work}, under a limit of {limits}")),
            "max_running and rate_count in ssbroker.job_queues",
            raise_limit(facts.seen, &it.queue),
        );
    }
}

/// The advice for a backlog behind the limits of the queue with this quoted name.
pub(crate) fn raise_limit(seen: &Snapshot, queue: &str) -> Fix {
    fix::command(
        &format!("ssbroker jobs set {}", short_name(seen, queue)),
        "This shows the limits. If the jobs should not wait, raise --max-running or --rate.",
    )
}

pub(super) fn running_long(facts: &Facts<'_>, found: &mut Sightings) {
    for it in all(facts).filter(|it| it.running_seconds >= LONG_SECONDS) {
        found.add(
            facts.queue_by_name(&it.queue),
            format!("a job has been running for {}, so it is slow or hangs", age(it.running_seconds)),
            format!("ssbroker.work_items.started, {} under a lease", counted(it.running, "job")),
            list(facts, it,
                " --state running",
                with_commands("This shows where it runs. If it hangs, stop it with `ssbroker jobs cancel ID`, and set a time limit."),
            ),
        );
    }
}

pub(super) fn busy(facts: &Facts<'_>, found: &mut Sightings) {
    for it in with_progress(facts, Progress::Busy) {
        let seconds = backlog_seconds(facts, it);
        if seconds >= LONG_SECONDS {
            found.add(
                facts.queue_by_name(&it.queue),
                with_error(
                    facts,
                    it,
                    format!(
                        "a job has waited for {} behind running jobs, which are slow or hang",
                        age(seconds)
                    ),
                ),
                format!("{} under a lease in ssbroker.work_items", counted(it.running, "job")),
                "If the jobs hang, restart their handlers and set a time limit (`timeout` in the activator, \
                 `handler_timeout` in Rust). Otherwise run more jobs at once.",
            );
        }
    }
}

/// A busy consumer can be between two jobs, so a backlog counts as late as it does for [`busy`].
pub(super) fn slowed(facts: &Facts<'_>, found: &mut Sightings) {
    let has_waited =
        |it: &&Jobs| it.due_seconds >= OVERDUE_SECONDS || backlog_seconds(facts, it) >= LONG_SECONDS;
    for it in with_progress(facts, Progress::Idle).filter(has_waited) {
        let Some(work) = waiting_work(facts, it) else { continue };
        found.add(
            facts.queue_by_name(&it.queue),
            with_error(facts, it, format!("{work}, although a consumer is connected")),
            format!("ssbroker.job_queues.consumer_seen is {} old", age(it.consumer_seconds.unwrap_or(0))),
            list(facts, it,
                "",
                prose![
                    "This shows their errors. A consumer slows down while all its jobs fail, and recovers when one \
                     succeeds. If none has failed, see the consumer's log or ",
                    commands::status(),
                    ".",
                ],
            ),
        );
    }
}

pub(super) fn overdue(facts: &Facts<'_>, found: &mut Sightings) {
    const START: &str = "Start or resume the queue's worker or application.";
    for it in all(facts) {
        let (seconds, consumer, advice) = match Progress::of(it, ABSENT_SECONDS) {
            Progress::Absent(absent) => (
                it.due_seconds.max(backlog_seconds(facts, it)),
                format!("no consumer of jobs has been seen for {}", age(absent)),
                format!("This lists the jobs. {START}"),
            ),
            Progress::Unknown => (
                it.due_seconds,
                "no job is running at the moment".to_owned(),
                format!(
                    "This lists the jobs. A consumer slows down while all its jobs fail. If none is running: {START}"
                ),
            ),
            _ => continue,
        };
        if let Some(work) = waiting_work(facts, it).filter(|_| seconds >= OVERDUE_SECONDS) {
            found.add(
                facts.queue_by_name(&it.queue),
                with_error(facts, it, format!("{work}; {consumer}")),
                "the due times and leases in ssbroker.work_items, and ssbroker.job_queues.consumer_seen",
                list(facts, it, "", &advice),
            );
        }
    }
}

pub(super) fn failing(facts: &Facts<'_>, found: &mut Sightings) {
    for it in all(facts).filter(|it| it.failing > 0) {
        let seen = format!("{} failed for more than an hour and will be tried again", jobs_have(it.failing));
        found.add(
            facts.queue_by_name(&it.queue),
            with_error(facts, it, seen),
            "rows of ssbroker.work_items whose first failure is that old",
            list(
                facts,
                it,
                "",
                "This shows their last errors. By default a job is a dead letter after a day of failures.",
            ),
        );
    }
}

pub(super) fn postponed(facts: &Facts<'_>, found: &mut Sightings) {
    for it in all(facts).filter(|it| it.postponed > 0) {
        let seen = format!("{} been tried 100 times or more without finishing", jobs_have(it.postponed));
        found.add(
            facts.queue_by_name(&it.queue),
            with_error(facts, it, seen),
            "rows of ssbroker.work_items that their handler has postponed",
            list(
                facts,
                it,
                "",
                "This shows the handler's reasons. A postponed job never becomes a dead letter by itself.",
            ),
        );
    }
}

pub(super) fn stored(facts: &Facts<'_>, found: &mut Sightings) {
    for it in all(facts).filter(|it| it.running + it.waiting > 0) {
        let seen =
            format!("jobs: {} running, {} waiting for a retry, {} due", it.running, it.waiting, it.due);
        let host = failures(facts.seen, it).map(|it| &it.host).filter(|host| !host.is_empty());
        let host = host.map(|host| format!(" (most often on host {host})")).unwrap_or_default();
        found.add(
            facts.queue_by_name(&it.queue),
            with_error(facts, it, seen) + &host,
            "the rows of ssbroker.work_items",
            list(facts, it, "", "This lists them, with their last errors."),
        );
    }
}
