//! The handlers of "Failure handling" do what the page says when their message is retried.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use ssbroker::client::setup::{QueueSettings, Topology};
use ssbroker::testing::{Decision, TestBroker};
use ssbroker::{Delivery, HandlerResult, with_state};

use super::code::failures::idempotent::export;
use super::code::failures::outage::write_or_postpone;

async fn start_shop() -> TestBroker {
    let topology = Topology::new().queue("dbo.orders_queue", QueueSettings::default());
    let topology = topology.service("orders", "dbo.orders_queue", ["DEFAULT"]);
    TestBroker::start(&topology, "").await.unwrap()
}

async fn export_and_fail_once(delivery: Delivery, folder: PathBuf) -> HandlerResult {
    let is_first = delivery.attempt() == 1;
    export(delivery, folder).await?;
    if is_first { Err("the first attempt fails".into()) } else { Ok(()) }
}

async fn write_teapot(_delivery: Delivery, file: PathBuf) -> HandlerResult {
    write_or_postpone(&file, "teapot")
}

#[tokio::test(start_paused = true)]
async fn the_idempotent_handler_writes_one_file_for_each_order() {
    let shop = start_shop().await;
    let folder = tempfile::tempdir().unwrap();
    let orders = shop.sender("orders", "orders").key(1);
    orders.send("DEFAULT", "cup").await.unwrap();
    orders.send("DEFAULT", "cup").await.unwrap();

    let worker = shop.worker("dbo.orders_queue", with_state(folder.path().to_owned(), export_and_fail_once));
    worker.drain_then_exit(Duration::from_secs(1)).run_forever().await.unwrap();

    let files = fs::read_dir(folder.path()).unwrap();
    let items: Vec<String> = files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    assert_eq!(items, ["cup", "cup"]);
}

#[tokio::test(start_paused = true)]
async fn an_order_is_postponed_until_its_folder_is_back() {
    let shop = start_shop().await;
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("warehouse");
    let handler = || with_state(folder.join("order"), write_teapot);

    let handled = shop.handle(handler(), "orders", "DEFAULT", "teapot").await.unwrap();
    assert!(matches!(handled.decision, Decision::RetryAfter(delay, _) if delay.as_secs() == 30));

    fs::create_dir(&folder).unwrap();
    let handled = shop.handle(handler(), "orders", "DEFAULT", "teapot").await.unwrap();
    assert_eq!(handled.decision, Decision::Done);
}
