//! A long postponement lasts as long as the handler has asked, wherever the message waits.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ssbroker::client::{Backoff, PoisonPolicy, RetrySchedule};
use ssbroker::{Delivery, HandlerError, HandlerResult};
use tokio::time::sleep;

use super::{ALL_TABLES, virtual_shop};

const SECOND: Duration = Duration::from_secs(1);
const DAY: Duration = Duration::from_secs(24 * 3600);

async fn postpone_by_a_year(_: Delivery) -> HandlerResult {
    Err(HandlerError::retry_after(365 * DAY, "the trial has not ended"))
}

#[tokio::test(start_paused = true)]
async fn a_job_a_retry_and_a_counted_message_are_due_in_a_year() {
    let schedule = RetrySchedule::new(Backoff::new(SECOND, SECOND), 3).with_max_age(400 * DAY);
    let policy = PoisonPolicy::default();
    for (table, column, policy) in [
        ("work_items", "due", None),
        ("retries", "due", Some(policy.with_retries(schedule))),
        ("attempts", "last_attempt", Some(policy.with_ledger())),
    ] {
        let shop = virtual_shop(ALL_TABLES).await;
        shop.begin_with(&["reminder"]).await;
        let worker = shop.broker.worker(shop.queue(), postpone_by_a_year);
        let worker = match policy {
            Some(policy) => worker.poison(policy),
            None => worker.jobs(1),
        };
        worker.run_until(sleep(SECOND)).await.unwrap();

        let query = format!("SELECT DATEDIFF(minute, SYSUTCDATETIME(), {column}) AS n FROM ssbroker.{table}");
        let minutes = shop.count(&query).await;
        assert!((365 * 24 * 60 - 1..=365 * 24 * 60).contains(&minutes), "{minutes} minutes in {table}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_ordered_message_is_tried_again_after_30_days_and_not_before() {
    let shop = virtual_shop(ALL_TABLES).await;
    shop.begin_with(&["reminder"]).await;
    let calls = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&calls);
    let handler = move |_: Delivery| {
        counted.fetch_add(1, Ordering::Relaxed);
        async { HandlerResult::Err(HandlerError::retry_after(30 * DAY, "the trial has not ended")) }
    };

    let worker = shop.broker.worker(shop.queue(), handler);
    let handle = worker.handle();
    let month = async {
        for (days, expected) in [(0, 1), (29, 1), (2, 2)] {
            // A paused worker sends no request, so the days pass quickly.
            handle.pause();
            sleep(SECOND).await;
            tokio::time::advance(days * DAY).await;
            handle.resume();
            sleep(5 * SECOND).await;
            assert_eq!(calls.load(Ordering::Relaxed), expected, "after {days} more days");
        }
    };
    worker.run_until(month).await.unwrap();
}
