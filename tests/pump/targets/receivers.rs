//! A `Receiver` leaves its target separate by default. The log and `doctor` show what that costs.

use super::*;
use crate::support::Log;

const FINDING: &str = "target-unknown";

async fn receive_batches(broker: &Broker, queue: &str, count: usize) {
    let mut receiver = broker.receive(queue).open().await.unwrap();
    for _ in 0..count {
        receiver.next().await.unwrap().commit().await.unwrap();
    }
    receiver.close().await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_warns_once_of_an_unknown_target_and_does_not_record_it() {
    let stage = with_pump().await;
    let app = restricted(&stage).await;
    stage.sql("GRANT RECEIVE ON dbo.Orders TO app;").await;
    orders(&stage.broker).send_all(messages(8)).await.unwrap();

    for broker in [&stage.broker, &app] {
        let log = Log::capture();
        receive_batches(broker, "dbo.Orders", 2).await;
        receive_batches(broker, "Orders", 2).await;

        let lines = log.lines_with("set_target N'orders', N'shared'");
        assert!(
            matches!(&lines[..], [only] if only.contains("WARN") && only.contains("N'separate'")),
            "{lines:?}"
        );
        assert_eq!(stage.rule().await, "unknown");
    }
}

#[tokio::test(start_paused = true)]
async fn there_is_no_warning_without_the_pump_with_a_setting_or_for_replies() {
    let log = Log::capture();
    receive_batches(&without_pump().await.broker, "dbo.Orders", 0).await;

    let stage = with_record().await;
    receive_batches(&stage.broker, "dbo.Orders", 0).await;
    for setting in ["shared", "separate"] {
        stage.set_target(Some(setting)).await;
        receive_batches(&stage.broker, "dbo.Orders", 0).await;
    }

    stage.sql(&burst(2, "")).await;
    stage.sql("EXEC dbo.target_replies;").await;
    receive_batches(&stage.broker, "dbo.Replies", 1).await;
    receive_batches(&restricted(&stage).await, "dbo.Replies", 1).await;
    assert_eq!(log.lines_with("separate by default"), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn doctor_reports_a_hundred_dialogs_that_were_read_and_not_ended_until_there_is_a_setting() {
    let stage = with_pump().await;
    orders(&stage.broker).send_all(messages(60)).await.unwrap();
    stage.sql("CREATE SERVICE till ON QUEUE dbo.Replies;").await;
    stage.broker.sender("till", "orders").contract("Classic").send_all(messages(45)).await.unwrap();

    // Neither an ended dialog nor an unread one counts.
    stage
        .sql("DECLARE @h uniqueidentifier; RECEIVE TOP (1) @h = conversation_handle FROM dbo.Orders; END CONVERSATION @h;")
        .await;
    receive_batches(&stage.broker, "dbo.Orders", 99).await;
    assert_eq!(stage.finding(FINDING).await, None);

    receive_batches(&stage.broker, "dbo.Orders", 1).await;
    let finding = stage.finding(FINDING).await.unwrap();
    assert!(finding["seen"].as_str().unwrap().starts_with("100 dialogs to orders"), "{finding}");
    let fix = finding["cure"].as_str().unwrap();
    assert!(fix.contains("N'shared'"), "{fix}");

    stage.sql(fix).await;
    assert_eq!(stage.rule().await, "separate by setting");
    assert_eq!(stage.finding(FINDING).await, None);
}
