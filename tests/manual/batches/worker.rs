//! A worker with deferred statements, which the manual recommends for a table that can reject rows.

use ssbroker::{Broker, Delivery, HandlerResult, Result, StopReason, with_json};

#[derive(serde::Deserialize)]
struct Order {
    number: i32,
    item: String,
}

async fn store_order(delivery: Delivery, order: Order) -> HandlerResult {
    let insert = "INSERT INTO dbo.Orders (number, item) VALUES (@P1, @P2)";
    delivery.execute_deferred(insert, &[order.number.into(), order.item.into()]).await
}

pub(super) async fn store_orders(broker: &Broker) -> Result<StopReason> {
    broker.worker("dbo.OrderQueue", with_json(store_order)).max_messages(100).run_forever().await
}
