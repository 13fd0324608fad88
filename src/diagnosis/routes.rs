//! Checks of routes that are missing, expired or contradictory, or that lead one dialog to two servers. Also checks of
//! the endpoint that carries messages to other servers.

use super::facts::{Facts, of_route};
use super::finding::{Sightings, Subject};
use super::fix::{self, Fix};
use super::routing::{RouteEnd, is_local};
use crate::client::inspect::snapshot::Route;
use crate::client::quote;

fn drop_route(facts: &Facts<'_>, name: &str) -> Fix {
    facts.sql(&format!("DROP ROUTE {};", quote(name)))
}

fn has_expired(route: &Route) -> bool {
    route.minutes_left.is_some_and(|left| left <= 0)
}

/// Whether dialogs with another server would take an expired route, and have no other.
fn is_missed(facts: &Facts<'_>, route: &Route) -> bool {
    facts.seen.conversations.iter().any(|it| {
        let broker = it.far_broker.as_deref();
        let is_other = route.broker.as_deref().zip(broker).is_some_and(|(a, b)| !a.eq_ignore_ascii_case(b));
        let waits = facts
            .way_to(&it.far_service, broker)
            .choices
            .iter()
            .all(|it| matches!(it.end, RouteEnd::Waits(_)));
        route.service.as_ref().is_none_or(|service| *service == it.far_service) && !is_other && waits
    })
}

/// Routes that lead to another server.
fn leaving<'a>(facts: &Facts<'a>) -> impl Iterator<Item = &'a Route> {
    facts.seen.routes.iter().filter(|route| !is_local(route))
}

fn is_transport(route: &Route) -> bool {
    route.address.eq_ignore_ascii_case("TRANSPORT")
}

/// The services that routes name, without duplicates.
fn routed_services<'a>(facts: &Facts<'a>) -> Vec<&'a str> {
    let mut names: Vec<&str> =
        facts.seen.routes.iter().filter_map(|route| route.service.as_deref()).collect();
    names.sort_unstable();
    names.dedup();
    names
}

/// Without VIEW DEFINITION, even the default route is hidden.
pub(super) fn missing(facts: &Facts<'_>, found: &mut Sightings) {
    for pair in facts.pairs.iter().filter(|pair| facts.sees_all() && !facts.is_stranded(pair)) {
        if facts.way_to(pair.to, pair.broker).choices.iter().all(|choice| choice.end == RouteEnd::Waits(9750))
        {
            found.add(
                Subject::pair(pair.from, pair.to),
                format!("no route leads to {}", pair.to),
                "sys.routes has no route for the service and no default route",
                fix::local_route(facts),
            );
        }
    }
}

pub(super) fn expired(facts: &Facts<'_>, found: &mut Sightings) {
    for route in facts.seen.routes.iter().filter(|route| has_expired(route)) {
        let cure = match !is_local(route) && is_missed(facts, route) {
            true => fix::with_note(
                &facts.sql(&format!("ALTER ROUTE {} WITH LIFETIME = 31536000;", quote(&route.name))),
                "Dialogs need the route, so this extends it by a year. A route without a LIFETIME never expires.",
            ),
            false => fix::after_note(
                "If the route is still needed, extend it with ALTER ROUTE .. WITH LIFETIME instead.",
                &drop_route(facts, &route.name),
            ),
        };
        found.add(
            of_route(route),
            "the route's lifetime has expired, so the server no longer uses it",
            "sys.routes.lifetime is in the past",
            cure,
        );
    }
}

pub(super) fn case(facts: &Facts<'_>, found: &mut Sightings) {
    for route in &facts.seen.routes {
        let Some(service) = &route.service else { continue };
        let known = || facts.service_names().chain(facts.pairs.iter().map(|pair| pair.to));
        if known().any(|name| name == service) || facts.is_in_use(route) {
            continue;
        }
        if let Some(actual) = known().find(|name| name.to_lowercase() == service.to_lowercase()) {
            found.add(
                of_route(route),
                format!("the route is for {service}, but the service is named {actual}, so it is never used"),
                "service names are case-sensitive",
                facts.sql(&format!(
                    "ALTER ROUTE {} WITH SERVICE_NAME = {};",
                    quote(&route.name),
                    fix::literal(actual)
                )),
            );
        }
    }
}

pub(super) fn split(facts: &Facts<'_>, found: &mut Sightings) {
    for service in routed_services(facts) {
        let way = facts.way_to(service, None);
        if let Some(choice) = way.split() {
            found.add(
                Subject::service(service),
                "the same message can go to several servers, so it can be handled twice and the dialog can get \
                 stuck between them",
                format!("routes {} name no broker; addresses {}", choice.routes.join(", "), choice.addresses.join(", ")),
                "Set each route's BROKER_INSTANCE to the service_broker_guid of its target database.",
            );
        }
    }
}

pub(super) fn without_broker(facts: &Facts<'_>, found: &mut Sightings) {
    for route in leaving(facts).filter(|route| route.broker.is_none() && !is_transport(route)) {
        let Some(service) = &route.service else { continue };
        if facts.way_to(service, None).split().is_none() {
            found.add(
                of_route(route),
                "the route names no broker instance, so a second server with this service would go unnoticed",
                "sys.routes.broker_instance is NULL",
                "Set the route's BROKER_INSTANCE to the service_broker_guid of the target database.",
            );
        }
    }
}

pub(super) fn shadowed(facts: &Facts<'_>, found: &mut Sightings) {
    for service in routed_services(facts) {
        let way = facts.way_to(service, None);
        let winner = way.choices.iter().find(|choice| choice.broker.is_none());
        if let (Some(winner), false) = (winner, way.ignored.is_empty()) {
            let mut routes = facts.seen.routes.iter().filter(|it| winner.routes.contains(&it.name.as_str()));
            let cure = if routes.any(|route| facts.is_in_use(route)) {
                format!(
                    "Dialogs use {}, so keep it. Set its BROKER_INSTANCE to the service_broker_guid of the database \
                     that it leads to.",
                    winner.routes.join(", ")
                ).into()
            } else {
                let drops: Vec<_> =
                    winner.routes.iter().map(|name| format!("DROP ROUTE {};", quote(name))).collect();
                fix::with_note(
                    &facts.sql(&drops.join(" ")),
                    "New dialogs then spread over the broker instances.",
                )
            };
            found.add(
                Subject::service(service),
                format!(
                    "new dialogs never use {}, because {} names no broker instance and takes precedence",
                    way.ignored.join(", "),
                    winner.routes.join(", ")
                ),
                "routes for one service with and without sys.routes.broker_instance",
                cure,
            );
        }
    }
}

pub(super) fn twice(facts: &Facts<'_>, found: &mut Sightings) {
    for (at, route) in facts.seen.routes.iter().enumerate() {
        let is_same = |it: &&Route| {
            (&it.service, &it.broker, &it.address, &it.mirror)
                == (&route.service, &route.broker, &route.address, &route.mirror)
                // The other route must not expire.
                && it.minutes_left.is_none()
        };
        if let Some(first) = facts.seen.routes[..at].iter().find(is_same) {
            let cure = match facts.is_in_use(route) {
                true => "Dialogs take both routes, which does no harm.".into(),
                false => drop_route(facts, &route.name),
            };
            found.add(
                of_route(route),
                format!(
                    "the route duplicates {} and has no effect, because dialogs are spread over broker instances",
                    first.name
                ),
                "two rows of sys.routes with the same service, broker and address",
                cure,
            );
        }
    }
}

pub(super) fn to_nowhere(facts: &Facts<'_>, found: &mut Sightings) {
    for route in facts.seen.routes.iter().filter(|route| is_local(route) && facts.sees_neighbours()) {
        let Some(service) = &route.service else { continue };
        if facts.service_names().all(|name| name.to_lowercase() != service.to_lowercase()) {
            found.add(
                of_route(route),
                format!("the route says that {service} is on this server, but no database here has it"),
                "sys.routes.address = LOCAL, no such row in sys.services of any database",
                "Create the service, or set the route's ADDRESS to the server that has it.",
            );
        }
    }
}

pub(super) fn broker_gone(facts: &Facts<'_>, found: &mut Sightings) {
    for route in facts.seen.routes.iter().filter(|route| is_local(route)) {
        let Some(broker) = &route.broker else { continue };
        if facts.database_of(broker).is_none() {
            let host = route.service.as_deref().map(|service| facts.hosts(service)).unwrap_or_default();
            let host = host.into_iter().find(|host| host.has_service);
            found.add(
                of_route(route),
                "no database of this server has the route's broker instance; the target may have been given a new one",
                format!("sys.routes.broker_instance = {broker}"),
                match host {
                    Some(host) => facts.sql(&format!("ALTER ROUTE {} WITH BROKER_INSTANCE = {};", quote(&route.name), fix::literal(host.broker))),
                    None => "Set the route's BROKER_INSTANCE to the service_broker_guid of the target database.".into(),
                },
            );
        }
    }
}

pub(super) fn hides_local(facts: &Facts<'_>, found: &mut Sightings) {
    for route in leaving(facts) {
        let Some(service) = facts.services().find(|it| Some(&it.name) == route.service.as_ref()) else {
            continue;
        };
        let can_work = facts.is_in_use(route) || facts.may_have_endpoint();
        // An unused service that accepts no contract gets no messages, so this is the way back to its namesake.
        let is_unused = !facts.seen.conversations.iter().any(|it| it.service == service.id);
        if can_work && is_unused && !facts.is_target(service) {
            continue;
        }
        let way = facts.way_to(&service.name, None);
        if way.choices.iter().any(|choice| choice.end == RouteEnd::Leaves) {
            let cure = match can_work {
                true => "Keep the route if the messages are meant for the other server. The service in this database then \
                         gets none. To deliver here instead, set the route's ADDRESS to 'LOCAL' when no dialog uses it.".into(),
                false => drop_route(facts, &route.name),
            };
            found.add(
                of_route(route),
                format!(
                    "{} is in this database, but the route sends its messages to another server",
                    service.name
                ),
                format!("sys.routes.address = {}", route.address),
                cure,
            );
        }
    }
}

pub(super) fn contradict(facts: &Facts<'_>, found: &mut Sightings) {
    for service in routed_services(facts) {
        let plain = || {
            facts
                .seen
                .routes
                .iter()
                .filter(|it| it.service.as_deref() == Some(service) && it.broker.is_none())
        };
        let near = plain().find(|it| is_local(it));
        let far = plain().find(|it| !is_local(it));
        if let (Some(near), Some(far)) = (near, far) {
            let cure = match facts.is_in_use(far) {
                true => format!(
                    "Dialogs use route {}, so keep it. Route {} has no effect on them.",
                    quote(&far.name),
                    quote(&near.name)
                ),
                false => format!("Drop either route {} or route {}.", quote(&near.name), quote(&far.name)),
            };
            found.add(
                Subject::service(service),
                format!(
                    "route {} is LOCAL and route {} is remote; the LOCAL route wins while the service is on this server",
                    near.name, far.name
                ),
                format!("sys.routes.address = {} and {}", near.address, far.address),
                cure,
            );
        }
    }
}

pub(super) fn no_address_in_name(facts: &Facts<'_>, found: &mut Sightings) {
    for pair in &facts.pairs {
        let way = facts.way_to(pair.to, pair.broker);
        let only_transport = |choice: &super::routing::RouteChoice<'_>| {
            !choice.addresses.is_empty()
                && choice.addresses.iter().all(|it| it.eq_ignore_ascii_case("TRANSPORT"))
        };
        if way.choices.iter().any(only_transport) && !pair.to.to_uppercase().starts_with("TCP://") {
            found.add(
                Subject::pair(pair.from, pair.to),
                format!(
                    "the route takes its address from the service name, and {} does not begin with TCP://",
                    pair.to
                ),
                "sys.routes.address = TRANSPORT",
                "Create a route for this service with the address of its server.",
            );
        }
    }
}

/// Azure manages the endpoint of a Managed Instance.
pub(super) fn no_transport(facts: &Facts<'_>, found: &mut Sightings) {
    let Some(route) = leaving(facts).next() else { return };
    if !facts.may_have_endpoint() {
        found.add(
            Subject::of_all(format!("server {}", facts.seen.server.name)),
            format!(
                "route {} leads to another server, but this server has no Service Broker endpoint",
                route.name
            ),
            "sys.service_broker_endpoints is empty",
            fix::with_commands(
                "Create the endpoint. `ssbroker setup print transport-security` writes the script.",
            ),
        );
    }
}

pub(super) fn transport_stopped(facts: &Facts<'_>, found: &mut Sightings) {
    for endpoint in facts.seen.transports.iter().filter(|endpoint| endpoint.state != "STARTED") {
        found.add(
            Subject::of_all(format!("endpoint {}", endpoint.name)),
            "the endpoint is not started, so no message goes to other servers or comes from them",
            format!("sys.service_broker_endpoints.state_desc = {}", endpoint.state),
            fix::sql(format!("ALTER ENDPOINT {} STATE = STARTED;", quote(&endpoint.name))),
        );
    }
}

/// C107: msdb routes everything that comes from other servers, including acknowledgements.
pub(super) fn no_way_in(facts: &Facts<'_>, found: &mut Sightings) {
    let incoming = &facts.seen.incoming_routes;
    let is_read = !facts.seen.unread.iter().any(|it| it.part == "incoming_routes") && facts.sees_all();
    if facts.seen.transports.is_empty() || !is_read || incoming.iter().any(is_local) {
        return;
    }
    found.add(
        Subject::of_all("database msdb"),
        "no route accepts messages or acknowledgements from other servers, so they are resent forever",
        "msdb.sys.routes has no LOCAL route",
        fix::sql("USE msdb; CREATE ROUTE [AutoCreatedLocal] WITH ADDRESS = 'LOCAL';"),
    );
}

pub(super) fn no_forwarding(facts: &Facts<'_>, found: &mut Sightings) {
    let Some(onward) = facts.seen.incoming_routes.iter().find(|route| !is_local(route)) else { return };
    for endpoint in facts.seen.transports.iter().filter(|endpoint| !endpoint.forwards) {
        found.add(
            Subject::of_all(format!("endpoint {}", endpoint.name)),
            format!("route {} of msdb forwards messages, but forwarding is disabled", onward.name),
            "sys.service_broker_endpoints.is_message_forwarding_enabled = 0",
            fix::sql(format!(
                "ALTER ENDPOINT {} FOR SERVICE_BROKER (MESSAGE_FORWARDING = ENABLED);",
                quote(&endpoint.name)
            )),
        );
    }
}
