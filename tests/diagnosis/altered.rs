//! Problems that are written into the snapshot of a healthy shop, because the emulator here has no network, no database
//! copies and no years of history.

use serde_json::{Value, json};
use ssbroker::client::inspect::Snapshot;

use super::shop::{Street, found};

/// A healthy shop whose orders also go to another database of the server.
pub(super) const HEALTHY: &str =
    "ALTER DATABASE CURRENT SET TRUSTWORTHY ON; EXEC ask '//orders'; EXEC ask '//far'";

/// A modification of a healthy snapshot.
pub(super) type Change = fn(&mut Value);

pub(super) const FAULTS: &[(&str, Change)] = &[
    ("broker-id-twice", |it| {
        let own = row(it, "databases", "name", "Shop")["broker"].clone();
        row(it, "databases", "name", "Far")["broker"] = own;
    }),
    ("pump-stopped", |it| {
        it["pumps"] = json!([{}]);
        it["queues"]
            .as_array_mut()
            .unwrap()
            .push(json!({"id": 7, "schema": "ssbroker_internal", "name": "pump_queue"}));
    }),
    ("pump-late", |it| it["outgoing"] = json!([{"service": "//orders", "count": 3, "seconds": 60}])),
    ("target-ends-dialogs", |it| it["targets"] = json!([{"service": "//orders", "loss_seconds": 60}])),
    ("messages-rejected", |it| it["rejections"] = json!([{"service": "//orders", "count": 1, "code": 402}])),
    ("target-unknown", |it| {
        push(it, "queues", json!({"id": 7, "schema": "dbo", "name": "Read", "depth": 0}));
        push(it, "services", json!({"id": 70_000, "name": "//read", "queue": 7}));
        push(
            it,
            "conversations",
            json!({"service": 70_000, "state": "CO", "far_service": "//orders", "count": 100}),
        );
        it["pump_pairs"] = json!([{"from_service": "//orders", "service": "//read", "separate": 100}]);
    }),
    ("sender-has-procedure", |it| {
        push(it, "queues", json!({"id": 7, "schema": "dbo", "name": "Tidy", "procedure": "[dbo].[tidy]"}));
        push(it, "services", json!({"id": 70_000, "name": "//tidy", "queue": 7}));
        it["pump_pairs"] = json!([{"from_service": "//tidy", "service": "//orders", "shared": 1}]);
    }),
    ("delayed-overdue", |it| it["overdue"] = json!([{"service": "//orders", "count": 3, "seconds": 600}])),
    ("schedule-failing", |it| it["schedules"] = json!([{"name": "report", "error": "no"}])),
    ("schedule-overdue", |it| it["schedules"] = json!([{"name": "report", "seconds": 60}])),
    ("schedule-skipped", |it| it["schedules"] = json!([{"name": "report", "skipped": 3}])),
    (
        "index-unusable",
        |it| it["indexes"] = json!([{"table": "ssbroker.leases", "name": "pk_leases", "is_primary_key": true, "is_disabled": true}]),
    ),
    ("objects-incomplete", |it| push(it, "inventory", json!({"name": "record ssbroker.runs"}))),
    ("objects-outdated", |it| it["installed"] = json!([{"name": "ssbroker.send", "version": 1}])),
    ("objects-foreign-control", |it| {
        it["controllers"] = json!([{"securable": "SCHEMA::[ssbroker]", "principal": "app"}]);
        push(it, "queues", json!({"id": 7, "schema": "ssbroker_internal", "name": "pump_queue"}));
    }),
    ("watch-stale", |it| trigger_watch(it, "stale_reason", json!("its key is no longer unique"))),
    ("watch-table-renamed", |it| trigger_watch(it, "former_name", json!("dbo.Old"))),
    ("watch-row-security", |it| trigger_watch(it, "has_row_security", json!(true))),
    ("watch-nested-triggers", |it| trigger_watch(it, "lacks_nested_triggers", json!(true))),
    ("watch-partitioned", |it| trigger_watch(it, "is_partitioned", json!(true))),
    ("watch-without-queue", |it| trigger_watch(it, "is_queueless", json!(true))),
    ("watch-incomplete", |it| it["watches"] = json!([{"name": "w"}])),
    ("watch-trigger-disabled", |it| it["watches"] = json!([{"has_table": true, "capture": "trigger"}])),
    ("watch-columns-changed", |it| it["watches"] = json!([{"has_table": true, "new_column": "c"}])),
    ("watch-tracking-disabled", |it| it["watches"] = json!([{"has_table": true, "capture": "tracking"}])),
    ("watch-tracking-expired", |it| it["watches"] = json!([{"has_table": true, "reloaded_seconds": 5}])),
    ("watch-failing", |it| {
        it["watches"] = json!([{"has_table": true, "error": "no", "failing_seconds": 10}])
    }),
    ("database-single-user", |it| row(it, "databases", "name", "Shop")["access"] = json!("SINGLE_USER")),
    ("database-read-only", |it| row(it, "databases", "name", "Shop")["is_read_only"] = json!(true)),
    ("database-owner-gone", |it| row(it, "databases", "name", "Shop")["owner"] = json!(null)),
    ("msdb-broker-disabled", |it| row(it, "databases", "name", "msdb")["is_broker_enabled"] = json!(false)),
    ("edition-without-broker", |it| it["server"]["engine_edition"] = json!(5)),
    ("managed-instance-route", |it| {
        it["server"]["engine_edition"] = json!(8);
        network(it);
    }),
    ("managed-instance-notifications", |it| it["server"]["engine_edition"] = json!(8)),
    ("database-secondary", |it| it["server"]["is_read_only"] = json!(true)),
    ("availability-group", in_availability_group),
    ("reader-blocked", |it| {
        on_orders(it, json!({ "id": 60, "wait": "LCK_M_X", "wait_seconds": 10, "blocked_by": -2 }));
    }),
    ("receive-uncommitted", |it| {
        on_orders(it, json!({ "id": 60, "uncommitted_seconds": 20, "transaction": 7 }))
    }),
    ("session-blocked", |it| {
        let send = json!({ "id": 60, "runs_here": true, "command": "SEND", "wait": "LCK_M_X", "wait_seconds": 10, "blocked_by": 61 });
        push(it, "sessions", send);
    }),
    ("dead-letters", |it| push(it, "kept", json!({ "name": "dead_letters", "rows": 2 }))),
    ("messages-unsent", |it| push(it, "kept", json!({ "name": "unsent", "rows": 2 }))),
    ("conversation-blocked", |it| {
        let queue = row(it, "queues", "name", "Orders")["id"].clone();
        push(it, "blockers", json!({ "queue": queue, "conversation": "A", "attempts": 2, "reason": "no" }))
    }),
    ("retries-overdue", |it| {
        push(it, "due_retries", json!({ "queue": "[dbo].[Orders]", "count": 1, "seconds": 60 }))
    }),
    ("conversations-never-ended", |it| {
        let service = row(it, "services", "name", "//orders")["id"].clone();
        push(
            it,
            "conversations",
            json!({ "service": service, "state": "CO", "far_service": "//x", "count": 2_000 }),
        );
    }),
    ("held-owner", |it| held(it, "An exception occurred. Error: 15404, State: 19.")),
    ("database-owners-differ", |it| row(it, "databases", "name", "Far")["owner"] = json!("somebody")),
    ("peer-database-off", |it| row(it, "databases", "name", "Far")["is_broker_enabled"] = json!(false)),
    ("poison-suspected", |it| {
        let queue = monitored(it, "RECEIVES_OCCURRING", 1);
        row_of(it, "contents", "queue", &queue)["seconds"] = json!(3_600);
    }),
    ("readers-at-limit", |it| {
        let queue = activated(it);
        monitored(it, "RECEIVES_OCCURRING", 2);
        let contents = row_of(it, "contents", "queue", &queue);
        (contents["seconds"], contents["groups"]) = (json!(90), json!(7));
    }),
    ("event-errors", |it| row(it, "queues", "name", "EventNotificationErrorsQueue")["depth"] = json!(3)),
    ("activation-elsewhere", |it| {
        activated(it);
        row(it, "queues", "name", "Orders")["procedure"] = json!("[Far].[dbo].[work]");
    }),
    ("activation-user-missing", |it| {
        activated(it);
        row(it, "queues", "name", "Orders")["execute_as"] = json!(77);
    }),
    ("notification-dead", |it| notification(it)),
    ("notification-dropped", |it| {
        let event = json!({ "service": 65536, "contract": 2, "is_initiator": true, "state": "ER", "far_service": "//n", "count": 1 });
        push(it, "conversations", event);
    }),
    ("notification-silent", |it| {
        monitored(it, "NOTIFIED", 0);
        row(it, "queues", "name", "Orders")["depth"] = json!(0);
    }),
    ("send-by-group", |it| {
        push(it, "principals", json!({ "id": 9, "name": "CORP\\shops", "kind": "G" }));
        let service = row(it, "services", "name", "//orders")["id"].clone();
        push(it, "permissions", json!({ "class": 17, "on": service, "to": 9, "name": "SEND", "state": "G" }));
    }),
    ("transport-stopped", |it| endpoint(it, "STOPPED")),
    ("transport-certificate-expired", |it| endpoint_certificate(it, -1)),
    ("transport-certificate-expiring", |it| endpoint_certificate(it, 1)),
    ("return-route-missing", |it| {
        endpoint(it, "STARTED");
        let (service, broker) =
            (row(it, "services", "name", "//orders")["id"].clone(), "0F8FAD5B-D9CB-469F-A165-70867728950E");
        let target = json!({ "service": service, "state": "CO", "far_service": "//x", "far_broker": broker, "count": 1 });
        push(it, "conversations", target);
    }),
    ("return-route-broken", |it| {
        network(it);
        let (broker, status) =
            ("0F8FAD5B-D9CB-469F-A165-70867728950E", "DNS lookup failed with error: '11001'.");
        push(
            it,
            "failed_returns",
            json!({ "far_service": "//x", "far_broker": broker, "status": status, "count": 1 }),
        );
    }),
    ("target-without-master-key", |it| {
        certified_sender(it);
        certificate(it, &json!({ "owner": 1 }));
        row(it, "databases", "name", "Shop")["has_master_key"] = json!(false);
    }),
    ("target-without-certificate", |it| {
        certified_sender(it);
        certificate(it, &json!({}));
    }),
    ("sender-not-trusted", |it| {
        endpoint(it, "STARTED");
        network(it);
        certificate(it, &json!({ "owner": 1 }));
    }),
    ("held-endpoint-certificate", |it| {
        held(
            it,
            "An error occurred while looking up the public key certificate associated with this SQL Server instance: The certificate has expired.",
        )
    }),
    ("held-endpoint-trust", |it| {
        held(it, "Connection handshake failed. The certificate used by the peer is invalid.")
    }),
    ("held-endpoint-login", |it| {
        held(
            it,
            "Connection handshake failed. The login 'security' does not have CONNECT permission on the endpoint.",
        )
    }),
    ("held-handshake", |it| {
        held(it, "Connection handshake failed. The handshake verification failed. State 36.")
    }),
    ("held-port-refused", |it| {
        held(it, "Connection attempt failed with error: '10061(Connection refused)'.")
    }),
    ("held-unknown-host", |it| held(it, "DNS lookup failed with error: '11001(No such host is known.)'.")),
    ("incoming-route-missing", |it| {
        endpoint(it, "STARTED");
        it["incoming_routes"] = json!([]);
    }),
    ("forwarding-off", |it| {
        endpoint(it, "STARTED");
        push(it, "incoming_routes", json!({ "name": "on", "service": "//x", "address": "TCP://b:4022" }));
    }),
    ("held-target-off", |it| {
        held(
            it,
            "The Service Broker in the target database is unavailable: 'The service broker is administratively disabled.'.",
        )
    }),
    ("held-unreachable", |it| {
        held(it, "Connection attempt failed with error: '10060(A connection attempt failed)'.")
    }),
    ("held-peer-ended", |it| {
        held(it, "Service Broker received an END CONVERSATION message on this conversation. It will be held.")
    }),
    ("held-no-binding", |it| {
        held(
            it,
            "Dialog security is not available for this conversation because there is no remote service binding for the target service.",
        )
    }),
    ("held-no-certificate", |it| {
        held(
            it,
            "Dialog security is unavailable for this conversation because there is no security certificate bound to the database principal (Id: 1).",
        )
    }),
    ("held-no-private-key", |it| {
        held(it, "There is no private key for the security certificate bound to database principal (Id: 1).")
    }),
    ("held-certificate-inactive", |it| {
        held(
            it,
            "The security certificate bound to database principal (Id: 1) has been disabled for use with BEGIN DIALOG.",
        )
    }),
    ("held-certificate-dates", |it| {
        held(it, "The security certificate bound to database principal (Id: 1) has expired.")
    }),
    ("held-certificate-unknown", |it| {
        held(it, "This message could not be delivered because the security context could not be retrieved.")
    }),
    ("held-no-control", |it| {
        held(
            it,
            "This message could not be delivered because the user with ID 6 in database ID 7 does not have control permission on the service.",
        )
    }),
    ("held-target-key", |it| {
        held(it, "Service Broker needs to access the master key in the database 'Far'. Error code:25.")
    }),
    ("held-security", |it| {
        held(it, "The database principal (ID 5) cannot be used in a remote service binding.")
    }),
    ("held-unacknowledged", |it| held(it, "")),
    ("held-unexplained", |it| held(it, "Aucune route ne correspond au nom du service.")),
    ("conversations-leak", |it| {
        let many = json!({ "service": 65537, "contract": 65536, "state": "CD", "far_service": "//web", "count": 2_000, "kept_for_good": 2_000 });
        push(it, "conversations", many);
    }),
    ("slot-has-two-dialogs", |it| {
        let two = json!({ "service": 65537, "contract": 65536, "is_initiator": true, "state": "CO", "far_service": "//web", "count": 2, "extra_in_slots": 1 });
        push(it, "conversations", two);
    }),
    ("jobs-busy", hung_jobs),
    ("jobs-postponed", |it| {
        push(it, "jobs", json!({ "queue": "[dbo].[Orders]", "waiting": 2, "postponed": 2 }))
    }),
    ("jobs-failing", |it| push(it, "jobs", json!({ "queue": "[dbo].[Orders]", "due": 2, "failing": 2 }))),
    ("jobs-overdue", |it| {
        push(it, "jobs", json!({ "queue": "[dbo].[Orders]", "due": 2, "due_seconds": 600 }))
    }),
    ("jobs-paused", |it| push(it, "jobs", json!({ "queue": "[dbo].[Orders]", "paused_seconds": 0 }))),
    ("jobs-slowed", |it| {
        push(
            it,
            "jobs",
            json!({ "queue": "[dbo].[Orders]", "due": 2, "due_seconds": 60, "consumer_seconds": 5 }),
        )
    }),
    ("jobs-limited", |it| {
        let jobs = json!({ "queue": "[dbo].[Orders]", "due": 2, "due_seconds": 60, "consumer_seconds": 5, "max_running": 1 });
        push(it, "jobs", jobs);
    }),
    ("jobs-running-long", |it| {
        push(it, "jobs", json!({ "queue": "[dbo].[Orders]", "running": 1, "running_seconds": 600 }))
    }),
    ("messages-stranded", |it| push(it, "jobs", json!({ "queue": "[dbo].[Gone]", "waiting": 2 }))),
    ("rows-stranded", |it| push(it, "jobs", json!({ "queue": "[dbo].[Gone]", "keep_seconds": 60 }))),
    ("jobs-stored", |it| push(it, "jobs", json!({ "queue": "[dbo].[Orders]", "running": 1, "waiting": 2 }))),
    ("conversations-old", |it| {
        let many = json!({ "service": 65537, "contract": 65536, "state": "CO", "far_service": "//web", "count": 200, "days": 90 });
        push(it, "conversations", many);
    }),
    ("conversations-too-many", |it| {
        let many = json!({ "service": 65537, "contract": 65536, "state": "CO", "far_service": "//web", "count": 10_000 });
        push(it, "conversations", many);
    }),
    ("conversation-held", |it| {
        it["conversation"] = json!({ "state": "CO", "minutes_left": 9_999, "status": "No route matches" })
    }),
    ("conversation-over", |it| it["conversation"] = json!({ "state": "DI" })),
    ("conversation-ends-soon", |it| it["conversation"] = json!({ "state": "CO", "minutes_left": 5 })),
    ("certificate-expired", |it| certificate(it, &json!({ "hours_left": -48 }))),
    ("certificate-expiring", |it| certificate(it, &json!({ "hours_left": 48 }))),
    ("certificate-too-early", |it| certificate(it, &json!({ "hours_to_start": 5 }))),
    ("certificate-inactive", |it| certificate(it, &json!({ "is_active": false }))),
    ("certificate-key-locked", |it| certificate(it, &json!({ "private_key": "PW" }))),
    ("binding-without-certificate", |it| binding(it, "//far", 8)),
    ("binding-without-master-key", |it| binding(it, "//far", 7)),
    ("owner-without-certificate", |it| binding(it, "//far", 7)),
    ("binding-for-own-service", |it| binding(it, "//orders", 7)),
    ("binding-case", |it| binding(it, "//FAR", 7)),
    ("binding-user-too-strong", |it| binding(it, "//far", 1)),
    ("broker-waits", |it| {
        push(it, "waits", json!({ "name": "BROKER_INIT", "count": 40, "milliseconds": 40_000 }))
    }),
];

/// The row of a part whose column has this value.
pub(super) fn row<'a>(it: &'a mut Value, part: &str, column: &str, value: &str) -> &'a mut Value {
    row_of(it, part, column, &json!(value))
}

fn row_of<'a>(it: &'a mut Value, part: &str, column: &str, value: &Value) -> &'a mut Value {
    let rows = it[part].as_array_mut().unwrap();
    rows.iter_mut()
        .find(|row| row[column] == *value)
        .unwrap_or_else(|| panic!("no {part} with {column} {value}"))
}

pub(super) fn push(it: &mut Value, part: &str, row: Value) {
    it[part].as_array_mut().unwrap().push(row);
}

pub(super) fn in_availability_group(it: &mut Value) {
    let database = row(it, "databases", "name", "Shop")["id"].clone();
    push(it, "availability_groups", json!({ "database": database, "name": "AG1" }));
}

/// A session that holds a lock on the queue `Orders`.
fn on_orders(it: &mut Value, session: Value) {
    let queue = row(it, "queues", "name", "Orders")["id"].clone();
    push(it, "queue_sessions", json!({ "queue": queue, "session": session["id"], "holds_lock": true }));
    push(it, "sessions", session);
}

fn monitored(it: &mut Value, state: &str, tasks: i32) -> Value {
    let queue = row(it, "queues", "name", "Orders")["id"].clone();
    push(it, "monitors", json!({ "queue": queue, "state": state, "tasks": tasks }));
    queue
}

fn activated(it: &mut Value) -> Value {
    let queue = row(it, "queues", "name", "Orders");
    queue["is_activation_enabled"] = json!(true);
    (queue["procedure"], queue["procedure_id"]) = (json!("[dbo].[work]"), json!(1));
    (queue["max_readers"], queue["execute_as"]) = (json!(2), json!(-2));
    queue["id"].clone()
}

/// Adds an event notification whose conversation is missing.
fn notification(it: &mut Value) {
    let queue = row(it, "queues", "name", "Orders")["id"].clone();
    let broker = row(it, "databases", "name", "Shop")["broker"].clone();
    push(
        it,
        "notifications",
        json!({ "name": "n", "queue": queue, "event": "QUEUE_ACTIVATION", "service": "//n", "broker": broker }),
    );
}

pub(super) fn network(it: &mut Value) {
    let broker = "0F8FAD5B-D9CB-469F-A165-70867728950E";
    push(it, "routes", json!({ "name": "r", "service": "//x", "broker": broker, "address": "TCP://a:4022" }));
}

pub(super) fn endpoint(it: &mut Value, state: &str) {
    push(it, "transports", json!({ "name": "Broker", "state": state, "forwards": false }));
}

fn endpoint_certificate(it: &mut Value, seconds_left: i64) {
    endpoint(it, "STARTED");
    network(it);
    push(
        it,
        "transport_certificates",
        json!({ "endpoint": "Broker", "name": "c", "seconds_left": seconds_left }),
    );
}

pub(super) fn held(it: &mut Value, status: &str) {
    let one = json!({ "to_service": "//far", "from_service": "//web", "contract": "//order", "status": status, "count": 1, "seconds": 600 });
    push(it, "held", one);
}

/// A good certificate with these differences.
pub(super) fn certificate(it: &mut Value, changes: &Value) {
    let mut one = json!({ "name": "c", "owner": 7, "private_key": "MK", "is_active": true, "hours_left": 9_999, "hours_to_start": -9 });
    one.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    push(it, "certificates", one);
}

/// A user who is known by a certificate, and may send to `//orders`.
fn certified_sender(it: &mut Value) {
    certificate(it, &json!({ "name": "far", "owner": 8, "private_key": "NA" }));
    let service = row(it, "services", "name", "//orders")["id"].clone();
    push(it, "permissions", json!({ "class": 17, "on": service, "to": 8, "name": "SEND", "state": "G" }));
}

pub(super) fn binding(it: &mut Value, service: &str, user: i32) {
    push(it, "principals", json!({ "id": 7, "name": "peer", "kind": "S" }));
    push(it, "bindings", json!({ "name": "b", "service": service, "user": user }));
}

#[tokio::test(start_paused = true)]
async fn faults_written_into_a_snapshot_are_found() {
    let street = Street::open().await;
    let healthy = street.snapshot(HEALTHY, 0).await;
    assert_eq!(found(&healthy).findings, []);
    let healthy: Value = serde_json::from_str(&healthy.to_json().unwrap()).unwrap();
    let mut missed = Vec::new();
    for (id, change) in FAULTS {
        let mut broken = healthy.clone();
        change(&mut broken);
        let found = found(&Snapshot::from_json(&broken.to_string()).unwrap()).findings;
        super::assert_deletions_are_stated(&found);
        street.assert_fixes_parse(&found).await;
        if !found.iter().any(|finding| finding.id == *id) {
            missed.push(format!(
                "{id}: found {:?}",
                found.iter().map(|finding| finding.id).collect::<Vec<_>>()
            ));
        }
    }
    assert!(missed.is_empty(), "{}", missed.join("\n"));
}

/// All handlers have had their jobs for an hour.
fn hung_jobs(it: &mut Value) {
    let queue = monitored(it, "RECEIVES_OCCURRING", 0);
    row_of(it, "contents", "queue", &queue)["seconds"] = json!(3_600);
    push(it, "jobs", json!({ "queue": "[dbo].[Orders]", "running": 16 }));
}

#[tokio::test(start_paused = true)]
async fn a_hung_job_is_not_called_a_poison_message() {
    let healthy = Street::open().await.snapshot(HEALTHY, 0).await;
    let mut snapshot: Value = serde_json::from_str(&healthy.to_json().unwrap()).unwrap();
    hung_jobs(&mut snapshot);
    let found = found(&Snapshot::from_json(&snapshot.to_string()).unwrap()).findings;
    assert_eq!(Vec::from_iter(found.iter().map(|finding| finding.id)), ["jobs-busy", "jobs-stored"]);
}

/// Adds a working trigger watch with one more field.
fn trigger_watch(snapshot: &mut Value, field: &str, value: Value) {
    snapshot["watches"] = json!([{"name": "w", "has_table": true, "capture": "trigger", "is_trigger_disabled": false, field: value}]);
}

#[test]
fn a_file_that_is_no_snapshot_is_refused_with_the_reason() {
    let refused = |text: &str| Snapshot::from_json(text).unwrap_err().to_string();
    assert!(refused("hello").contains("this is not a doctor snapshot"));
    assert!(refused("{}").contains("not a doctor snapshot"));
    assert!(refused(r#"{"ssbroker_snapshot":99}"#).contains("use a newer ssbroker"));
}
