//! Replicas that count their attempts in advance tell a crash from an attempt whose outcome is still being recorded.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ssbroker::client::{DeadLetter, PoisonPolicy};
use ssbroker::{Broker, Delivery, Handler, HandlerError};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::super::objects::Objects;
use super::{ROLLBACK, shop_without_poison_handling, store};

const SECOND: Duration = Duration::from_secs(1);

/// Sends a message to four idle replicas, and returns the dead letters after ten seconds.
async fn letters_of_replicas(
    shop: &Objects,
    policy: PoisonPolicy,
    handler: impl Handler + Clone,
) -> Vec<DeadLetter> {
    let mut workers = JoinSet::new();
    for _ in 0..4 {
        let broker = Broker::connect(&shop.backend().connection_string()).await.unwrap();
        let worker = broker.worker(shop.queue(), handler.clone());
        workers.spawn(worker.poison(policy.with_ledger()).run_forever());
    }

    sleep(SECOND).await;
    shop.begin_with(&["order"]).await;
    sleep(10 * SECOND).await;
    shop.broker.dead_letters().list(None, 0, 9).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_dead_letter_has_the_error_of_its_last_rollback() {
    for cleanup in [Duration::ZERO, SECOND / 2] {
        let shop = shop_without_poison_handling().await;
        let handler = move |delivery: Delivery| async move {
            delivery.execute(ROLLBACK, &[]).await.unwrap_err();
            sleep(cleanup).await;
            Err(HandlerError::from("no such customer"))
        };

        let letters = letters_of_replicas(&shop, PoisonPolicy::default(), handler).await;
        let letters: Vec<_> = letters.iter().map(|it| (it.attempts, it.reason.as_str())).collect();
        assert_eq!(letters, [(3, "no such customer")], "{cleanup:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn rollbacks_that_count_no_attempt_are_not_taken_for_crashes() {
    for cleanup in [Duration::ZERO, SECOND / 2] {
        let shop = shop_without_poison_handling().await;
        let start = Instant::now();
        let handler = move |delivery: Delivery| async move {
            if start.elapsed() > 8 * SECOND {
                return store(&delivery).await;
            }
            delivery.execute(ROLLBACK, &[]).await.unwrap_err();
            sleep(cleanup).await;
            Err(HandlerError::retry_after(SECOND, "the warehouse is down"))
        };

        // Without the wait before the last attempt, nothing else holds the third replica back.
        let policy = PoisonPolicy::default().with_retry_delay(Duration::ZERO);
        let letters = letters_of_replicas(&shop, policy, handler).await;
        assert_eq!(shop.stored().await, ["order"], "{cleanup:?}: {letters:?}");
        assert_eq!(shop.rows("attempts").await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn crashes_do_not_erase_an_earlier_error() {
    let shop = shop_without_poison_handling().await;
    shop.begin_with(&["order"]).await;
    let calls = Arc::new(AtomicU32::new(0));

    for _ in 0..3 {
        let crash = Arc::new(Notify::new());
        let (calls, crashed) = (Arc::clone(&calls), Arc::clone(&crash));
        let worker = shop.broker.worker(shop.queue(), move |_: Delivery| {
            let is_first = calls.fetch_add(1, Ordering::Relaxed) == 0;
            let crash = Arc::clone(&crash);
            async move {
                if is_first {
                    return Err(HandlerError::from("no such customer"));
                }
                crash.notify_one();
                std::future::pending().await
            }
        });
        let worker = worker.poison(PoisonPolicy::default().with_ledger()).drain_then_exit(SECOND);
        tokio::select! {
            stopped = worker.run_forever() => assert!(stopped.is_ok(), "{stopped:?}"),
            () = crashed.notified() => {}
        }
    }

    let letters = shop.broker.dead_letters().list(None, 0, 9).await.unwrap();
    assert_eq!(letters[0].reason, "the attempt did not finish; last error: no such customer");
    assert_eq!((letters[0].attempts, calls.load(Ordering::Relaxed)), (3, 3));
}
