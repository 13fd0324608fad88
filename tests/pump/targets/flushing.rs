//! `flush` and `close` report the messages that other code has moved to `ssbroker.unsent`.

use ssbroker::ErrorKind;
use ssbroker::client::workers::UnknownType;
use ssbroker::client::{PoolOptions, Table};

use super::*;

const UNSENT: &str = "ssbroker.unsent WITH (NOLOCK)";
const UNSENT_EARLIER: &str = "INSERT INTO ssbroker.unsent
        (noted, from_service_name, to_service_name, contract_name, message_type_name, reason)
    VALUES (SYSUTCDATETIME(), N'web', N'orders', N'Classic', N'Work', N'of an earlier run');";

/// With a target that fails each dialog with -8408.
async fn rejecting(stage: Stage) -> Stage {
    stage.sql("ALTER SERVICE orders (DROP CONTRACT Classic);").await;
    stage
}

/// Runs a worker on the sender's queue until this many messages are unsent.
async fn move_to_unsent(stage: &Stage, total: usize) {
    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore);
    worker.run_until(stage.has(total, UNSENT)).await.unwrap();
}

fn assert_reports(result: ssbroker::Result<()>, count: usize) {
    let error = result.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::MessageRefused, "{error}");
    let moved = if count == 1 { "message was moved" } else { "messages were moved" };
    assert!(error.to_string().contains(&format!(": {count} {moved}")), "{error}");
}

#[tokio::test(start_paused = true)]
async fn each_way_to_send_is_reported_once() {
    let stage = with_record().await;
    // A transaction checks the contract until it has found it accepted once.
    send_in_transaction(&stage.broker, &orders(&stage.broker).key("other"), 1).await.unwrap();
    let stage = rejecting(stage).await;
    let sender = orders(&stage.broker).key("k");
    let ids = (0..3).map(|_| uuid::Uuid::new_v4());
    let identified: Vec<_> = ids.zip(outgoing(3)).collect();

    sender.send_all(messages(5)).await.unwrap();
    move_to_unsent(&stage, 5).await;
    assert_reports(sender.flush().await, 5);
    sender.flush().await.unwrap();

    send_in_transaction(&stage.broker, &sender, 2).await.unwrap();
    move_to_unsent(&stage, 7).await;
    assert_reports(sender.close().await, 2);
    sender.close().await.unwrap();

    sender.pool().send_once(&destination().key("k"), &identified).await.unwrap();
    move_to_unsent(&stage, 10).await;
    // The next send replaces the dialog, and so the pool no longer uses the one that has failed.
    stage.sql("ALTER SERVICE orders (ADD CONTRACT Classic);").await;
    sender.send_all(messages(1)).await.unwrap();
    stage.broker.sender("web", "other").flush().await.unwrap();
    assert_reports(stage.broker.close().await, 3);
}

#[tokio::test(start_paused = true)]
async fn a_repair_by_a_send_is_reported_by_the_next_flush() {
    let stage = rejecting(with_record().await).await;
    let sender = orders(&stage.broker).key("k");
    sender.send_all(messages(4)).await.unwrap();
    stage.sql("ALTER SERVICE orders (ADD CONTRACT Classic);").await;
    sender.send_all(messages(1)).await.unwrap();
    assert_reports(sender.flush().await, 4);
    sender.flush().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_has_not_sent_on_the_dialog_reports_nothing() {
    let stage = with_record().await;
    let replica = orders(&Broker::connect(&stage.backend.connection_string()).await.unwrap()).key("other");
    replica.send_all(messages(1)).await.unwrap();
    let stage = rejecting(stage).await;
    let sender = orders(&stage.broker).key("k");
    sender.send_all(messages(2)).await.unwrap();
    move_to_unsent(&stage, 2).await;

    replica.flush().await.unwrap();
    assert_reports(sender.flush().await, 2);
}

#[tokio::test(start_paused = true)]
async fn shared_and_separate_dialogs_of_one_destination_are_counted_once() {
    for has_pump in [true, false] {
        let stage = rejecting(if has_pump { with_record().await } else { without_pump().await }).await;
        stage.broker.ensure_tables(&[Table::Sending]).await.unwrap().into_result().unwrap();
        stage.broker.share_dialogs("orders");
        let (keyed, separate) = (orders(&stage.broker).key("k"), orders(&stage.broker).dialog_per_message());
        for (sender, count, total) in [(&keyed, 1, 1), (&separate, 2, 3), (&keyed, 4, 7)] {
            sender.send_all(messages(count)).await.unwrap();
            move_to_unsent(&stage, total).await;
        }
        // `flush` moves these itself.
        keyed.send_all(messages(8)).await.unwrap();
        assert_reports(keyed.flush().await, 15);
        keyed.flush().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn the_role_lets_a_login_count_also_without_the_procedure_of_schema_9() {
    let stage = without_pump().await;
    stage.install().await;
    stage.record("dbo.Orders").await;
    let stage = rejecting(stage).await;
    let sender = orders(&restricted(&stage).await).key("k");
    stage.sql("ALTER ROLE ssbroker_sender ADD MEMBER app;").await;
    sender.send_all(messages(2)).await.unwrap();
    move_to_unsent(&stage, 2).await;
    assert_reports(sender.flush().await, 2);

    stage.sql("DROP PROCEDURE ssbroker_internal.count_unsent;").await;
    sender.send_all(messages(1)).await.unwrap();
    move_to_unsent(&stage, 3).await;
    assert_reports(sender.flush().await, 1);
    sender.flush().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_login_without_a_role_is_not_blamed_for_the_unsent_message_of_an_earlier_run() {
    let stage = without_pump().await;
    stage.install().await;
    stage.sql(UNSENT_EARLIER).await;
    let sender = orders(&restricted(&stage).await).key("k");

    sender.send_all(messages(1)).await.unwrap();
    sender.flush().await.unwrap();
    stage.has(1, QUEUED).await;
}

#[tokio::test(start_paused = true)]
async fn the_role_lets_a_login_follow_messages_that_were_resent_on_separate_dialogs() {
    let stage = without_pump().await;
    stage.install().await;
    stage.record("dbo.Orders").await;
    let login = restricted(&stage).await;
    stage.sql("ALTER ROLE ssbroker_sender ADD MEMBER app; ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    stage.sql(UNSENT_EARLIER).await;
    let pool = login.dialog_pool(PoolOptions::default().lifetime(Duration::from_secs(10))).unwrap();
    let sender = pool.sender("web", "orders").contract("Classic").key("k");
    sender.send_all(messages(3)).await.unwrap();

    stage.set_target(Some("separate")).await;
    let other = orders(&stage.broker);
    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore).repairs(other.pool());
    worker.run_until(stage.has(3, SEPARATE)).await.unwrap();
    let error = sender.flush().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Transient, "{error}");

    let stage = rejecting(stage).await;
    stage.sql("ALTER QUEUE dbo.Orders WITH STATUS = ON;").await;
    stage.pass_minutes(10).await;
    assert_reports(sender.flush().await, 3);
    sender.flush().await.unwrap();
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_login_that_cannot_see_its_dialogs_waits_for_messages_that_were_resent_elsewhere() {
    let options = || PoolOptions::default().lifetime(Duration::from_secs(10));
    for options in [options(), options().try_end_of_stream("NoMore").unwrap()] {
        assert_waits_with_hidden_dialogs(options).await;
    }
}

async fn assert_waits_with_hidden_dialogs(options: PoolOptions) {
    let stage = without_pump().await;
    stage.install().await;
    stage.record("dbo.Orders").await;
    let login = restricted(&stage).await;
    stage.sql("ALTER ROLE ssbroker_sender ADD MEMBER app; DENY VIEW DEFINITION TO app;").await;
    let pool = login.dialog_pool(options).unwrap();
    let sender = pool.sender("web", "orders").contract("Classic").key("k");
    sender.send_all(messages(1)).await.unwrap();
    sender.flush().await.unwrap();

    stage.sql("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    sender.send_all(messages(3)).await.unwrap();

    let other = orders(&stage.broker);
    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore).repairs(other.pool());
    worker.run_until(tokio::time::sleep(Duration::from_secs(15))).await.unwrap();
    assert_eq!(other.pool().stats().resent, 3);
    let error = sender.flush().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Transient, "{error}");

    stage.sql("ALTER QUEUE dbo.Orders WITH STATUS = ON;").await;
    stage.pass_minutes(2).await;
    sender.flush().await.unwrap();
    assert_eq!(stage.count("dbo.Orders WHERE message_type_name = N'Work'").await, 4);
}

#[tokio::test(start_paused = true)]
async fn only_a_pools_dialog_without_pending_messages_is_recorded_and_old_records_go() {
    const DELIVERED: &str = "ssbroker_internal.delivered_dialogs";
    let stage = with_record().await;
    stage
        .sql(&format!("INSERT INTO {DELIVERED} (conversation_handle, noted) VALUES (NEWID(), DATEADD(day, -8, SYSUTCDATETIME()));"))
        .await;
    orders(&stage.broker).key("other").send_all(messages(1)).await.unwrap();
    let rows = stage.sql(&format!("SELECT conversation_handle FROM {INITIATORS};")).await;
    let delivered: ssbroker::ConversationHandle = rows[0].get(0).unwrap();
    orders(&stage.broker).dialog_per_message().send_all(messages(1)).await.unwrap();

    let stage = rejecting(stage).await;
    orders(&stage.broker).key("k").send_all(messages(2)).await.unwrap();
    move_to_unsent(&stage, 2).await;

    let recorded = stage.count(&format!("{DELIVERED} WHERE conversation_handle = '{delivered}'")).await;
    assert_eq!((recorded, stage.count(DELIVERED).await), (1, 1));
}
