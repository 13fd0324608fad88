//! A call that is not polled or is dropped holds up no other, and keeps the order of its first poll.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use ssbroker::client::{Destination, OutgoingMessage, PoolOptions, Table};
use ssbroker::{Body, Delivery, ErrorKind};
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use crate::client::shared_dialogs::Shop;

const SECOND: Duration = Duration::from_secs(1);

/// Polls a call once.
fn begin<F: Future>(call: F) -> impl Future<Output = F::Output> {
    let mut call = Box::pin(call);
    assert!(call.as_mut().now_or_never().is_none());
    call
}

fn numbers(count: usize) -> Vec<String> {
    (0..count).map(|number| number.to_string()).collect()
}

#[tokio::test(start_paused = true)]
async fn sends_continue_in_order_without_being_polled() {
    for options in [PoolOptions::default(), PoolOptions::default().rate(100.0, 1)] {
        let shop = Shop::start(&[]).await;
        let sender = shop.admin.dialog_pool(options).unwrap().sender("web", "orders").key(1);
        // The first call sends at once, the second shares a request, and the third waits for its turn.
        let calls = [&["0"][..], &["1"], &["2", "3"]]
            .map(|bodies| begin(sender.send_all(bodies.iter().map(|body| ("DEFAULT", *body)))));

        sender.send("DEFAULT", "4").await.unwrap();
        sender.flush().await.unwrap();
        assert_eq!(shop.queued("Orders").await, numbers(5));
        assert!(join_all(calls).await.iter().all(Result::is_ok));
    }
}

#[tokio::test(start_paused = true)]
async fn a_send_does_not_overtake_those_that_wait_for_space_in_the_queue() {
    let shop = Shop::start(&[]).await;
    let sender = shop.admin.sender("web", "orders").key(1);
    // The queue holds 16 MiB, so the last two of these calls wait for space.
    let large: Vec<_> =
        (0..258).map(|_| begin(sender.send("DEFAULT", Body::bytes(vec![0; 64 << 10])))).collect();
    let earlier = begin(sender.send("DEFAULT", "0"));
    drop(large);

    sender.send("DEFAULT", "1").await.unwrap();
    earlier.await.unwrap();
    assert_eq!(shop.queued("Orders").await, numbers(2));
}

#[tokio::test(start_paused = true)]
async fn delayed_and_deduplicated_sends_continue_too() {
    let shop = Shop::start(&[Table::Sending, Table::DelayedMessages]).await;
    let sender = shop.admin.sender("web", "orders").key(1);
    let (later, destination) = (sender.delay(SECOND), Destination::new("web", "orders").unwrap().key("1"));
    let once = [(Uuid::from_u128(1), OutgoingMessage::new("DEFAULT".parse().unwrap(), "once"))];
    let _calls = (begin(later.send("DEFAULT", "later")), begin(sender.pool().send_once(&destination, &once)));

    sleep(SECOND).await;
    assert_eq!((shop.count("Orders").await, shop.count("ssbroker.delayed_messages").await), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn a_send_that_is_dropped_while_it_waits_is_not_delivered() {
    let shop = Shop::start(&[]).await;
    let (broker, link) = shop.replica_behind_link().await;
    let sender = broker.sender("web", "orders").key(1);
    link.hold();
    let calls = ["has the turn", "is queued"].map(|body| begin(sender.send("DEFAULT", body)));
    sleep(SECOND).await;
    drop(calls);

    link.restore();
    sender.send("DEFAULT", "kept").await.unwrap();
    sleep(SECOND).await;
    assert_eq!(shop.queued("Orders").await, ["kept"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_key_keeps_the_order_of_the_first_polls_on_several_threads() {
    for options in [PoolOptions::default(), PoolOptions::default().rate(3000.0, 1)] {
        let shop = Shop::start(&[]).await;
        let sender = shop.admin.dialog_pool(options).unwrap().sender("web", "orders").key(1);
        let calls: Vec<_> = numbers(300).into_iter().map(|body| sender.send("DEFAULT", body)).collect();
        assert!(join_all(calls).await.iter().all(Result::is_ok));
        assert_eq!(shop.queued("Orders").await, numbers(300));
    }
}

#[tokio::test(start_paused = true)]
async fn calls_that_are_too_short_for_the_first_use_succeed_later() {
    let shop = Shop::start(&[]).await;
    let echo = async |delivery: Delivery| delivery.reply("DEFAULT", "reply").await;
    tokio::spawn(shop.admin.worker("Orders", echo).run_forever());

    for is_request in [true, false] {
        let (broker, link) = shop.replica_behind_link().await;
        link.delay(50..=50, 0);
        let call = async || {
            if is_request {
                let request = broker.request("web", "orders", "DEFAULT", "x");
                return timeout(Duration::from_millis(280), request).await.map(Result::unwrap).is_ok();
            }
            // The check of a transaction's first message takes two requests.
            let (mut tx, sender) = (broker.begin().await.unwrap(), broker.sender("web", "shipping"));
            timeout(Duration::from_millis(80), tx.send(&sender, "DEFAULT", "x"))
                .await
                .map(Result::unwrap)
                .is_ok()
        };

        let mut results = Vec::new();
        for _ in 0..12 {
            results.push(call().await);
            sleep(SECOND / 2).await;
        }
        assert!(!results[0] && results[11], "request: {is_request}; {results:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_call_that_stops_being_polled_at_any_point_holds_up_no_send() {
    for way in ["flush", "close", "retire_idle", "commit"] {
        let shop = Shop::start(&[]).await;
        for milliseconds in 0..12 {
            let sender =
                shop.admin.dialog_pool(PoolOptions::default()).unwrap().sender("web", "orders").key(1);
            let mut tx = shop.admin.begin().await.unwrap();
            if way == "commit" {
                tx.send(&sender, "DEFAULT", "first").await.unwrap();
            } else {
                sender.send("DEFAULT", "first").await.unwrap();
            }

            // A flush has to wait for the slot of this slow send.
            let _slow = (way == "flush").then(|| begin(sender.send_all(vec![("DEFAULT", "slow"); 500])));
            let mut call = match way {
                "flush" => sender.flush().boxed(),
                "close" => sender.close().boxed(),
                "retire_idle" => sender.pool().retire_idle(Duration::ZERO).boxed(),
                _ => tx.commit().boxed(),
            };
            let early = timeout(Duration::from_millis(milliseconds), &mut call).await;

            timeout(SECOND, sender.send("DEFAULT", "next")).await.expect(way).unwrap();
            match early {
                Ok(result) => result.unwrap(),
                Err(_) => call.await.unwrap(),
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_flush_whose_result_is_never_read_leaves_its_report_to_the_next() {
    let shop = Shop::start(&[Table::Sending]).await;
    shop.admin.share_dialogs("nowhere");
    let sender = shop.admin.sender("web", "nowhere");
    sender.send("DEFAULT", "order").await.unwrap();
    shop.fail_dialogs().await;
    // A worker would send the message again, whereas a receiver makes it unsent.
    let mut receiver = shop.admin.receive("Web").open().await.unwrap();
    let mut batch = receiver.next().await.unwrap();
    let conversation = batch.messages()[0].conversation;
    batch.end_if_finished(conversation).await.unwrap();
    batch.commit().await.unwrap();

    let unread = begin(sender.flush());
    sleep(10 * SECOND).await;
    drop(unread);
    assert_eq!(sender.flush().await.unwrap_err().kind(), ErrorKind::MessageRefused);
}
