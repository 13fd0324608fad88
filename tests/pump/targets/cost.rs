//! What the rule and separate dialogs cost.

use futures_util::future::join_all;

use super::*;

async fn requests_of(broker: &Broker, work: impl Future<Output = ()>) -> u64 {
    let before = broker.requests_sent();
    work.await;
    broker.requests_sent() - before
}

#[tokio::test(start_paused = true)]
async fn concurrent_sends_on_separate_dialogs_share_requests() {
    let stage = with_pump().await;
    let sender = orders(&stage.broker);
    let send_twice = |task| {
        let sender = &sender;
        async move {
            sender.send("Work", "x").await.unwrap();
            // A rejected message fails only its own call.
            assert_eq!(
                sender.send(if task == 100 { "Answer" } else { "Work" }, "x").await.is_err(),
                task == 100
            );
        }
    };
    let requests = requests_of(&stage.broker, async { _ = join_all((0..256).map(send_twice)).await }).await;
    println!("{requests} requests for 512 messages");
    assert!(requests <= 51);
    assert_eq!((stage.count(QUEUED).await, stage.count(INITIATORS).await), (511, 511));
}

#[tokio::test(start_paused = true)]
async fn reading_the_rule_again_costs_no_request() {
    let stage = with_record().await;
    let sender = orders(&stage.broker).key("k");
    for in_transaction in [false, true] {
        let mut counts = Vec::new();
        for _ in 0..30 {
            let work = async {
                if in_transaction {
                    send_in_transaction(&stage.broker, &sender, 1).await.unwrap();
                } else {
                    sender.send("Work", "x").await.unwrap();
                }
            };
            counts.push(requests_of(&stage.broker, work).await);
            tokio::time::sleep(Duration::from_millis(900)).await;
        }
        assert!(counts[2..].iter().all(|count| *count == counts[2]), "{counts:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_pump_stores_the_handle_of_a_target_that_it_has_found() {
    let stage = with_pump().await;
    stage.sql(&burst(1, "")).await;
    stage.record("dbo.Orders").await;
    stage.sql(&burst(1, KEY)).await;
    sweep().await;
    for table in ["dialogs", "separate_dialogs"] {
        let found = format!(
            "ssbroker_internal.{table} WHERE target_handle IN (SELECT conversation_handle FROM dbo.Orders)"
        );
        assert_eq!(stage.count(&found).await, 1, "{table}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_transaction_wakes_a_pump_without_a_timer_only_once() {
    let stage = with_pump().await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    stage.sql(&burst(5, "")).await;
    assert_eq!(stage.count("ssbroker_internal.pump_queue").await, 1);
}
