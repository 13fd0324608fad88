//! A handler's failing SQL does not disable a queue that has poison message handling.

use std::time::Duration;

use ssbroker::Delivery;
use tokio::time::{Instant, sleep};

use super::{DEAD_LETTERS, shop, store};

const FAULT: Duration = Duration::from_secs(8);
const THROW: &str = "SET XACT_ABORT ON; THROW 50001, N'stocktaking is running', 1;";
const LOCK_TIMEOUT: &str = "SET XACT_ABORT ON; SET LOCK_TIMEOUT 10; UPDATE dbo.Locked SET n = 2;";

async fn goes_on_after(sql: &'static str, readers: usize, defers: bool) {
    let shop = shop(DEAD_LETTERS).await;
    shop.broker.batch("CREATE TABLE dbo.Locked (n int)").await.unwrap();
    let mut migration = shop.broker.begin().await.unwrap();
    migration.execute("INSERT INTO dbo.Locked VALUES (1)", &[]).await.unwrap();
    for _ in 0..16 {
        shop.backlog(5).await;
    }

    let start = Instant::now();
    let worker = shop.broker.worker(shop.queue(), move |delivery: Delivery| async move {
        // The first message of each conversation succeeds, so that commits and rollbacks cross.
        if start.elapsed() >= FAULT || delivery.message().sequence_number == 0 {
            store(&delivery).await
        } else if defers {
            delivery.execute_deferred(sql, &[]).await
        } else {
            delivery.execute(sql, &[]).await.map(drop)
        }
    });
    let worker = if defers { worker.max_messages(100) } else { worker };
    worker
        .readers(readers)
        .drain_then_exit(Duration::from_secs(1))
        .run_until(sleep(4 * FAULT))
        .await
        .unwrap();

    let case = format!("{readers} readers, deferred: {defers}, {sql}");
    assert!(shop.is_on().await, "{case}");
    let dead = shop.rows("dead_letters").await as usize;
    assert!(dead > 0 && dead + shop.stored().await.len() == 80, "{dead} dead letters, {case}");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn up_to_four_readers_go_on_after_a_procedure_has_failed_for_a_while() {
    for readers in [1, 4] {
        goes_on_after(THROW, readers, false).await;
        goes_on_after(THROW, readers, true).await;
    }
}

#[tokio::test(start_paused = true)]
async fn lock_timeouts_of_different_messages_do_not_add_up_to_five_rollbacks() {
    for readers in [1, 4] {
        goes_on_after(LOCK_TIMEOUT, readers, false).await;
    }
}
