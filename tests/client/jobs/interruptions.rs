//! Running jobs and long work survive trouble that is not theirs, and an attempt that is cut off leaves a record.

use std::time::Duration;

use ssbroker::client::{DeliveryRef, ErrorKind, LongHandler, StopReason, WorkItem, WorkerHandle};
use ssbroker::{Broker, Delivery, HandlerError, HandlerResult, with_state};
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;
use tracing_subscriber::layer::SubscriberExt as _;

use super::{Calls, DEAD, DONE, HOUR, JOBS, QUEUE, STORE, Shop, drain, seconds, shop, spawn, store, text};
use crate::support::Loss;

type Running = AbortOnDropHandle<ssbroker::Result<StopReason>>;

/// Works for 100 s if its message says `long`, and then stores it.
#[derive(Clone)]
struct Work(Calls);

impl Work {
    async fn on(&self, body: String, attempt: u32) -> String {
        self.0.0.lock().unwrap().push((Instant::now(), body.clone(), attempt));
        sleep(seconds(if body.starts_with("long") { 100 } else { 0 })).await;
        body
    }
}

impl LongHandler for Work {
    type Output = String;

    async fn work(&self, item: &WorkItem) -> Result<String, HandlerError> {
        Ok(self.on(item.message().body.to_text()?, item.attempt()).await)
    }

    async fn complete(&self, body: String, delivery: &mut DeliveryRef<'_>) -> Result<(), HandlerError> {
        Ok(delivery.execute(STORE, &[body.into()]).await.map(drop)?)
    }
}

/// Starts a worker with jobs, or a long worker with the same lease.
fn start(broker: &Broker, are_jobs: bool, calls: &Calls) -> (WorkerHandle, Running) {
    if are_jobs {
        let handler = with_state(Work(calls.clone()), async |delivery: Delivery, work: Work| {
            work.on(text(&delivery), delivery.attempt()).await;
            store(delivery).await
        });
        let worker = broker.worker(QUEUE, handler).jobs(8);
        return (worker.handle(), spawn(worker));
    }
    let worker = broker.long_worker(QUEUE, Work(calls.clone())).lease(seconds(30)).tasks(8);
    (worker.handle(), AbortOnDropHandle::new(tokio::spawn(worker.run(std::future::pending()))))
}

impl Shop {
    /// Sends each message on a dialog of its own, so that a long worker handles them side by side.
    async fn send_apart(&self, name: &str, count: usize) {
        for number in 0..count {
            self.run(&format!(
                "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF; \
                 SEND ON CONVERSATION @h (N'{name} {number}');"
            ))
            .await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn connections_that_go_silent_cost_no_running_job() {
    for (are_jobs, after) in [(true, 1), (true, 9), (true, 11), (false, 3), (false, 11)] {
        let (shop, calls) = (shop().await, Calls::default());
        let (broker, link) = shop.replica_behind_link().await;
        shop.send_apart("long", 3).await;
        let _worker = start(&broker, are_jobs, &calls);
        sleep(seconds(after)).await;
        link.abandon();
        // The abandoned RECEIVE of a long worker would keep a new message until the server closes its connection.
        if are_jobs {
            shop.send_apart("short", 1).await;
            shop.expect(DONE, 1, seconds(20)).await;
        }
        let count = 3 + usize::from(are_jobs);
        sleep(seconds(90)).await;
        shop.expect(DONE, count as i32, seconds(100)).await;
        assert_eq!(calls.attempts(), vec![1; count], "jobs: {are_jobs}, silent after {after} s");
    }
}

#[tokio::test(start_paused = true)]
async fn a_take_that_is_blocked_costs_no_running_job_and_delays_no_result() {
    let (shop, calls) = (shop().await, Calls::default());
    // The emulator takes no schema lock on a queue, so a trigger waits instead. Its timeout rolls the whole take back.
    shop.run("ALTER QUEUE Orders WITH POISON_MESSAGE_HANDLING (STATUS = OFF)").await;
    shop.run("CREATE TABLE dbo.Gate (n int); INSERT INTO dbo.Gate VALUES (0)").await;
    shop.run(
        "CREATE TRIGGER ssbroker.wait_at_gate ON ssbroker.work_items AFTER INSERT AS \
         IF EXISTS (SELECT 1 FROM inserted) IF EXISTS (SELECT 1 FROM dbo.Gate WHERE n < 0) RETURN",
    )
    .await;
    shop.send_jobs("long", 3).await;
    let handler = with_state(Work(calls.clone()), async |delivery: Delivery, work: Work| {
        work.on(text(&delivery), delivery.attempt()).await;
        Ok(())
    });
    let _worker = spawn(shop.replica().await.worker(QUEUE, handler).jobs(8));
    calls.until(3).await;
    let mut migration = shop.admin.begin().await.unwrap();
    migration.execute("UPDATE dbo.Gate SET n = 1", &[]).await.unwrap();
    shop.send_jobs("short", 1).await;
    sleep(seconds(100)).await;
    shop.expect(&format!("{JOBS} WHERE id <= 3"), 0, seconds(5)).await;
    assert_eq!(calls.attempts(), [1; 3]);
    migration.commit().await.unwrap();
    calls.until(4).await;
}

#[tokio::test(start_paused = true)]
async fn a_row_that_is_locked_at_two_renewals_keeps_its_lease() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("long", 1).await;
    let _worker = start(&shop.replica().await, true, &calls);
    for pause in [9, 8] {
        sleep(seconds(pause)).await;
        let mut other = shop.admin.begin().await.unwrap();
        other.execute("UPDATE ssbroker.work_items SET priority = priority", &[]).await.unwrap();
        sleep(seconds(2)).await;
        other.commit().await.unwrap();
    }
    shop.expect(DONE, 1, HOUR).await;
    assert_eq!(calls.attempts(), [1]);
}

#[tokio::test(start_paused = true)]
async fn a_response_has_a_megabyte_of_bodies_or_a_single_body() {
    const KB: usize = 1 << 10;
    let (shop, sizes) =
        (shop().await, [400, 400, 400, 0, 1_500, 1, 400, 400, 400, 400].map(|size| size * KB));
    let sender = shop.admin.sender("web", "orders").key("one");
    sender.send_all(sizes.map(|size| ("DEFAULT", vec![7_u8; size]))).await.unwrap();
    let (broker, link) = shop.replica_behind_link().await;
    link.record();
    let handler = async |delivery: Delivery| {
        let seen = format!("{} {}", delivery.message().body.len(), delivery.attempt());
        delivery.execute(STORE, &[seen.into()]).await.map(drop)
    };
    drain(broker.worker(QUEUE, handler).jobs(16)).await;
    let mut expected = sizes.map(|size| format!("{size} 1"));
    let mut seen = shop.texts("SELECT body FROM Done").await;
    expected.sort();
    seen.sort();
    assert_eq!(seen, expected);
    let (mut open, mut responses) = (std::collections::BTreeMap::new(), Vec::new());
    for transfer in link.take_recording() {
        match transfer.is_request {
            true => responses.extend(open.remove(&transfer.connection)),
            false => *open.entry(transfer.connection).or_insert(0) += transfer.length,
        }
    }
    responses.extend(open.into_values());
    responses.retain(|bytes| *bytes > 1_050 * KB);
    assert!(matches!(responses[..], [only] if only < 1_550 * KB), "{responses:?}");
}

#[tokio::test(start_paused = true)]
async fn a_kill_soon_after_the_signal_to_stop_counts_nothing() {
    for are_jobs in [true, false] {
        let (shop, calls) = (shop().await, Calls::default());
        shop.send_apart("long", 4).await;
        for deployment in 1..=6 {
            let (broker, link) = shop.replica_behind_link().await;
            let (handle, _worker) = start(&broker, are_jobs, &calls);
            calls.until(4 * deployment).await;
            handle.stop();
            sleep(seconds(3)).await;
            link.cut();
        }
        let _worker = start(&shop.replica().await, are_jobs, &calls);
        calls.until(28).await;
        assert_eq!(shop.count(&format!("{JOBS} WHERE lost_leases <> 0 OR last_reason IS NOT NULL")).await, 0);
        shop.expect(DONE, 4, seconds(101)).await;
        assert_eq!((calls.attempts(), shop.count(DEAD).await), (vec![1; 28], 0), "jobs: {are_jobs}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_lease_that_runs_out_is_recorded_whoever_notices_it() {
    for is_taken_over in [false, true] {
        let (shop, calls) = (shop().await, Calls::default());
        let (broker, link) = shop.replica_behind_link().await;
        shop.send_jobs("long", 1).await;
        let _first = start(&broker, true, &calls);
        calls.until(1).await;
        link.cut();
        let _second = if is_taken_over { Some(start(&shop.replica().await, true, &calls)) } else { None };
        sleep(seconds(35)).await;
        link.restore();
        calls.until(2).await;
        let recorded = format!(
            "{JOBS} WHERE lost_leases = 1 AND attempts = 0 AND last_reason LIKE N'its lease ran out%'"
        );
        assert_eq!((shop.count(&recorded).await, calls.attempts()), (1, vec![1, 2]));
    }
}

#[tokio::test(start_paused = true)]
async fn a_handler_that_blocks_the_runtime_becomes_a_dead_letter_that_names_spawn_blocking() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("job", 1).await;
    let handler = with_state(calls.clone(), async |delivery: Delivery, calls: Calls| -> HandlerResult {
        calls.note(&delivery);
        // No task runs while the clock jumps, as if this handler had blocked the only thread.
        tokio::time::advance(seconds(33)).await;
        sleep(seconds(1)).await;
        store(delivery).await
    });
    drain(shop.replica().await.worker(QUEUE, handler).jobs(2)).await;
    let letters = shop.letters().await;
    assert!(letters.len() == 1 && letters[0].2.contains("spawn_blocking"), "{letters:?}");
    assert_eq!(calls.attempts(), [1, 2, 3, 4, 5]);
}

#[tokio::test(start_paused = true)]
async fn a_commit_whose_connection_always_breaks_counts_and_waits_as_a_failure_does() {
    let (shop, calls) = (shop().await, Calls::default());
    let (broker, link) = shop.replica_behind_link().await;
    shop.send_jobs("job", 1).await;
    let handler = with_state(
        (calls.clone(), link),
        async |delivery: Delivery, state: (Calls, crate::support::Link)| {
            state.0.note(&delivery);
            state.1.cut_at("is_committed", Loss::Request);
            store(delivery).await
        },
    );
    let _worker = spawn(broker.worker(QUEUE, handler).jobs(2));
    sleep(seconds(10)).await;
    let runs = calls.all().len();
    assert!((3..=4).contains(&runs), "{runs} runs");
    shop.expect(&format!("{JOBS} WHERE attempts >= {runs} AND last_reason IS NOT NULL"), 1, seconds(1)).await;
}

/// Makes the task that takes jobs panic.
struct PanicsAtTakes;

impl<S: tracing::Subscriber> tracing_subscriber::Layer<S> for PanicsAtTakes {
    fn on_new_span(
        &self,
        span: &tracing::span::Attributes<'_>,
        _: &tracing::span::Id,
        _: tracing_subscriber::layer::Context<'_, S>,
    ) {
        assert_ne!(span.metadata().name(), "ssbroker.receive", "on purpose");
    }
}

#[tokio::test(start_paused = true)]
async fn a_panic_of_the_dispatcher_ends_the_worker_with_an_error() {
    let shop = shop().await;
    let _subscriber = tracing::subscriber::set_default(tracing_subscriber::registry().with(PanicsAtTakes));
    let running = shop.admin.worker(QUEUE, store).jobs(4).run_forever();
    let error = tokio::time::timeout(Duration::from_secs(60), running).await.unwrap().unwrap_err();
    assert!(error.kind() == ErrorKind::Closed && error.to_string().contains("panicked"), "{error}");
}
