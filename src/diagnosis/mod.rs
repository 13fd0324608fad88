//! Finds out why messages do not arrive, by running checks over a [`Snapshot`].
//!
//! ```no_run
//! # async fn example() -> ssbroker::Result<()> {
//! use ssbroker::diagnosis::{Focus, judge};
//!
//! let broker = ssbroker::Broker::connect("Server=db1;Database=Shop;User ID=shop;Password=secret").await?;
//! for finding in judge(&broker.snapshot(None).await?, &Focus::default()).findings {
//!     println!("{}: {}\n    {}", finding.subject, finding.seen, finding.cure);
//! }
//! # Ok(()) }
//! ```

// Pure: no server, no file, no clock. `facts` has the queries that checks share, `checks` is the table of all checks,
// and the other modules hold the checks by subject. `fix` is the type of their suggestions. `routing` also serves the
// command that explains routes, and `watching` runs the same checks for the activator.

mod activation;
mod availability;
mod checks;
mod conversations;
mod database;
mod facts;
mod finding;
#[cfg_attr(not(feature = "console"), allow(dead_code, unused_imports))]
pub(crate) mod fix;
mod focus;
mod held_reasons;
mod hidden;
mod indexes;
mod installation;
mod jobs;
pub(crate) mod nearest;
mod neighbours;
mod notifications;
mod outbox;
mod pump;
mod queues;
pub(crate) mod recipes;
mod rejections;
mod routes;
mod routing;
mod schedules;
mod security;
mod servers;
mod services;
mod sessions;
mod stored;
mod stranded;
mod summary;
mod table_changes;
mod targets;
mod unread_errors;
mod waits;
mod watch_queues;
#[cfg_attr(not(feature = "activator"), allow(dead_code))]
pub(crate) mod watching;
mod wrong_targets;

use crate::client::inspect::Snapshot;
pub use checks::{CHECKS, Check};
use facts::Facts;
pub use finding::{Diagnosis, Finding, NotVisible, Severity};
pub use focus::Focus;
pub use routing::{RouteChoice, RouteEnd, RouteExplanation, RouteRule, explain_route};
pub(crate) use summary::summary;
pub use waits::{WAIT_TYPES, WaitType};

#[cfg(feature = "cli")]
pub(crate) use {
    checks::InActivator, facts::age, held_reasons::held_reason, indexes::damaged_indexes, jobs::Progress,
    waits::is_trouble,
};

#[cfg(all(feature = "cli", feature = "emulator"))]
pub(crate) use checks::finds_stale_watch;

#[cfg(feature = "console")]
pub(crate) use {hidden::not_visible, jobs::raise_limit};

/// The warnings which mean that messages of a queue are not being handled.
#[cfg(feature = "console")]
pub(crate) const STUCK_QUEUE: [&str; 6] = [
    "queue-unread",
    "conversation-blocked",
    "reader-blocked",
    "retries-overdue",
    "jobs-overdue",
    "messages-stranded",
];

/// The findings about a watch, one of its queues and the pump, and the errors of the whole database.
#[cfg(all(feature = "cli", feature = "emulator"))]
pub(crate) fn findings_of_watch(
    snapshot: &Snapshot,
    watch: &crate::client::inspect::snapshot::WatchState,
    queue: Option<i32>,
    service: &str,
) -> Vec<Finding> {
    let facts = Facts::new(snapshot, None);
    let database = facts.database();
    let own = table_changes::subject(watch);
    let pump = snapshot.pump_queue().map(|queue| queue.id);
    let is_relevant = |check: &Check, subject: &finding::Subject| {
        subject.services.iter().any(|each| each == service)
            || queue.is_some_and(|queue| subject.queues.contains(&queue))
            || check.id.starts_with("watch-") && *subject == own
            || check.id == "objects-outdated"
            || check.severity == Severity::Error
                && (*subject == database || subject.queues.iter().any(|queue| Some(*queue) == pump))
    };
    findings(&facts, is_relevant)
}

/// The findings about queues whose watch has lost its definition.
#[cfg(all(feature = "cli", feature = "emulator"))]
pub(crate) fn findings_of_orphans(snapshot: &Snapshot) -> Vec<Finding> {
    let is_orphan = |id: &i32| snapshot.watch_queues.iter().any(|it| it.id == *id && it.watch.is_none());
    findings(&Facts::new(snapshot, None), |check, subject| {
        check.id == "watch-incomplete" && subject.queues.iter().any(is_orphan)
    })
}

/// Whether a transmission status says that the conversation has failed.
#[cfg(feature = "cli")]
pub(crate) fn is_held_by_failure(status: &str) -> bool {
    held_reasons::reason(status).is_some_and(|reason| reason.id == "held-peer-failed")
}

/// Whether the login sees every service of the database, and none of them is a user's.
#[cfg(feature = "cli")]
pub(crate) fn lacks_services(snapshot: &Snapshot) -> bool {
    let facts = Facts::new(snapshot, None);
    let pump = snapshot.pump_queue().map(|queue| queue.id);
    let has_read_services = snapshot.unread.iter().all(|it| it.part != "services");
    facts.sees_all() && has_read_services && facts.services().all(|service| Some(service.queue) == pump)
}

/// Runs every check over a snapshot, and keeps the findings that concern the focus.
#[must_use]
pub fn judge(snapshot: &Snapshot, focus: &Focus) -> Diagnosis {
    let facts = Facts::new(snapshot, focus.pair());
    let scope = focus.scope(&facts);
    let findings = findings(&facts, |_, subject| scope.includes(subject));
    Diagnosis { checks: CHECKS.len(), findings, not_visible: hidden::not_visible(snapshot) }
}

/// A finding, with the queues and services that it concerns. It concerns all of them if both are empty.
#[cfg_attr(not(feature = "console"), allow(dead_code))]
pub(crate) struct LocatedFinding {
    pub(crate) finding: Finding,
    pub(crate) queues: Vec<i32>,
    pub(crate) services: Vec<String>,
    /// The quoted name of its queue, if that is hidden or gone.
    pub(crate) unseen_queue: Option<String>,
}

/// The findings of [`judge`] without a focus.
#[cfg(feature = "console")]
pub(crate) fn locate_findings(snapshot: &Snapshot) -> Vec<LocatedFinding> {
    located_findings(&Facts::new(snapshot, None), |_, _| true)
}

fn findings(facts: &Facts<'_>, is_wanted: impl Fn(&Check, &finding::Subject) -> bool) -> Vec<Finding> {
    located_findings(facts, is_wanted).into_iter().map(|located| located.finding).collect()
}

/// The wanted findings of all checks, the worst first.
fn located_findings(
    facts: &Facts<'_>,
    is_wanted: impl Fn(&Check, &finding::Subject) -> bool,
) -> Vec<LocatedFinding> {
    let mut findings: Vec<LocatedFinding> = Vec::new();
    for check in CHECKS {
        for sighting in check.run(facts).0.into_iter().filter(|it| is_wanted(check, &it.subject)) {
            let finding::Subject { queues, services, unseen_queue, .. } = sighting.subject.clone();
            let finding = check.finding(sighting);
            if findings.iter().all(|known| known.finding != finding) {
                findings.push(LocatedFinding { finding, queues, services, unseen_queue });
            }
        }
    }
    findings.sort_by_key(|located| located.finding.severity);
    findings
}
