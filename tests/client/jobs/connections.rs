//! The connections of handlers: how many there are, and what waiting for one costs.

use ssbroker::{Broker, Delivery, HandlerResult, with_state};
use tokio::time::sleep;

use super::{Calls, DONE, JOBS, QUEUE, Shop, seconds, shop, spawn, store, text};
use crate::support::Log;

/// Holds a connection for two seconds, or for ever if its job says so.
async fn hold_connection(delivery: Delivery, calls: Calls) -> HandlerResult {
    calls.note(&delivery);
    delivery.execute("SELECT 1", &[]).await?;
    if text(&delivery).starts_with("hangs") {
        std::future::pending::<()>().await;
    }
    sleep(seconds(2)).await;
    store(delivery).await
}

impl Shop {
    async fn replica_with(&self, keywords: &str) -> Broker {
        Broker::connect(&format!("{};{keywords}", self.server.emulator.connection_string("Shop")))
            .await
            .unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn each_job_gets_a_connection_up_to_100_or_up_to_the_pool_size_that_was_set() {
    for (keywords, at_once, connections) in [("", 32, 32), ("", 120, 100), ("Max Pool Size=10", 32, 10)] {
        let shop = shop().await;
        shop.send_jobs("hangs", at_once).await;
        let handler = with_state(Calls::default(), hold_connection);
        let _worker = spawn(shop.replica_with(keywords).await.worker(QUEUE, handler).jobs(at_once));
        sleep(seconds(5)).await;
        let in_transaction = "sys.dm_exec_sessions WHERE open_transaction_count > 0 AND status = 'sleeping'";
        assert_eq!(shop.count(in_transaction).await, connections, "jobs({at_once}) with {keywords}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_process_whose_jobs_wait_for_a_connection_leaves_new_jobs_to_others_and_warns() {
    let (shop, log) = (shop().await, Log::capture());
    shop.send_jobs("hangs", 3).await;
    let handler = with_state(Calls::default(), hold_connection);
    let _full = spawn(shop.replica_with("Max Pool Size=2").await.worker(QUEUE, handler).jobs(32));
    sleep(seconds(5)).await;
    shop.send_jobs("good", 50).await;
    sleep(seconds(60)).await;
    assert_eq!((shop.count(JOBS).await, shop.count("Orders").await), (3, 50));
    assert_eq!(log.lines_with("raise 'Max Pool Size'").len(), 1);
    let _free = spawn(shop.replica().await.worker(QUEUE, store).jobs(4));
    shop.expect(DONE, 50, seconds(2)).await;
}

#[tokio::test(start_paused = true)]
async fn the_time_limit_counts_a_handlers_own_time_and_not_its_wait_for_a_connection() {
    let (shop, calls) = (shop().await, Calls::default());
    shop.send_jobs("hangs", 1).await;
    shop.send_jobs("good", 19).await;
    let broker = shop.replica_with("Max Pool Size=2").await;
    let worker = broker.worker(QUEUE, with_state(calls.clone(), hold_connection)).handler_timeout(seconds(3));
    let _worker = spawn(worker.jobs(20));
    shop.expect(DONE, 19, seconds(60)).await;
    assert_eq!(calls.all().iter().filter(|(_, body, _)| body.starts_with("good")).count(), 19);
    shop.expect(&format!("{JOBS} WHERE last_reason LIKE N'%longer than 3s%'"), 1, seconds(10)).await;
}

#[tokio::test(start_paused = true)]
async fn a_statement_has_sixty_seconds_whatever_the_command_timeout_is() {
    let shop = shop().await;
    let sender = shop.admin.sender("web", "orders");
    sender.send_all([("DEFAULT", "00:00:55"), ("DEFAULT", "00:01:05")]).await.unwrap();
    let handler = async |delivery: Delivery| {
        delivery.execute(&format!("WAITFOR DELAY '{}'", text(&delivery)), &[]).await?;
        store(delivery).await
    };
    let _worker = spawn(shop.replica_with("Command Timeout=5").await.worker(QUEUE, handler).jobs(2));
    sleep(seconds(61)).await;
    assert_eq!(shop.texts("SELECT body FROM Done").await, ["00:00:55"]);
    assert_eq!(shop.count(&format!("{JOBS} WHERE last_reason LIKE N'%statement_timeout%60s%'")).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_draining_worker_checks_a_waiting_job_about_once_a_second() {
    for idle in [0, 200].map(std::time::Duration::from_millis) {
        let shop = shop().await;
        shop.send_jobs("job", 1).await;
        let handler = async |delivery: Delivery| match delivery.attempt() {
            1 => Err(ssbroker::HandlerError::retry_after(seconds(20), "later")),
            _ => store(delivery).await,
        };
        let broker = shop.replica().await;
        broker.worker(QUEUE, handler).jobs(32).drain_then_exit(idle).run_forever().await.unwrap();
        assert_eq!(shop.count(DONE).await, 1);
        assert!(broker.requests_sent() < 100, "{} requests in 20 s", broker.requests_sent());
    }
}

/// bb8 measures idle time on the system's clock, so this takes over a minute.
#[tokio::test]
#[ignore = "slow"]
async fn the_connections_of_a_burst_close_after_a_minute() {
    const SESSIONS: &str = "sys.dm_exec_sessions WHERE program_name = N'burst'";
    let shop = shop().await;
    shop.send_jobs("good", 30).await;
    let handler = with_state(Calls::default(), hold_connection);
    let _worker = spawn(shop.replica_with("Application Name=burst").await.worker(QUEUE, handler).jobs(30));
    shop.expect(DONE, 30, seconds(60)).await;
    let busy = shop.count(SESSIONS).await;

    let closed = async {
        while shop.count(SESSIONS).await > busy - 30 {
            sleep(seconds(1)).await;
        }
    };
    tokio::time::timeout(seconds(180), closed).await.expect("the connections close");
}
