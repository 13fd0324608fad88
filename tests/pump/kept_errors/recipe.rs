//! The manual's recipe that finds the message of an error.

use ssbroker::client::workers::UnknownType;
use ssbroker::{Broker, Result, StopReason};

const RECORD: &str = "
    INSERT INTO dbo.FailedOrders (code, reason, body)
    SELECT @P1, @P2, message_body FROM dbo.WebQueue WITH (NOLOCK)
    WHERE conversation_handle = @P3 AND status = 3";

pub async fn record_failures(broker: &Broker) -> Result<StopReason> {
    let worker = broker.worker("dbo.WebQueue", UnknownType::Refuse).on_error(|delivery, error| async move {
        let values = [error.code.into(), error.description.into(), delivery.message().conversation.into()];
        delivery.execute(RECORD, &values).await.map(drop)
    });
    worker.run_forever().await
}
