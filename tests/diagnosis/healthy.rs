//! Healthy setups, for which the diagnosis must find no problem.

use serde_json::{Value, json};
use ssbroker::client::inspect::Snapshot;

use super::altered::{Change, binding, certificate, endpoint, network, push};
use super::shop::{Street, found};

const EVENTS: &str = "CREATE QUEUE dbo.Notes; CREATE SERVICE [//notes] ON QUEUE dbo.Notes ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]); CREATE EVENT NOTIFICATION a ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION, BROKER_QUEUE_DISABLED TO SERVICE '//notes', 'current database'";

const MADE: &[(&str, &str)] = &[
    ("objects and no message", ""),
    ("messages that have just come", "EXEC ask '//orders', 3, 20"),
    ("many messages on one dialog", "EXEC ask '//orders', 1, 1500"),
    (
        "a dialog that both sides have ended",
        "EXEC ask '//orders'; EXEC work; DECLARE @h uniqueidentifier; RECEIVE TOP (1) @h = conversation_handle FROM dbo.Web; END CONVERSATION @h",
    ),
    (
        "activation as the owner",
        "ALTER QUEUE dbo.Orders WITH ACTIVATION (PROCEDURE_NAME = dbo.work, MAX_QUEUE_READERS = 2, EXECUTE AS OWNER); EXEC ask '//orders'",
    ),
    (
        "activation as a user who may",
        "CREATE USER u WITHOUT LOGIN; GRANT EXECUTE ON dbo.work TO u; GRANT RECEIVE ON dbo.Orders TO u; ALTER QUEUE dbo.Orders WITH ACTIVATION (PROCEDURE_NAME = dbo.work, MAX_QUEUE_READERS = 1, EXECUTE AS 'u')",
    ),
    ("activation from outside", EVENTS),
    ("another database that is trusted", "ALTER DATABASE CURRENT SET TRUSTWORTHY ON; EXEC ask '//far'"),
    (
        "priorities that are honoured",
        "ALTER DATABASE CURRENT SET HONOR_BROKER_PRIORITY ON; CREATE BROKER PRIORITY p FOR CONVERSATION SET (PRIORITY_LEVEL = 7)",
    ),
    (
        "retention with short dialogs",
        "ALTER QUEUE dbo.Orders WITH RETENTION = ON; EXEC ask '//orders', 5; RECEIVE * FROM dbo.Orders",
    ),
    (
        "encryption with a master key",
        "CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Password#1'; DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders' ON CONTRACT [//order]; SEND ON CONVERSATION @h MESSAGE TYPE [//new]",
    ),
    (
        "a service of a user who may send",
        "CREATE USER u WITHOUT LOGIN; GRANT SEND ON SERVICE::[//orders] TO u; ALTER AUTHORIZATION ON SERVICE::[//web] TO u; EXEC ask '//orders'",
    ),
    (
        "a route of its own",
        "DECLARE @sql nvarchar(max) = N'CREATE ROUTE r WITH SERVICE_NAME = ''//orders'', BROKER_INSTANCE = ''' + (SELECT CAST(service_broker_guid AS nvarchar(36)) FROM sys.databases WHERE database_id = DB_ID()) + N''', ADDRESS = ''LOCAL'''; EXEC (@sql); EXEC ask '//orders'",
    ),
    (
        "the default contract",
        "CREATE SERVICE a ON QUEUE dbo.Web; CREATE SERVICE b ON QUEUE dbo.Orders ([DEFAULT]); DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE a TO SERVICE 'b', 'CURRENT DATABASE' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h",
    ),
    (
        "a queue in a schema of its own",
        "EXEC ('CREATE SCHEMA shop'); CREATE QUEUE shop.Returns; CREATE SERVICE [//returns] ON QUEUE shop.Returns ([//order]); EXEC ask '//returns'",
    ),
    (
        "a timer",
        "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders' ON CONTRACT [//order] WITH LIFETIME = 600, ENCRYPTION = OFF; BEGIN CONVERSATION TIMER (@h) TIMEOUT = 60",
    ),
];

/// Setups that need a network or certificates, and so are written into the snapshot.
const WRITTEN: &[(&str, Change)] = &[
    ("a route to another server", |it| {
        endpoint(it, "STARTED");
        network(it);
    }),
    ("dialogs spread over two servers, each with two ways to it", |it| {
        endpoint(it, "STARTED");
        for (name, broker, address) in
            [("a", "1", "b1"), ("b", "1", "b2"), ("c", "2", "c1"), ("d", "2", "c2")]
        {
            let broker = format!("0F8FAD5B-D9CB-469F-A165-70867728950{broker}");
            let address = format!("TCP://{address}:4022");
            push(
                it,
                "routes",
                json!({ "name": name, "service": "//x", "broker": broker, "address": address }),
            );
        }
    }),
    ("a certificate that is good", |it| {
        push(it, "principals", json!({ "id": 7, "name": "shop", "kind": "S" }));
        certificate(it, &json!({}));
    }),
    ("a secured dialog", |it| {
        endpoint(it, "STARTED");
        network(it);
        binding(it, "//x", 7);
        certificate(it, &json!({ "private_key": "NA" }));
        certificate(it, &json!({ "name": "own", "owner": 1 }));
        for database in it["databases"].as_array_mut().unwrap() {
            database["has_master_key"] = json!(true);
        }
    }),
];

#[tokio::test(start_paused = true)]
async fn nothing_is_found_where_nothing_is_wrong() {
    assert!(MADE.len() + WRITTEN.len() >= 20);
    let street = Street::open().await;
    let mut findings = Vec::new();
    for (what, script) in MADE {
        let snapshot = street.snapshot(script, 0).await;
        findings.extend(found(&snapshot).findings.into_iter().map(|finding| format!("{what}: {finding:?}")));
    }
    let plain: Value = serde_json::from_str(&street.snapshot("", 0).await.to_json().unwrap()).unwrap();
    for (what, change) in WRITTEN {
        let mut other = plain.clone();
        change(&mut other);
        let snapshot = Snapshot::from_json(&other.to_string()).unwrap();
        findings.extend(found(&snapshot).findings.into_iter().map(|finding| format!("{what}: {finding:?}")));
    }
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}
