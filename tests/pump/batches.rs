//! Delayed messages move as a set, and the lanes of a route share a transaction.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::stage::{Stage, send};
use crate::support::{Embedded, InDatabase};

const KEYS: usize = 8;

/// Sends the numbers below `count` in one transaction. The key is the number modulo [`KEYS`].
fn send_numbers(count: usize, to: &str, more: &str) -> String {
    format!(
        "DECLARE @n int = 0, @key int, @to nvarchar(50); BEGIN TRANSACTION;
         WHILE @n < {count}
         BEGIN
             SELECT @key = @n % {KEYS}, @to = {to};
             EXEC ssbroker.send N'web', @to, @n, @key = @key{more};
             SET @n += 1;
         END; COMMIT;"
    )
}

/// Returns the keys, after checking that each has got its numbers once and in order.
fn keys_in_order(texts: &[String]) -> Vec<usize> {
    let mut of_keys = BTreeMap::<usize, Vec<usize>>::new();
    for number in texts.iter().map(|text| text.parse::<usize>().unwrap()) {
        of_keys.entry(number % KEYS).or_default().push(number);
    }
    for (key, numbers) in &of_keys {
        assert_eq!(*numbers, Vec::from_iter((*key..).step_by(KEYS).take(numbers.len())));
    }
    of_keys.into_keys().collect()
}

#[tokio::test(start_paused = true)]
async fn a_backlog_of_delayed_messages_costs_few_statements_and_one_commit_for_each_route() {
    const MESSAGES: usize = 200;
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let stage = Stage::on(server.clone()).await;
    let work = || server.embedded.emulator.work_counters("internal activation");
    stage.sql("CREATE SERVICE orders2 ON QUEUE dbo.Inbox ([DEFAULT]);").await;
    stage.record("dbo.Inbox").await;
    let to = "IIF(@n % 2 = 0, N'orders', N'orders2')";
    stage.sql(&send_numbers(MESSAGES, to, ", @after_seconds = 3")).await;
    sleep(Duration::from_secs(2)).await;

    let before = work();
    let texts = stage.receive("dbo.Inbox", MESSAGES).await;
    let (statements, commits) = (work().statements - before.statements, work().commits - before.commits);
    assert_eq!((texts.len(), keys_in_order(&texts).len()), (MESSAGES, KEYS));
    assert!(statements < 3 * MESSAGES as u64 && commits <= 8, "{statements} statements, {commits} commits");
}

#[tokio::test(start_paused = true)]
async fn a_delayed_message_keeps_the_lane_of_its_key_and_waits_100_ms_at_most() {
    let stage = Stage::start().await;
    stage.sql(&send("now", ", @key = N'Ключ '")).await;
    for text in ["first", "second"] {
        stage.sql(&send(text, ", @key = N'Ключ ', @after_seconds = 2")).await;
        sleep(Duration::from_millis(10)).await;
    }

    let start = Instant::now();
    assert_eq!(stage.receive("dbo.Inbox", 3).await, ["now", "first", "second"]);
    assert!(start.elapsed() < Duration::from_millis(2_110), "{:?}", start.elapsed());
    assert_eq!(stage.count("ssbroker_internal.dialogs WHERE to_service_name = N'orders'").await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_locked_lane_stops_no_other_lane_of_its_route() {
    let stage = Stage::start().await;
    stage.sql(&send_numbers(KEYS, "N'orders'", "")).await;
    let mut texts = stage.receive("dbo.Inbox", KEYS).await;
    // The last lane fails after the others have sent their messages.
    let reader = stage
        .hold(
            "DECLARE @h uniqueidentifier = (SELECT TOP (1) conversation_handle FROM ssbroker_internal.dialogs
                 WHERE to_service_name = N'orders' ORDER BY lane DESC);
             RECEIVE status FROM dbo.Replies WHERE conversation_handle = @h",
        )
        .await;

    stage
        .sql(&send_numbers(4 * KEYS, "N'orders'", "").replace("@n int = 0", &format!("@n int = {KEYS}")))
        .await;
    stage.has(1, "ssbroker_internal.held_lanes").await;
    sleep(Duration::from_secs(1)).await;
    let held = stage.count("ssbroker_internal.outgoing WITH (NOLOCK)").await;
    assert_eq!(
        stage.count("(SELECT DISTINCT lane FROM ssbroker_internal.outgoing WITH (NOLOCK)) AS l").await,
        1
    );
    assert_eq!(stage.count("dbo.Inbox").await + held, 3 * KEYS);

    reader.finish(&stage, true).await;
    texts.extend(stage.receive("dbo.Inbox", 3 * KEYS).await);
    assert_eq!((texts.len(), keys_in_order(&texts).len()), (4 * KEYS, KEYS));
}

#[tokio::test(start_paused = true)]
async fn a_message_that_can_never_be_sent_stops_no_other_and_becomes_unsent_once() {
    let stage = Stage::start().await;
    let invalid = "INSERT INTO ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name, order_key)
        SELECT '20000101', N'web', N'orders', IIF(n = 20, N'unknown', N'DEFAULT'), n % 8
        FROM (SELECT ROW_NUMBER() OVER (ORDER BY object_id) AS n FROM sys.objects) AS numbers WHERE n <= 41;";
    stage.sql(invalid).await;

    assert_eq!(stage.receive("dbo.Inbox", 40).await.len(), 40);
    stage.pass_minutes(0).await;
    for (rows, count) in [("ssbroker.unsent", 1), ("dbo.Inbox", 0), ("ssbroker_internal.outgoing", 0)] {
        assert_eq!(stage.count(rows).await, count, "{rows}");
    }
}
