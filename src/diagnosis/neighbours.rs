//! Checks of the other databases on this server that this database's dialogs lead to.

use super::database::NO_BROKER;
use super::facts::{Facts, Pair};
use super::finding::{Sightings, Subject, with_safe_order};
use super::fix::{self, Prose, with_commands};
use super::routing::RouteEnd;
use crate::client::inspect::snapshot::Database;
use crate::client::quote;

/// The safer alternative to TRUSTWORTHY.
pub(super) fn use_certificates() -> Prose {
    with_commands("secure the dialog with certificates (`ssbroker setup print dialog-security`)")
}

/// The other databases in which new dialogs arrive.
fn neighbours<'a>(facts: &Facts<'a>) -> Vec<(Pair<'a>, &'a Database)> {
    let mut all = Vec::new();
    for pair in facts.pairs.iter().filter(|pair| !facts.is_reply(pair)) {
        for choice in facts.way_to(pair.to, pair.broker).choices {
            let RouteEnd::Arrives(name) = choice.end else { continue };
            let database = facts.database_named(name).filter(|it| it.id != facts.here.id);
            all.extend(database.map(|database| (*pair, database)));
        }
    }
    all
}

pub(super) fn not_trusted(facts: &Facts<'_>, found: &mut Sightings) {
    for (pair, database) in neighbours(facts) {
        let is_bound = facts.seen.bindings.iter().any(|binding| binding.service == pair.to);
        if facts.here.is_trustworthy || is_bound {
            continue;
        }
        found.add(
            Subject::pair(pair.from, pair.to),
            format!(
                "{} is in database {}, which rejects unsecured dialogs from {} because {2} is not TRUSTWORTHY",
                pair.to, database.name, facts.here.name
            ),
            "sys.databases.is_trustworthy_on = 0, no remote service binding",
            fix::trust(facts, use_certificates()),
        );
    }
}

pub(super) fn owners_differ(facts: &Facts<'_>, found: &mut Sightings) {
    for (pair, database) in neighbours(facts) {
        let (Some(own), Some(other)) = (&facts.here.owner, &database.owner) else { continue };
        if own == other || !facts.here.is_trustworthy {
            continue;
        }
        found.add(
            Subject::pair(pair.from, pair.to),
            format!("{own} owns this database and {other} owns {}, which may reject the dialogs", database.name),
            "sys.databases.owner_sid differs",
            format!(
                "Give both databases the same owner, or create a user for login {own} in {} and grant it AUTHENTICATE.",
                quote(&database.name)
            ),
        );
    }
}

/// A dialog that names no broker finds no service in a database whose broker is disabled.
pub(super) fn peer_off(facts: &Facts<'_>, found: &mut Sightings) {
    for pair in &facts.pairs {
        let leaves = facts.way_to(pair.to, pair.broker).choices.iter().any(|it| it.end == RouteEnd::Leaves);
        let peer = facts.database_with(pair.to, pair.broker).filter(|_| !leaves);
        let Some(peer) = peer.filter(|it| it.id != facts.here.id && it.broker != NO_BROKER) else { continue };
        let (seen, cure) = match (peer.state.as_str(), peer.is_broker_enabled) {
            ("ONLINE", true) => continue,
            ("ONLINE", false) => ("where Service Broker is disabled", fix::enable_broker(facts, peer)),
            _ => {
                ("which is not online", fix::sql(format!("ALTER DATABASE {} SET ONLINE;", quote(&peer.name))))
            }
        };
        found.add(
            Subject::pair(pair.from, pair.to),
            format!("{} is in database {}, {seen}", pair.to, peer.name),
            format!(
                "sys.databases: state_desc = {}, is_broker_enabled = {}",
                peer.state,
                i32::from(peer.is_broker_enabled)
            ),
            cure,
        );
    }
}

pub(super) fn peer_gone(facts: &Facts<'_>, found: &mut Sightings) {
    for pair in &facts.pairs {
        if !facts.is_stranded(pair) {
            continue;
        }
        let Some(broker) = pair.broker else { continue };
        let cure = match facts.has_pooled_dialogs(pair.to, broker) {
            true => fix::command(
                &fix::reroute(pair.to),
                "If the service has moved or got NEW_BROKER, add --yes to resend the pending messages on new dialogs. \
                 Otherwise create a route to that broker instance.",
            ),
            false => with_safe_order!(
                "If the target database was given a new broker identifier, begin new dialogs and end these with an error"
            ).into(),
        };
        found.add(
            Subject::pair(pair.from, pair.to),
            "the dialogs belong to a broker instance that is not on this server, and no route leads to it",
            format!("far_broker_instance = {broker} matches no sys.databases.service_broker_guid"),
            cure,
        );
    }
}
