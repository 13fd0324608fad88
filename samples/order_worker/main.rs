//! A worker that stores and confirms each order in the transaction that received it.
//!
//! An order that fails does not block the others. After three attempts it moves to the dead-letter queue with its
//! reason, and the other orders are confirmed. An order that cannot be parsed is dead-lettered at once, since a retry
//! would not help. The worker exits when the queue is empty, as a handler launched by an activator does.
//!
//! `cargo run --example order_worker [-- CONNECTION_STRING]`

#![expect(clippy::print_stdout, reason = "a sample says what it does")]

#[path = "../common/mod.rs"]
mod common;

use std::error::Error;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use ssbroker::{Body, Broker, Delivery, HandlerResult};

use common::Server;

#[derive(Serialize, Deserialize)]
struct Order {
    number: i32,
    item: String,
}

/// Stores and confirms an order.
async fn take(delivery: Delivery) -> HandlerResult {
    // An order that is not valid JSON is rejected here, without a retry.
    let order: Order = delivery.json()?;
    if order.item == "unicorn" {
        // This failure may be temporary, so the order is retried.
        return Err("there are no unicorns today".into());
    }
    let insert = "INSERT INTO [dbo].[Orders] (number, item) VALUES (@P1, @P2)";
    delivery.execute(insert, &[order.number.into(), order.item.into()]).await?;
    delivery.reply("//orders/confirmed", Body::json(&order.number)?).await
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let server = Server::from_arguments().await?;
    let broker = server.prepare(include_str!("objects.sql")).await?;
    broker.install().await?.into_result()?;
    place_orders(&broker).await?;

    let worker = broker.worker("dbo.OrderQueue", take).readers(2);
    let reason = worker.drain_then_exit(Duration::from_millis(300)).run_forever().await?;
    println!("the worker stopped: {reason:?}");

    for row in
        broker.execute("SELECT number, item FROM [dbo].[Orders] ORDER BY number", &[]).await?.into_rows()
    {
        println!("stored: order {}, {}", row.get::<i32>("number")?, row.get::<String>("item")?);
    }
    let parked = "SELECT attempts, reason FROM [ssbroker].[dead_letters] ORDER BY attempts";
    for row in broker.execute(parked, &[]).await?.into_rows() {
        println!("parked at attempt {}: {}", row.get::<i32>("attempts")?, row.get::<String>("reason")?);
    }
    Ok(())
}

/// The customer places four orders. One is malformed, and one is for an unavailable item.
async fn place_orders(broker: &Broker) -> Result<(), Box<dyn Error>> {
    let order = |number: i32, item: &str| Body::json(&Order { number, item: item.to_owned() });
    let bodies =
        [order(1, "teapot")?, Body::utf8("a teapot, please"), order(2, "unicorn")?, order(3, "cup")?];
    broker.share_dialogs("//orders/shop");
    let shop = broker.sender("//orders/customer", "//orders/shop").contract("//orders/contract");
    for body in &bodies {
        shop.send("//orders/order", body.clone()).await?;
    }
    println!("placed {} orders", bodies.len());
    Ok(())
}
