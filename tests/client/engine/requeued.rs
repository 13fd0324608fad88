//! The waiting messages of a dialog wait for its requeued letters, unless those are on a retry schedule.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ssbroker::client::{Backoff, Dialog, PoisonPolicy, RetrySchedule};
use ssbroker::{Broker, Delivery, HandlerError, HandlerResult};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::{ALL_TABLES, DEAD_LETTERS, numbers, store, text_of, virtual_shop, without_poison_handling};
use crate::client::fixtures::objects::Objects;
use crate::client::fixtures::work::drain;
use crate::support::until;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const STORED: &str = "SELECT COUNT(*) AS n FROM dbo.Stored";

async fn refuse(_: Delivery) -> HandlerResult {
    Err(HandlerError::refuse("a bad release"))
}

async fn store_slowly(delivery: Delivery) -> HandlerResult {
    sleep(SECOND).await;
    store(&delivery).await
}

impl Objects {
    /// One dialog, whose first messages are requeued letters and whose others wait in the queue.
    pub(super) async fn requeued_before_backlog(&self, letters: usize, total: usize) {
        let dialog = self.backlog(letters).await;
        drain(self.broker.worker(self.queue(), refuse)).await;
        self.send_numbers(&dialog, letters..total).await;
        self.requeue_all().await;
    }

    async fn send_numbers(&self, dialog: &Dialog, range: std::ops::Range<usize>) {
        let messages: Vec<_> = numbers(range).iter().map(|text| self.message(text)).collect();
        dialog.send_many(&messages).await.unwrap();
    }

    async fn requeue_all(&self) {
        for letter in self.broker.dead_letters().list(None, 0, 99).await.unwrap() {
            self.broker.dead_letters().hand_back(letter.id).await.unwrap();
        }
    }

    /// The connection of another process.
    async fn another_broker(&self) -> Broker {
        Broker::connect(&self.backend().connection_string()).await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn several_processes_handle_the_letters_of_a_dialog_first_and_other_dialogs_meanwhile() {
    for tables in [ALL_TABLES, DEAD_LETTERS] {
        let shop = virtual_shop(tables).await;
        shop.requeued_before_backlog(3, 6).await;
        shop.begin_with(&["other"]).await;

        let [first, second] = [shop.another_broker().await, shop.another_broker().await];
        tokio::join!(
            drain(first.worker(shop.queue(), store_slowly).readers(2)),
            drain(second.worker(shop.queue(), store_slowly))
        );

        let mut stored = shop.stored().await;
        let other = stored.iter().position(|text| text == "other").unwrap();
        stored.remove(other);
        assert!(stored == numbers(0..6) && other <= 1, "{stored:?}, and the other one at {other}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_process_that_starts_while_the_last_letter_is_in_flight_waits_for_it_even_after_a_kill() {
    let shop = virtual_shop(ALL_TABLES).await;
    shop.requeued_before_backlog(1, 3).await;
    let hangs = async |_: Delivery| std::future::pending::<HandlerResult>().await;
    let killed = tokio::spawn(shop.another_broker().await.worker(shop.queue(), hangs).run_forever());
    sleep(SECOND).await;

    let running = tokio::spawn(shop.broker.worker(shop.queue(), store_slowly).run_forever());
    sleep(8 * SECOND).await;
    assert_eq!(shop.count(STORED).await, 0);

    killed.abort();
    shop.until_number(STORED, 3).await;
    assert_eq!(shop.stored().await, numbers(0..3));
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn a_worker_finds_the_letters_that_were_requeued_during_a_short_pause() {
    let shop = virtual_shop(ALL_TABLES).await;
    let dialog = shop.backlog(2).await;
    drain(shop.broker.worker(shop.queue(), refuse)).await;
    let worker = shop.broker.worker(shop.queue(), store_slowly).readers(3);
    let handle = worker.handle();
    let running = tokio::spawn(worker.run_forever());
    sleep(SECOND).await;

    handle.pause();
    shop.send_numbers(&dialog, 2..4).await;
    shop.requeue_all().await;
    handle.resume();

    shop.until_number(STORED, 4).await;
    assert_eq!(shop.stored().await, numbers(0..4));
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn a_letter_that_waits_in_place_holds_up_its_dialog_but_one_on_a_retry_schedule_does_not() {
    let schedule = RetrySchedule::new(Backoff::new(10 * MINUTE, 10 * MINUTE), 3);
    for (policy, expected) in
        [(PoisonPolicy::default(), &[][..]), (PoisonPolicy::default().with_retries(schedule), &["2", "3"])]
    {
        let shop = virtual_shop(ALL_TABLES).await;
        shop.requeued_before_backlog(2, 4).await;
        let handler = async |delivery: Delivery| match text_of(&delivery).as_str() {
            "0" => Err(HandlerError::retry_after(10 * MINUTE, "not yet")),
            _ => store(&delivery).await,
        };

        let running = tokio::spawn(shop.broker.worker(shop.queue(), handler).poison(policy).run_forever());
        sleep(10 * SECOND).await;
        assert_eq!(shop.stored().await, expected);
        running.abort();
    }
}

#[tokio::test(start_paused = true)]
async fn the_readers_of_a_worker_share_the_letters_of_different_dialogs() {
    let shop = virtual_shop(ALL_TABLES).await;
    for _ in 0..3 {
        shop.backlog(2).await;
    }
    drain(shop.broker.worker(shop.queue(), refuse)).await;
    let running = tokio::spawn(shop.broker.worker(shop.queue(), store_slowly).readers(3).run_forever());
    sleep(SECOND).await;

    shop.requeue_all().await;
    shop.until_number("SELECT SIGN(COUNT(*)) AS n FROM dbo.Stored", 1).await;
    let begun = Instant::now();
    shop.until_number(STORED, 6).await;
    assert!(begun.elapsed() < 2 * SECOND, "{:?}", begun.elapsed());
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn letters_that_are_still_bad_hold_up_the_queue_only_until_the_patience_is_over() {
    let shop = without_poison_handling(virtual_shop(ALL_TABLES).await).await;
    let mut dialogs = Vec::new();
    for _ in 0..5 {
        dialogs.push(shop.begin_with(&["bad"; 4]).await);
    }
    drain(shop.broker.worker(shop.queue(), refuse)).await;
    shop.send_numbers(&dialogs[0], 0..1).await;
    shop.requeue_all().await;

    let handled = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&handled);
    let handler = move |delivery: Delivery| {
        let is_good = text_of(&delivery) != "bad";
        counted.fetch_add(is_good.into(), Ordering::Relaxed);
        async move { if is_good { Ok(()) } else { Err(HandlerError::from("still bad")) } }
    };
    let policy = PoisonPolicy::default().with_outage_patience(20 * SECOND);
    let mut running = JoinSet::new();
    running.spawn(shop.broker.worker(shop.queue(), handler).poison(policy).run_forever());

    sleep(15 * SECOND).await;
    assert_eq!(handled.load(Ordering::Relaxed), 0);
    let begun = Instant::now();
    until("the good message is handled", || handled.load(Ordering::Relaxed) == 1).await;
    assert!(begun.elapsed() < 30 * SECOND, "{:?}", begun.elapsed());
}
