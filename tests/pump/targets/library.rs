//! A `Sender` follows the rule, and reports what it cannot prevent.

use futures_util::future::{join_all, try_join_all};
use ssbroker::ErrorKind;
use ssbroker::client::{PoolOptions, Repair, SendOnce};
use tokio_util::task::AbortOnDropHandle;

use super::*;
use crate::support::Log;

const LOSS: &str = "may be lost";

#[tokio::test(start_paused = true)]
async fn without_the_pump_a_declared_burst_arrives_or_a_warning_names_the_target() {
    for target in ["target_keeps", "target_ends", "target_replies_and_ends", "target_cleans_up"] {
        for cleans_up in [false, true] {
            let stage = without_pump().await;
            let log = Log::capture();
            stage.attach("Orders", target).await;
            if cleans_up {
                stage.attach("Replies", "cleanup_ends_all").await;
            }
            stage.broker.share_dialogs("orders");
            let sender = orders(&stage.broker);
            try_join_all(messages(100).map(|(kind, body)| sender.send(kind, body))).await.unwrap();
            sweep().await;
            sender.flush().await.unwrap();
            let is_named =
                log.lines_with(LOSS).iter().any(|line| line.contains("WARN") && line.contains("orders"));
            assert_eq!(is_named, stage.count(HANDLED).await < 100, "{target}, {cleans_up}");
            assert_eq!(is_named, target != "target_keeps");
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_restricted_sender_learns_and_its_replicas_follow() {
    let stage = without_pump().await;
    stage.install().await;
    stage.record("dbo.Orders").await;
    let app = restricted(&stage).await;
    stage.sql("ALTER ROLE ssbroker_sender ADD MEMBER app;").await;
    let replica = orders(&stage.broker);
    replica.send_all(messages(1)).await.unwrap();
    orders(&app).send_all(messages(2)).await.unwrap();
    stage.sql("EXEC dbo.target_ends; DELETE FROM dbo.Handled;").await;
    assert!(stage.finding("target-ends-dialogs").await.is_some());
    orders(&app).flush().await.unwrap();
    assert_eq!(stage.rule().await, "separate for now");

    let mut tx = stage.broker.begin().await.unwrap();
    for (kind, body) in messages(3) {
        tx.send(&replica, kind, body).await.unwrap();
    }
    tx.commit().await.unwrap();
    orders(&app).send_all(messages(120)).await.unwrap();
    orders(&app).flush().await.unwrap();
    stage.sql("EXEC dbo.target_ends;").await;
    assert_eq!(stage.count(HANDLED).await, 123);
    // The restricted login may not end the shared dialog that the replica began.
    replica.flush().await.unwrap();
    stage.has(0, OPEN).await;
    let denied = app.batch("EXEC ssbroker.set_target N'orders', N'shared';").await.unwrap_err();
    assert_eq!(denied.kind(), ErrorKind::PermissionDenied);
}

#[tokio::test(start_paused = true)]
async fn a_worker_for_the_replies_does_not_hide_an_end() {
    let stage = with_record().await;
    let log = Log::capture();
    let _worker =
        AbortOnDropHandle::new(tokio::spawn(stage.broker.worker("dbo.Replies", ignore).run_forever()));
    orders(&stage.broker).send_all(messages(2)).await.unwrap();
    stage.sql("EXEC dbo.target_replies_and_ends;").await;
    stage.has(0, OPEN).await;
    assert_eq!(log.lines_with(LOSS).len(), 1);
    assert_eq!(stage.rule().await, "separate for now");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_running_sender_follows_each_change_within_a_minute() {
    for way in ["alone", "concurrent", "transaction", "beside a key"] {
        let stage = with_record().await;
        let sender = stage
            .broker
            .dialog_pool(PoolOptions::default().width(2))
            .unwrap()
            .sender("web", "orders")
            .contract("Classic");
        stage.sql("CREATE SERVICE other ON QUEUE dbo.Orders (Classic);").await;
        stage.record("dbo.Orders").await;
        let keyed = sender.pool().sender("web", "other").contract("Classic").key("k");
        // Both slots get a dialog, so that no later request begins one.
        for _ in 0..2 {
            sender.send_all(messages(1)).await.unwrap();
        }

        for (setting, separate) in [(None, 20), (Some("shared"), 20), (None, 40)] {
            stage.set_target(setting).await;
            tokio::time::sleep(Duration::from_secs(30)).await;
            match way {
                "alone" => _ = sender.send_all(messages(20)).await.unwrap(),
                "concurrent" => {
                    _ = try_join_all(messages(20).map(|(kind, body)| sender.send(kind, body))).await.unwrap()
                }
                "transaction" => send_in_transaction(&stage.broker, &sender, 20).await.unwrap(),
                _ => {
                    let mut tx = stage.broker.begin().await.unwrap();
                    tx.send(&keyed, "Work", "x").await.unwrap();
                    for (kind, body) in messages(20) {
                        tx.send(&sender, kind, body).await.unwrap();
                    }
                    tx.commit().await.unwrap();
                }
            }
            assert_eq!(stage.count(SEPARATE).await, separate, "{way}, {setting:?}");
        }
        assert_eq!(stage.count(QUEUED).await, if way == "beside a key" { 65 } else { 62 });
    }
}

#[tokio::test(start_paused = true)]
async fn a_running_sender_with_a_key_fails_while_its_target_has_a_procedure_or_is_set_to_separate() {
    let stage = with_record().await;
    let sender = orders(&stage.broker).key("k");
    let send_burst = || join_all(messages(20).map(|(kind, body)| sender.send(kind, body)));
    let assert_rejected = async |cause: &str| {
        let committed = send_in_transaction(&stage.broker, &sender, 2).await;
        for sent in send_burst().await.into_iter().chain([committed]) {
            let error = sent.unwrap_err();
            assert!(error.kind() == ErrorKind::Config && error.to_string().contains(cause), "{error}");
        }
    };

    assert!(send_burst().await.iter().all(Result::is_ok));

    stage.attach("Orders", "target_keeps").await;
    sweep().await;
    assert_rejected("activation procedure").await;
    stage.set_target(Some("separate")).await;
    assert_rejected("has made it separate").await;

    stage.set_target(Some("shared")).await;
    sender.send_all(messages(1)).await.unwrap();
    sweep().await;
    assert_eq!((stage.count(HANDLED).await, stage.count(INITIATORS).await), (21, 1));
}

#[tokio::test(start_paused = true)]
async fn a_repeated_or_rejected_identifier_leaves_no_separate_dialog() {
    let stage = with_pump().await;
    stage.set_target(Some("separate")).await;
    let message =
        |id, kind: &str| (uuid::Uuid::from_u128(id), OutgoingMessage::new(kind.parse().unwrap(), "x"));
    let all = [message(1, "Work"), message(1, "Work"), message(2, "Answer"), message(2, "Work")];
    let outcomes = orders(&stage.broker).pool().send_once(&destination(), &all).await.unwrap();
    assert!(
        matches!(outcomes[..], [SendOnce::Sent, SendOnce::AlreadySent, SendOnce::Failed(_), SendOnce::Sent]),
        "{outcomes:?}"
    );
    assert_eq!((stage.count(QUEUED).await, stage.count(INITIATORS).await), (2, 2));

    stage.set_target(Some("shared")).await;
    sweep().await;
    let outcomes = orders(&stage.broker).pool().send_once(&destination(), &all[..1]).await.unwrap();
    assert!(matches!(outcomes[..], [SendOnce::AlreadySent]), "{outcomes:?}");
}

#[tokio::test(start_paused = true)]
async fn a_dialog_per_message_needs_no_object_and_leaves_none_for_a_rejected_message() {
    let stage = without_pump().await;
    let mut app = restricted(&stage).await;
    app.share_dialogs("orders");
    let sender = orders(&app).dialog_per_message();
    let outcomes = sender.send_all([("Work", "1"), ("Answer", "2"), ("Work", "")]).await.unwrap();
    assert_eq!(Vec::from_iter(outcomes.iter().map(|it| it.is_sent())), [true, false, true]);
    for commits in [false, true] {
        let mut tx = app.begin().await.unwrap();
        for each in [&sender, &sender, &orders(&app).key("k")] {
            tx.send(each, "Work", "x").await.unwrap();
        }
        if commits { tx.commit().await.unwrap() } else { tx.rollback().await.unwrap() }
    }
    // This login sees neither the pending messages nor the endpoints of the target.
    assert_eq!(sender.flush().await.unwrap_err().kind(), ErrorKind::PendingUnknown);
    let second = Duration::from_secs(1);
    for rejected in [
        sender.key("k").send("Work", "x").await,
        sender.delay(second).send("Work", "x").await,
        sender.schedule("s").after(second).save(&mut app, "Work", "x").await,
    ] {
        assert_eq!(rejected.unwrap_err().kind(), ErrorKind::Config);
    }
    assert!(app.sender("missing", "orders").dialog_per_message().send("DEFAULT", "x").await.is_err());
    assert_eq!((stage.count(QUEUED).await, stage.count(INITIATORS).await), (5, 5));
}

#[tokio::test(start_paused = true)]
async fn flush_reports_separate_messages_that_are_not_delivered() {
    let plain = without_pump().await;
    let pumped = with_pump().await;
    for (broker, kind) in [
        (&restricted(&plain).await, ErrorKind::PendingUnknown),
        (&plain.broker, ErrorKind::Transient),
        (&pumped.broker, ErrorKind::MessageRefused),
    ] {
        // The target does not accept the default contract.
        let sender = broker.sender("web", "orders").dialog_per_message();
        sender.send("DEFAULT", "x").await.unwrap();
        sweep().await;
        assert_eq!(sender.flush().await.unwrap_err().kind(), kind);
    }
    assert_eq!(pumped.count("ssbroker.unsent").await, 1);
    pumped.broker.sender("web", "orders").flush().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn the_pump_resends_separately_what_a_sender_has_sent_separately() {
    let mut stage = with_pump().await;
    orders(&stage.broker).dialog_per_message().send_all(messages(5)).await.unwrap();
    stage.set("ERROR_BROKER_CONVERSATIONS").await;
    sweep().await;
    stage.sql("EXEC dbo.target_ends;").await;
    assert_eq!(stage.count(HANDLED).await, 5);
}

#[tokio::test(start_paused = true)]
async fn a_repair_resends_separately_to_a_target_that_has_ended_the_dialog() {
    let stage = with_record().await;
    let sender = orders(&stage.broker);
    // Every slot gets a dialog, whose end the sender cannot notice before its next message.
    for _ in 0..16 {
        sender.send_all(messages(1)).await.unwrap();
    }
    stage.sql("EXEC dbo.target_cleans_up; DELETE FROM dbo.Handled;").await;
    sender.send_all(messages(10)).await.unwrap();
    assert_eq!(stage.count(QUEUED).await, 0);

    sender.flush().await.unwrap();
    stage.sql("EXEC dbo.target_cleans_up;").await;
    assert_eq!(stage.count(HANDLED).await, 10);
}

#[tokio::test(start_paused = true)]
async fn a_repair_hands_the_messages_of_a_key_to_the_pump_in_order() {
    let stage = with_record().await;
    let sender = orders(&stage.broker).key("k");
    sender.send_all(messages(1)).await.unwrap();
    stage.sql("EXEC dbo.target_cleans_up;").await;
    sender.send_all(messages(10)).await.unwrap();
    assert_eq!(stage.count(QUEUED).await, 0);

    sender.flush().await.unwrap();
    assert_eq!(stage.rule().await, "separate for now");
    stage.has(1, QUEUED).await;
    assert_eq!(stage.receive("dbo.Orders", 10).await, Vec::from_iter((0..10).map(text)));
}

#[tokio::test(start_paused = true)]
async fn the_repair_of_another_replicas_dialog_follows_the_rule() {
    let stage = with_record().await;
    let sender = stage.broker.dialog_pool(PoolOptions::default().width(2)).unwrap().sender("web", "orders");
    let sender = sender.contract("Classic");
    // Every slot gets a dialog, whose end the sender cannot notice before its next message.
    for _ in 0..4 {
        sender.send_all(messages(1)).await.unwrap();
    }
    stage.sql("EXEC dbo.target_cleans_up; DELETE FROM dbo.Handled;").await;
    sender.send_all(messages(10)).await.unwrap();
    assert_eq!(stage.count(QUEUED).await, 0);
    stage.set_target(Some("separate")).await;

    let replica = stage.broker.dialog_pool(PoolOptions::default().width(2)).unwrap();
    let mut reader = stage.broker.receive("dbo.Replies").open().await.unwrap();
    let mut batch = reader.next_within(Duration::from_secs(5)).await.unwrap().unwrap();
    let error = batch.take_messages().remove(0);
    assert_eq!(replica.on_error(&mut batch, &error).await.unwrap(), Repair::Done { resent: 10, unsent: 0 });
    batch.commit().await.unwrap();

    stage.sql("EXEC dbo.target_cleans_up;").await;
    assert_eq!(stage.count(HANDLED).await, 10);
}

#[tokio::test(start_paused = true)]
async fn a_repair_keeps_the_messages_of_a_dialog_that_belongs_to_no_pool_together() {
    let stage = with_pump().await;
    stage.set_target(Some("separate")).await;
    // The pool learns the rule from this send.
    let sender = orders(&stage.broker);
    sender.send_all(messages(1)).await.unwrap();
    stage.sql("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    let dialog = stage.broker.dialog("web", "orders").contract("Classic").lifetime(Duration::from_secs(2));
    let _begun = dialog.begin_with(&outgoing(3)).await.unwrap();
    sweep().await;
    stage.sql("ALTER QUEUE dbo.Orders WITH STATUS = ON;").await;

    let mut reader = stage.broker.receive("dbo.Replies").open().await.unwrap();
    let mut batch = reader.next_within(Duration::from_secs(5)).await.unwrap().unwrap();
    let error = batch.take_messages().remove(0);
    let repair = sender.pool().on_error(&mut batch, &error).await.unwrap();
    assert_eq!(repair, Repair::Done { resent: 3, unsent: 0 });
    batch.commit().await.unwrap();
    assert_eq!(stage.count(&format!("{QUEUED} AND message_sequence_number = 2")).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_pool_with_a_lifetime_warns_once_unless_ssbroker_reads_its_target() {
    let log = Log::capture();
    let new_warnings = async |stage: &Stage, options: PoolOptions| {
        let before = log.lines_with("`lifetime` can lose messages").len();
        stage.broker.share_dialogs("orders");
        let pool = stage.broker.dialog_pool(options).unwrap();
        for from in ["web", "orders", "web"] {
            pool.sender(from, "orders").contract("Classic").send_all(messages(1)).await.unwrap();
        }
        log.lines_with("`lifetime` can lose messages").len() - before
    };
    let expiring = || PoolOptions::default().lifetime(Duration::from_secs(600));

    assert_eq!(new_warnings(&without_pump().await, expiring()).await, 1);
    let stage = with_pump().await;
    assert_eq!(new_warnings(&stage, PoolOptions::default()).await, 0);
    assert_eq!(new_warnings(&stage, expiring()).await, 1);
    stage.record("dbo.Orders").await;
    assert_eq!(new_warnings(&stage, expiring()).await, 0);
    stage.set_target(Some("shared")).await;
    assert_eq!(new_warnings(&stage, expiring()).await, 1);
}
