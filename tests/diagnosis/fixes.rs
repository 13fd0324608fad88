//! Each problem yields exactly the correct findings, and pasting the suggested fix of each one delivers the message.

use super::shop::{Street, ids, problems, until_count};
use crate::pump::stage::{Stage, send};

const TRUSTED: &str = "ALTER DATABASE CURRENT SET TRUSTWORTHY ON";
const HERE: &str = "Shop.dbo.Orders";
const FAR: &str = "Far.dbo.Orders";
const ENCRYPTED: &str = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders' ON \
                         CONTRACT [//order]; SEND ON CONVERSATION @h MESSAGE TYPE [//new]";

/// Tries the fix of every expected finding on a server of its own. `orphan` names a database that has lost its
/// owner before the script runs.
async fn assert_fixed(orphan: Option<&str>, script: &str, expected: &[&str], arrives_in: &str) {
    for at in 0..expected.len() {
        let street = Street::open().await;
        let shop = street.shop("").await;
        if let Some(database) = orphan {
            street.emulator().faults().orphan_database(database).unwrap();
        }
        crate::support::run_script(&shop, script).await;
        // Old messages must not add findings either.
        street.pass_seconds(3_600);
        let found = problems(&shop).await;
        assert_eq!(ids(&found), expected, "{found:#?}");
        street.paste(&found[at]).await;
        let shop = street.connect("Shop").await;
        until_count(&shop, arrives_in, 1).await;
        assert_eq!(problems(&shop).await, [], "after {}", found[at].cure);
    }
}

#[tokio::test(start_paused = true)]
async fn a_disabled_broker_does_not_make_the_service_missing() {
    let script = "ALTER DATABASE Shop SET DISABLE_BROKER WITH ROLLBACK IMMEDIATE\nGO\nEXEC ask '//orders'";
    assert_fixed(None, script, &["broker-disabled", "held-broker-off"], HERE).await;
}

#[tokio::test(start_paused = true)]
async fn a_disabled_broker_in_the_target_database_is_named() {
    let script = format!(
        "{TRUSTED}; ALTER DATABASE Far SET DISABLE_BROKER WITH ROLLBACK IMMEDIATE\nGO\nEXEC ask '//far'"
    );
    assert_fixed(None, &script, &["peer-database-off", "held-target-off"], FAR).await;
}

#[tokio::test(start_paused = true)]
async fn a_database_whose_owner_stayed_on_the_old_server_gets_a_new_owner() {
    assert_fixed(Some("Shop"), "EXEC ask '//orders'", &["held-owner", "database-owner-gone"], HERE).await;
}

#[tokio::test(start_paused = true)]
async fn the_new_owner_goes_to_the_target_database_if_that_lacks_one() {
    assert_fixed(Some("Far"), &format!("{TRUSTED}; EXEC ask '//far'"), &["held-owner"], FAR).await;
}

#[tokio::test(start_paused = true)]
async fn a_master_key_that_the_server_cannot_open_is_opened_and_not_created() {
    let script = format!(
        "CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Password#1'; ALTER MASTER KEY DROP ENCRYPTION BY SERVICE MASTER \
         KEY\nGO\n{ENCRYPTED}"
    );
    assert_fixed(None, &script, &["held-no-key"], HERE).await;
}

#[tokio::test(start_paused = true)]
async fn a_missing_master_key_is_created() {
    assert_fixed(None, ENCRYPTED, &["held-no-key"], HERE).await;
}

#[tokio::test(start_paused = true)]
async fn a_disabled_queue_is_enabled() {
    let script = "ALTER QUEUE dbo.Orders WITH STATUS = OFF; EXEC ask '//orders'";
    assert_fixed(None, script, &["queue-off", "held-queue-off"], HERE).await;
}

#[tokio::test(start_paused = true)]
async fn a_dropped_route_is_created() {
    let script = "DROP ROUTE AutoCreatedLocal; EXEC ask '//orders'";
    assert_fixed(None, script, &["route-missing", "held-no-route"], HERE).await;
}

#[tokio::test(start_paused = true)]
async fn an_untrusted_database_is_trusted() {
    assert_fixed(None, "EXEC ask '//far'", &["database-not-trusted", "held-no-access"], FAR).await;
}

/// The procedure ends the conversation, so an EndDialog message arrives at the sender.
#[tokio::test(start_paused = true)]
async fn activation_runs_after_its_fix() {
    for (settings, id) in [
        ("STATUS = OFF, MAX_QUEUE_READERS = 1, EXECUTE AS OWNER", "activation-off"),
        ("STATUS = ON, MAX_QUEUE_READERS = 0, EXECUTE AS OWNER", "activation-no-readers"),
        ("STATUS = ON, MAX_QUEUE_READERS = 1, EXECUTE AS 'u'", "activation-not-allowed"),
    ] {
        let script = format!(
            "CREATE USER u WITHOUT LOGIN; GRANT RECEIVE ON dbo.Orders TO u; ALTER AUTHORIZATION ON SERVICE::[//orders] \
             TO u; ALTER QUEUE dbo.Orders WITH ACTIVATION (PROCEDURE_NAME = dbo.work, {settings})\nGO\nEXEC ask '//orders'"
        );
        assert_fixed(None, &script, &[id], "Shop.dbo.Web").await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_deny_that_overrides_the_grant_of_an_activation_user_is_named() {
    for (permission, evidence) in [
        ("EXECUTE ON dbo.work", "DENY EXECUTE on the procedure to r"),
        ("CONTROL ON SCHEMA::dbo", "DENY CONTROL on the procedure's schema to r"),
        ("EXECUTE", "DENY EXECUTE on the database to r"),
    ] {
        let street = Street::open().await;
        let script = format!(
            "CREATE USER u WITHOUT LOGIN; CREATE ROLE r; ALTER ROLE r ADD MEMBER u; GRANT RECEIVE ON dbo.Orders TO u; \
             GRANT EXECUTE ON dbo.work TO u; DENY {permission} TO r; ALTER QUEUE dbo.Orders WITH ACTIVATION (STATUS = \
             ON, PROCEDURE_NAME = dbo.work, MAX_QUEUE_READERS = 1, EXECUTE AS 'u')"
        );
        let shop = street.shop("").await;
        shop.batch(&script).await.unwrap();
        let found = problems(&shop).await;
        assert_eq!(ids(&found), ["activation-not-allowed"], "{permission}: {found:#?}");
        assert!(found[0].cure.contains(evidence), "{found:#?}");
        shop.batch(&format!("REVOKE {permission} FROM r")).await.unwrap();
        street.paste(&found[0]).await;
        assert_eq!(problems(&street.connect("Shop").await).await, [], "{permission}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_denied_control_of_a_service_denies_sending() {
    let street = Street::open().await;
    let shop = street.shop("CREATE USER u WITHOUT LOGIN; DENY CONTROL ON SERVICE::[//orders] TO u").await;
    let found = problems(&shop).await;
    assert_eq!(ids(&found), ["send-denied"], "{found:#?}");
    street.paste(&found[0]).await;
    assert_eq!(problems(&street.connect("Shop").await).await, []);
}

#[tokio::test(start_paused = true)]
async fn an_event_notification_is_created_again_with_all_its_events() {
    let street = Street::open().await;
    let shop = street
        .shop(
            "CREATE SERVICE [//events] ON QUEUE dbo.Web ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]); \
             CREATE EVENT NOTIFICATION n ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION, BROKER_QUEUE_DISABLED TO SERVICE \
             '//Events', 'current database'",
        )
        .await;
    let found = problems(&shop).await;
    assert_eq!(ids(&found), ["notification-service-case"], "{found:#?}");
    street.paste(&found[0]).await;
    shop.batch("EXEC ask '//orders'").await.unwrap();
    until_count(&shop, "dbo.Web", 1).await;
    until_count(&shop, "sys.events", 2).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_denied_view_definition_is_named_as_the_cause_of_a_stopped_pump() {
    let stage = Stage::start().await;
    stage.sql("CREATE ROLE locked_down; ALTER ROLE locked_down ADD MEMBER ssbroker_pump;").await;
    for principal in ["public", "ssbroker_pump", "locked_down"] {
        stage.sql(&format!("DENY VIEW DEFINITION TO [{principal}];")).await;
        let found = problems(&stage.broker).await;
        assert_eq!(ids(&found), ["pump-stopped"], "{principal}: {found:#?}");
        assert!(found[0].seen.contains("VIEW DEFINITION"), "{found:#?}");

        stage.sql(&found[0].cure).await;
        stage.sql(&send(principal, ", @key = N'k'")).await;
        assert_eq!(stage.receive("dbo.Inbox", 1).await, [principal]);
    }
}
