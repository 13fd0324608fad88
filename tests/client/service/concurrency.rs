//! Transactions beside each other and beside plain sends: no deadlock, and the order of each key.

use futures_util::future::join_all;
use ssbroker::Broker;
use ssbroker::client::PoolOptions;

use super::{INSERT, number, orders, place, pools, queued, shop, sorted, stored};

#[tokio::test(start_paused = true)]
async fn open_transactions_on_the_same_keys_do_not_wait_and_arrive_in_commit_order() {
    let shop = shop().await;
    let (a, b) = (orders(&shop).key("a"), orders(&shop).key("b"));
    let (mut first, mut second) = (shop.begin().await.unwrap(), shop.begin().await.unwrap());
    first.send(&a, "order", "a4").await.unwrap();
    second.send(&b, "order", "b1").await.unwrap();
    first.send(&b, "order", "b2").await.unwrap();
    second.send(&a, "order", "a2").await.unwrap();
    a.send("order", "a1").await.unwrap();
    second.commit().await.unwrap();
    a.send("order", "a3").await.unwrap();
    first.commit().await.unwrap();
    let mut arrived = queued(&shop, "Incoming").await;
    arrived.sort_by_key(|text| text.starts_with('b'));
    assert_eq!(arrived, ["a1", "a2", "a3", "a4", "b1", "b2"]);
    assert_eq!(
        number(
            &shop,
            "SELECT COUNT(DISTINCT conversation_handle) FROM Incoming WHERE message_body IN (0x6131, 0x6134)"
        )
        .await,
        1
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn more_transactions_than_dialogs_and_connections_all_commit_whatever_their_key_order() {
    let shop = shop().await;
    let small = Broker::connect(&format!("{};Max Pool Size=3", shop.connection_string())).await.unwrap();
    for (index, pool) in pools(&small).into_iter().enumerate() {
        let sender = pool.sender("web", "orders").contract("checked");
        let tasks = (0..12).map(|task| {
            let (broker, sender) = (small.clone(), sender.clone());
            tokio::spawn(async move {
                let mut tx = broker.begin().await?;
                let mut keys = [Some("a"), Some("b"), None, Some("c")];
                keys.rotate_left(task % 4);
                for key in keys {
                    let item = format!("{index} {task} {key:?}");
                    tx.send(&key.map_or(sender.clone(), |key| sender.key(key)), "order", &item).await?;
                    tx.execute(INSERT, &[item.into()]).await?;
                }
                // A call on the broker inside a transaction must find a connection too.
                broker.execute("SELECT 1", &[]).await?;
                tx.commit().await?;
                sender.key("a").send("xml", "<plain/>").await
            })
        });
        join_all(tasks).await.into_iter().for_each(|done| done.unwrap().unwrap());
    }
    let stored = stored(&shop).await;
    assert_eq!((stored.len(), &stored), (2 * 12 * 4, &sorted(queued(&shop, "Incoming").await)));
    let after_the_end = "SELECT COUNT(*) FROM Incoming AS e JOIN Incoming AS m ON m.conversation_handle = \
        e.conversation_handle AND m.message_sequence_number > e.message_sequence_number WHERE e.message_type_name = N'end'";
    assert_eq!(number(&shop, after_the_end).await, 0);
    assert!(number(&shop, "SELECT COUNT(*) FROM Incoming WHERE message_type_name = N'end'").await > 0);
}

#[tokio::test(start_paused = true)]
async fn one_connection_and_one_dialog_are_enough() {
    let shop = shop().await;
    let small = Broker::connect(&format!("{};Max Pool Size=1", shop.connection_string())).await.unwrap();
    let sender =
        small.dialog_pool(PoolOptions::default().width(1)).unwrap().sender("web", "orders").contract("plain");
    let items = ["a", "b", "c"];
    join_all(items.map(|item| place(&small, &sender, item))).await.into_iter().for_each(Result::unwrap);
    assert_eq!(sorted(queued(&shop, "Incoming").await), items);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closing_all_the_time_loses_no_message_of_concurrent_transactions() {
    let shop = shop().await;
    let sender = orders(&shop);
    let placing = join_all((0..3).map(async |task| {
        for round in 0..10 {
            place(&shop, &sender.key(task % 2), &format!("{task} {round}")).await.unwrap();
        }
    }));
    let mut placing = std::pin::pin!(placing);
    let mut is_done = false;
    while !is_done {
        let mut closing = std::pin::pin!(async {
            sender.close().await.unwrap();
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        });
        tokio::select! {
            _ = &mut placing => is_done = true,
            () = &mut closing => continue,
        }
        closing.await;
    }
    let stored = stored(&shop).await;
    assert_eq!((stored.len(), &stored), (30, &sorted(queued(&shop, "Incoming").await)));
}
