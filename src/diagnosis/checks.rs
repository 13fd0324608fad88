//! The table of all checks. A check is a pure function over the facts; its source says where the rule comes
//! from: pages of the manual by their names, measured facts as M-numbers of `docs/contributing/measured.md`, articles of
//! the Service Broker team's blog and of rusanu.com by their titles, cases of `docs/contributing/reports.md` as C-numbers.

use super::facts::Facts;
use super::finding::Severity::{self, Error, Info, Warning};
use super::finding::Sightings;
use super::outbox::REASONS;
use super::{
    activation, conversations, database, notifications, outbox, queues, routes, security, services, waits,
};

/// One thing that is looked for.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Check {
    /// Its name, which findings carry.
    pub id: &'static str,
    /// How much it matters.
    pub severity: Severity,
    /// Where the rule comes from.
    pub source: &'static str,
    find: Find,
}

#[derive(Clone, Copy, Debug)]
enum Find {
    By(fn(&Facts<'_>, &mut Sightings)),
    /// Messages that wait for the reason with this id.
    Held,
}

impl Check {
    /// Looks.
    pub(super) fn run(&self, facts: &Facts<'_>) -> Sightings {
        let mut found = Sightings::default();
        match self.find {
            Find::By(look) => look(facts, &mut found),
            Find::Held => {
                if let Some(reason) = REASONS.iter().find(|reason| reason.id == self.id) {
                    outbox::held_for(reason, facts, &mut found);
                }
            }
        }
        found
    }
}

const fn check(
    id: &'static str,
    severity: Severity,
    source: &'static str,
    look: fn(&Facts<'_>, &mut Sightings),
) -> Check {
    Check { id, severity, source, find: Find::By(look) }
}

const fn held(id: &'static str, source: &'static str) -> Check {
    Check { id, severity: Error, source, find: Find::Held }
}

/// Every check, by subject.
pub const CHECKS: &[Check] = &[
    // The database and its neighbours.
    check("broker-disabled", Error, "alter-database-transact-sql-set-options", database::broker_off),
    check("database-restored", Warning, "M142", database::restored),
    check("broker-id-twice", Error, "managing-service-broker-identities, M143", database::same_broker),
    check("database-single-user", Error, "error 28015, error 9771", database::single_user),
    check("database-read-only", Error, "error 28014", database::read_only),
    check("database-owner-gone", Warning, "dba.stackexchange.com 18610", database::no_owner),
    check("msdb-broker-disabled", Warning, "errors 9788 to 9790, error 8355", database::msdb_off),
    check("priority-not-sent", Info, "conversation-priorities", database::priority_ignored),
    check("edition-without-broker", Error, "C110", database::edition_without),
    check("managed-instance-route", Error, "create-route-transact-sql", database::managed_network),
    check("database-not-trusted", Error, "M091, C098", database::not_trusted),
    check("database-owners-differ", Warning, "C098 (assumed)", database::owners_differ),
    check("peer-database-off", Error, "service-broker-routing", database::peer_off),
    check("peer-broker-gone", Error, "M140, error 9795", database::peer_gone),
    // Queues.
    check("queue-off", Error, "starting-and-stopping-the-queue, M100", queues::off),
    check("poison-undetected", Info, "handling-poison-messages", queues::poison_undetected),
    check("poison-suspected", Warning, "removing-poison-messages", queues::poison_suspected),
    check("retention-piles-up", Warning, "message-retention, C020", queues::retention),
    check("queue-unread", Warning, "understanding-when-activation-occurs", queues::unread),
    check("queue-without-service", Info, "sys-services-transact-sql", queues::without_service),
    check("queue-left-over", Warning, "C109", queues::left_over),
    check("errors-unread", Warning, "handling-service-broker-error-messages, C009", queues::errors_unread),
    check("readers-without-work", Info, "conversation-group-locks, C116", queues::too_many_readers),
    check("readers-at-limit", Info, "understanding-when-activation-occurs", queues::readers_at_limit),
    check("event-errors", Warning, "event-notifications", queues::lost_events),
    // Activation by the server.
    check("activation-procedure-missing", Error, "M017", activation::procedure_missing),
    check(
        "activation-elsewhere",
        Warning,
        "internal-activation-context, C061",
        activation::procedure_elsewhere,
    ),
    check("activation-no-readers", Error, "M016", activation::no_readers),
    check("activation-user-missing", Error, "create-queue-transact-sql", activation::user_missing),
    check("activation-not-allowed", Error, "create-queue-transact-sql, M112", activation::not_allowed),
    check("activation-off", Warning, "alter-queue-transact-sql", activation::switched_off),
    check("activation-fails", Error, "rusanu.com Understanding Queue Monitors, M111", activation::fails),
    // Event notifications, for activation from outside.
    check("notification-service-missing", Error, "M129", notifications::service_missing),
    check("notification-service-case", Error, "M001", notifications::service_case),
    check("notification-contract-missing", Error, "M129, C069", notifications::contract_missing),
    check("notification-broker-unknown", Error, "M125", notifications::broker_unknown),
    check("notification-dead", Error, "event-notifications, C053", notifications::dead),
    check("notification-dropped", Error, "event-notifications", notifications::dropped),
    check("notification-held", Error, "sys-transmission-queue-transact-sql", notifications::held),
    check("notification-no-route", Error, "service-broker-routing", notifications::no_way),
    check("notification-twice", Warning, "rusanu.com Parallel Activation", notifications::twice),
    check("notification-silent", Warning, "rusanu.com Understanding Queue Monitors", notifications::silent),
    check("events-untaken", Warning, "event-based-activation", notifications::untaken),
    check("disabling-unheard", Info, "handling-poison-messages, M101", notifications::disabling_unheard),
    // Services, contracts, message types, and who may send.
    check("target-missing", Error, "M090, C001", services::target_missing),
    check("target-case", Error, "naming-service-broker-objects, C003", services::target_case),
    check("contract-refused", Error, "error 8408, C009", services::contract_refused),
    check("contract-case", Error, "naming-service-broker-objects, M001", services::contract_case),
    check("contract-not-shared", Error, "contracts", services::nothing_in_common),
    check("name-with-https", Error, "rusanu.com, catalog views", services::secure_scheme),
    check("names-alike", Warning, "M001", services::alike),
    check("name-any", Warning, "create-broker-priority-transact-sql", services::named_any),
    check("name-with-blank", Warning, "naming-service-broker-objects", services::blank_at_end),
    check("send-denied", Error, "identity-and-access-control, C094", services::send_denied),
    check("send-by-group", Warning, "C095", services::send_by_group),
    check("send-not-granted", Error, "grant-service-broker-permissions, C094", services::send_missing),
    // Routes and the transport.
    check("route-missing", Error, "service-broker-routing", routes::missing),
    check("route-expired", Warning, "create-route-transact-sql", routes::expired),
    check("route-case", Error, "create-route-transact-sql", routes::case),
    check("routes-split-dialog", Error, "team blog Using multiple routes", routes::split),
    check("route-without-broker", Info, "team blog Using multiple routes", routes::without_broker),
    check("routes-ignored", Warning, "team blog Using multiple routes", routes::shadowed),
    check("route-twice", Info, "team blog Using multiple routes", routes::twice),
    check("route-to-nowhere", Error, "service-broker-routing", routes::to_nowhere),
    check("route-broker-gone", Error, "alter-database-transact-sql-set-options", routes::broker_gone),
    check("route-hides-service", Warning, "service-broker-routing", routes::hides_local),
    check("routes-contradict", Warning, "service-broker-routing", routes::contradict),
    check("route-without-address", Error, "create-route-transact-sql", routes::no_address_in_name),
    check("transport-missing", Error, "error 9666", routes::no_transport),
    check("transport-stopped", Error, "sys-service-broker-endpoints-transact-sql", routes::transport_stopped),
    check("incoming-route-missing", Error, "C107, team blog Using multiple routes", routes::no_way_in),
    check("forwarding-off", Warning, "error 9792", routes::no_forwarding),
    // Messages that wait, by the server's reason.
    held("held-broker-off", "M090, C002"),
    held("held-no-route", "M090"),
    held("held-no-service", "M090, C001"),
    held("held-no-instance", "service-broker-routing"),
    held("held-target-off", "error 28012"),
    held("held-queue-off", "M090, C087"),
    held("held-no-binding", "error 9727"),
    held("held-no-certificate", "error 9731, C101"),
    held("held-no-private-key", "errors 9733 and 9737"),
    held("held-certificate-inactive", "error 9767"),
    held("held-certificate-dates", "errors 28024 and 28025"),
    held("held-certificate-unknown", "error 11229"),
    held("held-no-control", "error 28056"),
    held("held-target-key", "error 28054"),
    held("held-no-key", "M030, M096"),
    held("held-no-access", "M091, C098"),
    held("held-no-transport", "errors 9666 and 9748"),
    held("held-unreachable", "errors 9751 to 9759"),
    held("held-peer-ended", "error 9779"),
    held("held-peer-failed", "M093"),
    held("held-security", "team blog Securing a dialog with certificates, C101"),
    check("held-unacknowledged", Warning, "C107, C108", outbox::unacknowledged),
    check("held-unexplained", Error, "sys-transmission-queue-transact-sql", outbox::unexplained),
    // Conversations.
    check("conversations-half-closed", Warning, "M070, C106", conversations::half_closed),
    check("conversations-broken", Warning, "M093", conversations::in_error),
    check(
        "conversations-leak",
        Warning,
        "rusanu.com How to prevent conversation endpoint leaks",
        conversations::leaking,
    ),
    check("conversations-unused", Warning, "M035", conversations::unused),
    check(
        "conversations-short",
        Info,
        "team blog Fast data push tuning, C014",
        conversations::one_message_each,
    ),
    check("conversations-old", Info, "C106", conversations::old),
    check("conversations-too-many", Warning, "C106", conversations::too_many),
    check("conversation-held", Error, "get-transmission-status-transact-sql", conversations::asked_held),
    check("conversation-over", Info, "sys-conversation-endpoints-transact-sql", conversations::asked_over),
    check("conversation-ends-soon", Warning, "M079, C078", conversations::asked_ends_soon),
    // Secured dialogs.
    check("certificate-expired", Error, "error 28025", security::expired),
    check("certificate-expiring", Warning, "sys-certificates-transact-sql", security::expiring),
    check("certificate-too-early", Error, "error 28024", security::too_early),
    check("certificate-inactive", Warning, "sys-certificates-transact-sql", security::inactive),
    check("certificate-key-locked", Error, "errors 9731 to 9737", security::key_locked),
    check(
        "binding-without-certificate",
        Error,
        "create-remote-service-binding-transact-sql",
        security::user_without_certificate,
    ),
    check("binding-without-master-key", Error, "M030, error 28054", security::no_master_key),
    check(
        "owner-without-certificate",
        Error,
        "team blog Securing a dialog with certificates, C101",
        security::owner_without_certificate,
    ),
    check("binding-for-own-service", Warning, "C096", security::binding_here),
    check("binding-case", Error, "create-remote-service-binding-transact-sql", security::binding_case),
    check("binding-user-too-strong", Warning, "identity-and-access-control", security::peer_is_owner),
    // The server.
    check("broker-waits", Warning, "team blog Service Broker Wait Types", waits::trouble),
];
