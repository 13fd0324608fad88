//! The code that the manual shows.

use ssbroker::client::sending::PoolOptions;
use ssbroker::client::workers::UnknownType;
use ssbroker::{Broker, Delivery, Handler, Result, StopReason};

const LAST: &str = "//ssbroker/EndOfStream";

pub async fn send_orders(broker: &Broker, items: Vec<String>) -> Result<()> {
    let pool = broker.dialog_pool(PoolOptions::default().try_end_of_stream(LAST)?.max_sends(25))?;
    let orders = pool.sender("//shop/web", "//shop/orders").contract("//shop/stream");
    for item in items {
        orders.send("DEFAULT", item).await?;
    }
    pool.close().await
}

pub async fn run_target(broker: &Broker, handler: impl Handler) -> Result<StopReason> {
    let end = |delivery: Delivery| async move { delivery.end().await };
    broker.worker("dbo.OrderQueue", handler).on(LAST, end)?.run_forever().await
}

pub async fn end_senders_side(broker: &Broker) -> Result<StopReason> {
    broker.worker("dbo.WebQueue", UnknownType::Refuse).run_forever().await
}
