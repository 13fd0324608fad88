//! Checks of where the database runs: availability groups and the Azure editions.

use super::facts::{Facts, of_route};
use super::finding::{Sightings, Subject};
use super::fix;
use super::routing::is_local;
use crate::client::quote;

/// The only port on which Managed Instances exchange messages.
const MANAGED_PORT: &str = "4022";

pub(super) fn secondary(facts: &Facts<'_>, found: &mut Sightings) {
    if facts.is_secondary() {
        let group =
            facts.availability_group(&facts.here).map(|group| format!(" of {group}")).unwrap_or_default();
        found.add(
            facts.database(),
            format!(
                "this connection reached a read-only secondary replica{group}; Service Broker runs only on the \
                 primary replica"
            ),
            "DATABASEPROPERTYEX(DB_NAME(), 'Updateability') = READ_ONLY",
            "Connect to the availability group listener, without ApplicationIntent=ReadOnly.",
        );
    }
}

pub(super) fn in_group(facts: &Facts<'_>, found: &mut Sightings) {
    if let Some(group) = facts.availability_group(&facts.here).filter(|_| !facts.is_secondary()) {
        found.add(
            facts.database(),
            format!("the database is in {group}; server-level settings do not follow it in a failover"),
            "sys.databases.replica_id is not NULL",
            "Use the listener in connection strings and routes. On every replica, create the database owner and \
             the application logins with the same SID. For secured or remote dialogs, also create the Service \
             Broker endpoint there and make sure that the replica can open the database master key.",
        );
    }
}

pub(super) fn edition_without_broker(facts: &Facts<'_>, found: &mut Sightings) {
    let server = &facts.seen.server;
    if matches!(server.engine_edition, 5 | 6) {
        found.add(
            Subject::of_all(format!("server {}", server.name)),
            "this edition does not support Service Broker, even if is_broker_enabled is 1",
            format!("SERVERPROPERTY('EngineEdition') = {}", server.engine_edition),
            "Move the database to SQL Server or to Azure SQL Managed Instance.",
        );
    }
}

/// A Managed Instance can route to another Managed Instance, whose DNS name is below `database.` in every Azure
/// cloud.
pub(super) fn managed_route(facts: &Facts<'_>, found: &mut Sightings) {
    for route in facts.seen.routes.iter().filter(|route| facts.is_managed_instance() && !is_local(route)) {
        let (host, port) =
            route.address.trim_end_matches('/').rsplit_once(':').unwrap_or((&route.address, ""));
        let (seen, cure) = match (host.to_lowercase().contains(".database."), port) {
            (true, MANAGED_PORT) => continue,
            (true, _) => (
                "Managed Instances exchange messages only on port 4022",
                facts.sql(&format!(
                    "ALTER ROUTE {} WITH ADDRESS = {};",
                    quote(&route.name),
                    fix::literal(&format!("{host}:{MANAGED_PORT}"))
                )),
            ),
            (false, _) => (
                "a Managed Instance can route only to itself or to the DNS name of another Managed Instance",
                "Set the route's ADDRESS to LOCAL, or to TCP://<instance>.<zone>.database.windows.net:4022."
                    .into(),
            ),
        };
        let evidence = format!("SERVERPROPERTY('EngineEdition') = 8, sys.routes.address = {}", route.address);
        found.add(of_route(route), seen, evidence, cure);
    }
}

pub(super) fn managed_notifications(facts: &Facts<'_>, found: &mut Sightings) {
    let is_read_from_outside = facts.queues().any(|queue| !queue.is_activation_enabled);
    if facts.is_managed_instance() && is_read_from_outside && facts.seen.notifications.is_empty() {
        found.add(
            facts.database(),
            "no queue has an event notification, and Microsoft's pages disagree on whether a Managed Instance \
             supports them; the activator does not need them, because it also polls",
            "SERVERPROPERTY('EngineEdition') = 8, no rows in sys.event_notifications",
            "If CREATE EVENT NOTIFICATION fails, keep the notification service and grant the activator's login \
             SELECT on each application queue. The activator then polls those queues once a second.",
        );
    }
}
