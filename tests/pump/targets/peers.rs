//! Every way to send against every hand-written target.

use futures_util::future::try_join_all;
use ssbroker::client::{PoolOptions, SendOutcome};
use ssbroker::{ErrorKind, with_state};

use super::*;
use crate::pump::stage::DAY;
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
    SeparateLines,
    WidePool,
    PoolWithLifetime,
    SendDue,
    Lines,
    Once,
    Resend,
    KeyedSendDue,
    LibraryKey,
    KeyedTransaction,
    KeyedOnce,
    NarrowPool,
    Stream,
    StreamTransaction,
    Outbox,
}

/// The ways that promise no order.
const UNORDERED: &[Way] = &[
    Way::Procedure,
    Way::Delayed,
    Way::Reminder,
    Way::Concurrent,
    Way::All,
    Way::Transaction,
    Way::Handler,
    Way::LibraryDelay,
    Way::PerMessage,
    Way::SeparateLines,
    Way::WidePool,
    Way::PoolWithLifetime,
    Way::SendDue,
];
/// The ways that keep their order on the dialog to a shared target.
const ORDERED: &[Way] = &[Way::Keyed, Way::Lines, Way::Once, Way::Resend];
/// The ways that need a shared dialog, or the pump in its place.
const LIBRARY_KEYS: &[Way] =
    &[Way::LibraryKey, Way::KeyedTransaction, Way::KeyedOnce, Way::NarrowPool, Way::Outbox];
/// A pool with an end of stream declares its target.
const STREAMS: &[Way] = &[Way::Stream, Way::StreamTransaction];

async fn forward(delivery: Delivery, sender: Sender) -> HandlerResult {
    for (kind, body) in messages(COUNT) {
        delivery.send_to(&sender, kind, body).await?;
    }
    Ok(())
}

async fn sender_for(stage: &Stage, way: Way) -> Sender {
    let options = PoolOptions::default();
    let options = match way {
        Way::WidePool => options.width(32),
        Way::NarrowPool | Way::Resend => options.width(1),
        Way::PoolWithLifetime => options.lifetime(Duration::from_secs(86_400)),
        Way::Stream | Way::StreamTransaction => options.try_end_of_stream("NoMore").unwrap(),
        Way::LibraryKey | Way::KeyedTransaction | Way::KeyedSendDue => return orders(&stage.broker).key("k"),
        Way::LibraryDelay => return orders(&stage.broker).delay(Duration::from_secs(1)),
        Way::PerMessage => return orders(&stage.broker).dialog_per_message(),
        _ => return orders(&stage.broker),
    };
    stage.broker.dialog_pool(options).unwrap().sender("web", "orders").contract("Classic")
}

/// Puts a message on a third queue, whose reader then sends.
async fn fill_relay(stage: &Stage) {
    stage.sql("IF OBJECT_ID(N'dbo.Relay') IS NULL BEGIN CREATE QUEUE dbo.Relay; CREATE SERVICE relay ON QUEUE dbo.Relay ([DEFAULT]); END;").await;
    stage.broker.sender("relay", "relay").send("DEFAULT", "go").await.unwrap();
}

async fn send(stage: &Stage, way: Way) -> ssbroker::Result<()> {
    let sender = sender_for(stage, way).await;
    match way {
        Way::Procedure => _ = stage.sql(&burst(COUNT, "")).await,
        Way::Keyed => _ = stage.sql(&burst(COUNT, KEY)).await,
        Way::Delayed => _ = stage.sql(&burst(COUNT, ", @after_seconds = 1")).await,
        Way::Reminder => {
            for (name, (kind, body)) in messages(COUNT).enumerate() {
                let reminder = sender.schedule(name).after(Duration::from_secs(1));
                reminder.save(&mut stage.broker.clone(), kind, body).await?;
            }
        }
        Way::Concurrent => {
            _ = try_join_all(messages(COUNT).map(|(kind, body)| sender.send(kind, body))).await?
        }
        Way::Transaction | Way::KeyedTransaction | Way::StreamTransaction => {
            send_in_transaction(&stage.broker, &sender, COUNT).await?;
        }
        Way::Handler => {
            fill_relay(stage).await;
            let worker = stage.broker.worker("dbo.Relay", with_state(sender, forward));
            worker.drain_then_exit(Duration::from_millis(100)).run_forever().await?;
        }
        Way::Outbox => {
            let outbox = sender.pool().outbox(&destination()).await?;
            fill_relay(stage).await;
            let mut reader = stage.broker.receive("dbo.Relay").open().await?;
            let mut batch = reader.next().await?;
            outbox.send_in(&mut batch, &outgoing(COUNT)).await?;
            batch.commit().await?;
        }
        Way::SendDue | Way::KeyedSendDue => {
            // The pump must not get to the messages first.
            sweep().await;
            stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
            sweep().await;
            sender.delay(Duration::from_millis(1)).send_all(messages(COUNT)).await?;
            tokio::time::sleep(Duration::from_secs(1)).await;
            let is_left_to_pump = way == Way::KeyedSendDue && stage.rule().await == "separate by setting";
            assert_eq!(sender.pool().send_due().await?.sent, if is_left_to_pump { 0 } else { COUNT as u64 });
            stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = ON);").await;
        }
        Way::Once | Way::KeyedOnce => {
            let identified = Vec::from_iter(outgoing(COUNT).into_iter().map(|it| (uuid::Uuid::new_v4(), it)));
            let to = if way == Way::Once { destination() } else { destination().key("k") };
            sender.pool().send_once(&to, &identified).await?;
        }
        Way::Resend => {
            let insert = "INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason,
                message_body) VALUES (SYSUTCDATETIME(), N'web', N'orders', N'Classic', N'Work', N'', CAST(@P1 AS varbinary(max)));";
            for number in 0..COUNT {
                stage.broker.execute(insert, &[text(number).into()]).await?;
            }
            for unsent in stage.broker.unsent().list(0, 100).await? {
                sender.pool().send_unsent(unsent.id).await?;
            }
        }
        Way::SeparateLines => assert_eq!(stage.send_lines(COUNT, "--dialog-per-message").await, ""),
        Way::Lines => _ = stage.send_lines(COUNT, "").await,
        _ => sender.send_all(messages(COUNT)).await?.into_iter().try_for_each(SendOutcome::into_result)?,
    }
    Ok(())
}

/// An outside reader starts only when the whole backlog is waiting. Without one, the queue has an activation procedure.
async fn assert_all_arrive(stage: &Stage, ways: &[Way], outside_reader: Option<&str>) {
    for &way in ways {
        println!("{way:?}");
        send(stage, way).await.unwrap();
        let has_key = matches!(way, Way::Keyed | Way::KeyedSendDue) || LIBRARY_KEYS.contains(&way);
        if let Some(target) = outside_reader {
            stage.has(if has_key { 1 } else { COUNT }, QUEUED).await;
            stage.sql(&format!("EXEC dbo.{target};").repeat(4)).await;
        }

        stage.has(COUNT, HANDLED).await;
        let rows = stage.sql("SELECT body FROM dbo.Handled ORDER BY id; DELETE FROM dbo.Handled;").await;
        // A reader of varchar sees the zero bytes of UTF-16.
        let mut bodies: Vec<_> =
            rows.iter().map(|row| row.get::<String>(0).unwrap().replace('\0', "")).collect();
        if !has_key {
            bodies.sort_by_key(|body| (body.len(), body.clone()));
        }
        assert_eq!(bodies, Vec::from_iter((0..COUNT).map(text)));
        // This saves waiting ten minutes for the targets that never end first.
        stage.sql("UPDATE ssbroker_internal.separate_dialogs SET begun = DATEADD(minute, -10, begun);").await;
    }
    orders(&stage.broker).flush().await.unwrap();
    stage.pass_minutes(1).await;
    // An Error message that nobody reads keeps its dialog open for a day.
    stage.sql("UPDATE ssbroker_internal.unread_errors SET noted = DATEADD(day, -1, noted);").await;
    // A reader that does not end its conversations has as long to reply.
    stage.pass_minutes(DAY).await;
    stage.has(0, OPEN).await;
    stage.has(0, SEPARATE).await;
    assert_eq!(stage.logged_problems().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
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
        assert_all_arrive(&stage, &[UNORDERED, ORDERED].concat(), None).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_outside_reader_that_ends_each_conversation_loses_nothing() {
    assert_outside_reader_gets_all(TARGETS[0]).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn any_other_outside_reader_loses_nothing() {
    for target in &TARGETS[1..] {
        assert_outside_reader_gets_all(target).await;
    }
}

/// That holds for every send that succeeds.
async fn assert_outside_reader_gets_all(target: &str) {
    for setting in [None, Some("separate")] {
        println!("{target}, {setting:?}");
        let stage = with_pump().await;
        stage.set_target(setting).await;
        if target.contains("replies") || setting.is_some() {
            stage.attach("Replies", "cleanup_ends_all").await;
        }

        let mut all = [UNORDERED, ORDERED, &[Way::KeyedSendDue]].concat();
        if setting.is_none() {
            all.extend(LIBRARY_KEYS);
        } else {
            for way in [LIBRARY_KEYS, STREAMS].concat() {
                assert_eq!(send(&stage, way).await.unwrap_err().kind(), ErrorKind::Config, "{way:?}");
            }
            assert_eq!(stage.count(INITIATORS).await, 0);
        }
        assert_all_arrive(&stage, &all, Some(target)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_ways_with_an_order_keep_one_dialog_to_a_shared_target() {
    let stage = with_record().await;
    for way in [ORDERED, LIBRARY_KEYS, STREAMS].concat() {
        send(&stage, way).await.unwrap();
        stage.has(COUNT, QUEUED).await;
        let rows = stage.sql("RECEIVE CAST(message_body AS nvarchar(99)) FROM dbo.Orders;").await;
        let bodies = Vec::from_iter(rows.iter().map(|row| row.get::<String>(0).unwrap()));
        assert_eq!(bodies, Vec::from_iter((0..COUNT).map(text)), "{way:?}");
    }
}

/// The manual lists the exception: nothing shows that an outside reader lacks TOP (1).
#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn an_outside_reader_of_shared_dialogs_gets_every_message_or_is_named() {
    for target in TARGETS.into_iter().filter(|it| *it != "target_without_top") {
        for way in UNORDERED[..10].iter().copied().chain([Way::Keyed, Way::LibraryKey]) {
            let stage = with_record().await;
            let log = Log::capture();
            send(&stage, way).await.unwrap();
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
