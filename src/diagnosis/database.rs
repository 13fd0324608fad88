//! Checks of the database itself: its broker, its identity, its state and its owner.

use super::facts::Facts;
use super::finding::{Sightings, Subject};
use super::fix;
use crate::client::counted;
use crate::client::quote;

/// The all-zero broker identifier of master and model (M141).
pub(super) const NO_BROKER: &str = "00000000-0000-0000-0000-000000000000";

/// Whether Service Broker is disabled, and not merely inactive because the database is offline or a secondary.
fn is_disabled(facts: &Facts<'_>) -> bool {
    !facts.here.is_broker_enabled && !facts.is_secondary() && !is_offline(facts)
}

fn is_offline(facts: &Facts<'_>) -> bool {
    !matches!(facts.here.state.as_str(), "ONLINE" | "")
}

pub(super) fn offline(facts: &Facts<'_>, found: &mut Sightings) {
    if !is_offline(facts) {
        return;
    }
    let state = &facts.here.state;
    found.add(
        facts.database(),
        format!("the database is {state}"),
        format!("sys.databases.state_desc = {state}"),
        match state.as_str() {
            "OFFLINE" => fix::sql(format!("ALTER DATABASE {} SET ONLINE;", quote(&facts.here.name))),
            _ => "Wait for the restore or recovery to finish, and check the SQL Server error log.".into(),
        },
    );
}

pub(super) fn broker_off(facts: &Facts<'_>, found: &mut Sightings) {
    let is_used = facts.queues().next().is_some() || facts.watcher.is_some();
    if is_disabled(facts) && is_used {
        found.add(
            facts.database(),
            "Service Broker is disabled, so messages and event notifications stay in the transmission queue",
            "sys.databases.is_broker_enabled = 0",
            fix::enable_broker(facts, &facts.here),
        );
    }
}

/// A dialog that has found its peer's broker began while Service Broker was still enabled.
pub(super) fn restored(facts: &Facts<'_>, found: &mut Sightings) {
    let established = facts.seen.conversations.iter().filter(|it| it.far_broker.is_some());
    let count: i64 = established.filter(|it| !facts.is_for_events(it)).map(|it| it.count).sum();
    if !is_disabled(facts) || count == 0 {
        return;
    }
    found.add(
        facts.database(),
        format!(
            "the database has {} from before Service Broker was disabled; a restore or an attach leaves it in this \
             state",
            counted(count, "conversation endpoint")
        ),
        "sys.databases.is_broker_enabled = 0, rows in sys.conversation_endpoints",
        fix::after_note(
            "ENABLE_BROKER continues the conversations. For a copy beside the original use SET NEW_BROKER, which \
             deletes all conversations and their messages. SET ERROR_BROKER_CONVERSATIONS fails them all, after \
             which a reader that calls END CONVERSATION on the Error deletes the unread and pending messages.",
            &fix::enable_broker(facts, &facts.here),
        ),
    );
}

pub(super) fn same_broker(facts: &Facts<'_>, found: &mut Sightings) {
    let here = &facts.here;
    let twins = facts.seen.databases.iter().filter(|it| it.id != here.id && it.broker == here.broker);
    for twin in twins.filter(|twin| twin.broker != NO_BROKER) {
        found.add(
            facts.database(),
            format!(
                "database {} has the same broker identifier, so Service Broker can be enabled in only one of the two",
                twin.name
            ),
            format!("both have sys.databases.service_broker_guid = {}", twin.broker),
            "Decide which database is the copy, and run ALTER DATABASE .. SET NEW_BROKER for the copy only. That \
             deletes all its conversations and their messages.",
        );
    }
}

pub(super) fn single_user(facts: &Facts<'_>, found: &mut Sightings) {
    if facts.here.access == "SINGLE_USER" {
        found.add(
            facts.database(),
            "the database is in single-user mode, which stops message delivery",
            "sys.databases.user_access_desc = SINGLE_USER",
            fix::sql(format!("ALTER DATABASE {} SET MULTI_USER;", quote(&facts.here.name))),
        );
    }
}

pub(super) fn read_only(facts: &Facts<'_>, found: &mut Sightings) {
    if facts.here.is_read_only {
        found.add(
            facts.database(),
            "the database is read-only, so no message can be sent, received or delivered",
            "sys.databases.is_read_only = 1",
            // Otherwise it would wait for as long as any consumer is connected.
            fix::with_note(
                &fix::sql(format!(
                    "ALTER DATABASE {} SET READ_WRITE WITH ROLLBACK IMMEDIATE;",
                    quote(&facts.here.name)
                )),
                "this ends every other session in it",
            ),
        );
    }
}

pub(super) fn no_owner(facts: &Facts<'_>, found: &mut Sightings) {
    if facts.lacks_owner(&facts.here) {
        found.add(
            facts.database(),
            "the database owner does not match a login of this server, as after a move or a restore; delivery, \
             activation and event notifications fail when they run as dbo (errors 15517, 15404, 33009)",
            match facts.here.owner {
                None => "SUSER_SNAME(sys.databases.owner_sid) is NULL",
                Some(_) => "sys.databases.owner_sid differs from the SID of dbo",
            },
            fix::new_owner(facts, &facts.here.name),
        );
    }
}

pub(super) fn msdb_off(facts: &Facts<'_>, found: &mut Sightings) {
    if let Some(msdb) = facts.database_named("msdb").filter(|it| !it.is_broker_enabled) {
        found.add(
            Subject::of_all("database msdb"),
            "Service Broker is disabled in msdb, so messages from other servers and server-level events are not \
             delivered",
            "sys.databases.is_broker_enabled = 0",
            fix::after_note("Stop SQL Server Agent first.", &fix::enable_broker(facts, msdb)),
        );
    }
}

pub(super) fn priority_ignored(facts: &Facts<'_>, found: &mut Sightings) {
    let Some(first) = facts.seen.priorities.first() else { return };
    if !facts.here.honors_priority {
        found.add(
            facts.database(),
            format!(
                "broker priority {} affects the order of RECEIVE but not the order of sending",
                first.name
            ),
            "sys.databases.is_honor_broker_priority_on = 0, rows in sys.conversation_priorities",
            fix::sql(format!("ALTER DATABASE {} SET HONOR_BROKER_PRIORITY ON;", quote(&facts.here.name))),
        );
    }
}
