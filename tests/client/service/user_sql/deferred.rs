//! `execute_deferred`: what it saves, when its statements run, and whose failure they are.

use std::time::Duration;

use ssbroker::client::{PoisonAction, PoisonPolicy, SqlValue};
use ssbroker::{Broker, Delivery, Handler, HandlerResult, Table, Worker};
use tokio::time::{Instant, sleep};

use super::{STORE, Shop};
use crate::support::{Loss, until_number};

const DONE: &str = "SELECT body FROM dbo.Done ORDER BY id";
const ENABLED: &str = "sys.service_queues WHERE name = N'Orders' AND is_receive_enabled = 1";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Mode {
    Ordered,
    Shared,
    Jobs,
}

const MODES: [Mode; 3] = [Mode::Ordered, Mode::Shared, Mode::Jobs];

impl Mode {
    fn worker<H: Handler>(self, broker: &Broker, handler: H) -> Worker<H> {
        let worker = broker
            .worker("dbo.Orders", handler)
            .poison(PoisonPolicy::new(3, PoisonAction::Park).with_retry_delay(Duration::from_millis(10)))
            .statement_timeout(Duration::from_secs(10))
            .drain_then_exit(Duration::from_secs(3));
        match self {
            Self::Ordered => worker,
            Self::Shared => worker.max_messages(100),
            Self::Jobs => worker.jobs(16),
        }
    }
}

/// Stores the number of the message and of its attempt, and then takes the steps of the body, which `|` separates.
async fn obey(delivery: Delivery) -> HandlerResult {
    let body = delivery.message().body.to_text()?;
    let row = format!("{}/{}", delivery.message().sequence_number, delivery.attempt());
    delivery.execute_deferred(STORE, &[row.into()]).await?;
    for step in body.split('|') {
        match step.split_once(':') {
            Some(("later", sql)) => drop(delivery.execute_deferred(sql, &[]).await),
            Some(("now", sql)) => drop(delivery.execute(sql, &[]).await?),
            Some(("careless", sql)) => drop(delivery.execute(sql, &[]).await),
            Some(("reply", text)) => delivery.reply("DEFAULT", text).await?,
            Some(("fail", reason)) => return Err(reason.to_owned().into()),
            _ => {}
        }
    }
    Ok(())
}

async fn shop_with(bodies: &[&str]) -> Shop {
    let shop = Shop::start(&[Table::DeadLetters, Table::WorkItems]).await;
    send(&shop, bodies).await;
    shop
}

async fn send(shop: &Shop, bodies: &[&str]) {
    let dialog = shop.admin.dialog("web", "orders").begin().await.unwrap();
    for body in bodies {
        dialog.send("DEFAULT", *body).await.unwrap();
    }
}

/// Asserts that exactly these messages are stored, each by its first attempt.
async fn assert_stored(shop: &Shop, mode: Mode, numbers: impl Iterator<Item = usize>, case: &str) {
    let mut expected: Vec<_> = numbers.map(|number| format!("{number}/1")).collect();
    let mut stored = shop.texts(DONE).await;
    if mode == Mode::Jobs {
        expected.sort();
        stored.sort();
    }
    assert_eq!(stored, expected, "{mode:?}, {case}");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_deferred_statement_needs_no_request_of_its_own() {
    for (mode, body, most) in [
        (Mode::Ordered, "-", 1_050),
        (Mode::Shared, "-", 50),
        (Mode::Shared, "reply:ok", 70),
        (Mode::Jobs, "-", 1_200),
    ] {
        let shop = shop_with(&[body; 1_000]).await;
        let broker = shop
            .log_in(
                "GRANT RECEIVE ON dbo.Orders TO app; GRANT INSERT ON dbo.Done TO app;
            GRANT SELECT, INSERT, UPDATE, DELETE ON SCHEMA::ssbroker TO app",
            )
            .await;
        mode.worker(&broker, obey).run_forever().await.unwrap();
        assert_stored(&shop, mode, 0..1_000, body).await;
        assert!(broker.requests_sent() <= most, "{mode:?}: {}", broker.requests_sent());
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_failure_costs_only_its_own_message_and_leaves_the_queue_enabled() {
    let failures = [
        ("later:INSERT INTO dbo.Done (body) VALUES (NULL)", "NULL"),
        ("later:SELECT CAST('x' AS int)", "Conversion failed"),
        ("later:RAISERROR(N'sold out', 16, 1); SELECT 0 AS open_transactions", "sold out"),
        ("later:THROW 50901, N'the same number as ours', 1", "same number"),
        ("later:SELECT * FROM dbo.Missing|careless:COMMIT", "dbo.Missing"),
        ("later:SELECT FROM", "syntax"),
        ("later:ROLLBACK; BEGIN TRANSACTION", "transaction"),
        ("later:BEGIN TRANSACTION", "count"),
        ("later:WAITFOR DELAY '01:00:00'", "within 10s"),
        ("later:SET TRANSACTION ISOLATION LEVEL SNAPSHOT", "SNAPSHOT"),
        ("fail:on purpose", "on purpose"),
    ];
    for (bad, reason) in failures {
        // The next message decides whether the statement runs at the commit, before a reply, or in its handler.
        for (mode, next) in MODES
            .map(|mode| (mode, "-"))
            .into_iter()
            .chain([(Mode::Shared, "now:SELECT 1"), (Mode::Shared, "reply:ok")])
        {
            let case = format!("{mode:?}: {bad}, {next}");
            let shop = shop_with(&[next, "-", "-", bad, next, "-"]).await;
            mode.worker(&shop.admin, obey).run_forever().await.expect(&case);
            assert_stored(&shop, mode, [0, 1, 2, 4, 5].into_iter(), &case).await;
            let letters = shop.admin.dead_letters().list(None, 0, 10).await.unwrap();
            assert_eq!(letters.len(), 1, "{case}");
            assert!(letters[0].reason.contains(reason) && letters[0].attempts == 3, "{case}: {letters:?}");
            assert_eq!(shop.count(ENABLED).await, 1, "{case}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_statement_sees_the_earlier_work_and_the_settings_of_its_handler() {
    let steps = "later:EXEC sp_set_session_context N'tenant', 7, @read_only = 1\
        |now:IF SESSION_CONTEXT(N'tenant') IS NULL THROW 50001, N'it has not run', 1\
        |later:SET TRANSACTION ISOLATION LEVEL REPEATABLE READ\
        |later:DECLARE @completed int; SELECT 9 AS ssb_completed; RETURN\
        |later:IF SESSION_CONTEXT(N'tenant') IS NULL OR 3 <> (SELECT transaction_isolation_level
            FROM sys.dm_exec_sessions WHERE session_id = @@SPID) THROW 50001, N'the settings are gone', 1";
    for mode in MODES {
        let shop = shop_with(&[steps; 5]).await;
        mode.worker(&shop.admin, obey).run_forever().await.unwrap();
        assert_stored(&shop, mode, 0..5, "settings").await;
    }
}

#[tokio::test(start_paused = true)]
async fn replies_and_statements_that_send_keep_their_order() {
    let send =
        "later:DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM sys.conversation_endpoints
        WHERE is_initiator = 0); SEND ON CONVERSATION @h ('sql')";
    let steps = format!("{send}|reply:first|{send}|reply:last");
    let shop = shop_with(&[steps.as_str(); 4]).await;
    Mode::Shared.worker(&shop.admin, obey).run_forever().await.unwrap();
    assert_eq!(shop.queued("dbo.Web").await, ["sql", "first", "sql", "last"].repeat(4));
}

#[tokio::test(start_paused = true)]
async fn a_commit_in_a_statement_loses_no_message_and_no_earlier_reply() {
    let shop = shop_with(&["reply:0", "reply:1", "later:IF 1 = 1 COMMIT", "reply:3"]).await;
    Mode::Shared.worker(&shop.admin, obey).run_forever().await.unwrap();
    assert_eq!(shop.queued("dbo.Web").await, ["0", "1"]);
    assert_eq!(shop.texts(DONE).await, ["0/1", "1/1", "2/1"]);
    let letters =
        "SELECT CONCAT(message_sequence_number, '/', attempts) FROM ssbroker.dead_letters ORDER BY id";
    assert_eq!(shop.texts(letters).await, ["2/1", "3/0"]);
}

#[tokio::test(start_paused = true)]
async fn statements_beyond_the_limits_of_one_request_run_in_order() {
    async fn store_much(delivery: Delivery) -> HandlerResult {
        for (number, count) in [900, 900, 900, 2_050, 1].into_iter().enumerate() {
            delivery.execute_deferred(STORE, &vec![SqlValue::from(number.to_string()); count]).await?;
        }
        for number in ["5", "6"] {
            delivery.execute_deferred(STORE, &[number.into(), vec![0u8; 9 << 20].into()]).await?;
        }
        Ok(())
    }
    for mode in [Mode::Shared, Mode::Jobs] {
        let shop = shop_with(&["-"]).await;
        mode.worker(&shop.admin, store_much).run_forever().await.unwrap();
        assert_eq!(shop.texts(DONE).await, ["0", "1", "2", "3", "4", "5", "6"], "{mode:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_request_or_response_stores_each_row_once() {
    for mode in MODES {
        for loss in [Loss::Request, Loss::Answer] {
            let shop = shop_with(&["-", "-", "later:SELECT 'cut here'", "-"]).await;
            let (broker, link) = shop.replica_behind_link().await;
            link.cut_at("cut here", loss);
            let worker = mode.worker(&broker, obey);
            let handle = worker.handle();
            worker.run_forever().await.unwrap();
            let stored = shop.texts("SELECT LEFT(body, 1) FROM dbo.Done ORDER BY body").await;
            assert_eq!(stored, ["0", "1", "2", "3"], "{mode:?}");
            assert!(handle.stats().troubles > 0, "{mode:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn deadlocks_between_replicas_cost_no_message() {
    let update =
        |id| format!("later:UPDATE dbo.Stock SET n += 1 WHERE id = {id}; WAITFOR DELAY '00:00:00.020'");
    for mode in MODES {
        let shop = shop_with(&[]).await;
        shop.run(
            "CREATE TABLE dbo.Stock (id int PRIMARY KEY, n int); INSERT INTO dbo.Stock VALUES (0, 0), (1, 0)",
        )
        .await;
        for first in [0, 1] {
            let steps = format!("{}|{}", update(first), update(1 - first));
            send(&shop, &[steps.as_str(); 4]).await;
        }
        let workers = [mode.worker(&shop.replica().await, obey), mode.worker(&shop.replica().await, obey)];
        let handles = workers.each_ref().map(Worker::handle);
        futures_util::future::try_join_all(workers.map(Worker::run_forever)).await.unwrap();
        assert!(handles.iter().any(|handle| handle.stats().failures > 0), "{mode:?} had no deadlock");
        assert_eq!(shop.count("dbo.Stock WHERE n = 8").await, 2, "{mode:?}");
        assert_eq!(shop.count("ssbroker.dead_letters").await, 0, "{mode:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_cancels_waiting_statements_without_an_attempt_or_a_rollback() {
    for mode in MODES {
        let shop = shop_with(&[]).await;
        for _ in 0..8 {
            send(&shop, &["later:WAITFOR DELAY '01:00:00'"]).await;
        }
        let (broker, link) = shop.replica_behind_link().await;
        let worker = mode.worker(&broker, obey).shutdown_budget(Duration::from_secs(2));
        let worker = if mode == Mode::Jobs { worker } else { worker.readers(8) };
        let begun = Instant::now();
        let all_wait =
            until_number(&shop.admin, "SELECT COUNT(*) FROM dbo.Done WITH (NOLOCK)", |done| done == 8);
        worker.run_until(all_wait).await.unwrap();
        assert!(begun.elapsed() < Duration::from_secs(6), "{mode:?}");
        link.cut();
        sleep(Duration::from_secs(1)).await;
        let left =
            shop.count("dbo.Orders").await + shop.count("ssbroker.work_items WHERE attempts = 0").await;
        assert_eq!((shop.count(ENABLED).await, shop.count("dbo.Done").await, left), (1, 0, 8), "{mode:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn slow_statements_keep_their_batches_small_and_run_once() {
    // Eight of the slower statements would exceed the timeout, so the second batch has to be small already.
    for (delay, count) in [("00:00:00.300", 80), ("00:00:04", 10)] {
        let body = format!("later:WAITFOR DELAY '{delay}'");
        let shop = shop_with(&vec![body.as_str(); count]).await;
        let worker = Mode::Shared.worker(&shop.admin, obey);
        let handle = worker.handle();
        worker.run_forever().await.unwrap();
        assert_eq!((shop.texts(DONE).await.len(), handle.stats().calls), (count, count as u64), "{delay}");
    }
}
