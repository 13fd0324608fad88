//! "Workers": its service, and a worker for each option.

use std::time::Duration;

use ssbroker::{Body, Handler, StopReason, Worker};
use uuid::Uuid;

use crate::manual::guide::blocks::Blocks;
use crate::manual::guide::code::sending::identified;
use crate::manual::guide::code::workers::service::ship;
use crate::manual::guide::code::workers::{
    attempts, deferred, duplicates, health, json, long_work, replies, time_limits, types,
};
use crate::manual::guide::desk::Desk;
use crate::support::signals::Signal;
use crate::support::{until, until_number, within};

const COPIES: &str = include_str!("../code/workers.rs");

pub(super) async fn follow(desk: &Desk, waiting: &[String]) {
    let mut page = Blocks::of("docs/library/workers.md");

    page.next_is_module(COPIES, "service");
    desk.build("service", "workers::service");
    let service = desk.open_terminal(&page.next("sh"));
    desk.take_shipments(waiting).await;
    let printed = service.expect("shipping").await;
    assert!(!printed.contains("WARN"), "{printed}");
    service.interrupt();

    handlers(desk, &mut page).await;
    options(desk, &mut page).await;
    long_running_work(desk, &mut page).await;
    production(desk, &mut page).await;
    page.finish();
}

async fn handlers(desk: &Desk, page: &mut Blocks) {
    let broker = &desk.broker;

    page.next_is_module(COPIES, "json");
    order(desk, r#"{"item": "cup", "quantity": 2}"#).await;
    run_during(json::with_typed_orders(broker, 10), desk.take_shipments(&["2 x cup"])).await;

    page.next_is_module(COPIES, "replies");
    let reply = run_during(replies::confirming(broker), replies::ask_for_teapot(broker)).await;
    assert_eq!(reply.unwrap(), "the teapot is yours");

    desk.run_sql(&page.next("sql"));
    if desk.is_restricted {
        desk.run_sql("GRANT REFERENCES ON CONTRACT::[//orders/contract] TO shop;\n");
    }
    page.next_is_module(COPIES, "types");
    types::order_and_cancel(broker).await.unwrap();
    let orders = broker.sender("//orders/client", "//orders/service").contract("//orders/contract");
    orders.key("customer 7").send("DEFAULT", "plate").await.unwrap();
    run_during(types::with_cancellations(broker, ship).unwrap(), desk.take_shipments(&["plate"])).await;
}

async fn options(desk: &Desk, page: &mut Blocks) {
    let broker = &desk.broker;

    ships_an_order(desk, broker.worker("dbo.orders_queue", ship).readers(4)).await;
    ships_an_order(desk, broker.worker("dbo.orders_queue", ship).jobs(16)).await;

    page.next_is_module(COPIES, "time_limits");
    ships_an_order(desk, time_limits::with_time_limits(broker, ship)).await;

    page.next_is_module(COPIES, "attempts");
    ships_an_order(desk, attempts::with_patience(broker, ship)).await;

    page.next_is_module(COPIES, "duplicates");
    let orders = broker.sender("//orders/client", "//orders/service").key(1);
    let id = Uuid::new_v4();
    identified::order_with_id(&orders, id, "jug").await.unwrap();
    identified::order_with_id(&orders, id, "jug").await.unwrap();
    orders.send("DEFAULT", "bowl").await.unwrap();
    run_during(duplicates::without_duplicates(broker, ship), desk.take_shipments(&["jug", "bowl"])).await;

    page.next_is_module(COPIES, "deferred");
    ships_an_order(desk, deferred::in_batches(broker)).await;

    order(desk, "spoon").await;
    let until_empty = broker.worker("dbo.orders_queue", ship).drain_then_exit(Duration::from_secs(1));
    assert_eq!(within(until_empty.run_forever()).await.unwrap(), StopReason::Idle);
    desk.take_shipments(&["spoon"]).await;
}

async fn long_running_work(desk: &Desk, page: &mut Blocks) {
    page.next_is_module(COPIES, "long_work");
    order(desk, "ring").await;
    long_work::engraving(&desk.broker).run(desk.take_shipments(&["engraved ring"])).await.unwrap();
}

async fn production(desk: &Desk, page: &mut Blocks) {
    page.next_is_module(COPIES, "stopping");
    desk.build("stopping", "workers::stopping");
    order(desk, "fork").await;
    let service = desk.open_terminal("target/debug/stopping");
    desk.take_shipments(&["fork"]).await;
    service.stop(Signal::SIGTERM);

    page.next_is_module(COPIES, "health");
    let worker = desk.broker.worker("dbo.orders_queue", ship);
    let handle = worker.handle();
    assert_eq!(health::readiness_status(&handle), 503);
    run_during(worker, async {
        until("the worker is ready", || health::readiness_status(&handle) == 200).await;
        assert!(!health::needs_attention(&handle));
        handle.pause();
        assert!(health::needs_attention(&handle));
    })
    .await;

    until_number(&desk.broker, "SELECT COUNT(*) FROM ssbroker.dead_letters", |count| count == 1).await;
}

/// Runs a worker until `work` is done, and stops it gracefully.
pub(super) async fn run_during<T>(worker: Worker<impl Handler>, work: impl Future<Output = T>) -> T {
    let mut result = None;
    worker.run_until(async { result = Some(work.await) }).await.unwrap();
    result.expect("the worker has stopped by itself")
}

async fn ships_an_order(desk: &Desk, worker: Worker<impl Handler>) {
    order(desk, "teapot").await;
    run_during(worker, desk.take_shipments(&["teapot"])).await;
}

async fn order(desk: &Desk, body: impl Into<Body>) {
    desk.broker.sender("//orders/client", "//orders/service").send("DEFAULT", body).await.unwrap();
}
