//! A failure affects only its own message. Also tests requeueing dead letters.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ssbroker::client::{
    DeadLetterCause, ErrorKind, HandlerError, LongHandler, PoisonAction, PoisonPolicy, WorkItem,
};
use ssbroker::{Delivery, HandlerResult};
use tokio::time::sleep;

use super::{ALL_TABLES, DEAD_LETTERS, NO_TABLES, ROLLBACK, numbers, shop, store, text_of, virtual_shop};
use crate::client::fixtures::objects::Objects;
use crate::client::fixtures::work::{IDLE, drain};
use crate::support::Log;

async fn fails_at_forty(delivery: Delivery) -> HandlerResult {
    store(&delivery).await?;
    if text_of(&delivery) == "40" { Err("a bad order".into()) } else { Ok(()) }
}

#[tokio::test(start_paused = true)]
async fn without_the_table_a_worker_that_exits_when_idle_reports_the_message_that_stays_queued() {
    let shop = shop(NO_TABLES).await;
    shop.backlog(100).await;
    let worker = shop.broker.worker(shop.queue(), fails_at_forty).drain_then_exit(IDLE);
    let error = worker.run_forever().await.unwrap_err();
    let text = error.to_string();
    assert_eq!(error.kind(), ErrorKind::Handler);
    assert!(
        ["message 40 of", "a bad order", "05-dead-letters.sql"].iter().all(|it| text.contains(it)),
        "{text}"
    );
    assert_eq!((shop.stored().await, shop.waiting().await), (numbers(0..40), numbers(40..100)));
    shop.broker.ensure_tables(DEAD_LETTERS).await.unwrap().into_result().unwrap();
    drain(shop.broker.worker(shop.queue(), fails_at_forty)).await;
    assert_eq!((shop.stored().await.len(), shop.rows("dead_letters").await), (99, 1));
}

#[tokio::test(start_paused = true)]
async fn the_first_message_of_a_conversation_does_not_take_the_later_ones_with_it() {
    let shop = shop(NO_TABLES).await;
    shop.begin_with(&["40", "41"]).await;
    shop.begin_with(&["7"]).await;
    shop.broker.worker(shop.queue(), fails_at_forty).drain_then_exit(IDLE).run_forever().await.unwrap_err();
    assert_eq!(shop.waiting().await, ["40", "41"]);
    assert_eq!(shop.stored().await, ["7"]);
}

#[tokio::test(start_paused = true)]
async fn without_the_table_a_worker_keeps_a_failing_message_and_goes_on_until_it_can_dead_letter() {
    let log = Log::capture();
    let shop = virtual_shop(NO_TABLES).await;
    shop.begin_with(&["40"]).await;
    let worker = shop.broker.worker(shop.queue(), fails_at_forty);
    let handle = worker.handle();

    let steps = async {
        sleep(Duration::from_secs(600)).await;
        assert_eq!(shop.waiting().await, ["40"]);
        let stats = handle.stats();
        assert!((10..25).contains(&stats.calls) && stats.outages == 0, "{stats:?}");

        shop.begin_with(&["1", "2"]).await;
        sleep(Duration::from_secs(2)).await;
        assert_eq!(shop.stored().await, ["1", "2"]);

        shop.broker.ensure_tables(DEAD_LETTERS).await.unwrap().into_result().unwrap();
        sleep(Duration::from_secs(70)).await;
        assert_eq!((shop.waiting().await.len(), shop.rows("dead_letters").await), (0, 1));
    };
    worker.run_until(steps).await.unwrap();

    let lines = log.lines_with("It stays on queue");
    assert_eq!(lines.len(), 1, "{lines:?}");
    assert!(lines[0].contains("05-dead-letters.sql") && lines[0].contains("ssbroker_consumer"), "{lines:?}");
}

#[tokio::test(start_paused = true)]
async fn a_kept_message_that_rolls_back_its_transaction_does_not_disable_the_queue() {
    let shop = virtual_shop(NO_TABLES).await;
    shop.begin_with(&["40"]).await;
    let rolls_back = async |delivery: Delivery| delivery.execute(ROLLBACK, &[]).await.map(drop);
    shop.broker.worker(shop.queue(), rolls_back).run_until(sleep(Duration::from_secs(600))).await.unwrap();
    assert!(shop.is_on().await);
    assert_eq!(shop.waiting().await, ["40"]);
}

#[tokio::test(start_paused = true)]
async fn a_policy_that_ends_conversations_moves_the_rest_to_the_dead_letters() {
    let shop = shop(DEAD_LETTERS).await;
    shop.backlog(100).await;
    let policy = PoisonPolicy::new(2, PoisonAction::EndConversation);
    drain(shop.broker.worker(shop.queue(), fails_at_forty).poison(policy)).await;
    assert_eq!((shop.stored().await, shop.rows("dead_letters").await), (numbers(0..40), 59));
}

#[tokio::test(start_paused = true)]
async fn the_handlers_before_a_failed_message_are_not_called_again() {
    let shop = shop(DEAD_LETTERS).await;
    shop.backlog(100).await;
    let worker = shop.broker.worker(shop.queue(), fails_at_forty);
    let handle = worker.handle();
    drain(worker).await;
    assert_eq!(
        (shop.stored().await, handle.stats().calls),
        ([numbers(0..40), numbers(41..100)].concat(), 102)
    );
}

/// An identity value differs when its statement is repeated, so the handler has to run again.
#[tokio::test(start_paused = true)]
async fn work_that_depends_on_a_result_that_cannot_be_repeated_stays_consistent() {
    let shop = shop(DEAD_LETTERS).await;
    shop.broker.batch("CREATE TABLE dbo.Lines (stored_id int NOT NULL)").await.unwrap();
    shop.backlog(100).await;
    let handler = |delivery: Delivery| async move {
        let insert = "INSERT INTO dbo.Stored (text) OUTPUT inserted.id VALUES (@P1)";
        let inserted = delivery.execute(insert, &[text_of(&delivery).into()]).await?;
        let id: i32 = inserted.first_row().unwrap().get(0)?;
        delivery.execute("INSERT INTO dbo.Lines VALUES (@P1)", &[id.into()]).await?;
        if text_of(&delivery) == "40" { Err(HandlerError::refuse("a bad order")) } else { Ok(()) }
    };
    drain(shop.broker.worker(shop.queue(), handler)).await;
    assert_eq!(shop.stored().await, [numbers(0..40), numbers(41..100)].concat());
    let matching = "SELECT COUNT(*) AS n FROM dbo.Lines JOIN dbo.Stored ON id = stored_id";
    assert_eq!(
        (shop.count(matching).await, shop.count("SELECT COUNT(*) AS n FROM dbo.Lines").await),
        (99, 99)
    );
    let letters = shop.broker.dead_letters().list(None, 0, 9).await.unwrap();
    assert_eq!((letters.len(), letters[0].cause, letters[0].attempts), (1, DeadLetterCause::Refused, 1));
}

/// A shop whose only message has been dead-lettered and requeued.
async fn with_requeued(tables: &[ssbroker::client::Table]) -> Objects {
    let shop = shop(tables).await;
    shop.begin_with(&["40"]).await;
    drain(shop.broker.worker(shop.queue(), fails_at_forty)).await;
    let id = shop.broker.dead_letters().list(None, 0, 1).await.unwrap()[0].id;
    assert!(shop.broker.dead_letters().hand_back(id).await.unwrap());
    shop
}

#[tokio::test(start_paused = true)]
async fn a_requeued_letter_reaches_a_default_worker_and_gets_all_its_attempts() {
    for tables in [DEAD_LETTERS, ALL_TABLES] {
        let shop = with_requeued(tables).await;
        let calls = Arc::new(AtomicUsize::new(0));
        let handler = move |delivery: Delivery| {
            let call = calls.fetch_add(1, Ordering::Relaxed) + 1;
            async move {
                assert_eq!(delivery.attempt() as usize, call);
                if call < 3 { Err("not yet".into()) } else { store(&delivery).await }
            }
        };
        drain(shop.broker.worker(shop.queue(), handler)).await;
        assert_eq!(shop.stored().await, ["40"]);
        assert_eq!((shop.rows("dead_letters").await, shop.rows("attempts").await), (0, 0));
    }
}

struct StoreLong;

impl LongHandler for StoreLong {
    type Output = String;

    async fn work(&self, item: &WorkItem) -> HandlerResult<String> {
        Ok(item.message().body.to_utf8()?.to_owned())
    }

    async fn complete(&self, text: String, delivery: &mut ssbroker::DeliveryRef<'_>) -> HandlerResult {
        delivery.execute("INSERT INTO dbo.Stored (text) VALUES (@P1)", &[text.into()]).await?;
        Ok(delivery.end().await?)
    }
}

#[tokio::test(start_paused = true)]
async fn a_requeued_letter_reaches_a_long_worker() {
    use ssbroker::client::Table::{DeadLetters, WorkItems};
    for tables in [&[DeadLetters, WorkItems], ALL_TABLES] {
        let shop = with_requeued(tables).await;
        shop.broker
            .long_worker(shop.queue(), StoreLong)
            .drain_then_exit(IDLE)
            .run(std::future::pending())
            .await
            .unwrap();
        assert_eq!((shop.stored().await, shop.rows("dead_letters").await), (vec!["40".to_owned()], 0));
    }
}

#[tokio::test(start_paused = true)]
async fn a_long_worker_that_ends_conversations_handles_everything_behind_an_error() {
    let shop = shop(ALL_TABLES).await;
    shop.backlog(100).await.end_with_error(7, "cancelled").await.unwrap();
    shop.broker
        .long_worker(shop.queue(), StoreLong)
        .drain_then_exit(IDLE)
        .run(std::future::pending())
        .await
        .unwrap();
    assert_eq!((shop.stored().await, shop.open_at_target().await), (numbers(0..100), 0));
}
