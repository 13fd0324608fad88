//! Checks of services, contracts and message types: whether both sides of a dialog agree, and who may send.

use super::facts::{DBO, Facts, Pair};
use super::finding::{Sightings, Subject};
use super::fix::{self, Purpose};
use super::routing::RouteEnd;
use crate::client::quote;

/// Class of a service in `sys.database_permissions` (M026).
pub(super) const SERVICE: i32 = 17;
/// The prefix of system names as the manual prints it. The server uses `http:`.
const WITH_S: &str = "https://schemas.microsoft.com/SQL/";

/// The pairs whose dialogs arrive in a database of this server, each with the id of that database.
fn arriving<'a>(facts: &Facts<'a>) -> Vec<(Pair<'a>, i32)> {
    let mut all = Vec::new();
    for pair in facts.pairs.iter().filter(|pair| !facts.is_reply(pair)) {
        for choice in facts.way_to(pair.to, pair.broker).choices {
            let RouteEnd::Arrives(name) = choice.end else { continue };
            all.extend(facts.seen.databases.iter().find(|it| it.name == name).map(|it| (*pair, it.id)));
        }
    }
    all
}

pub(super) fn contract_refused(facts: &Facts<'_>, found: &mut Sightings) {
    for (pair, database) in arriving(facts) {
        let Some(contract) = pair.contract else { continue };
        let accepted = facts.accepted(pair.to, |id| id == database);
        let is_near = accepted.iter().any(|it| it.to_lowercase() == contract.to_lowercase());
        if facts.sees_all() && !is_near {
            let service = quote(pair.to);
            let contract = quote(contract);
            let home = &facts.seen.databases.iter().find(|it| it.id == database).unwrap_or(&facts.here).name;

            // Another contract would give the service's reader message types that it does not expect.
            let quoted: Vec<String> = accepted.iter().map(|it| quote(it)).collect();
            let correction = if quoted.is_empty() {
                "with another service".to_owned()
            } else {
                format!("ON CONTRACT {}", quoted.join(" or "))
            };
            let advice = fix::after_note(
                format!(
                    "Correct the sender to begin its dialogs {correction}. Run the following only if the reader of \
                     the service can handle the messages of {contract}."
                ),
                &fix::in_database(home, &format!("ALTER SERVICE {service} (ADD CONTRACT {contract});")),
            );
            found.add(
                Subject::pair(pair.from, pair.to),
                format!(
                    "{} does not accept dialogs on contract {contract}, so they fail with Error -8408",
                    pair.to
                ),
                format!(
                    "it accepts {}",
                    if accepted.is_empty() { "none".to_owned() } else { accepted.join(", ") }
                ),
                fix::with_note(
                    &advice,
                    "Dialogs that have already failed stay failed. Send their messages on new dialogs.",
                ),
            );
        }
    }
}

pub(super) fn contract_case(facts: &Facts<'_>, found: &mut Sightings) {
    for (pair, database) in arriving(facts) {
        let Some(contract) = pair.contract else { continue };
        let accepted = facts.accepted(pair.to, |id| id == database);
        let near = accepted.iter().find(|it| it.to_lowercase() == contract.to_lowercase());
        if let Some(near) = near.filter(|_| !accepted.contains(&contract)) {
            found.add(
                Subject::pair(pair.from, pair.to),
                format!("the dialog uses contract {contract}, but the service accepts {near}"),
                "contract names are case-sensitive",
                format!("Change the sender to begin its dialogs ON CONTRACT {}.", quote(near)),
            );
        }
    }
}

/// Having no contract in common is an error only for two services that the user asks about.
pub(super) fn nothing_in_common(facts: &Facts<'_>, found: &mut Sightings) {
    for (pair, database) in arriving(facts) {
        let offered = facts.accepted(pair.to, |id| id == database);
        let known = |name: &&str| facts.seen.contracts.iter().any(|contract| contract.name == **name);
        if pair.contract.is_none() && facts.sees_all() && !offered.iter().any(known) {
            found.add(
                Subject::pair(pair.from, pair.to),
                format!("{} accepts no contract of this database, so every dialog with it fails", pair.to),
                format!(
                    "it accepts {}",
                    if offered.is_empty() { "none".to_owned() } else { offered.join(", ") }
                ),
                format!(
                    "Create the contract in both databases, and add it with ALTER SERVICE {} (ADD CONTRACT ..).",
                    quote(pair.to)
                ),
            );
        }
    }
}

pub(super) fn secure_scheme(facts: &Facts<'_>, found: &mut Sightings) {
    for (what, name) in names(facts).filter(|(_, name)| name.starts_with(WITH_S)) {
        found.add(
            Subject::of_all(format!("{what} {name}")),
            "the server's built-in names begin with http://, so this is a different object",
            format!("{name} in the catalog"),
            format!("Use {} instead.", name.replacen("https:", "http:", 1)),
        );
    }
}

/// The names of all message types, contracts and services in the snapshot, each with its kind.
fn names<'a>(facts: &Facts<'a>) -> impl Iterator<Item = (&'static str, &'a str)> {
    let types = facts.seen.message_types.iter().map(|it| ("message type", it.name.as_str()));
    types.chain(contracts_and_services(facts))
}

fn contracts_and_services<'a>(facts: &Facts<'a>) -> impl Iterator<Item = (&'static str, &'a str)> {
    let contracts = facts.seen.contracts.iter().map(|it| ("contract", it.name.as_str()));
    let services = facts.seen.services.iter().map(|it| ("service", it.name.as_str()));
    contracts.chain(services)
}

pub(super) fn alike(facts: &Facts<'_>, found: &mut Sightings) {
    let all: Vec<_> = names(facts).collect();
    for (at, (what, name)) in all.iter().enumerate() {
        let is_twin = |(other, it): &&(&str, &str)| {
            other == what && it != name && it.to_lowercase() == name.to_lowercase()
        };
        if let Some((_, twin)) = all[..at].iter().find(is_twin) {
            found.add(
                Subject::of_all(format!("{what} {name}")),
                format!("{twin} is a different {what}, because these names are case-sensitive"),
                "two rows in the catalog",
                "Drop the unintended one after its messages have been received, because dropping a service \
                 deletes them.",
            );
        }
    }
}

pub(super) fn named_any(facts: &Facts<'_>, found: &mut Sightings) {
    for (what, name) in contracts_and_services(facts).filter(|(_, name)| name.eq_ignore_ascii_case("ANY")) {
        found.add(
            Subject::of_all(format!("{what} {name}")),
            "CREATE BROKER PRIORITY treats this name as a wildcard",
            format!("a {what} called {name}"),
            "Create it again under another name.",
        );
    }
}

pub(super) fn blank_at_end(facts: &Facts<'_>, found: &mut Sightings) {
    let routes = facts.seen.routes.iter().filter_map(|it| Some(("route for", it.service.as_deref()?)));
    for (what, name) in names(facts).chain(routes).filter(|(_, name)| name.trim() != *name) {
        found.add(
            Subject::of_all(format!("{what} '{name}'")),
            "the name begins or ends with a space, which is part of the name",
            format!("'{name}'"),
            "Create it again without the space.",
        );
    }
}

pub(super) fn send_denied(facts: &Facts<'_>, found: &mut Sightings) {
    let denied = facts.seen.permissions.iter().filter(|it| it.class == SERVICE && it.state == "D");
    for it in denied.filter(|it| it.name == "SEND" || it.name == "CONTROL") {
        let Some(service) = facts.seen.services.iter().find(|service| service.id == it.on) else { continue };
        let user = facts.user(it.to);
        let securable = format!("SERVICE::{}", quote(&service.name));
        let grantee = quote(&user);
        // A GRANT replaces only a DENY of the same permission.
        let revoke = match it.name.as_str() {
            "CONTROL" => format!("REVOKE CONTROL ON {securable} FROM {grantee}; "),
            _ => String::new(),
        };
        found.add(
            Subject::service(&service.name),
            format!("{user} is denied SEND on the service, so that user's dialogs fail with Error -8494"),
            format!("DENY {} in sys.database_permissions", it.name),
            facts
                .sql(&format!("{revoke}GRANT SEND ON {securable} TO {grantee};"))
                .with_purpose(Purpose::Grant),
        );
    }
}

pub(super) fn send_by_group(facts: &Facts<'_>, found: &mut Sightings) {
    let grants = || facts.seen.permissions.iter().filter(|it| it.class == SERVICE && it.name == "SEND");
    let is_group = |id: i32| facts.seen.principals.iter().any(|it| it.id == id && it.kind == "G");
    for service in facts.services() {
        let of_service = || grants().filter(|it| it.on == service.id && it.state != "D");
        if of_service().next().is_some() && of_service().all(|it| is_group(it.to)) {
            found.add(
                Subject::service(&service.name),
                "SEND is granted only to Windows groups, and Service Broker ignores group membership",
                "every GRANT SEND on it is to a principal of type G",
                format!("Grant SEND ON SERVICE::{} to a user or to public.", quote(&service.name)),
            );
        }
    }
}

pub(super) fn send_missing(facts: &Facts<'_>, found: &mut Sightings) {
    for (pair, database) in arriving(facts) {
        let service = |name: &str| facts.seen.services.iter().find(|it| it.name == name);
        let (Some(from), Some(to)) = (service(pair.from), service(pair.to)) else { continue };
        let may = from.owner == DBO
            || from.owner == to.owner
            || facts.has_right(from.owner, "SEND", &[(SERVICE, to.id), (0, 0)]);
        if database == facts.here.id && facts.sees_all() && !may {
            let owner = facts.user(from.owner);
            found.add(
                Subject::pair(pair.from, pair.to),
                format!(
                    "{owner} owns {} and has no SEND permission on {}, so dialogs fail with Error -8494",
                    pair.from, pair.to
                ),
                "no SEND in sys.database_permissions for that user or its roles",
                facts
                    .sql(&format!("GRANT SEND ON SERVICE::{} TO {};", quote(pair.to), quote(&owner)))
                    .with_purpose(Purpose::Grant),
            );
        }
    }
}
