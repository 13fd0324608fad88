//! When a worker ends a conversation, and replies to a peer that has ended.

use std::time::Duration;

use ssbroker::Delivery;
use ssbroker::client::{DeadLetterCause, ErrorKind, UnknownType};
use ssbroker_emulator::{Fault, Trigger};

use super::{ALL_TABLES, DEAD_LETTERS, NO_TABLES, emulated_shop, numbers, shop, store, text_of};
use crate::client::fixtures::work::{IDLE, drain};

#[tokio::test(start_paused = true)]
async fn an_error_that_overtook_a_backlog_deletes_none_of_it() {
    let shop = shop(NO_TABLES).await;
    shop.backlog(500).await.end_with_error(7, "cancelled").await.unwrap();
    drain(shop.broker.worker(shop.queue(), |delivery: Delivery| async move { store(&delivery).await })).await;
    assert_eq!((shop.stored().await, shop.open_at_target().await), (numbers(0..500), 0));
}

#[tokio::test(start_paused = true)]
async fn a_conversation_whose_error_another_process_consumed_is_ended_when_the_worker_is_idle() {
    let shop = shop(NO_TABLES).await;
    shop.backlog(3).await.end_with_error(7, "cancelled").await.unwrap();
    shop.broker.batch(&format!("RECEIVE TOP (1) message_body FROM [{}]", shop.target_queue)).await.unwrap();
    drain(shop.broker.worker(shop.queue(), |delivery: Delivery| async move { store(&delivery).await })).await;
    assert_eq!((shop.stored().await, shop.open_at_target().await), (numbers(0..3), 0));
}

#[tokio::test(start_paused = true)]
async fn a_handlers_end_takes_effect_after_the_last_unread_message() {
    let shop = shop(NO_TABLES).await;
    shop.backlog(500).await;
    let handler = |delivery: Delivery| async move {
        if text_of(&delivery) == "0" {
            delivery.end().await?;
        }
        store(&delivery).await
    };
    drain(shop.broker.worker(shop.queue(), handler)).await;
    assert_eq!((shop.stored().await, shop.open_at_target().await), (numbers(0..500), 0));
}

async fn ends_with_error_at_ten(delivery: Delivery) -> ssbroker::HandlerResult {
    store(&delivery).await?;
    if text_of(&delivery) == "10" { delivery.end_with_error(9, "enough").await } else { Ok(()) }
}

#[tokio::test(start_paused = true)]
async fn ending_with_an_error_moves_the_unread_messages_to_the_dead_letters() {
    let shop = shop(DEAD_LETTERS).await;
    shop.backlog(200).await;
    drain(shop.broker.worker(shop.queue(), ends_with_error_at_ten)).await;
    assert_eq!((shop.stored().await, shop.open_at_target().await), (numbers(0..11), 0));
    let letters = shop.broker.dead_letters().list(Some(&shop.queue()), 0, 1000).await.unwrap();
    assert!(letters.iter().map(|letter| letter.sequence_number).eq(10..200));
    assert_eq!(letters[0].cause, DeadLetterCause::Refused);
    assert_eq!(letters[1].cause, DeadLetterCause::ConversationEnded);
    let first = shop.broker.dead_letters().get(letters[1].id).await.unwrap().unwrap();
    assert_eq!(first.body.unwrap().as_bytes(), b"11");
}

#[tokio::test(start_paused = true)]
async fn without_the_table_ending_with_an_error_deletes_nothing() {
    let shop = shop(NO_TABLES).await;
    shop.backlog(200).await;
    let error = shop
        .broker
        .worker(shop.queue(), ends_with_error_at_ten)
        .drain_then_exit(IDLE)
        .run_forever()
        .await
        .unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Handler, "{error}");
    assert_eq!((shop.stored().await, shop.waiting().await), (numbers(0..10), numbers(10..200)));
    shop.broker
        .worker(shop.queue(), UnknownType::EndWithError)
        .drain_then_exit(IDLE)
        .run_forever()
        .await
        .unwrap_err();
    assert_eq!(shop.waiting().await, numbers(10..200));
}

#[tokio::test(start_paused = true)]
async fn a_reply_and_an_error_both_arrive_and_the_unread_messages_become_dead_letters() {
    let shop = shop(DEAD_LETTERS).await;
    shop.backlog(20).await;
    let reply = shop.reply.clone();
    drain(shop.broker.worker(shop.queue(), move |delivery| replies_and_ends(delivery, reply.clone()))).await;
    assert_eq!((shop.stored().await, shop.open_at_target().await), (numbers(0..1), 0));
    assert_eq!(shop.rows("dead_letters WHERE cause = 'conversation_ended'").await, 19);
    assert_eq!(shop.take(&shop.initiator_queue).await.len(), 2);
}

async fn replies_and_ends(delivery: Delivery, reply: String) -> ssbroker::HandlerResult {
    store(&delivery).await?;
    delivery.reply(&*reply, b"yours").await?;
    delivery.end_with_error(9, "enough").await
}

#[tokio::test(start_paused = true)]
async fn ending_with_an_error_keeps_a_reply_that_becomes_pending_only_at_the_commit() {
    let (shop, server) = emulated_shop(DEAD_LETTERS).await;
    shop.backlog(1).await;
    let (reply, faults) = (shop.reply.clone(), server.emulator.faults());
    let slow_commit = Trigger::request().containing("SELECT -1 AS open_transactions");
    let committing = faults.plan(slow_commit, Fault::Delay(Duration::from_millis(300)));
    let worker = shop.broker.worker(shop.queue(), move |delivery| replies_and_ends(delivery, reply.clone()));
    let (handle, running) = (worker.handle(), tokio::spawn(worker.run_forever()));
    committing.strike().await;
    faults.disable_queue("msdb", &shop.initiator_queue).unwrap();
    shop.until_number("SELECT COUNT(*) AS n FROM dbo.Stored", 1).await;

    faults.enable_queue("msdb", &shop.initiator_queue).unwrap();

    shop.until_number(&format!("SELECT COUNT(*) AS n FROM [{}]", shop.initiator_queue), 2).await;
    handle.stop();
    running.await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_reply_to_a_peer_that_has_ended_does_not_undo_the_work() {
    for tables in [NO_TABLES, ALL_TABLES] {
        let shop = shop(tables).await;
        shop.backlog(100).await.end().await.unwrap();
        let reply = shop.reply.clone();
        let worker = shop.broker.worker(shop.queue(), move |delivery: Delivery| {
            let reply = reply.clone();
            async move {
                store(&delivery).await?;
                delivery.reply(&*reply, b"yours").await
            }
        });
        let handle = worker.handle();
        worker.drain_then_exit(IDLE).run_forever().await.unwrap();
        assert_eq!((shop.stored().await, shop.open_at_target().await), (numbers(0..100), 0));
        assert_eq!((handle.stats().undelivered_replies, handle.stats().failures), (100, 0));
        if !tables.is_empty() {
            let unsent = shop.broker.unsent().list(0, 1000).await.unwrap();
            assert_eq!((unsent.len(), &unsent[0].from, &unsent[0].to), (100, &shop.target, &shop.initiator));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_worker_on_the_senders_queue_keeps_the_pending_messages_of_a_failed_dialog() {
    for tables in [NO_TABLES, ALL_TABLES] {
        let shop = shop(tables).await;
        let drop_contract = format!("ALTER SERVICE [{}] (DROP CONTRACT [{}])", shop.target, shop.contract);
        shop.broker.batch(&drop_contract).await.unwrap();
        shop.backlog(100).await;
        shop.until_number(&format!("SELECT COUNT(*) AS n FROM [{}]", shop.initiator_queue), 1).await;
        drain(shop.broker.worker(&*shop.initiator_queue, UnknownType::Ignore)).await;
        let pending = shop.count("SELECT COUNT(*) AS n FROM sys.transmission_queue").await;
        match tables.is_empty() {
            true => assert_eq!(pending, 100),
            false => assert_eq!((pending, shop.rows("unsent WHERE error_code = -8408").await), (0, 100)),
        }
    }
}
