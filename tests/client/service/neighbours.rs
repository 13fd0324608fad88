//! A locked dialog or an invalid body affects only its own calls.

use std::time::Duration;

use futures_util::future::join_all;
use ssbroker::client::sending::{Destination, PoolOptions, SendOnce};
use ssbroker::testing::{Decision, TestBroker};
use ssbroker::{Batch, Broker, Delivery, ErrorKind, OutgoingMessage, Receiver, Sender};
use tokio::time::{Instant, timeout};

use super::{INSERT, number, orders, place, pools, queued, shop, stop_pump};
use crate::client::sending::delayed::DUE_AT_ONCE;

const SECOND: Duration = Duration::from_secs(1);

/// Locks the sender's dialog, as a handler of a reply does, until the batch is committed.
async fn lock_dialog_of(shop: &TestBroker, sender: &Sender) -> (Receiver, Batch) {
    super::send_to::reply_on_dialog_of(shop, sender).await;
    let mut receiver = shop.receive("Web").open().await.unwrap();
    let batch = receiver.next().await.unwrap();
    (receiver, batch)
}

async fn with_two_connections(shop: &TestBroker) -> Broker {
    Broker::connect(&format!("{};Max Pool Size=2", shop.connection_string())).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn commits_and_sends_that_wait_for_a_locked_dialog_leave_the_connections_to_other_keys() {
    let shop = shop().await;
    let (_receiver, lock) = lock_dialog_of(&shop, &orders(&shop).key(0)).await;
    let small = with_two_connections(&shop).await;
    let mut waiting = tokio::task::JoinSet::new();
    for item in 0..6 {
        let (broker, pool) = (small.clone(), small.dialog_pool(PoolOptions::default()).unwrap());
        let sender = pool.sender("web", "orders").contract("plain").key(0);
        waiting.spawn(async move {
            tokio::try_join!(
                place(&broker, &sender, ["a", "b", "c", "d", "e", "f"][item]),
                sender.send("order", "plain")
            )
        });
    }
    tokio::time::sleep(SECOND).await;
    let other = orders(&small).key(1);
    timeout(SECOND, place(&small, &other, "other")).await.unwrap().unwrap();
    timeout(SECOND, other.send("order", "other")).await.unwrap().unwrap();
    assert!(waiting.try_join_next().is_none());
    lock.commit().await.unwrap();
    waiting.join_all().await.into_iter().for_each(|placed| _ = placed.unwrap());
    assert_eq!(queued(&shop, "Incoming").await.len(), 14);
}

#[tokio::test(start_paused = true)]
async fn messages_without_a_key_avoid_a_locked_dialog() {
    let shop = shop().await;
    let sender = orders(&shop);
    let (_receiver, lock) = lock_dialog_of(&shop, &sender.key(0)).await;
    let (start, destination) =
        (Instant::now(), Destination::new("web", "orders").unwrap().contract("plain").unwrap());
    let message = OutgoingMessage::new("order".parse().unwrap(), "once");
    // Sixteen calls of one kind reach every slot. The pause lets the pool forget which one is locked.
    for kind in 0..5 {
        for call in 0..16 {
            match kind {
                0 => sender.send("order", "alone").await.unwrap(),
                1 => drop(sender.send_all([("order", "a"), ("order", "b")]).await.unwrap()),
                2 => place(&shop, &sender, &call.to_string()).await.unwrap(),
                3 => drop(
                    sender
                        .pool()
                        .send_once(&destination, &[(uuid::Uuid::from_u128(call), message.clone())])
                        .await
                        .unwrap(),
                ),
                _ => join_all((0..8).map(|_| sender.send("order", "burst")))
                    .await
                    .into_iter()
                    .for_each(Result::unwrap),
            }
        }
        tokio::time::sleep(2 * SECOND).await;
    }
    assert!(start.elapsed() < 12 * SECOND, "{:?}", start.elapsed());
    lock.commit().await.unwrap();
    assert_eq!(queued(&shop, "Incoming").await.len(), 16 * 13);
}

#[tokio::test(start_paused = true)]
async fn a_delayed_message_for_a_locked_dialog_holds_back_no_other_key() {
    let shop = shop().await;
    stop_pump(&shop).await;
    let pool = orders(&shop).pool().clone();
    let (_receiver, lock) = lock_dialog_of(&shop, &orders(&shop).key(0)).await;
    // More than one page of due messages waits for the locked dialog.
    for key in ["0"; 101].into_iter().chain(["1"]) {
        orders(&shop).key(key).delay(DUE_AT_ONCE).send("order", key).await.unwrap();
    }
    // The due time is rounded to milliseconds.
    tokio::time::sleep(SECOND).await;
    assert_eq!(timeout(SECOND, pool.send_due()).await.unwrap().unwrap().sent, 1);
    lock.commit().await.unwrap();
    pool.send_due().await.unwrap();
    assert_eq!(queued(&shop, "Incoming").await, [["1"].as_slice(), &["0"; 100]].concat());
}

#[tokio::test(start_paused = true)]
async fn a_transaction_commits_while_every_pooled_connection_waits_for_its_row() {
    let shop = shop().await;
    let small = with_two_connections(&shop).await;
    for (index, pool) in pools(&small).into_iter().enumerate() {
        let mut tx = small.begin().await.unwrap();
        tx.execute(INSERT, &[index.to_string().into()]).await.unwrap();
        let reads = join_all(
            (0..2).map(|_| number(&small, "SELECT COUNT(*) FROM dbo.Orders WITH (READCOMMITTEDLOCK)")),
        );
        let committing = async {
            tokio::time::sleep(SECOND).await;
            tx.send(&pool.sender("web", "orders").contract("checked").key(1), "xml", "<é/>").await.unwrap();
            tx.commit().await.unwrap();
        };
        let (counts, ()) = timeout(2 * SECOND, async { tokio::join!(reads, committing) }).await.unwrap();
        assert_eq!(counts, [index as i64 + 1; 2]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_malformed_body_fails_only_its_own_call() {
    let shop = shop().await;
    let bodies = [
        "<a>",
        "<a>Tom & Jerry</a>",
        "<a></b>",
        "<a/><b>",
        "<a b=1/>",
        "<p:a/>",
        "<a>\u{1}</a>",
        "<a b='' b=''/>",
    ];
    for (index, pool) in pools(&shop).into_iter().enumerate() {
        let sender = pool.sender("web", "orders").contract("checked").key(1);
        let sent =
            join_all(bodies.iter().flat_map(|bad| ["<good/>", bad]).map(|body| sender.send("xml", body)))
                .await;
        let kinds: Vec<_> = sent.iter().map(|sent| sent.as_ref().err().map(ssbroker::Error::kind)).collect();
        assert_eq!(kinds, [None, Some(ErrorKind::MessageRefused)].repeat(bodies.len()));
        let outcomes = sender.send_all([("xml", "<a"), ("xml", "<ü/>"), ("end", "not empty")]).await.unwrap();
        assert_eq!(outcomes.iter().map(|it| it.is_sent()).collect::<Vec<_>>(), [false, true, false]);
        let arrived = number(&shop, "SELECT COUNT(*) FROM Incoming WHERE message_type_name = N'xml'").await;
        assert_eq!((arrived, pool.stats().failed), (9 * (index as i64 + 1), 0));
    }
}

#[tokio::test(start_paused = true)]
async fn every_way_of_sending_rejects_a_malformed_body() {
    let shop = shop().await;
    shop.batch("CREATE CONTRACT both ([xml] SENT BY ANY); ALTER SERVICE orders (ADD CONTRACT both)")
        .await
        .unwrap();
    let pool = shop.dialog_pool(PoolOptions::default()).unwrap();
    let to = Destination::new("web", "orders").unwrap().contract("both").unwrap();
    let bad = [OutgoingMessage::new("xml".parse().unwrap(), "<a>")];
    let dialog = shop.dialog("web", "orders").contract("both").begin().await.unwrap();
    let mut once = pool.send_once(&to, &[(uuid::Uuid::from_u128(1), bad[0].clone())]).await.unwrap();
    let Some(SendOnce::Failed(not_once)) = once.pop() else { panic!("the body was sent") };
    let errors = [
        not_once,
        pool.sender("web", "orders").contract("both").delay(SECOND).send("xml", "<a>").await.unwrap_err(),
        dialog.send("xml", "<a>").await.unwrap_err(),
        dialog.send_many(&bad).await.unwrap().remove(0).into_result().unwrap_err(),
        shop.send_on(&[dialog.handle()], "xml", "<a>").await.unwrap_err(),
        shop.request("web", "orders", "xml", "<a>").contract("both").await.unwrap_err(),
    ];
    for error in errors {
        assert!(
            error.kind() == ErrorKind::MessageRefused && error.to_string().contains("well-formed"),
            "{error}"
        );
    }
    let replying = |delivery: Delivery| async move { delivery.reply("xml", "<a>").await };
    let handled = shop.handle(replying, "orders", "xml", "<a/>").await.unwrap();
    assert!(
        matches!(&handled.decision, Decision::Retry(reason) if reason.contains("well-formed")),
        "{handled:?}"
    );
    assert_eq!(number(&shop, "SELECT COUNT(*) FROM sys.conversation_endpoints WHERE state = 'ER'").await, 0);
}
