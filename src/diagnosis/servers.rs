//! Checks of the set-up between servers that no waiting message of this database explains.

use std::collections::BTreeSet;
use std::ops::Range;

use super::facts::Facts;
use super::finding::{Sightings, Subject};
use super::routing::{RouteEnd, is_local};
use super::services::SERVICE;

const DAY: i64 = 24 * 60 * 60;

pub(super) const RENEW_ENDPOINT: &str = "Renew the endpoint's certificate: run the script of ssbroker setup print \
    transport-security with a later --expires, then transport-trust on each other server, and then transport-security \
    again with --switch.";

pub(super) fn certificate_expired(facts: &Facts<'_>, found: &mut Sightings) {
    certificates_within(i64::MIN..1, facts, found, |days| {
        format!("expired {} days ago, so no server can connect", -days)
    });
}

pub(super) fn certificate_expiring(facts: &Facts<'_>, found: &mut Sightings) {
    certificates_within(1..30 * DAY, facts, found, |days| format!("expires in {days} days"));
}

/// The certificate matters to master, which has it, and to databases whose messages leave the server.
fn certificates_within(
    seconds: Range<i64>,
    facts: &Facts<'_>,
    found: &mut Sightings,
    state: fn(i64) -> String,
) {
    if !facts.has_remote_route() && facts.here.name != "master" {
        return;
    }
    for it in facts.seen.transport_certificates.iter().filter(|it| seconds.contains(&it.seconds_left)) {
        let Some(name) = &it.name else { continue };
        found.add(
            Subject::of_all(format!("endpoint {}", it.endpoint)),
            format!("the endpoint's certificate {name} {}", state(it.seconds_left / DAY)),
            "master.sys.certificates.expiry_date",
            RENEW_ENDPOINT,
        );
    }
}

/// C107: the target needs a route for its acknowledgements, even if it never replies.
pub(super) fn no_return_route(facts: &Facts<'_>, found: &mut Sightings) {
    if facts.seen.transports.is_empty() || !facts.sees_all() {
        return;
    }
    let mut reported = BTreeSet::new();
    for it in facts.seen.conversations.iter().filter(|it| !it.is_initiator) {
        let Some(broker) = it.far_broker.as_deref().filter(|it| facts.database_of(it).is_none()) else {
            continue;
        };
        let way = facts.way_to(&it.far_service, Some(broker));
        // A closed target has its timestamp once the initiator has confirmed an acknowledgement.
        let is_waited_for = it.state != "CD" || it.kept_for_good > 0;
        if is_waited_for
            && !way.choices.iter().any(|choice| choice.end == RouteEnd::Leaves)
            && reported.insert((it.service, &it.far_service))
        {
            found.add(
                facts.subject_of(it),
                format!("no route leads back to {} on another server, so it gets no acknowledgements or replies", it.far_service),
                format!("no row of sys.routes leads to far_broker_instance {broker}"),
                "Create the return route. ssbroker setup print routes --side to --from-address TCP://HOST:PORT writes \
                 the script.",
            );
        }
    }
}

/// The target silently drops the first message of a sender whose certificate it lacks.
pub(super) fn no_trusted_sender(facts: &Facts<'_>, found: &mut Sightings) {
    if !facts.has_remote_route() || facts.seen.transports.is_empty() || !facts.sees_all() {
        return;
    }
    let seen = facts.seen;
    for service in facts.services().filter(|it| seen.offers.iter().any(|offer| offer.service == it.id)) {
        let is_secured =
            seen.certificates.iter().any(|it| it.owner == service.owner && it.private_key == "MK");
        let knows_peer = seen.certificates.iter().any(|it| it.private_key == "NA");
        let is_granted =
            seen.permissions.iter().any(|it| (it.class, it.on) == (SERVICE, service.id) && it.to == 0);
        let is_routed =
            seen.routes.iter().any(|it| !is_local(it) && it.service.as_ref() == Some(&service.name));
        if is_secured && !knows_peer && !is_granted && !is_routed {
            found.add(
                Subject::service(&service.name),
                "the service has a certificate, but this database has none of a sender, so secured dialogs from other \
                 servers are dropped",
                "no row of sys.certificates without a private key, and no SEND for public",
                "Import the sender's certificate. ssbroker setup print dialog-trust --side to writes the script.",
            );
        }
    }
}
