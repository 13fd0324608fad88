//! Workers beside server errors, blocked statements and procedures that commit.

use std::time::Duration;

use ssbroker::{Delivery, ErrorKind, HandlerResult, Sender, Table, with_state};
use tokio::time::{Instant, sleep};

use super::{STORE, Shop};
use crate::support::{Log, TABLES_WITHOUT_PUMP, until_number};

const DONE: &str = "SELECT COUNT(*) FROM dbo.Done WITH (NOLOCK)";
const BLOCKED: &str = "INSERT INTO dbo.Done (body) VALUES (N'x'); UPDATE dbo.Stock SET pieces = 0";
const ENABLED: &str = "sys.service_queues WHERE name = N'Orders' AND is_receive_enabled = 1";

/// Passes on a message that is a number, and runs any other as SQL.
async fn obey(delivery: Delivery, shipping: Sender) -> HandlerResult {
    let body = delivery.message().body.to_text()?;
    match body.parse::<u32>() {
        Ok(_) => delivery.send_to(&shipping, "DEFAULT", body).await,
        Err(_) => delivery.execute(body, &[]).await.map(drop),
    }
}

fn worker(broker: &ssbroker::Broker) -> ssbroker::Worker<impl ssbroker::Handler + use<>> {
    broker.worker("dbo.Orders", with_state(broker.sender("web", "shipping"), obey))
}

async fn send_in_order(shop: &Shop, bodies: &[&str]) {
    for body in bodies {
        shop.admin.sender("web", "orders").key(1).send("DEFAULT", *body).await.unwrap();
    }
}

async fn lock_stock(shop: &Shop) -> ssbroker::Transaction {
    shop.run("CREATE TABLE dbo.Stock (pieces int); INSERT INTO dbo.Stock VALUES (1)").await;
    let mut migration = shop.admin.begin().await.unwrap();
    migration.execute("UPDATE dbo.Stock SET pieces = 2", &[]).await.unwrap();
    migration
}

#[tokio::test(start_paused = true)]
async fn a_worker_outlasts_an_unknown_server_error_and_logs_the_one_that_ends_it() {
    for are_jobs in [false, true] {
        let log = Log::capture();
        let shop = Shop::start(&TABLES_WITHOUT_PUMP).await;
        let worker = shop.replica().await.worker("dbo.Orders", |delivery: Delivery| async move {
            delivery.execute(STORE, &["order".into()]).await.map(drop)
        });
        let running = tokio::spawn(if are_jobs { worker.jobs(2) } else { worker }.run_forever());
        for (sent, number) in (1..).zip([1101, 8645, 823]) {
            sleep(Duration::from_secs(1)).await;
            shop.run(&format!("EXEC sp_emulator_fault 'error={number},containing=RECEIVE TOP,times=3'"))
                .await;
            send_in_order(&shop, &["order"]).await;
            until_number(&shop.admin, DONE, |done| done == sent).await;
            sleep(Duration::from_secs(5)).await;
        }
        assert!(!running.is_finished());
        assert!(!log.lines_with("server error 1101").is_empty());

        shop.run("EXEC sp_emulator_fault 'error=229,containing=RECEIVE TOP,times=100'").await;
        // An idle consumer of jobs sends no RECEIVE.
        send_in_order(&shop, &["order"]).await;
        assert_eq!(
            crate::support::within(running).await.unwrap().unwrap_err().kind(),
            ErrorKind::PermissionDenied
        );
        assert_eq!(log.lines_with("the worker stops").len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn blocked_handlers_disable_the_queue_neither_at_a_shutdown_nor_when_they_time_out() {
    for timeout in [60, 2] {
        let shop = Shop::start(&[Table::DeadLetters]).await;
        let _migration = lock_stock(&shop).await;
        for _ in 0..8 {
            let dialog = shop.admin.dialog("web", "orders").begin().await.unwrap();
            dialog.send("DEFAULT", BLOCKED).await.unwrap();
        }
        let (broker, link) = shop.replica_behind_link().await;
        let worker = worker(&broker).readers(8).statement_timeout(Duration::from_secs(timeout));
        let begun = Instant::now();
        let all_blocked = until_number(&shop.admin, DONE, |done| done == 8);
        worker.shutdown_budget(Duration::from_secs(3)).run_until(all_blocked).await.unwrap();
        assert!(begun.elapsed() < Duration::from_secs(6));
        assert_eq!(shop.count("dbo.Done WITH (NOLOCK)").await, 0);
        link.cut();
        sleep(Duration::from_secs(1)).await;
        assert_eq!((shop.count(ENABLED).await, shop.count("dbo.Orders").await), (1, 8), "{timeout}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_handlers_before_a_cancelled_statement_are_committed() {
    let shop = Shop::start(&[]).await;
    let _migration = lock_stock(&shop).await;
    send_in_order(&shop, &["1", "2", "3", "4", BLOCKED, "5"]).await;
    let blocked = until_number(&shop.admin, DONE, |done| done == 1);
    worker(&shop.admin).shutdown_budget(Duration::from_secs(1)).run_until(blocked).await.unwrap();
    assert_eq!(shop.queued("dbo.Shipping").await, ["1", "2", "3", "4"]);
    assert_eq!((shop.count("dbo.Orders").await, shop.count("dbo.Done").await), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn a_handler_that_commits_becomes_a_dead_letter_and_its_neighbours_are_handled() {
    let shop = Shop::start(&[Table::DeadLetters]).await;
    send_in_order(&shop, &["1", "2", "3", "4", "COMMIT", "5"]).await;
    worker(&shop.admin).drain_then_exit(Duration::from_secs(1)).run_forever().await.unwrap();
    let mut shipped = shop.queued("dbo.Shipping").await;
    shipped.sort();
    assert_eq!(shipped, ["1", "2", "3", "4", "5"]);
    let letters = shop.admin.dead_letters().list(None, 0, 10).await.unwrap();
    assert_eq!(letters.len(), 1);
    assert!(letters[0].reason.contains("has committed"), "{letters:?}");
}

#[tokio::test(start_paused = true)]
async fn without_dead_letters_a_handler_that_commits_stops_its_worker() {
    let shop = Shop::start(&[]).await;
    send_in_order(&shop, &["COMMIT", "1"]).await;
    let error = worker(&shop.admin).drain_then_exit(Duration::from_secs(1)).run_forever().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Handler);
    assert_eq!(error.body().unwrap().to_text().unwrap(), "COMMIT");
    assert_eq!(shop.queued("dbo.Orders").await, ["1"]);
}
