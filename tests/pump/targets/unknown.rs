//! What makes a target known, and who can follow the rule while it is not.

use ssbroker::ErrorKind;
use ssbroker::client::{PoolOptions, Topology};
use ssbroker::testing::TestBroker;

use super::*;

async fn run_worker(broker: &Broker, runs_jobs: bool) {
    let worker = broker.worker("dbo.Orders", ignore).drain_then_exit(Duration::from_millis(100));
    let worker = if runs_jobs { worker.jobs(2) } else { worker };
    worker.run_forever().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn workers_record_their_services_if_they_may_and_change_no_setting() {
    let stage = without_pump().await;
    stage.install().await;
    let app = restricted(&stage).await;
    stage.sql("GRANT RECEIVE ON dbo.Orders TO app;").await;
    run_worker(&app, false).await;
    stage.run_with(&["receive", "dbo.Orders", "--wait", "0s"], "").await;
    assert_eq!(stage.rule().await, "unknown");

    stage.sql("ALTER ROLE ssbroker_consumer ADD MEMBER app;").await;
    for runs_jobs in [false, true] {
        stage.set_target(None).await;
        tokio::join!(run_worker(&app, runs_jobs), run_worker(&app, runs_jobs));
        assert_eq!(stage.rule().await, "shared by record");
    }

    stage.set_target(Some("separate")).await;
    run_worker(&app, false).await;
    assert_eq!(stage.rule().await, "separate by setting");
}

#[tokio::test(start_paused = true)]
async fn a_record_holds_only_for_its_queue_and_needs_the_permission_to_read_that() {
    let stage = without_pump().await;
    stage.install().await;
    stage.record("dbo.Orders").await;
    let app = restricted(&stage).await;
    stage.sql("CREATE QUEUE dbo.Other; ALTER SERVICE orders ON QUEUE dbo.Other; ALTER ROLE ssbroker_consumer ADD MEMBER app;").await;
    app.batch("EXEC ssbroker_internal.record_reader N'dbo.Other';").await.unwrap();
    assert_eq!(stage.rule().await, "separate for now");
    stage.record("dbo.Other").await;
    assert_eq!(stage.rule().await, "shared by record");
}

#[tokio::test(start_paused = true)]
async fn a_test_broker_keeps_the_order_of_a_batch() {
    let script = "CREATE QUEUE dbo.Orders; CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);";
    let broker = TestBroker::start(&Topology::new(), script).await.unwrap();
    broker.sender("orders", "orders").send_all([("DEFAULT", "1"), ("DEFAULT", "2")]).await.unwrap();
    assert_eq!(broker.batch("RECEIVE * FROM dbo.Orders;").await.unwrap().into_rows().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_login_without_a_role_follows_the_rule_and_learns_of_rejected_messages() {
    let stage = with_pump().await;
    let app = restricted(&stage).await;
    orders(&app).send_all(messages(5)).await.unwrap();
    orders(&app).flush().await.unwrap();
    stage.sql("EXEC dbo.target_ends;").await;
    sweep().await;
    assert_eq!((stage.count(HANDLED).await, stage.count(OPEN).await), (5, 0));

    // The target does not accept the default contract.
    let rejected = app.sender("web", "orders");
    rejected.send("DEFAULT", "x").await.unwrap();
    assert_eq!(rejected.flush().await.unwrap_err().kind(), ErrorKind::MessageRefused);
}

#[tokio::test(start_paused = true)]
async fn the_public_procedures_serve_only_the_callers_own_services() {
    let stage = with_pump().await;
    let other = Broker::connect(&stage.login("other").await).await.unwrap();
    let begin = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders'; SELECT CAST(@h AS nvarchar(36));";
    let handle: String = stage.sql(begin).await[0].get(0).unwrap();
    let error =
        other.batch(&format!("EXEC ssbroker_internal.adopt_separate '{handle}', NULL;")).await.unwrap_err();
    assert!(error.server().unwrap().message.contains("RECEIVE"), "{error:?}");

    let counts = other
        .batch("EXEC ssbroker_internal.count_undelivered N'web', N'orders', N'Classic', 0;")
        .await
        .unwrap();
    assert_eq!(counts.first_row().unwrap().get::<Option<i64>>("pending").unwrap(), None);
}

#[tokio::test(start_paused = true)]
async fn a_send_fails_where_the_pump_could_not_close_separate_dialogs() {
    let stage = with_pump().await;
    let app = restricted(&stage).await;
    stage.sql("DENY EXECUTE ON ssbroker_internal.adopt_separate TO app;").await;
    let elsewhere = orders(&stage.broker).broker_instance("11111111-1111-1111-1111-111111111111");
    for (sender, fix) in [
        (orders(&app), "share_dialogs(\"orders\")"),
        (elsewhere, "set_target N'orders', N'shared'"),
        (stage.broker.sender("web", "far").contract("Classic"), "set_target N'far', N'shared'"),
    ] {
        let error = sender.send_all(messages(3)).await.unwrap_err();
        assert!(error.kind() == ErrorKind::Config && error.to_string().contains(fix), "{error}");
    }
    assert_eq!(stage.count("sys.conversation_endpoints WHERE far_service IN (N'orders', N'far')").await, 0);
}

#[tokio::test(start_paused = true)]
async fn the_pump_keeps_the_message_of_an_expired_dialog_and_does_not_resend_it_without_its_options() {
    let stage = with_pump().await;
    stage.sql("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    let pool = stage.broker.dialog_pool(PoolOptions::default().lifetime(Duration::from_secs(2))).unwrap();
    pool.sender("web", "orders").contract("Classic").send_all(messages(2)).await.unwrap();
    sweep().await;
    assert_eq!(pool.flush().await.unwrap_err().kind(), ErrorKind::MessageRefused);
    assert_eq!((stage.count("ssbroker.unsent").await, stage.count(INITIATORS).await), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn the_pump_keeps_the_unread_message_of_an_expired_dialog() {
    let stage = with_pump().await;
    let pool = stage.broker.dialog_pool(PoolOptions::default().lifetime(Duration::from_secs(2))).unwrap();
    pool.sender("web", "orders").contract("Classic").send_all(messages(2)).await.unwrap();
    assert_eq!(stage.count(QUEUED).await, 2);
    sweep().await;
    stage.sql("EXEC dbo.target_ends;").await;
    assert_eq!(pool.flush().await.unwrap_err().kind(), ErrorKind::MessageRefused);
    assert_eq!(stage.count("ssbroker.unsent WHERE error_code = -8489").await, 2);

    stage.set_target(Some("separate")).await;
    stage.succeed(&["unsent", "resend", "--all", "--yes"]).await;
    stage.sql("EXEC dbo.target_ends;").await;
    assert_eq!(stage.count(HANDLED).await, 2);
}

#[tokio::test(start_paused = true)]
async fn unsent_messages_that_were_never_on_a_dialog_do_not_share_one_when_they_are_resent() {
    let stage = with_pump().await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    orders(&stage.broker).delay(Duration::from_secs(1)).send_all(messages(3)).await.unwrap();
    stage.sql("DROP SERVICE web;").await;
    let pool = stage.broker.dialog_pool(PoolOptions::default().width(1)).unwrap();
    stage.sql("UPDATE ssbroker.delayed_messages SET due = '20000101';").await;
    orders(&stage.broker).pool().send_due().await.unwrap();
    stage.has(3, "ssbroker.unsent WHERE conversation_handle IS NULL").await;

    stage.sql("CREATE SERVICE web ON QUEUE dbo.Replies;").await;
    for unsent in stage.broker.unsent().list(0, 10).await.unwrap() {
        assert!(pool.send_unsent(unsent.id).await.unwrap());
    }
    stage.sql("EXEC dbo.target_ends;").await;
    assert_eq!(stage.count(HANDLED).await, 3);
}

#[tokio::test(start_paused = true)]
async fn the_pump_marks_the_unsent_messages_that_have_no_order_to_keep() {
    let stage = with_pump().await;
    let later = orders(&stage.broker).delay(Duration::from_secs(1));
    later.send_all(messages(3)).await.unwrap();
    later.key("k").send_all(messages(2)).await.unwrap();
    stage.sql("DROP SERVICE web;").await;
    tokio::time::sleep(Duration::from_secs(10)).await;

    stage.has(3, "ssbroker.unsent WHERE message_sequence_number = 0").await;
    stage.has(2, "ssbroker.unsent WHERE message_sequence_number IS NULL").await;
}
