//! Runs the checks for the activator: for its status warnings and for `activator check --live`.
//!
//! The activator passes a snapshot of one queue and says what its configuration expects. It reports some checks
//! under ids of its own, which were released and which alerts match on.

use super::checks::{CHECKS, Check, check};
use super::facts::Facts;
use super::finding::{Finding, Severity, Sightings};
use super::notifications::{ACTIVATION, create, drop_notification, recreate};
use super::table_changes::STALE_WATCH;
use crate::client::inspect::Snapshot;
use crate::client::inspect::snapshot::{Notification, Queue};

/// The checks for an application's queue, each with the id under which the activator reports it.
const OF_APPLICATION: &[(&str, &str)] = &[
    ("database-offline", "database-offline"),
    ("broker-disabled", "broker-disabled"),
    ("queue-off", "queue-disabled"),
    ("internal-activation", "internal-activation"),
    ("managed-instance-notifications", "managed-instance-notifications"),
    ("notification-missing", "notification-missing"),
    ("notification-broker-unknown", "notification-elsewhere"),
    ("notification-dead", "notification-dead"),
    ("notification-held", "notification-held"),
    ("notification-stray", "notification-stray"),
    ("notification-silent", "stuck-notified"),
    ("disabling-unheard", "disabled-unheard"),
    ("reader-blocked", "reader-blocked"),
    ("receive-uncommitted", "receive-uncommitted"),
    ("session-blocked", "session-blocked"),
    ("objects-outdated", "objects-outdated"),
];

/// The checks for a notification service and its queue, each with the id under which the activator reports it.
const OF_NOTIFICATION_SERVICE: &[(&str, &str)] = &[
    ("database-offline", "database-offline"),
    ("broker-disabled", "broker-disabled"),
    ("notification-contract-missing", "contract-missing"),
    ("queue-off", "notification-queue-disabled"),
    ("events-untaken", "notifications-wait"),
];

/// The checks that find nothing without a configuration, so `doctor` does not list them.
const WITH_CONFIGURATION: &[Check] = &[
    check(
        "internal-activation",
        Severity::Error,
        "The queue has an activation procedure",
        "errors 9717 and 9718",
        has_procedure,
    ),
    check(
        "database-offline",
        Severity::Error,
        "The database is not online",
        "sys-databases-transact-sql",
        super::database::offline,
    ),
    check(
        "notification-missing",
        Severity::Error,
        "No event notification goes to the activator",
        "event-based-activation",
        missing,
    ),
    check(
        "notification-stray",
        Severity::Warning,
        "Another service gets the queue's events too",
        "event-based-activation",
        stray,
    ),
];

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
        let mut findings = self.run(OF_APPLICATION, snapshot);
        // A single warning covers all the reasons why the queue's watch is stale.
        findings.extend(self.run(&STALE_WATCH.map(|id| (id, "watch-stale")), snapshot).into_iter().take(1));
        findings
    }

    /// Checks the notification service and its queue.
    pub(crate) fn check_notification_service(&self, snapshot: &Snapshot) -> Vec<Finding> {
        self.run(OF_NOTIFICATION_SERVICE, snapshot)
    }

    /// The statements that create the queue's event notification, or create it again. `None` if the queue's
    /// definition is hidden.
    pub(crate) fn renew_notification(&self, snapshot: &Snapshot) -> Option<String> {
        let facts = self.facts(snapshot);
        let queue = facts.queues().next()?;
        Some(match activations(&facts).find(|it| it.service == self.service) {
            Some(it) => recreate(&facts, it, queue, self.service, &self.broker.to_uppercase()),
            None => self.create_notification(&facts, queue),
        })
    }

    fn create_notification(&self, facts: &Facts<'_>, queue: &Queue) -> String {
        let mut name = format!("{}Activation", queue.name);
        while facts.seen.notifications.iter().any(|it| it.name.eq_ignore_ascii_case(&name)) {
            name.push('_');
        }
        facts.sql(&create(&name, queue, ACTIVATION, self.service, &self.broker.to_uppercase()))
    }

    /// A subject has one warning for each id, so only the first finding of each check is kept.
    fn run(&self, checks: &[(&str, &'static str)], snapshot: &Snapshot) -> Vec<Finding> {
        let facts = self.facts(snapshot);
        let first = |(id, reported_as): &(&str, &'static str)| {
            let check = CHECKS.iter().chain(WITH_CONFIGURATION).find(|check| check.id == *id)?;
            let sighting = check.run(&facts).0.into_iter().next()?;
            Some(Finding { id: reported_as, ..check.finding(sighting) })
        };
        checks.iter().filter_map(first).collect()
    }

    fn facts<'a>(&'a self, snapshot: &'a Snapshot) -> Facts<'a> {
        Facts { watcher: Some(self), ..Facts::new(snapshot, None) }
    }
}

/// The checks that the activator reports under another id: the check's id, and the activator's.
#[cfg(feature = "cli")]
pub(crate) fn other_ids() -> impl Iterator<Item = (&'static str, &'static str)> {
    OF_APPLICATION.iter().chain(OF_NOTIFICATION_SERVICE).copied().filter(|(id, other)| id != other)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_check_that_the_activator_runs_exists() {
        for (id, _) in OF_APPLICATION.iter().chain(OF_NOTIFICATION_SERVICE) {
            assert_eq!(
                CHECKS.iter().chain(WITH_CONFIGURATION).filter(|check| check.id == *id).count(),
                1,
                "{id}"
            );
        }
    }
}
