//! Every way to send against every hand-written target.

use futures_util::future::try_join_all;
use ssbroker::{Delivery, HandlerResult, with_state};
use tokio_util::task::AbortOnDropHandle;

use super::*;
use crate::support::Log;

/// More than the 16 shared dialogs, so that some of them carry two.
const COUNT: usize = 20;
const TARGETS: [&str; 9] = [
    "target_ends",
    "target_replies_and_ends",
    "target_cleans_up",
    "target_replies",
    "target_replies_or_rolls_back",
    "target_keeps",
    "target_reads_varchar",
    "target_fails_one",
    "target_without_top",
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Way {
    Procedure,
    Keyed,
    Delayed,
    Reminder,
    Concurrent,
    All,
    Transaction,
    Handler,
    LibraryDelay,
    PerMessage,
    Lines,
    LibraryKey,
}

/// The ways that can use separate dialogs.
const WAYS: [Way; 11] = [
    Way::Procedure,
    Way::Keyed,
    Way::Delayed,
    Way::Reminder,
    Way::Concurrent,
    Way::All,
    Way::Transaction,
    Way::Handler,
    Way::LibraryDelay,
    Way::PerMessage,
    Way::Lines,
];

async fn forward(delivery: Delivery, sender: Sender) -> HandlerResult {
    for (kind, body) in messages(COUNT) {
        delivery.send_to(&sender, kind, body).await?;
    }
    Ok(())
}

async fn send(stage: &Stage, way: Way) {
    let sender = orders(&stage.broker);
    match way {
        Way::Procedure => _ = stage.sql(&burst(COUNT, "")).await,
        Way::Keyed => _ = stage.sql(&burst(COUNT, KEY)).await,
        Way::Delayed => _ = stage.sql(&burst(COUNT, ", @after_seconds = 1")).await,
        Way::Reminder => {
            for (name, (kind, body)) in messages(COUNT).enumerate() {
                let reminder = sender.schedule(name).after(Duration::from_secs(1));
                reminder.save(&mut stage.broker.clone(), kind, body).await.unwrap();
            }
        }
        Way::Concurrent => {
            _ = try_join_all(messages(COUNT).map(|(kind, body)| sender.send(kind, body))).await.unwrap()
        }
        Way::All => _ = sender.send_all(messages(COUNT)).await.unwrap(),
        Way::Transaction => {
            let mut tx = stage.broker.begin().await.unwrap();
            for (kind, body) in messages(COUNT) {
                tx.send(&sender, kind, body).await.unwrap();
            }
            tx.commit().await.unwrap();
        }
        Way::Handler => {
            stage.sql("CREATE QUEUE dbo.Relay; CREATE SERVICE relay ON QUEUE dbo.Relay ([DEFAULT]);").await;
            stage.broker.sender("relay", "relay").send("DEFAULT", "go").await.unwrap();
            let worker = stage.broker.worker("dbo.Relay", with_state(sender, forward));
            let _worker = AbortOnDropHandle::new(tokio::spawn(worker.run_forever()));
            stage.has(0, "dbo.Relay").await;
        }
        Way::LibraryDelay => {
            _ = sender.delay(Duration::from_secs(1)).send_all(messages(COUNT)).await.unwrap()
        }
        Way::PerMessage => _ = sender.dialog_per_message().send_all(messages(COUNT)).await.unwrap(),
        Way::Lines => assert_eq!(stage.send_lines(COUNT, "--dialog-per-message").await, ""),
        Way::LibraryKey => _ = sender.key("k").send_all(messages(COUNT)).await.unwrap(),
    }
}

async fn assert_every_way_arrives(stage: &Stage, target: &str) {
    for way in WAYS {
        println!("{way:?} to {target}");
        send(stage, way).await;
        stage.has(COUNT, HANDLED).await;
        let rows = stage.sql("SELECT body FROM dbo.Handled ORDER BY id; DELETE FROM dbo.Handled;").await;
        // A reader of varchar sees the zero bytes of UTF-16.
        let mut bodies: Vec<_> =
            rows.iter().map(|row| row.get::<String>(0).unwrap().replace('\0', "")).collect();
        if way != Way::Keyed {
            bodies.sort_by_key(|body| (body.len(), body.clone()));
        }
        assert_eq!(bodies, Vec::from_iter((0..COUNT).map(text)));
    }
    orders(&stage.broker).flush().await.unwrap();
    // This saves waiting ten minutes for the targets that never end first.
    stage.sql("UPDATE ssbroker_internal.separate_dialogs SET begun = DATEADD(minute, -10, begun);").await;
    stage.has(0, OPEN).await;
    stage.has(0, "ssbroker_internal.separate_dialogs").await;
    assert_eq!(stage.error_log().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_procedure_that_ends_each_conversation_gets_every_message_by_default() {
    assert_procedures_get_all(&TARGETS[..1]).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn any_other_activation_procedure_gets_every_message_by_default() {
    assert_procedures_get_all(&TARGETS[1..]).await;
}

async fn assert_procedures_get_all(targets: &[&str]) {
    for target in targets {
        let stage = with_pump().await;
        stage.attach("Orders", target).await;
        if target.contains("replies") {
            stage.attach("Replies", "cleanup_follows_target").await;
        }
        assert_every_way_arrives(&stage, target).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn an_outside_reader_gets_every_message_with_the_setting() {
    for target in TARGETS {
        let stage = with_pump().await;
        stage.set_target(Some("separate")).await;
        stage.attach("Replies", "cleanup_ends_all").await;
        let broker = stage.broker.clone();
        let _reader = AbortOnDropHandle::new(tokio::spawn(async move {
            while broker.batch(&format!("EXEC dbo.{target};")).await.is_ok() {}
        }));
        assert_every_way_arrives(&stage, target).await;
    }
}

/// The manual lists the exception: nothing shows that an outside reader lacks TOP (1).
#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn an_outside_reader_gets_every_message_by_default_or_is_named() {
    for target in TARGETS.into_iter().filter(|it| *it != "target_without_top") {
        for way in WAYS.into_iter().chain([Way::LibraryKey]) {
            let stage = with_pump().await;
            let log = Log::capture();
            send(&stage, way).await;
            stage.has(COUNT, QUEUED).await;
            stage.sql(&format!("EXEC dbo.{target};")).await;
            orders(&stage.broker).flush().await.unwrap();
            sweep().await;
            let finding = stage.finding("target-ends-dialogs").await;
            if stage.count(HANDLED).await < COUNT {
                assert!(finding.is_some_and(|it| it.to_string().contains("orders")), "{way:?} to {target}");
            } else if target == "target_keeps" {
                assert_eq!((finding, log.lines_with("lost")), (None, Vec::new()), "{way:?}");
            }
        }
    }
}
