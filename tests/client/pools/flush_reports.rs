//! Which call reports an undelivered message, which messages count, and how many requests that takes.

use std::time::Duration;

use futures_util::future::join_all;
use ssbroker::client::workers::UnknownType;
use ssbroker::client::{ErrorKind, PoolOptions, Table};
use tokio::time::sleep;

use crate::client::shared_dialogs::Shop;

/// Its dialog requires encryption, and the database has no master key.
const SEND_STUCK: &str = "DECLARE @h uniqueidentifier;
    BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders'; SEND ON CONVERSATION @h ('stuck');";

#[tokio::test(start_paused = true)]
async fn overlapping_calls_all_report_the_same_messages_and_a_later_one_does_not() {
    let shop = Shop::start(&[Table::SendProcedure]).await;
    for has_keys in [true, false] {
        // The service `web` accepts no contract.
        let sender = shop.replica().await.sender("orders", "web");
        for key in 0..8 {
            let sender = if has_keys { sender.key(key) } else { sender.clone().dialog_per_message() };
            sender.send("DEFAULT", "refused").await.unwrap();
        }

        for result in join_all((0..8).map(|_| sender.flush())).await {
            let error = result.unwrap_err();
            assert!(error.to_string().contains(": 8 messages were moved"), "keys: {has_keys}; {error}");
        }
        sender.flush().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn retire_idle_leaves_its_report_for_flush() {
    let shop = Shop::start(&[Table::Sending]).await;
    let sender = shop.admin.sender("orders", "web");
    sender.send("DEFAULT", "refused").await.unwrap();

    for result in [sender.pool().retire_idle(Duration::ZERO).await, sender.flush().await] {
        assert_eq!(result.unwrap_err().kind(), ErrorKind::MessageRefused);
    }
    sender.flush().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_healthy_flush_takes_at_most_six_requests() {
    let shop = Shop::start(&[Table::Sending]).await;
    let grants = "GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app; GRANT RECEIVE ON dbo.Web TO app;
        GRANT SEND ON SERVICE::orders TO public;";
    let retiring = PoolOptions::default().try_end_of_stream("DEFAULT").unwrap().max_sends(2);
    for broker in [shop.log_in(grants).await, shop.replica().await] {
        for options in [PoolOptions::default(), retiring.clone()] {
            let sender = broker.dialog_pool(options).unwrap().sender("web", "orders");
            for key in 0..20 {
                sender.key(key).send("DEFAULT", "alone").await.unwrap();
                let mut tx = broker.begin().await.unwrap();
                tx.send(&sender.key(key + 20), "DEFAULT", "in a transaction").await.unwrap();
                tx.commit().await.unwrap();
            }

            let before = broker.requests_sent();
            sender.flush().await.unwrap();
            let requests = broker.requests_sent() - before;
            assert!(requests <= 6, "{requests} requests for {:?}", sender.pool());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_stuck_message_counts_unless_it_is_ten_seconds_older_than_the_first_send() {
    for table in [Table::Sending, Table::SendProcedure] {
        let shop = Shop::start(&[table]).await;
        shop.run(SEND_STUCK).await;
        let mut senders = Vec::new();
        for seconds in [8, 3] {
            sleep(Duration::from_secs(seconds)).await;
            let sender = shop.replica().await.sender("web", "orders").dialog_per_message();
            sender.send("DEFAULT", "arrives").await.unwrap();
            senders.push(sender);
        }
        assert_eq!(senders[0].flush().await.unwrap_err().kind(), ErrorKind::Transient);
        senders[1].flush().await.unwrap();

        // Neither time nor a further destination moves the limit past the pool's own messages.
        shop.run("ALTER QUEUE Orders WITH STATUS = OFF").await;
        senders[1].send("DEFAULT", "pending").await.unwrap();
        sleep(Duration::from_secs(20)).await;
        senders[1].pool().sender("web", "shipping").send("DEFAULT", "arrives").await.unwrap();
        let error = senders[1].flush().await.unwrap_err();
        assert!(error.to_string().contains(": 1 message is still"), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_pool_whose_first_send_is_a_repair_ignores_older_messages_too() {
    let shop = Shop::start(&[Table::Sending]).await;
    shop.run("ALTER QUEUE Shipping WITH STATUS = OFF").await;
    shop.replica().await.sender("web", "shipping").send("DEFAULT", "pending").await.unwrap();
    shop.fail_dialogs().await;
    shop.run(SEND_STUCK).await;
    sleep(Duration::from_secs(11)).await;

    let sender = shop.admin.sender("web", "orders").dialog_per_message();
    let worker = shop.admin.worker("Web", UnknownType::Ignore).repairs(sender.pool());
    worker.run_until(sleep(Duration::from_secs(1))).await.unwrap();
    assert_eq!(sender.pool().stats().resent, 1);

    sender.send("DEFAULT", "arrives").await.unwrap();
    sender.flush().await.unwrap();
}
