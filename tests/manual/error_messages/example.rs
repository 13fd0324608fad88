//! The code that the manual shows.

use ssbroker::client::workers::UnknownType;
use ssbroker::{Broker, Result, Sender, StopReason};

pub async fn record_errors(broker: &Broker, orders: &Sender) -> Result<StopReason> {
    let worker = broker.worker("dbo.WebQueue", UnknownType::Refuse).on_error(|delivery, error| async move {
        let values = [error.code.into(), error.description.into()];
        delivery.execute("INSERT INTO dbo.Problems VALUES (@P1, @P2)", &values).await?;
        Ok(())
    });
    worker.repairs(orders.pool()).run_forever().await
}
