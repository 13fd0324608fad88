//! Each transaction that commits work for the pump wakes it, and does so once.

use std::time::Duration;

use ssbroker::client::Broker;
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::sleep;

use super::stage::{Stage, send};
use crate::support::{Embedded, InDatabase, count_statements, run_script};

const KEY: &str = ", @key = N'k'";
const STOP_PUMP: &str = "ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);";
const WAKE_UPS: &str = "ssbroker_internal.pump_queue WITH (NOLOCK) WHERE message_type_name = N'DEFAULT'";

/// Batches in which `CALL` stands for a call that wakes the pump, and the wake-ups that they commit.
const BATCHES: [(&str, usize); 9] = [
    // This one comes first, so that its rollback also undoes the BEGIN DIALOG.
    ("BEGIN TRAN; SAVE TRAN s; CALL ROLLBACK TRAN s; CALL CALL COMMIT;", 1),
    (
        "BEGIN TRAN; SAVE TRAN s; CALL CALL ROLLBACK TRAN s; SAVE TRAN s; CALL ROLLBACK TRAN s; CALL COMMIT;",
        1,
    ),
    ("BEGIN TRAN; CALL SAVE TRAN s; CALL ROLLBACK TRAN s; CALL COMMIT;", 1),
    ("BEGIN TRAN; SAVE TRAN s; CALL ROLLBACK TRAN s; COMMIT;", 0),
    ("BEGIN TRAN; CALL ROLLBACK; BEGIN TRAN; CALL CALL COMMIT;", 1),
    ("BEGIN TRAN; CALL CALL COMMIT; BEGIN TRAN; CALL COMMIT;", 2),
    ("BEGIN TRAN; BEGIN TRAN; CALL COMMIT; CALL COMMIT;", 1),
    ("SET IMPLICIT_TRANSACTIONS ON; CALL CALL COMMIT; CALL COMMIT; SET IMPLICIT_TRANSACTIONS OFF;", 2),
    ("CALL CALL", 2),
];

/// A database whose wake-ups stay in the pump's queue.
async fn without_pump() -> Stage {
    let stage = Stage::on_any_server().await;
    stage.sql(STOP_PUMP).await;
    stage
}

async fn check_batches(stage: &Stage, call: &str) {
    for (batch, expected) in BATCHES {
        let batch = batch.replace("CALL", call);
        let before = stage.count(WAKE_UPS).await;
        stage.sql(&batch).await;
        assert_eq!(stage.count(WAKE_UPS).await - before, expected, "{batch}");
    }
}

#[tokio::test(start_paused = true)]
async fn every_way_to_send_wakes_the_pump_once_for_each_commit() {
    let stage = without_pump().await;
    stage
        .sql(
            "CREATE QUEUE dbo.Other; CREATE SERVICE unrecorded ON QUEUE dbo.Other ([DEFAULT]);
             CREATE USER caller WITHOUT LOGIN; GRANT EXECUTE ON ssbroker.send TO caller;",
        )
        .await;
    let delayed_rows =
        "INSERT INTO ssbroker.delayed_messages (due, from_service_name, to_service_name, order_key, message_type_name)
         VALUES ('20990101', N'web', N'orders', N'k', N'DEFAULT'), ('20990101', N'web', N'orders', NULL, N'DEFAULT');";

    for call in [
        send("x", KEY).as_str(),
        &send("x", ", @after_seconds = 60"),
        &format!("EXECUTE AS USER = 'caller'; {} REVERT;", send("x", KEY)),
        "EXEC ssbroker.send N'web', N'unrecorded';",
        "EXEC ssbroker.schedule N'web', N'orders', N'reminder', @after_seconds = 60;",
        delayed_rows,
    ] {
        check_batches(&stage, call).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_watch_and_a_trigger_of_the_user_share_the_wake_up() {
    let stage = without_pump().await;
    stage.sql("CREATE TABLE dbo.Orders (id int IDENTITY PRIMARY KEY, n int);").await;
    stage.succeed(&["watch", "add", "dbo.Orders", "--capture", "trigger", "--yes"]).await;
    stage.sql(&format!("CREATE TRIGGER dbo.Notify ON dbo.Orders AFTER INSERT AS {}", send("x", KEY))).await;
    stage.sql(STOP_PUMP).await;

    check_batches(&stage, "INSERT INTO dbo.Orders (n) VALUES (1), (2);").await;
}

#[tokio::test(start_paused = true)]
async fn a_transaction_does_not_rely_on_the_wake_up_of_another() {
    let stage = without_pump().await;
    let call = send("x", KEY);
    stage.sql(&call).await;

    let open = stage.hold(&call).await;
    stage.sql(&format!("BEGIN TRAN; {call} {call} COMMIT;")).await;
    open.finish(&stage, false).await;
    assert_eq!(stage.count(WAKE_UPS).await, 2);
}

/// That rollback frees the dialog's row, but keeps its conversation group locked.
#[tokio::test(start_paused = true)]
async fn a_rollback_to_a_savepoint_costs_no_other_transaction_its_wake_up() {
    let stage = without_pump().await;
    let call = send("x", KEY);
    stage.sql(&call).await;
    let mut open = stage.broker.begin().await.unwrap();
    open.execute(format!("SAVE TRAN s; {call} ROLLBACK TRAN s;"), &[]).await.unwrap();

    for expected in 2..=5 {
        stage.sql(&format!("BEGIN TRAN; {call} {call} COMMIT;")).await;
        assert_eq!(stage.count(WAKE_UPS).await, expected);
    }

    open.execute(call, &[]).await.unwrap();
    open.commit().await.unwrap();
    assert_eq!(stage.count(WAKE_UPS).await, 6);
    assert_eq!(stage.count("ssbroker_internal.dialogs").await, 2);
}

#[tokio::test(start_paused = true)]
async fn a_pooled_connection_remembers_no_wake_up() {
    let stage = without_pump().await;
    for expected in 1..=3 {
        let mut open = stage.broker.begin().await.unwrap();
        open.execute(send("x", KEY), &[]).await.unwrap();
        open.execute(send("y", KEY), &[]).await.unwrap();
        open.commit().await.unwrap();
        assert_eq!(stage.count(WAKE_UPS).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn a_transaction_wakes_the_pump_of_each_database() {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let connection = server.embedded.emulator.connection_string("Billing");
    let stage = Stage::on(server).await;
    stage.sql("CREATE DATABASE Billing;").await;
    let billing = Broker::connect(&connection).await.unwrap();
    run_script(&billing, &stage.succeed(&["setup", "print", "tables"]).await).await;
    billing.batch(STOP_PUMP).await.unwrap();
    stage.sql(STOP_PUMP).await;

    let both = "EXEC Shop.ssbroker.wake_pump; EXEC Billing.ssbroker.wake_pump;";
    stage.sql(&format!("BEGIN TRAN; {both} {both} COMMIT;")).await;
    for database in ["Shop", "Billing"] {
        assert_eq!(stage.count(&format!("{database}.{WAKE_UPS}")).await, 1, "{database}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_wake_up_does_not_count_as_sent() {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let faults = server.embedded.emulator.faults();
    let stage = Stage::on(server).await;
    stage.sql(STOP_PUMP).await;
    let both_attempts = Trigger::statement().containing("SEND ON CONVERSATION").times(2);
    let timeouts = faults.plan(both_attempts, Fault::error(1222));

    stage.sql(&format!("BEGIN TRAN; {} COMMIT;", send("x", KEY).repeat(3))).await;
    assert_eq!((timeouts.struck(), stage.count(WAKE_UPS).await), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn the_pump_sends_the_messages_of_a_transaction_in_one_pass() {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let faults = server.embedded.emulator.faults();
    let stage = Stage::on(server).await;
    let passes = count_statements(&faults, "EXEC [ssbroker_internal].[relay]");

    stage.sql(&format!("BEGIN TRAN; {} COMMIT;", send("x", KEY).repeat(20))).await;
    sleep(Duration::from_millis(500)).await;
    assert_eq!((stage.count("dbo.Inbox").await, passes.struck()), (20, 1));
}
