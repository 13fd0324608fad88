//! Secured dialogs: certificates, their owners, bindings and the master key.

use super::facts::{DBO, Facts};
use super::finding::{Sightings, Subject};
use super::fix::{self, Prose, prose, with_commands};
use super::routing::RouteEnd;
use crate::client::inspect::snapshot::{Binding, Certificate};
use crate::client::quote;

/// A month, in hours.
const SOON: i64 = 30 * 24;

fn of(certificate: &Certificate) -> Subject {
    Subject::of_all(format!("certificate {}", certificate.name))
}

fn of_binding(binding: &Binding) -> Subject {
    let label = format!("remote service binding {}", binding.name);
    Subject { label, ..Subject::service(&binding.service) }
}

fn renew(it: &Certificate) -> Prose {
    prose![
        "Create a new certificate for the same user, install its public key in the peer's database, and then drop \
         certificate ",
        quote(&it.name),
        with_commands(
            ". `ssbroker setup print dialog-security` with a later --expires, and then \
             `ssbroker setup print dialog-trust`, write the scripts.",
        ),
    ]
}

/// The certificates whose dates matter. The server uses the one of a user that expires last, so a renewed certificate
/// replaces the old one. The endpoint's certificate has its own checks.
fn in_use<'a>(facts: &Facts<'a>) -> impl Iterator<Item = &'a Certificate> {
    let seen = facts.seen;
    let is_master = facts.here.name == "master";
    seen.certificates.iter().filter(move |old| {
        let replaces = |new: &Certificate| {
            let is_usable = new.is_active && new.hours_to_start <= 0;
            is_usable
                && (new.owner, &new.private_key) == (old.owner, &old.private_key)
                && new.hours_left > old.hours_left
        };
        let is_of_endpoint =
            is_master && seen.transport_certificates.iter().any(|it| it.name.as_ref() == Some(&old.name));
        !is_of_endpoint && !seen.certificates.iter().any(replaces)
    })
}

pub(super) fn expired(facts: &Facts<'_>, found: &mut Sightings) {
    for it in in_use(facts).filter(|it| it.hours_left <= 0) {
        let days = -it.hours_left / 24;
        found.add(
            of(it),
            format!("the certificate expired {days} days ago"),
            "sys.certificates.expiry_date",
            renew(it),
        );
    }
}

pub(super) fn expiring(facts: &Facts<'_>, found: &mut Sightings) {
    for it in in_use(facts).filter(|it| (1..SOON).contains(&it.hours_left)) {
        let days = it.hours_left / 24;
        found.add(
            of(it),
            format!("the certificate expires in {days} days"),
            "sys.certificates.expiry_date",
            renew(it),
        );
    }
}

pub(super) fn too_early(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.certificates.iter().filter(|it| it.hours_to_start > 0) {
        found.add(
            of(it),
            format!("the certificate becomes valid in {} hours", it.hours_to_start),
            "sys.certificates.start_date",
            "Wait, or create it again with an earlier START_DATE, which is in UTC.",
        );
    }
}

pub(super) fn inactive(facts: &Facts<'_>, found: &mut Sightings) {
    let certificates = &facts.seen.certificates;
    for it in certificates.iter().filter(|it| !it.is_active) {
        // A renewed certificate stays inactive until the peer knows it. Activating it earlier would stop new dialogs.
        let stands_in = |other: &Certificate| {
            other.is_active
                && other.hours_left > 0
                && (other.owner, &other.private_key) == (it.owner, &it.private_key)
        };
        if certificates.iter().any(stands_in) {
            continue;
        }
        found.add(
            of(it),
            "the certificate is not active for BEGIN DIALOG",
            "sys.certificates.is_active_for_begin_dialog = 0",
            facts.sql(&format!("ALTER CERTIFICATE {} WITH ACTIVE FOR BEGIN_DIALOG = ON;", quote(&it.name))),
        );
    }
}

pub(super) fn key_locked(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts.seen.certificates.iter().filter(|it| it.private_key == "PW") {
        found.add(
            of(it),
            "a password protects the certificate's private key, so Service Broker cannot use it",
            "sys.certificates.pvt_key_encryption_type = PW",
            fix::with_note(
                &facts.sql(&format!("ALTER CERTIFICATE {} WITH PRIVATE KEY (DECRYPTION BY PASSWORD = '<password>');", quote(&it.name))),
                "Replace <password> with the key's password. The database master key protects the key afterwards.",
            ),
        );
    }
}

pub(super) fn user_without_certificate(facts: &Facts<'_>, found: &mut Sightings) {
    if !facts.sees_all() {
        return;
    }

    for it in &facts.seen.bindings {
        if !facts.seen.certificates.iter().any(|certificate| certificate.owner == it.user) {
            let user = facts.user(it.user);
            found.add(
                of_binding(it),
                format!(
                    "the binding's user {user} has no certificate, so {} cannot be authenticated",
                    it.service
                ),
                "no row of sys.certificates with that principal_id",
                format!(
                    "Import the peer's certificate with CREATE CERTIFICATE .. AUTHORIZATION {} FROM FILE.",
                    quote(&user)
                ),
            );
        }
    }
}

pub(super) fn no_master_key(facts: &Facts<'_>, found: &mut Sightings) {
    if let (Some(binding), false) = (facts.seen.bindings.first(), facts.here.has_master_key) {
        found.add(
            facts.database(),
            format!(
                "dialogs to {} are secured, and the database has no master key that the server can open",
                binding.service
            ),
            "sys.databases.is_master_key_encrypted_by_server = 0",
            fix::usable_master_key(facts, &facts.here.name),
        );
    }
}

pub(super) fn owner_without_certificate(facts: &Facts<'_>, found: &mut Sightings) {
    for binding in facts.seen.bindings.iter().filter(|it| !it.is_anonymous && facts.sees_all()) {
        for pair in facts.pairs.iter().filter(|pair| pair.to == binding.service) {
            let Some(from) = facts.seen.services.iter().find(|it| it.name == pair.from) else { continue };
            let has_key = |it: &Certificate| it.owner == from.owner && it.private_key != "NA";
            if facts.seen.certificates.iter().any(has_key) {
                continue;
            }
            let owner = facts.user(from.owner);
            found.add(
                Subject::pair(pair.from, pair.to),
                format!("{owner} owns {} and has no certificate with a private key", pair.from),
                format!("remote service binding {}, no certificate with a key for that user", binding.name),
                format!("Create a certificate with AUTHORIZATION {}, and install its public key in the peer's database.", quote(&owner)),
            );
        }
    }
}

/// C096: a binding secures even dialogs that were begun without encryption.
pub(super) fn binding_here(facts: &Facts<'_>, found: &mut Sightings) {
    for it in &facts.seen.bindings {
        let leaves =
            facts.way_to(&it.service, None).choices.iter().any(|choice| choice.end == RouteEnd::Leaves);
        if !leaves && facts.services().any(|service| service.name == it.service) {
            found.add(
                of_binding(it),
                format!(
                    "{} is in this database, but remote service bindings are for other databases",
                    it.service
                ),
                "sys.remote_service_bindings.remote_service_name is in sys.services",
                facts.sql(&format!("DROP REMOTE SERVICE BINDING {};", quote(&it.name))),
            );
        }
    }
}

pub(super) fn binding_case(facts: &Facts<'_>, found: &mut Sightings) {
    for it in &facts.seen.bindings {
        let near = |to: &&str| *to != it.service && to.to_lowercase() == it.service.to_lowercase();
        let mut targets = facts.pairs.iter().map(|pair| pair.to);
        if let Some(actual) = targets.find(near) {
            found.add(
                of_binding(it),
                format!("the binding is for {}, but the dialogs go to {actual}, so they are not secured", it.service),
                "service names are case-sensitive",
                facts.sql(&format!(
                    "DROP REMOTE SERVICE BINDING {0}; CREATE REMOTE SERVICE BINDING {0} TO SERVICE {1} WITH USER = \
                     {2}{3};",
                    quote(&it.name),
                    fix::literal(actual),
                    quote(&facts.user(it.user)),
                    if it.is_anonymous { ", ANONYMOUS = ON" } else { "" }
                )),
            );
        }
    }
}

/// The user of a remote service binding must be a separate user, because a peer that maps to dbo would act as the
/// database's owner.
pub(super) fn peer_is_owner(facts: &Facts<'_>, found: &mut Sightings) {
    for it in facts
        .seen
        .bindings
        .iter()
        .filter(|it| it.user == DBO || facts.has_right(it.user, "CONTROL", &[(0, 0)]))
    {
        found.add(
            of_binding(it),
            format!("the peer acts as {}, who controls the whole database", facts.user(it.user)),
            "sys.remote_service_bindings.remote_principal_id is dbo or in db_owner",
            format!(
                "Create a user WITHOUT LOGIN, make it the certificate's owner, and set it as the USER of binding {}.",
                quote(&it.name)
            ),
        );
    }
}
