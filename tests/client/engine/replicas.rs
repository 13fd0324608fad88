//! Several workers on one queue count the attempts of a message together, and keep the delay between them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ssbroker::client::{PoisonAction, PoisonPolicy};
use ssbroker::{Broker, Delivery};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::{DEAD_LETTERS, shop, virtual_shop};
use crate::client::fixtures::objects::Objects;
use crate::support::until;

/// Sends one message to idle replicas whose handler runs `sql`. Returns how often they have tried it.
async fn attempts_of(shop: Objects, replicas: usize, sql: &'static str, policy: PoisonPolicy) -> usize {
    let (calls, mut workers) = (Arc::new(AtomicUsize::new(0)), JoinSet::new());
    for _ in 0..replicas {
        let (broker, calls) =
            (Broker::connect(&shop.backend().connection_string()).await.unwrap(), Arc::clone(&calls));
        let worker = broker.worker(shop.queue(), move |delivery: Delivery| {
            calls.fetch_add(1, Ordering::Relaxed);
            async move { delivery.execute(sql, &[]).await.map(drop) }
        });
        workers.spawn(worker.poison(policy).run_forever());
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    shop.begin_with(&["bad"]).await;
    let disposed = format!(
        "SELECT (SELECT COUNT(*) FROM ssbroker.dead_letters WITH (NOLOCK) WHERE reason LIKE N'%x%') + (SELECT COUNT(*) \
         FROM [{}] WITH (NOLOCK))",
        shop.initiator_queue
    );
    shop.until_number(&disposed, 1).await;
    assert!(shop.is_on().await && shop.rows("attempts").await == 0);
    calls.load(Ordering::Relaxed)
}

/// It needs virtual time. On a busy machine, the other replicas can reach the fifth rollback first.
#[tokio::test(start_paused = true)]
async fn a_message_that_rolls_back_is_dead_lettered_before_idle_replicas_disable_the_queue() {
    for (replicas, most) in [(2, 3), (3, 3), (8, 4)] {
        let shop = virtual_shop(DEAD_LETTERS).await;
        let attempts = attempts_of(shop, replicas, "SELECT CAST('x' AS int)", PoisonPolicy::default()).await;
        assert!((3..=most).contains(&attempts), "{attempts} attempts with {replicas} replicas");
    }
}

#[tokio::test(start_paused = true)]
async fn replicas_share_three_attempts_under_every_policy() {
    for action in [PoisonAction::Park, PoisonAction::EndConversation] {
        let (shop, policy) = (shop(DEAD_LETTERS).await, PoisonPolicy::new(3, action));
        assert_eq!(attempts_of(shop, 4, "RAISERROR (N'x', 16, 1)", policy).await, 3, "{action:?}");
    }
}

/// How a handler fails, and how its attempts are counted.
#[derive(Clone, Copy, Debug)]
enum Failing {
    Error,
    CountedInAdvance,
    Rollback,
}

/// Sends one message to replicas that make three attempts five seconds apart, and whose handler fails for `outage`.
/// Returns the attempts of its dead letter, if it became one, and when it left the queue.
async fn fate_with_delay(replicas: usize, failing: Failing, outage: Duration) -> (Option<u32>, Duration) {
    let (shop, mut workers) = (virtual_shop(DEAD_LETTERS).await, JoinSet::new());
    let alter = format!("ALTER QUEUE {} WITH POISON_MESSAGE_HANDLING (STATUS = OFF)", shop.queue());
    shop.broker.batch(&alter).await.unwrap();
    let policy = PoisonPolicy::default().with_retry_delay(Duration::from_secs(5));
    let (policy, sql) = match failing {
        Failing::Error => (policy, "RAISERROR (N'x', 16, 1)"),
        Failing::CountedInAdvance => (policy.with_ledger(), "RAISERROR (N'x', 16, 1)"),
        Failing::Rollback => (policy, "SELECT CAST('x' AS int)"),
    };
    let (sent, mut handles) = (Instant::now() + Duration::from_secs(2), Vec::new());
    for _ in 0..replicas {
        let broker = Broker::connect(&shop.backend().connection_string()).await.unwrap();
        let worker = broker.worker(shop.queue(), move |delivery: Delivery| async move {
            if sent.elapsed() < outage { delivery.execute(sql, &[]).await.map(drop) } else { Ok(()) }
        });
        handles.push(worker.handle());
        workers.spawn(worker.poison(policy).run_forever());
    }
    tokio::time::sleep_until(sent).await;
    shop.begin_with(&["order"]).await;
    until("the message has left the queue", || handles.iter().any(|it| it.stats().messages > 0)).await;
    let (took, letters) = (sent.elapsed(), shop.broker.dead_letters().list(None, 0, 9).await.unwrap());
    println!("{replicas} replicas, {failing:?}: {} dead letters after {took:?}", letters.len());
    (letters.first().map(|letter| letter.attempts), took)
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn three_attempts_five_seconds_apart_outlast_an_outage_of_eight_seconds_with_any_number_of_replicas() {
    for failing in [Failing::Error, Failing::CountedInAdvance, Failing::Rollback] {
        for replicas in [1, 3, 10] {
            let (attempts, _) = fate_with_delay(replicas, failing, Duration::from_secs(8)).await;
            assert_eq!(attempts, None, "{replicas} replicas, {failing:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn replicas_that_try_a_bad_message_early_do_not_keep_it_from_becoming_a_dead_letter() {
    for failing in [Failing::Error, Failing::CountedInAdvance, Failing::Rollback] {
        for replicas in [1, 3, 10] {
            let (attempts, took) = fate_with_delay(replicas, failing, Duration::MAX).await;
            assert!(
                attempts == Some(3) && (10..20).contains(&took.as_secs()),
                "{replicas} replicas, {failing:?}: {attempts:?} attempts in {took:?}"
            );
        }
    }
}
