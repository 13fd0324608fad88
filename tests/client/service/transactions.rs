//! A row and its message commit together, or not at all.

use std::time::Duration;

use futures_util::FutureExt as _;
use ssbroker::client::{BrokerOptions, PoolOptions, server_codes};
use ssbroker::{Body, Broker, ErrorKind};
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::timeout;

use super::{INSERT, fail_dialogs, number, orders, place, pools, queued, received, shop, sorted, stored};

#[tokio::test(start_paused = true)]
async fn only_a_commit_stores_and_sends_with_every_kind_of_pool() {
    let shop = shop().await;
    let mut expected = Vec::new();
    for (index, pool) in pools(&shop).into_iter().enumerate() {
        let sender = pool.sender("web", "orders").contract("checked").key("k");
        for ending in ["drop", "rollback", "commit"] {
            let (mut tx, item) = (shop.begin().await.unwrap(), format!("{index} {ending}"));
            tx.execute(INSERT, &[(&item).into()]).await.unwrap();
            tx.send(&sender, "order", &item).await.unwrap();
            match ending {
                "drop" => drop(tx),
                "rollback" => tx.rollback().await.unwrap(),
                _ => tx.commit().await.map(|()| expected.push(item)).unwrap(),
            }
            assert_eq!((&stored(&shop).await, &queued(&shop, "Incoming").await), (&expected, &expected));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_rejected_message_is_an_error_at_once_and_its_row_cannot_commit() {
    let shop = shop().await;
    let options: BrokerOptions = shop.connection_string().parse().unwrap();
    let limited = Broker::with_options(options.with_max_body(3)).await.unwrap();
    let checked = shop.sender("web", "orders").contract("checked");
    let cases = [
        (orders(&shop), "oder", "x", "oder"),
        (orders(&shop), "reply", "x", "8432"),
        (orders(&shop), "xml", "<a/>", "8431"),
        (orders(&shop), "", "x", "message type name"),
        (orders(&limited), "order", "four", "4 bytes"),
        (shop.sender("wbe", "orders").contract("plain"), "order", "x", "from wbe"),
        (shop.sender("web", "orders").contract("plian"), "order", "x", "contract plian"),
        (shop.sender("web", "orders"), "DEFAULT", "x", "does not accept the contract DEFAULT"),
        (checked.clone(), "end", "x", "an empty body"),
        (checked.clone(), "xml", "<a>", "well-formed XML"),
        (checked.clone(), "xml", "Tom & Jerry", "well-formed XML"),
    ];
    for (sender, message_type, body, expected) in cases {
        let mut tx = shop.begin().await.unwrap();
        tx.execute(INSERT, &["teapot".into()]).await.unwrap();
        tx.send(&orders(&shop), "order", "a valid one").await.unwrap();
        let error = tx.send(&sender, message_type, body).await.unwrap_err();
        assert!(error.to_string().contains(expected), "{message_type}: {error}");
        assert_eq!(tx.commit().await.unwrap_err().kind(), ErrorKind::TransactionDoomed);
    }
    assert!(stored(&shop).await.is_empty());
    assert_eq!(number(&shop, "SELECT COUNT(*) FROM sys.conversation_endpoints").await, 0);

    let mut tx = shop.begin().await.unwrap();
    for body in [Body::utf8(" <a/>"), Body::utf16("\u{feff}<a>ü</a>"), Body::empty()] {
        tx.send(&checked, "xml", body).await.unwrap();
    }
    shop.batch("ALTER MESSAGE TYPE [xml] VALIDATION = NONE").await.unwrap();
    tx.send(&checked, "xml", "no longer checked").await.unwrap();
    tx.commit().await.unwrap();
    assert_eq!(number(&shop, "SELECT COUNT(*) FROM Incoming").await, 4);
}

#[tokio::test(start_paused = true)]
async fn a_login_with_only_the_permissions_to_send_can_use_transactions() {
    let shop = shop().await;
    let grants = "CREATE LOGIN app WITH PASSWORD = 'Secret-123'; CREATE USER app FOR LOGIN app;
        GRANT RECEIVE ON Web TO app; GRANT INSERT ON dbo.Orders TO app; GRANT SEND ON SERVICE::orders TO app;
        GRANT REFERENCES ON CONTRACT::plain TO app";
    shop.batch(grants).await.unwrap();
    let app = Broker::connect(&format!("{};User ID=app;Password=Secret-123", shop.connection_string()))
        .await
        .unwrap();
    for item in ["cup", "teapot"] {
        place(&app, &orders(&app).key(1), item).await.unwrap();
    }
    assert_eq!(queued(&shop, "Incoming").await, ["cup", "teapot"]);
    assert!(app.begin().await.unwrap().send(&orders(&app), "oder", "x").await.is_err());
}

#[tokio::test(start_paused = true)]
async fn a_message_that_is_rejected_only_at_the_commit_takes_its_row_with_it() {
    let shop = shop().await;
    place(&shop, &orders(&shop).key(1), "first").await.unwrap();
    for (fault, number) in [(Fault::error(229), 229), (Fault::Deadlock, server_codes::DEADLOCK_VICTIM)] {
        shop.emulator().faults().plan(Trigger::statement().containing("SEND"), fault);
        let error = place(&shop, &orders(&shop).key(1), "second").await.unwrap_err();
        assert_eq!((error.server_number(), error.is_retryable()), (Some(number), number != 229), "{error}");
        assert_eq!(
            (stored(&shop).await, queued(&shop, "Incoming").await),
            (vec!["first".into()], vec!["first".into()])
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_statement_ends_the_transaction_only_if_the_server_does() {
    let shop = shop().await;
    let mut tx = shop.begin().await.unwrap();
    tx.execute(INSERT, &["teapot".into()]).await.unwrap();
    assert_eq!(tx.execute(INSERT, &["teapot".into()]).await.unwrap_err().server_number(), Some(2627));
    tx.execute("SAVE TRANSACTION early", &[]).await.unwrap();
    tx.execute("ROLLBACK TRANSACTION early", &[]).await.unwrap();
    tx.send(&orders(&shop), "order", "teapot").await.unwrap();
    tx.commit().await.unwrap();

    for ending in ["SELECT CAST('x' AS int)", "ROLLBACK", "BEGIN TRANSACTION", "ROLLBACK TRAN early"] {
        let mut tx = shop.begin().await.unwrap();
        tx.execute("SAVE TRANSACTION early", &[]).await.unwrap();
        tx.send(&orders(&shop), "order", "cup").await.unwrap();
        tx.execute(ending, &[]).await.unwrap_err();
        assert_eq!(
            tx.execute(INSERT, &["cup".into()]).await.unwrap_err().kind(),
            ErrorKind::TransactionDoomed
        );
        assert_eq!(tx.commit().await.unwrap_err().kind(), ErrorKind::TransactionDoomed, "{ending}");
    }
    assert_eq!(
        (stored(&shop).await, queued(&shop, "Incoming").await),
        (vec!["teapot".into()], vec!["teapot".into()])
    );
}

#[tokio::test(start_paused = true)]
async fn a_dead_dialog_is_replaced_and_its_pending_messages_go_first() {
    let shop = shop().await;
    for (index, pool) in pools(&shop).into_iter().enumerate() {
        let sender = pool.sender("web", "orders").contract("checked").key("k");
        let items = ["delivered", "pending", "later"].map(|name| format!("{index} {name}"));
        place(&shop, &sender, &items[0]).await.unwrap();
        shop.batch("ALTER QUEUE Incoming WITH STATUS = OFF").await.unwrap();
        place(&shop, &sender, &items[1]).await.unwrap();
        fail_dialogs(&shop).await;
        shop.batch("ALTER QUEUE Incoming WITH STATUS = ON").await.unwrap();
        place(&shop, &sender, &items[2]).await.unwrap();
        assert_eq!(received(&shop, "Incoming", 3).await, items);
    }
}

#[tokio::test(start_paused = true)]
async fn closing_a_sender_deletes_no_message_of_a_transaction() {
    let shop = shop().await;
    let pool = shop.dialog_pool(PoolOptions::default().close_timeout(std::time::Duration::ZERO)).unwrap();
    let sender = pool.sender("web", "orders").contract("plain").key("k");
    place(&shop, &sender, "first").await.unwrap();
    let mut tx = shop.begin().await.unwrap();
    tx.send(&sender, "order", "second").await.unwrap();
    sender.close().await.unwrap();
    shop.batch("ALTER QUEUE Incoming WITH STATUS = OFF").await.unwrap();
    tx.commit().await.unwrap();
    assert!(sender.close().await.unwrap_err().to_string().contains(": 1 message "));
    shop.batch("ALTER QUEUE Incoming WITH STATUS = ON").await.unwrap();
    assert_eq!(queued(&shop, "Incoming").await, ["first", "second"]);
}

#[tokio::test(start_paused = true)]
async fn many_messages_keep_their_order_and_take_few_requests() {
    let shop = shop().await;
    let sender = orders(&shop).key("k");
    place(&shop, &sender, "0").await.unwrap();
    let (items, before): (Vec<String>, _) =
        ((0..=250).map(|it| it.to_string()).collect(), shop.requests_sent());
    let mut tx = shop.begin().await.unwrap();
    for item in &items[1..] {
        tx.send(&sender, "order", item).await.unwrap();
    }
    tx.commit().await.unwrap();
    assert!(shop.requests_sent() - before <= 8, "{}", shop.requests_sent() - before);
    assert_eq!(queued(&shop, "Incoming").await, items);
}

#[tokio::test(start_paused = true)]
async fn a_lost_commit_is_unknown_and_a_failover_between_transactions_costs_nothing() {
    let shop = shop().await;
    let sender = orders(&shop).key("k");
    place(&shop, &sender, "a").await.unwrap();
    for (fault, item) in [(Fault::CutBefore, "b"), (Fault::CutAfter, "c")] {
        shop.emulator().faults().plan(Trigger::commit(), fault);
        assert_eq!(place(&shop, &sender, item).await.unwrap_err().kind(), ErrorKind::CommitUnknown);
    }
    place(&shop, &sender, "d").await.unwrap();
    shop.emulator().faults().fail_over();
    place(&shop, &sender, "e").await.unwrap();
    assert_eq!(stored(&shop).await, ["a", "c", "d", "e"]);
    assert_eq!(queued(&shop, "Incoming").await, ["a", "c", "d", "e"]);
}

#[tokio::test(start_paused = true)]
async fn cancelling_at_every_await_keeps_rows_and_messages_together() {
    let shop = shop().await;
    // The commit continues in a task, so only the clock reaches its awaits.
    shop.emulator().faults().plan(Trigger::request().always(), Fault::DelayAnswer(Duration::from_millis(1)));
    let mut elapsed = 0;
    // Each round has a new pool, so it also passes the checks and begins a dialog.
    loop {
        let sender =
            shop.dialog_pool(PoolOptions::default()).unwrap().sender("web", "orders").contract("plain");
        let sender = sender.key("k");
        let item = format!("cut {elapsed}");
        let placed = timeout(Duration::from_millis(elapsed), place(&shop, &sender, &item)).await;
        place(&shop, &sender, &format!("after {elapsed}")).await.unwrap();
        if let Ok(placed) = placed {
            break placed.unwrap();
        }
        elapsed += 1;
    }
    assert!(elapsed > 5, "{elapsed}");
    assert_eq!(stored(&shop).await, sorted(queued(&shop, "Incoming").await));
}

#[tokio::test(start_paused = true)]
async fn a_transaction_cannot_commit_after_a_cancelled_call() {
    let shop = shop().await;
    for cancels_send in [false, true] {
        let mut tx = shop.begin().await.unwrap();
        tx.execute(INSERT, &["teapot".into()]).await.unwrap();
        let finished = match cancels_send {
            true => tx.send(&orders(&shop), "order", "teapot").now_or_never(),
            false => tx.execute("WAITFOR DELAY '00:10:00'", &[]).now_or_never().map(|it| it.map(drop)),
        };
        assert!(finished.is_none());
        assert!(tx.commit().await.unwrap_err().to_string().contains("cancelled"));
        assert!(stored(&shop).await.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn a_sender_for_another_database_fails_the_commit() {
    let (shop, other) = (shop().await, shop().await);
    let error = place(&shop, &orders(&other), "teapot").await.unwrap_err();
    assert!(error.to_string().contains("same database"), "{error}");
    assert!(stored(&shop).await.is_empty() && queued(&other, "Incoming").await.is_empty());
}
