//! What could not be checked, and the permission or the server's error behind that.

use super::finding::NotVisible;
use crate::client::inspect::Snapshot;
use crate::client::inspect::snapshot::QUEUED_MESSAGES;
use crate::client::inspect::snapshot::read::{AT_MOST, is_blockers_part};
use crate::client::quote;

/// The maximum number of queues and databases that are named. The rest are only counted.
const LISTED: usize = 5;

pub(crate) fn not_visible(snapshot: &Snapshot) -> Vec<NotVisible> {
    let server = &snapshot.server;
    let database = quote(&server.database);
    let mut hidden = Vec::new();
    let mut hide = |is_hidden: bool, what: &str, right: String| {
        if is_hidden {
            hidden.push(NotVisible { what: what.to_owned(), right });
        }
    };

    hide(
        !server.sees_definitions,
        "services, conversations, contracts, routes, event notifications, users and permissions on which it has no permission",
        format!("VIEW DEFINITION on database {database}"),
    );
    hide(
        !server.is_owner,
        "messages in the transmission queue, and the conversations of event notifications",
        format!("membership in db_owner of {database}"),
    );
    hide(
        !server.sees_server_state,
        "blocking sessions and locks, uncommitted RECEIVEs, queue monitors, activated procedures and waits",
        "VIEW SERVER STATE".to_owned(),
    );
    hide(
        !server.sees_server_definitions,
        "Service Broker endpoints and database owners",
        "VIEW ANY DEFINITION".to_owned(),
    );
    hide(
        snapshot.transport_certificates.iter().any(|it| it.name.is_none()),
        "the certificate of the Service Broker endpoint",
        "VIEW DEFINITION on database [master]".to_owned(),
    );

    let queues = snapshot.queues.iter().filter(|queue| !queue.is_shipped && !queue.can_select);
    let queues: Vec<String> = queues.map(|queue| format!("{}.{}", queue.schema, queue.name)).collect();
    hide(
        !queues.is_empty(),
        &format!("the first {QUEUED_MESSAGES} messages of {}", listed(&queues)),
        "SELECT on each queue".to_owned(),
    );

    let databases = snapshot.databases.iter().filter(|it| it.is_broker_enabled && !it.is_accessible);
    let databases: Vec<String> = databases.map(|it| it.name.clone()).collect();
    hide(
        !databases.is_empty(),
        &format!("services in {}", listed(&databases)),
        "a user in each database".to_owned(),
    );

    let full = snapshot.queues.iter().filter(|queue| queue.can_select && queue.depth != Some(0)).count();
    hide(
        full > AT_MOST,
        &format!("the messages of {} more queues", full.saturating_sub(AT_MOST)),
        format!(
            "only the first {AT_MOST} queues with messages are read; use ssbroker peek QUEUE for the others"
        ),
    );

    hide(
        snapshot.counts_dead_letters && snapshot.is_of_a_team(),
        "dead letters of queues on which it has no RECEIVE",
        "membership in ssbroker_monitor".to_owned(),
    );

    let unread = snapshot.unread.iter();
    hidden.extend(unread.map(|it| NotVisible {
        what: if it.part.contains(' ') { it.part.clone() } else { it.part.replace('_', " ") },
        right: match role_for(&it.part).filter(|_| it.is_denied) {
            Some(role) => format!("membership in {role}"),
            None => format!("the server reports: {}", it.reason),
        },
    }));
    hidden
}

/// The role that shows a part. The permission that the server names would show the rows of every team.
fn role_for(part: &str) -> Option<&'static str> {
    match part {
        "pumps" | "outgoing" | "overdue" | "watches" | "targets" | "jobs" => Some("ssbroker_monitor"),
        "dead_letters" | "due_retries" => Some("ssbroker_consumer"),
        _ => is_blockers_part(part).then_some("ssbroker_consumer"),
    }
}

fn listed(names: &[String]) -> String {
    match names.len() {
        0..=LISTED => names.join(", "),
        more => format!("{} and {} more", names[..LISTED].join(", "), more - LISTED),
    }
}
