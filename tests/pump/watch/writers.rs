//! A watch never fails a writer or makes it wait, and capture resumes by itself.

use serde_json::json;

use super::{MODES, ORDERS, QUEUE, database};
use crate::pump::dialogs::end_all;
use crate::pump::stage::Stage;

#[tokio::test(start_paused = true)]
async fn a_writer_needs_no_permission_and_notices_nothing() {
    let stage = Stage::on_any_server().await;
    stage.sql("CREATE USER writer WITHOUT LOGIN; CREATE USER keeper WITHOUT LOGIN;").await;
    stage.sql("CREATE SCHEMA shop AUTHORIZATION keeper;").await;
    stage.sql("CREATE TABLE shop.Orders (id int IDENTITY(41, 1) PRIMARY KEY, n int); GRANT INSERT ON shop.Orders TO writer;").await;
    stage.watch("shop.Orders", "trigger", &[]).await;
    let rows = stage
        .sql(
            "EXECUTE AS USER = 'writer'; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; INSERT INTO shop.Orders (n) VALUES (1);
             SELECT @@ROWCOUNT, CAST(@@IDENTITY AS int), @@TRANCOUNT; REVERT;",
        )
        .await;
    assert_eq!([0, 1, 2].map(|column| rows[0].get::<i32>(column).unwrap()), [1, 41, 0]);
    assert_eq!(stage.changes(1).await, ["c 41=1"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_open_transaction_holds_up_neither_other_writers_nor_their_events() {
    for mode in MODES {
        let stage = Stage::on_any_server().await;
        stage.sql(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 0), (2, 0);")).await;
        stage.watch("dbo.Orders", mode, &[]).await;
        let open = stage.hold("UPDATE dbo.Orders SET n = 1 WHERE id = 1").await;
        stage.sql("SET LOCK_TIMEOUT 0; UPDATE dbo.Orders SET n = 2 WHERE id = 2;").await;
        // Without row versioning, a real server can make CHANGETABLE wait for the open transaction.
        let early = if mode == "trigger" { stage.changes(1).await } else { Vec::new() };
        open.finish(&stage, true).await;
        let mut all = [stage.changes(2 - early.len()).await, early].concat();
        all.sort();
        assert_eq!(all, ["u 1=1", "u 2=2"], "{mode}");
    }
}

#[tokio::test(start_paused = true)]
async fn capture_resumes_after_a_disabled_queue_a_disabled_broker_and_a_restore() {
    for mode in MODES {
        let mut stage = database(ORDERS).await;
        stage.watch("dbo.Orders", mode, &[]).await;
        stage
            .sql(&format!("ALTER QUEUE {QUEUE} WITH STATUS = OFF; INSERT INTO dbo.Orders VALUES (1, 0);"))
            .await;
        stage.has(1, "ssbroker_internal.held_lanes").await;
        stage.set("DISABLE_BROKER").await;
        stage
            .sql(&format!("ALTER QUEUE {QUEUE} WITH STATUS = ON; INSERT INTO dbo.Orders VALUES (2, 0);"))
            .await;
        stage.set("ENABLE_BROKER").await;
        stage.has(2, QUEUE).await;
        stage.set("ERROR_BROKER_CONVERSATIONS").await;
        stage.sql("UPDATE dbo.Orders SET n = 1 WHERE id = 1;").await;
        assert_eq!(stage.changes(3).await, ["c 1=0", "c 2=0", "u 1=1"], "{mode}");
    }
}

#[tokio::test(start_paused = true)]
async fn capture_resumes_after_all_conversations_are_gone() {
    for mode in MODES {
        let mut stage = database(ORDERS).await;
        stage.watch("dbo.Orders", mode, &[]).await;
        stage.sql("INSERT INTO dbo.Orders VALUES (1, 0);").await;
        stage.changes(1).await;
        stage.sql(&end_all("is_initiator = 0", "WITH CLEANUP")).await;
        stage.sql("UPDATE dbo.Orders SET n = 1;").await;
        assert_eq!(stage.changes(1).await, ["u 1=1"], "{mode}");
        // This also deletes the pump's timer. Without a trigger, only the consumer can wake the pump.
        stage.set("NEW_BROKER").await;
        stage.sql("UPDATE dbo.Orders SET n = 2;").await;
        let line = stage.succeed(&["receive", QUEUE, "--max", "1", "--wait", "60s"]).await;
        assert!(line.contains(r#"\"n\":2"#), "{mode}: {line}");
    }
}

#[tokio::test(start_paused = true)]
async fn dropping_or_renaming_a_column_or_the_table_fails_no_write() {
    let stage = Stage::on_any_server().await;
    stage.sql("CREATE TABLE dbo.Orders (id int NOT NULL PRIMARY KEY, n int, gone money, old int);").await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage
        .sql("ALTER TABLE dbo.Orders DROP COLUMN gone; EXEC sp_rename 'dbo.Orders.old', 'new', 'COLUMN';")
        .await;
    stage.sql("EXEC sp_rename 'dbo.Orders', 'Sales';").await;
    stage.sql("INSERT INTO dbo.Sales VALUES (1, 2, 3);").await;
    assert_eq!(stage.events(QUEUE, 1).await[0]["after"], json!({"id": 1, "n": 2, "gone": null, "old": null}));
    stage.succeed(&["watch", "refresh", "Orders", "--yes"]).await;
    assert_eq!(stage.changes(1).await, ["r 1=2"]);
    stage.sql("UPDATE dbo.Sales SET n = 4;").await;
    let event = stage.events(QUEUE, 1).await.remove(0);
    assert_eq!(
        (&event["after"], &event["source"]["table"]),
        (&json!({"id": 1, "n": 4, "new": 3}), &json!("Sales"))
    );
}

#[tokio::test(start_paused = true)]
async fn a_statement_sends_one_message_however_many_rows_it_changes() {
    let stage = database(ORDERS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    let pings =
        "SELECT SUM(send_sequence) FROM sys.conversation_endpoints WITH (NOLOCK) WHERE is_initiator = 1";
    let rows = stage
        .sql(&format!(
            "BEGIN TRANSACTION; DECLARE @before bigint = ({pings}); INSERT INTO dbo.Orders SELECT value, 0 FROM
             GENERATE_SERIES(1, 50); UPDATE dbo.Orders SET n = 1 WHERE id = 0; SELECT ({pings}) - @before; COMMIT;"
        ))
        .await;
    assert_eq!(rows[0].get::<i64>(0).unwrap(), 1);
    assert_eq!(stage.changes(50).await.len(), 50);
}

#[tokio::test(start_paused = true)]
async fn a_backfill_waits_for_a_locked_row_and_reads_its_committed_value() {
    let stage = database(&format!("{ORDERS} INSERT INTO dbo.Orders VALUES (1, 0), (2, 0);")).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    let open = stage.hold("UPDATE dbo.Orders SET n = 1 WHERE id = 2").await;
    let start = "UPDATE ssbroker_internal.watches SET backfill_step = 1000, backfilled_rows = 0; EXEC ssbroker.wake_pump;";
    stage.sql(start).await;
    stage.has(1, "ssbroker_internal.watches WITH (NOLOCK) WHERE last_error IS NOT NULL").await;
    open.finish(&stage, false).await;
    assert_eq!(stage.changes(2).await, ["r 1=0", "r 2=0"]);
    stage.has(1, "ssbroker_internal.watches WHERE last_error IS NULL AND backfill_step IS NULL").await;
}
