//! Runs the checks for the activator: for its status warnings and for `activator check --live`.
//!
//! The activator passes a snapshot of one queue and says what its configuration expects. Each check declares
//! whether the activator runs it, and under which id.

use super::checks::InActivator::{CoveredBy, Never, OfBoth, OfService, Raised, RaisedAs};
use super::checks::{CHECKS, Check, check};
use super::facts::Facts;
use super::finding::{Finding, Severity, Sightings};
use super::fix::Fix;
use super::notifications::{ACTIVATION, create, creating, drop_notification, recreate};
use super::pump;
use crate::client::inspect::Snapshot;
use crate::client::inspect::snapshot::{Notification, Queue};
use std::time::Duration;

/// The checks that find nothing without a configuration, so `doctor` does not list them.
pub(crate) const WITH_CONFIGURATION: &[Check] = &[
    check(
        "database-offline",
        Severity::Error,
        "The database is not online",
        "sys-databases-transact-sql",
        super::database::offline,
        OfBoth("database-offline", "database-offline"),
    ),
    check(
        "internal-activation",
        Severity::Error,
        "The queue has an activation procedure",
        "errors 9717 and 9718",
        has_procedure,
        Raised,
    ),
    check(
        "pump-unseen",
        Severity::Warning,
        "The state of the pump cannot be read",
        "sql/15-pump.sql",
        pump::unseen,
        Raised,
    ),
    check(
        "notification-missing",
        Severity::Error,
        "No event notification goes to the activator",
        "event-based-activation",
        missing,
        Raised,
    ),
    check(
        "notification-stray",
        Severity::Warning,
        "Another service gets the queue's events too",
        "event-based-activation",
        stray,
        Raised,
    ),
];

impl Check {
    /// The id under which the activator raises it for an application, if it does.
    pub(crate) fn id_of_application(&self) -> Option<&'static str> {
        match self.in_activator {
            Raised => Some(self.id),
            RaisedAs(id) | OfBoth(id, _) => Some(id),
            OfService(_) | CoveredBy(_) | Never(_) => None,
        }
    }

    /// The id under which the activator raises it for a notification service, if it does.
    pub(crate) fn id_of_service(&self) -> Option<&'static str> {
        match self.in_activator {
            OfService(id) | OfBoth(_, id) => Some(id),
            Raised | RaisedAs(_) | CoveredBy(_) | Never(_) => None,
        }
    }
}

/// What an activator expects of a queue.
#[derive(Clone, Debug, Default)]
pub(crate) struct Watcher<'a> {
    /// The notification service on which it listens for this queue.
    pub(crate) service: &'a str,
    /// The broker that the service is in.
    pub(crate) broker: String,
    /// All its notification services. A queue may notify any of them.
    pub(crate) known_services: &'a [String],
    /// Whether it enables the queue again after poison message handling.
    pub(crate) reenables: bool,
    /// How long its running handlers may keep a RECEIVE uncommitted; 0 if none is busy.
    pub(crate) busy_seconds: i64,
}

impl Watcher<'_> {
    /// Checks an application's queue.
    pub(crate) fn check_application(&self, snapshot: &Snapshot) -> Vec<Finding> {
        self.run(snapshot, Check::id_of_application)
    }

    /// Checks the notification service and its queue.
    pub(crate) fn check_notification_service(&self, snapshot: &Snapshot) -> Vec<Finding> {
        self.run(snapshot, Check::id_of_service)
    }

    /// The statements that create the queue's event notification, or create it again. `None` if the queue's
    /// definition is hidden.
    pub(crate) fn renew_notification(&self, snapshot: &Snapshot) -> Option<Fix> {
        let facts = self.facts(snapshot);
        let queue = facts.queues().next()?;
        Some(match activations(&facts).find(|it| it.service == self.service) {
            Some(it) => recreate(&facts, it, queue, self.service, &self.broker.to_uppercase()),
            None => self.create_notification(&facts, queue),
        })
    }

    fn create_notification(&self, facts: &Facts<'_>, queue: &Queue) -> Fix {
        let mut name = format!("{}Activation", queue.name);
        while facts.seen.notifications.iter().any(|it| it.name.eq_ignore_ascii_case(&name)) {
            name.push('_');
        }
        creating(facts, &create(&name, queue, ACTIVATION, self.service, &self.broker.to_uppercase()))
    }

    /// Runs the checks for which `id_of` gives an id. A subject has one warning for each id, so only the first finding
    /// is kept.
    fn run(&self, snapshot: &Snapshot, id_of: fn(&Check) -> Option<&'static str>) -> Vec<Finding> {
        let facts = self.facts(snapshot);
        let mut findings: Vec<Finding> = Vec::new();
        for check in CHECKS.iter().chain(WITH_CONFIGURATION) {
            if let Some(id) = id_of(check)
                && findings.iter().all(|known| known.id != id)
                && let Some(sighting) = check.run(&facts).0.into_iter().next()
            {
                findings.push(Finding { id, ..check.finding(sighting) });
            }
        }
        findings
    }

    fn facts<'a>(&'a self, snapshot: &'a Snapshot) -> Facts<'a> {
        Facts { watcher: Some(self), ..Facts::new(snapshot, None) }
    }
}

/// The time until the next message or schedule that waits for the pump would be late.
pub(crate) fn time_until_late(snapshot: &Snapshot) -> Option<Duration> {
    let longest =
        pump::waiting_seconds(snapshot).filter(|seconds| (0..pump::LATE_SECONDS).contains(seconds)).max()?;
    Some(Duration::from_secs(pump::LATE_SECONDS.abs_diff(longest)))
}

/// Whether a notification goes to a service that is listened on. Without a configuration, any service counts.
pub(super) fn is_heard(facts: &Facts<'_>, notification: &Notification) -> bool {
    facts.watcher.is_none_or(|watcher| watcher.known_services.contains(&notification.service))
}

fn activations<'a>(facts: &Facts<'a>) -> impl Iterator<Item = &'a Notification> + use<'a> {
    facts.seen.notifications.iter().filter(|it| it.event == ACTIVATION)
}

/// A queue cannot have both an activation procedure and a QUEUE_ACTIVATION event notification.
fn has_procedure(facts: &Facts<'_>, found: &mut Sightings) {
    for queue in facts.queues().filter(|queue| queue.is_activation_enabled) {
        found.add(
            facts.queue(queue),
            "the queue has an activation procedure, which the server starts instead of notifying the activator",
            "sys.service_queues.is_activation_enabled = 1",
            facts.alter_queue(queue, "ACTIVATION (DROP)"),
        );
    }
}

/// A Managed Instance without any notification has a check of its own, because it may not support them.
fn missing(facts: &Facts<'_>, found: &mut Sightings) {
    let (Some(watcher), Some(queue)) = (facts.watcher, facts.queues().next()) else { return };
    let may_be_unsupported = facts.is_managed_instance() && facts.seen.notifications.is_empty();
    if !facts.sees_all() || may_be_unsupported || activations(facts).any(|it| is_heard(facts, it)) {
        return;
    }
    let others: Vec<&str> = activations(facts).map(|it| it.service.as_str()).collect();
    let others = if others.is_empty() { String::new() } else { format!(" (only to {})", others.join(", ")) };
    found.add(
        facts.queue(queue),
        format!(
            "no event notification of the queue goes to {}{others}, so the activator finds its messages only by polling",
            watcher.service
        ),
        "no such row in sys.event_notifications",
        watcher.create_notification(facts, queue),
    );
}

/// Another service gets the same events: that of an earlier activator, or of one that runs beside this one.
fn stray(facts: &Facts<'_>, found: &mut Sightings) {
    let Some(queue) = facts.queues().next() else { return };
    let (heard, stray): (Vec<_>, Vec<_>) = activations(facts).partition(|it| is_heard(facts, it));
    if heard.is_empty() || stray.is_empty() {
        return;
    }
    let named: Vec<String> = stray.iter().map(|it| format!("{} to {}", it.name, it.service)).collect();
    let drops: Vec<String> = stray.iter().map(|it| drop_notification(it, queue)).collect();
    found.add(
        facts.queue(queue),
        format!(
            "the queue also has event notifications for other services: {}; an activator that listens there starts \
             handlers too",
            named.join(", ")
        ),
        "rows in sys.event_notifications",
        super::fix::after_note("Only if nothing listens there any more.", &facts.sql(&drops.join(" "))),
    );
}
