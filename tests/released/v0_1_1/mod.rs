//! After `setup upgrade`, every message in a database of commit 002fba74 arrives once and in order.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;
use ssbroker::client::workers::{LongHandler, WorkItem};
use ssbroker::client::{DeliveryRef, HandlerResult, QueueName};
use tokio::sync::mpsc;

use super::common::database::{UPGRADE, restore};
use super::releases::v0_1_1::RELEASE;
use crate::pump::stage::Stage;
use crate::support::run_script;

const ROWS: i64 = 20;
const SEARCH: &str = "ssbroker_watch.Orders_search";
/// Stores the subscriber's unread events as the long worker of that commit did.
const STORE_WORK_ITEMS: &str = include_str!("written/store-work-items.sql");

/// Its trigger watch also has a queue of its own, and a filter.
async fn released() -> Stage {
    restore(RELEASE.scripts()).await
}

/// Sets `n` in all rows of both tables, and sends it with a key. Only the first half of the orders meets the filter.
async fn write(stage: &Stage, n: i64) {
    for (table, rows) in [("Orders", 2 * ROWS), ("Prices", ROWS)] {
        let insert = format!("INSERT INTO dbo.{table} SELECT value, 0 FROM GENERATE_SERIES(1, {rows});");
        stage.sql(&if n == 0 { insert } else { format!("UPDATE dbo.{table} SET n = {n};") }).await;
    }
    // `--changed` leaves this update out.
    stage.sql("UPDATE dbo.Orders SET n = n;").await;
    stage.sql(&format!("EXEC ssbroker.send N'//Web', N'//Invoices', N'{n}', @key = N'k';")).await;
    stage.has(0, "ssbroker_internal.watches WITH (NOLOCK) WHERE tracked_version <> CHANGE_TRACKING_CURRENT_VERSION()").await;
}

/// Each row must have had the values from 0 to `last`, once and in this order.
fn assert_in_order(queue: &str, events: &[String], last: i64) {
    let mut values = BTreeMap::<i64, Vec<i64>>::new();
    for text in events {
        let row = serde_json::from_str::<Value>(text).unwrap()["after"].take();
        values.entry(row["id"].as_i64().unwrap()).or_default().push(row["n"].as_i64().unwrap());
    }
    assert_eq!(values, (1..=ROWS).map(|id| (id, Vec::from_iter(0..=last))).collect(), "{queue}");
}

struct Collect(mpsc::UnboundedSender<String>);

impl LongHandler for Collect {
    type Output = ();

    async fn work(&self, item: &WorkItem) -> HandlerResult {
        self.0.send(item.message().body.to_text()?).unwrap();
        Ok(())
    }

    async fn complete(&self, (): (), _: &mut DeliveryRef<'_>) -> HandlerResult {
        Ok(())
    }
}

/// Runs a long worker on the subscriber's queue until that is empty.
async fn work_items(stage: &Stage) -> Vec<String> {
    let (sender, mut handled) = mpsc::unbounded_channel();
    let worker = stage.broker.long_worker(QueueName::new(SEARCH).unwrap(), Collect(sender));
    worker.drain_then_exit(Duration::from_secs(60)).run(std::future::pending()).await.unwrap();
    std::iter::from_fn(|| handled.try_recv().ok()).collect()
}

async fn assert_all_arrive(stage: &Stage, last: i64) {
    for queue in ["ssbroker_watch.Orders", "ssbroker_watch.Prices"] {
        assert_in_order(queue, &stage.receive(queue, (ROWS * (last + 1)) as usize).await, last);
    }
    assert_in_order(SEARCH, &work_items(stage).await, last);
    let expected: Vec<String> = (0..=last).map(|n| n.to_string()).collect();
    assert_eq!(stage.receive("dbo.Invoices", expected.len()).await, expected);
    for rest in ["ssbroker_internal.outgoing", "ssbroker.unsent", "ssbroker_watch.Orders", "dbo.Invoices"] {
        assert_eq!(stage.count(rest).await, 0, "{rest}");
    }
    assert_eq!(stage.finding("objects-outdated").await, None);
    assert_eq!(stage.finding("watch-stale").await, None);
}

async fn set_queues(stage: &Stage, status: &str) {
    let queues = ["ssbroker_watch.Orders", SEARCH, "ssbroker_watch.Prices", "dbo.Invoices"];
    stage.sql(&queues.map(|queue| format!("ALTER QUEUE {queue} WITH STATUS = {status};")).concat()).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn unread_and_held_messages_and_work_items_arrive_once_and_in_order() {
    let stage = released().await;
    write(&stage, 0).await;
    stage.has(ROWS as usize, SEARCH).await;
    stage.sql(STORE_WORK_ITEMS).await;
    assert_eq!(stage.count("ssbroker.work_items").await, ROWS as usize);
    write(&stage, 1).await;
    stage.has(0, "ssbroker_internal.outgoing").await;
    set_queues(&stage, "OFF").await;
    write(&stage, 2).await;
    stage.has(3 * ROWS as usize + 1, "ssbroker_internal.outgoing WHERE hold_id > 0").await;
    let definition = stage.succeed(&["watch", "show", "Orders", "--json"]).await;
    assert!(stage.finding("objects-outdated").await.is_some());
    assert!(stage.error_log().await[0].contains("Null value is eliminated"));

    let upgraded = stage.succeed(&UPGRADE).await;
    assert!(upgraded.contains("watch Orders") && upgraded.contains("watch Prices"), "{upgraded}");
    assert_eq!(stage.succeed(&["watch", "show", "Orders", "--json"]).await, definition);
    let logged = stage.error_log().await.len();
    write(&stage, 3).await;
    set_queues(&stage, "ON").await;
    write(&stage, 4).await;
    assert_all_arrive(&stage, 4).await;
    assert_eq!(stage.error_log().await.len(), logged);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn writers_keep_running_during_an_upgrade() {
    let stage = released().await;
    write(&stage, 0).await;
    let (is_done, mut last) = (std::cell::Cell::new(false), 0);
    let writer = async {
        while !is_done.get() {
            last += 1;
            write(&stage, last).await;
        }
    };
    tokio::join!(writer, async { is_done.set(stage.succeed(&UPGRADE).await.contains("watch Prices")) });
    assert_all_arrive(&stage, last).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "reads the git history"]
async fn a_backfill_that_waits_at_its_fence_ends_after_an_upgrade() {
    let stage = released().await;
    write(&stage, 0).await;
    stage.sql("EXEC ssbroker_internal.start_backfill N'Orders', 1; EXEC ssbroker.wake_pump;").await;
    // Each queue has a fence on either side of the `t`, and one before the last row.
    stage.has(6, "ssbroker_internal.outgoing WHERE hold_id = -1").await;
    stage.succeed(&UPGRADE).await;
    for queue in ["ssbroker_watch.Orders", SEARCH] {
        let events = stage.receive(queue, 2 * ROWS as usize + 1).await;
        let operations: String = events.iter().map(|text| &text[7..8]).collect();
        assert_eq!(operations, ["c", "r"].map(|it| it.repeat(ROWS as usize)).join("t"), "{queue}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_scripts_of_that_commit_work_on_todays_objects_and_are_upgraded_again() {
    let stage = released().await;
    stage.succeed(&UPGRADE).await;
    write(&stage, 0).await;
    run_script(&stage.broker, &RELEASE.tables()).await;
    write(&stage, 1).await;
    assert!(stage.succeed(&UPGRADE).await.contains("the pump"));
    write(&stage, 2).await;
    assert_all_arrive(&stage, 2).await;
}
