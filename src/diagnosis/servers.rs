//! Checks of the set-up between servers that no waiting message of this database explains.

use std::collections::BTreeSet;
use std::ops::Range;

use super::facts::Facts;
use super::finding::{Sightings, Subject};
use super::fix::{self, with_commands};
use super::held_reasons::{RENEW_ENDPOINT, reason};
use super::routing::{RouteEnd, is_local};
use super::services::SERVICE;
use crate::client::inspect::snapshot::{Certificate, Service};
use crate::client::{counted, quote};

const DAY: i64 = 24 * 60 * 60;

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
            with_commands(RENEW_ENDPOINT),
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
                with_commands("Create the return route. `ssbroker setup print routes --side to --from-address TCP://HOST:PORT` \
                     writes the script."),
            );
        }
    }
}

/// A return route exists, but the server cannot connect to its address.
pub(super) fn broken_return_route(facts: &Facts<'_>, found: &mut Sightings) {
    for it in &facts.seen.failed_returns {
        let way = facts.way_to(&it.far_service, Some(&it.far_broker));
        let Some(choice) = way.choices.iter().find(|choice| choice.end == RouteEnd::Leaves) else { continue };
        // Replies that wait are reported with the transmission queue.
        if facts.seen.held.iter().any(|held| held.to_service == it.far_service && held.status == it.status) {
            continue;
        }
        let known = reason(&it.status);
        let means = known.map_or("the transmission fails", |it| it.means);
        let cure = known.map(|it| with_commands(it.cure).and(" ")).unwrap_or_default();
        found.add(
            Subject::pair(&it.far_service, facts.service_name(it.service).unwrap_or("(hidden)")),
            format!(
                "the acknowledgements of {} do not get back by route {} to {}: {means}",
                counted(it.count, "conversation"),
                choice.routes.join(", "),
                choice.addresses.join(", ")
            ),
            format!("GET_TRANSMISSION_STATUS: {}", it.status),
            cure.and(with_commands("`ssbroker setup print routes --side to --from-address TCP://HOST:PORT` writes the return route.")),
        );
    }
}

/// The services with which users' dialogs can begin.
fn targets<'a>(facts: &Facts<'a>) -> Vec<&'a Service> {
    let is_for_users = |it: &&Service| {
        let accepted = facts.accepted(&it.name, |database| database == facts.here.id);
        it.name != "//ssbroker/pump"
            && !it.name.starts_with("//ssbroker/watch/")
            && accepted.iter().any(|contract| !contract.contains("/SQL/Notifications/"))
    };
    facts.services().filter(is_for_users).collect()
}

/// Whether a certificate has a private key, and its owner controls the service.
fn secures(facts: &Facts<'_>, certificate: &Certificate, service: &Service) -> bool {
    certificate.private_key != "NA"
        && (certificate.owner == service.owner
            || facts.has_right(certificate.owner, "CONTROL", &[(0, 0), (SERVICE, service.id)]))
}

/// Whether this user is granted SEND on the service. `public` is 0.
fn may_send(facts: &Facts<'_>, user: i32, service: &Service) -> bool {
    let on_service = facts.seen.permissions.iter().filter(|it| (it.class, it.on) == (SERVICE, service.id));
    on_service.filter(|it| it.to == user).any(|it| it.state != "D")
}

/// Whether a user who is known by a certificate may send to the service, as `dialog-trust` arranges it.
fn has_certified_sender(facts: &Facts<'_>, service: &Service) -> bool {
    facts.seen.certificates.iter().any(|it| it.private_key == "NA" && may_send(facts, it.owner, service))
}

/// The target needs its master key for the private key of its certificate, and drops secured dialogs without it.
pub(super) fn target_without_master_key(facts: &Facts<'_>, found: &mut Sightings) {
    // With a binding, `binding-without-master-key` reports the same.
    if facts.here.has_master_key || !facts.seen.bindings.is_empty() {
        return;
    }
    let is_secured = |service: &&Service| {
        let mut keys = facts.seen.certificates.iter().filter(|it| it.private_key == "MK");
        keys.any(|it| secures(facts, it, service))
            && (has_certified_sender(facts, service) || may_send(facts, 0, service))
    };
    for service in targets(facts).into_iter().filter(is_secured) {
        found.add(
            Subject::service(&service.name),
            "the server cannot open the master key that protects the service's certificate, so secured dialogs are dropped",
            "sys.databases.is_master_key_encrypted_by_server = 0",
            fix::usable_master_key(facts, &facts.here.name),
        );
    }
}

/// A new owner of a service does not get the old owner's certificate.
pub(super) fn target_without_certificate(facts: &Facts<'_>, found: &mut Sightings) {
    if !facts.sees_all() {
        return;
    }

    let certificates = &facts.seen.certificates;
    let secures_nothing = |it: &&Certificate| {
        it.private_key == "MK" && !facts.services().any(|service| secures(facts, it, service))
    };
    let left_behind = certificates.iter().filter(secures_nothing).max_by_key(|it| it.hours_left);

    let mut unsecured = targets(facts);
    unsecured.retain(|service| !certificates.iter().any(|it| secures(facts, it, service)));
    let has_sender = |service: &Service| has_certified_sender(facts, service) || may_send(facts, 0, service);
    // ALTER AUTHORIZATION also drops the permissions on the service. Then only the certificates show the old set-up.
    let has_lost_senders = certificates.iter().any(|it| it.private_key == "NA")
        && facts.seen.bindings.is_empty()
        && !targets(facts).into_iter().any(has_sender);

    for service in unsecured {
        let was_secured =
            left_behind.is_some() && facts.has_remote_route() && (has_sender(service) || has_lost_senders);
        if !was_secured && !has_certified_sender(facts, service) {
            continue;
        }

        let owner = facts.user(service.owner);
        let cure = match left_behind.filter(|_| has_sender(service)) {
            Some(certificate) => fix::with_note(
                &facts.sql(&format!("ALTER AUTHORIZATION ON CERTIFICATE::{} TO {};", quote(&certificate.name), quote(&owner))),
                format!(
                    "If {} owned the service before, this hands over the certificate that senders know. Name {owner} as \
                     the user in your topology too.",
                    facts.user(certificate.owner)
                ),
            ),
            None => with_commands(
                "Run the scripts of `ssbroker setup print dialog-trust --side to` and \
                 `ssbroker setup print dialog-security --side to` again, in this order. If that creates a certificate, \
                 run that of `ssbroker setup print dialog-trust --side from` on the sender's server.",
            )
            .into(),
        };

        found.add(
            Subject::service(&service.name),
            format!("the service's owner {owner} has no certificate with a private key, so new secured dialogs are dropped"),
            "no row of sys.certificates with a private key belongs to a user who controls the service",
            cure,
        );
    }
}

/// The target silently drops the first message of a sender whose certificate it lacks.
pub(super) fn no_trusted_sender(facts: &Facts<'_>, found: &mut Sightings) {
    if !facts.has_remote_route() || facts.seen.transports.is_empty() || !facts.sees_all() {
        return;
    }
    let seen = facts.seen;
    for service in facts.services().filter(|it| facts.is_target(it)) {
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
                with_commands("Import the sender's certificate. `ssbroker setup print dialog-trust --side to` writes the script."),
            );
        }
    }
}
