//! The worker that the manual shows.

use ssbroker::client::workers::UnknownType;
use ssbroker::{Broker, Result, StopReason};

pub async fn record_errors(broker: &Broker) -> Result<StopReason> {
    let worker = broker.worker("dbo.orders_replies", UnknownType::Refuse);
    let worker = worker.on_error(|delivery, error| async move {
        let values = [delivery.message().conversation.into(), error.code.into(), error.description.into()];
        delivery.execute("INSERT INTO dbo.Problems VALUES (@P1, @P2, @P3)", &values).await?;
        Ok(())
    });
    worker.run_forever().await
}
