//! The pump repairs and recycles its dialogs without failing a caller or losing a message.

use super::stage::{Stage, send};
use crate::support::{Embedded, InDatabase};

const KEY: &str = ", @key = N'k'";
const TO_ORDERS: &str = "ssbroker_internal.dialogs WITH (NOLOCK) WHERE to_service_name = N'orders'";

/// Runs `END CONVERSATION @h` with a suffix on every endpoint that matches.
pub(super) fn end_all(filter: &str, suffix: &str) -> String {
    format!(
        "DECLARE @h uniqueidentifier; DECLARE c CURSOR LOCAL STATIC FOR SELECT conversation_handle
         FROM sys.conversation_endpoints WITH (NOLOCK) WHERE state = 'CO' AND {filter};
         OPEN c; FETCH NEXT FROM c INTO @h; WHILE @@FETCH_STATUS = 0
         BEGIN BEGIN TRY END CONVERSATION @h {suffix}; END TRY BEGIN CATCH IF ERROR_NUMBER() <> 8426 THROW; END CATCH;
         FETCH NEXT FROM c INTO @h; END;"
    )
}

#[tokio::test(start_paused = true)]
async fn a_dead_dialog_fails_no_trigger() {
    let stage = Stage::on_any_server().await;
    stage.sql("CREATE TABLE dbo.T (n int); EXEC ssbroker.set_target N'orders', N'shared';").await;
    stage
        .sql(&format!(
            "CREATE TRIGGER dbo.t_sends ON dbo.T AFTER INSERT AS {} {}",
            send("x", ""),
            send("x", KEY)
        ))
        .await;
    for (side, suffix) in [
        ("is_initiator = 0", ""),
        ("is_initiator = 0", "WITH ERROR = 7 DESCRIPTION = N'no'"),
        ("is_initiator = 1", "WITH CLEANUP"),
        ("is_initiator = 1", ""),
    ] {
        stage.sql("INSERT INTO dbo.T VALUES (1);").await;
        assert_eq!(stage.receive("dbo.Inbox", 2).await, ["x"; 2]);
        stage.sql(&end_all(side, suffix)).await;
    }
    stage.sql("INSERT INTO dbo.T VALUES (1);").await;
    assert_eq!(stage.receive("dbo.Inbox", 2).await, ["x"; 2]);
    stage.has(2, TO_ORDERS).await;
    // Only the two Error messages of the target wait for a reader.
    assert_eq!((stage.count("dbo.Replies").await, stage.count("ssbroker.unsent").await), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn later_messages_of_a_key_cannot_overtake_those_of_a_failed_dialog() {
    let mut stage = Stage::start().await;
    stage.sql(&(send("1", KEY) + &send("2", KEY))).await;
    stage.has(2, "dbo.Inbox").await;
    stage.set("ERROR_BROKER_CONVERSATIONS").await;
    stage.sql(&send("3", KEY)).await;
    stage.has(1, "dbo.Inbox WHERE message_body = CAST(N'3' AS varbinary(max))").await;
    assert_eq!(stage.count("(SELECT DISTINCT conversation_handle FROM dbo.Inbox) AS used").await, 1);
    assert_eq!(stage.receive("dbo.Inbox", 3).await, ["1", "2", "3"]);
}

#[tokio::test(start_paused = true)]
async fn messages_wait_for_a_disabled_queue_or_broker() {
    let mut stage = Stage::start().await;
    stage.sql(&format!("ALTER QUEUE dbo.Inbox WITH STATUS = OFF; {}", send("1", KEY))).await;
    stage.has(1, "ssbroker_internal.held_lanes WHERE reason LIKE N'%disabled%'").await;
    stage.set("DISABLE_BROKER").await;
    stage.sql(&(send("2", KEY) + "ALTER QUEUE dbo.Inbox WITH STATUS = ON;")).await;
    stage.set("ENABLE_BROKER").await;
    assert_eq!(stage.receive("dbo.Inbox", 2).await, ["1", "2"]);
    stage.has(0, "ssbroker_internal.held_lanes").await;
}

#[tokio::test(start_paused = true)]
async fn an_unsent_message_keeps_its_broker_instance() {
    let stage = Stage::start().await;
    stage
        .sql(
            "CREATE MESSAGE TYPE m VALIDATION = WELL_FORMED_XML; CREATE CONTRACT c (m SENT BY INITIATOR);
             ALTER SERVICE orders (ADD CONTRACT c);
             INSERT INTO ssbroker.delayed_messages (due, from_service_name, to_service_name, contract_name,
                 broker_instance, message_type_name, message_body)
             SELECT '20000101', N'web', N'orders', N'c', N'CURRENT DATABASE', type, CAST(N'<a' AS varbinary(max))
             FROM (VALUES (N'm'), (N'unknown')) AS types (type);",
        )
        .await;
    stage.has(2, "ssbroker.unsent").await;
    assert_eq!(stage.count("ssbroker.unsent WHERE broker_instance = N'CURRENT DATABASE'").await, 2);
}

#[tokio::test(start_paused = true)]
async fn only_a_message_that_cannot_be_delivered_becomes_unsent() {
    let stage = Stage::start().await;
    stage
        .sql(
            "CREATE MESSAGE TYPE m VALIDATION = WELL_FORMED_XML; CREATE CONTRACT c (m SENT BY INITIATOR);
             ALTER SERVICE orders (ADD CONTRACT c); CREATE SERVICE gone ON QUEUE dbo.Replies;",
        )
        .await;
    let malformed = stage.broker.batch(&send("<a", ", @contract = N'c', @type = N'm'")).await.unwrap_err();
    assert!(malformed.server().unwrap().message.contains("requires well-formed XML"), "{malformed:?}");
    // The first body is checked against an earlier validation, so only the target rejects it.
    stage.sql("ALTER MESSAGE TYPE m VALIDATION = NONE;").await;
    let mut calls =
        ["<a><a>", "<b/>", "<c/>"].map(|text| send(text, &format!("{KEY}, @contract = N'c', @type = N'm'")));
    calls[0] += "ALTER MESSAGE TYPE m VALIDATION = WELL_FORMED_XML;";
    let orphan = "EXEC ssbroker.send N'gone', N'orders', N'orphan', @key = N'k'; DROP SERVICE gone;";
    stage.sql(&format!("BEGIN TRANSACTION; {} {orphan} COMMIT;", calls.concat())).await;
    assert_eq!(stage.receive("dbo.Inbox", 2).await, ["<b/>", "<c/>"]);
    stage.has(2, "ssbroker.unsent").await;
    let unsent = stage
        .sql("SELECT CAST(message_body AS nvarchar(9)), error_code FROM ssbroker.unsent ORDER BY 2;")
        .await;
    let unsent: Vec<(String, i32)> =
        unsent.iter().map(|row| (row.get(0).unwrap(), row.get(1).unwrap())).collect();
    assert_eq!(unsent, [("<a><a>".to_owned(), -9615), ("orphan".to_owned(), 208)]);
}

#[tokio::test(start_paused = true)]
async fn an_idle_dialog_is_ended_by_its_target_first_and_only_when_nothing_is_unread() {
    let stage = Stage::on(InDatabase::create(Embedded::with_manual_clock().await, "Shop").await).await;
    stage.sql(&(send("read", "") + &send("unread", KEY))).await;
    stage.has(2, "dbo.Inbox").await;
    let answer = "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM dbo.Inbox
        WHERE message_body = CAST(N'read' AS varbinary(max)));
        RECEIVE * FROM dbo.Inbox WHERE conversation_handle = @h; SEND ON CONVERSATION @h (N'answer');";
    stage.sql(answer).await;
    stage.advance_until(10, 2, &format!("{TO_ORDERS} AND sent = 1")).await;
    let initiators = "sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = N'orders'";
    stage.advance_until(700, 1, &format!("{TO_ORDERS} AND quiet_since IS NOT NULL")).await;
    stage.advance_until(600, 1, &format!("{initiators} AND state = 'DI'")).await;

    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["unread"]);
    assert_eq!(stage.receive("dbo.Replies", 1).await, ["answer"]);
    stage.advance_until(30, 1, &format!("{TO_ORDERS} AND is_retired = 0 AND quiet_since IS NOT NULL")).await;
    stage.advance_until(600, 0, TO_ORDERS).await;
    assert_eq!(stage.count(initiators).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_delayed_message_that_requires_encryption_waits_for_a_pool_and_then_becomes_unsent() {
    let stage = Stage::start().await;
    let store =
        "INSERT INTO ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name,
            message_body, requires_encryption)
        SELECT SYSUTCDATETIME(), N'web', N'orders', N'DEFAULT', CAST(body AS varbinary(max)), flag
        FROM (VALUES (N'secret', 1), (N'plain', 0), (N'plain', NULL)) AS messages (body, flag);";
    stage.sql(store).await;
    assert_eq!(stage.receive("dbo.Inbox", 2).await, ["plain"; 2]);
    assert_eq!(stage.count("ssbroker.delayed_messages").await, 1);

    let marked = "ssbroker.unsent WHERE reason LIKE N'[[]encryption required] %' AND CAST(message_body AS nvarchar(9)) = N'secret'";
    stage.has(1, marked).await;
    assert_eq!(stage.count("dbo.Inbox").await + stage.count("ssbroker.delayed_messages").await, 0);
}
