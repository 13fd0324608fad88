//! Problems that are reproduced on the emulator.

use ssbroker::diagnosis::{Focus, judge};

use super::shop::Street;

/// A script that breaks a shop, and the checks that have to find it.
pub(super) struct Fault {
    pub(super) ids: &'static [&'static str],
    /// How many minutes pass before the problem is visible.
    minutes: u64,
    script: &'static str,
}

const fn fault(ids: &'static [&'static str], minutes: u64, script: &'static str) -> Fault {
    Fault { ids, minutes, script }
}

pub(super) const FAULTS: &[Fault] = &[
    fault(
        &["broker-disabled", "database-restored", "held-broker-off"],
        0,
        "EXEC ask '//orders'\nGO\nALTER DATABASE CURRENT SET DISABLE_BROKER WITH ROLLBACK \
         IMMEDIATE\nGO\nEXEC ask '//orders'",
    ),
    fault(
        &[
            "priority-not-sent",
            "poison-undetected",
            "queue-without-service",
            "queue-left-over",
            "send-denied",
        ],
        0,
        "CREATE BROKER PRIORITY p FOR CONVERSATION SET (PRIORITY_LEVEL = 7); ALTER QUEUE dbo.Orders WITH \
         POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE QUEUE dbo.Lonely; CREATE QUEUE \
         dbo.[r_0f8fad5b-d9cb-469f-a165-70867728950e]; CREATE SERVICE r ON QUEUE \
         dbo.[r_0f8fad5b-d9cb-469f-a165-70867728950e]; CREATE USER u WITHOUT LOGIN; DENY SEND ON \
         SERVICE::[//orders] TO u",
    ),
    fault(
        &["names-alike", "name-any", "name-with-blank", "name-with-https"],
        0,
        "CREATE MESSAGE TYPE [//NEW]; CREATE SERVICE [any] ON QUEUE dbo.Web; CREATE SERVICE [//web ] ON \
         QUEUE dbo.Web; CREATE CONTRACT \
         [https://schemas.microsoft.com/SQL/Notifications/PostEventNotification] ([//new] SENT BY ANY)",
    ),
    fault(&["database-not-trusted", "held-no-access"], 0, "EXEC ask '//far'"),
    fault(
        &["queue-off", "held-queue-off"],
        0,
        "ALTER QUEUE dbo.Orders WITH STATUS = OFF; EXEC ask '//orders'",
    ),
    fault(
        &["retention-piles-up"],
        0,
        "ALTER QUEUE dbo.Orders WITH RETENTION = ON; EXEC ask '//orders', 1, 100; RECEIVE * FROM \
         dbo.Orders",
    ),
    fault(&["queue-unread"], 11, "EXEC ask '//orders'"),
    fault(
        &["errors-unread", "contract-refused", "held-peer-failed", "conversations-broken"],
        0,
        "EXEC ask '//web'",
    ),
    fault(
        &["readers-without-work"],
        0,
        "ALTER QUEUE dbo.Orders WITH ACTIVATION (PROCEDURE_NAME = dbo.idle, MAX_QUEUE_READERS = 4, \
         EXECUTE AS OWNER); EXEC ask '//orders', 1, 100",
    ),
    fault(
        &["activation-procedure-missing"],
        0,
        "ALTER QUEUE dbo.Orders WITH ACTIVATION (PROCEDURE_NAME = dbo.idle, MAX_QUEUE_READERS = 1, \
         EXECUTE AS OWNER); DROP PROCEDURE dbo.idle",
    ),
    fault(
        &["activation-no-readers", "activation-not-allowed"],
        0,
        "CREATE USER u WITHOUT LOGIN; ALTER QUEUE dbo.Orders WITH ACTIVATION (PROCEDURE_NAME = dbo.idle, \
         MAX_QUEUE_READERS = 0, EXECUTE AS 'u')",
    ),
    fault(
        &["activation-off"],
        0,
        "ALTER QUEUE dbo.Orders WITH ACTIVATION (STATUS = OFF, PROCEDURE_NAME = dbo.idle, \
         MAX_QUEUE_READERS = 1, EXECUTE AS OWNER); EXEC ask '//orders'",
    ),
    fault(
        &["activation-fails"],
        1,
        "ALTER QUEUE dbo.Orders WITH ACTIVATION (STATUS = ON, PROCEDURE_NAME = dbo.idle, \
         MAX_QUEUE_READERS = 1, EXECUTE AS OWNER)\nGO\nEXEC ask '//orders'; WAITFOR DELAY '00:00:00'",
    ),
    fault(
        &["notification-service-missing"],
        0,
        "CREATE EVENT NOTIFICATION n ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO SERVICE '//nobody', \
         'current database'",
    ),
    fault(
        &["notification-service-case"],
        0,
        "CREATE EVENT NOTIFICATION n ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO SERVICE '//Web', \
         'current database'",
    ),
    fault(
        &["notification-contract-missing", "notification-twice", "disabling-unheard"],
        0,
        "CREATE EVENT NOTIFICATION n ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO SERVICE '//web', \
         'current database'; CREATE EVENT NOTIFICATION m ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO \
         SERVICE '//web', 'current database'",
    ),
    fault(
        &["notification-broker-unknown", "notification-held"],
        0,
        "CREATE EVENT NOTIFICATION n ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO SERVICE '//web', \
         '0f8fad5b-d9cb-469f-a165-70867728950e'; EXEC ask '//orders'",
    ),
    fault(
        &["notification-no-route"],
        0,
        "DROP ROUTE AutoCreatedLocal; CREATE EVENT NOTIFICATION n ON QUEUE dbo.Orders FOR \
         QUEUE_ACTIVATION TO SERVICE '//web', '0f8fad5b-d9cb-469f-a165-70867728950e'",
    ),
    fault(
        &["events-untaken"],
        2,
        "CREATE SERVICE n ON QUEUE dbo.Web \
         ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]); CREATE EVENT \
         NOTIFICATION n ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO SERVICE 'n', 'current database'; EXEC \
         ask '//orders'",
    ),
    fault(&["held-no-service"], 0, "EXEC ask '//nobody'"),
    fault(&["target-missing"], 0, "EXEC ask '//nobody', 1, 0"),
    fault(&["target-case"], 0, "EXEC ask '//Orders', 1, 0"),
    fault(
        &["contract-case"],
        0,
        "CREATE CONTRACT [//Order] ([//new] SENT BY ANY); CREATE SERVICE [//cased] ON QUEUE dbo.Orders \
         ([//Order]); EXEC ask '//cased'",
    ),
    fault(&["contract-not-shared"], 0, ""),
    fault(
        &["send-not-granted"],
        0,
        "CREATE USER u WITHOUT LOGIN; EXEC ask '//orders'; ALTER AUTHORIZATION ON SERVICE::[//web] TO u",
    ),
    fault(&["route-missing", "held-no-route"], 0, "DROP ROUTE AutoCreatedLocal; EXEC ask '//orders'"),
    fault(
        &["route-expired"],
        5,
        "CREATE ROUTE r WITH SERVICE_NAME = '//orders', LIFETIME = 60, ADDRESS = 'LOCAL'",
    ),
    fault(
        &[
            "routes-split-dialog",
            "route-without-broker",
            "routes-ignored",
            "route-twice",
            "transport-missing",
        ],
        0,
        "CREATE ROUTE a WITH SERVICE_NAME = '//a', ADDRESS = 'TCP://a:4022'; CREATE ROUTE b WITH \
         SERVICE_NAME = '//a', ADDRESS = 'TCP://b:4022'; CREATE ROUTE c WITH SERVICE_NAME = '//c', ADDRESS \
         = 'TCP://a:4022'; CREATE ROUTE d WITH SERVICE_NAME = '//c', BROKER_INSTANCE = \
         '0f8fad5b-d9cb-469f-a165-70867728950e', ADDRESS = 'TCP://b:4022'; CREATE ROUTE e WITH \
         SERVICE_NAME = '//c', BROKER_INSTANCE = '0f8fad5b-d9cb-469f-a165-70867728950e', ADDRESS = \
         'TCP://b:4022'",
    ),
    fault(
        &["route-case", "route-to-nowhere", "route-broker-gone", "route-hides-service", "routes-contradict"],
        0,
        "CREATE ROUTE a WITH SERVICE_NAME = '//Orders', ADDRESS = 'LOCAL'; CREATE ROUTE b WITH \
         SERVICE_NAME = '//x', ADDRESS = 'LOCAL'; CREATE ROUTE c WITH SERVICE_NAME = '//orders', \
         BROKER_INSTANCE = '0f8fad5b-d9cb-469f-a165-70867728950e', ADDRESS = 'LOCAL'; CREATE ROUTE d WITH \
         SERVICE_NAME = '//web', ADDRESS = 'TCP://a:4022'; CREATE ROUTE e WITH SERVICE_NAME = '//y', \
         ADDRESS = 'TCP://a:4022'; CREATE ROUTE f WITH SERVICE_NAME = '//y', ADDRESS = 'LOCAL'",
    ),
    fault(
        &["route-without-address"],
        0,
        "DROP ROUTE AutoCreatedLocal; CREATE ROUTE r WITH ADDRESS = 'TRANSPORT'; EXEC ask '//nobody'",
    ),
    fault(
        &["held-no-instance", "peer-broker-gone"],
        0,
        "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders', \
         '0f8fad5b-d9cb-469f-a165-70867728950e' ON CONTRACT [//order] WITH ENCRYPTION = OFF; SEND ON \
         CONVERSATION @h MESSAGE TYPE [//new]",
    ),
    fault(
        &["held-no-key"],
        0,
        "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders' ON \
         CONTRACT [//order]; SEND ON CONVERSATION @h MESSAGE TYPE [//new]",
    ),
    fault(
        &["held-no-transport"],
        0,
        "CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Password#1'; CREATE ROUTE r WITH SERVICE_NAME = \
         '//x', ADDRESS = 'TCP://a:4022'; EXEC ask '//x'",
    ),
    fault(
        &["conversations-half-closed", "conversations-short"],
        0,
        "EXEC ask '//orders', 100\nGO\nDECLARE @h uniqueidentifier; WHILE 1 = 1 BEGIN SET @h = NULL; \
         RECEIVE TOP (1) @h = conversation_handle FROM dbo.Orders; IF @h IS NULL BREAK; END CONVERSATION \
         @h; END",
    ),
    fault(&["conversations-unused"], 0, "EXEC ask '//orders', 100, 0"),
    // This must come last, because the endpoint stays on the server.
    fault(
        &["held-emulator"],
        0,
        "CREATE ENDPOINT e STATE = STARTED AS TCP (LISTENER_PORT = 4022) FOR SERVICE_BROKER (AUTHENTICATION = WINDOWS); \
         CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Password#1'; CREATE ROUTE r WITH SERVICE_NAME = \
         '//x', ADDRESS = 'TCP://a:4022'; EXEC ask '//x'",
    ),
];

/// Tries every problem before it reports the ones that were missed.
#[tokio::test(start_paused = true)]
async fn faults_made_on_the_embedded_broker_are_found() {
    let street = Street::open().await;
    let mut missed = Vec::new();
    for fault in FAULTS {
        let snapshot = street.snapshot(fault.script, fault.minutes).await;
        let focus = match fault.ids {
            ["contract-not-shared"] => Focus::services(Some("//orders".to_owned()), Some("//web".to_owned())),
            _ => Focus::default(),
        };
        let found = judge(&snapshot, &focus).findings;
        super::assert_deletions_are_stated(&found);
        street.assert_fixes_parse(&found).await;
        let others: Vec<&str> = found.iter().map(|finding| finding.id).collect();
        let lost = fault.ids.iter().filter(|id| !others.contains(id));
        missed.extend(lost.map(|id| format!("{id}: found {others:?}")));
    }
    assert!(missed.is_empty(), "{}", missed.join("\n"));
}
