//! The loop that the manual shows.

use std::pin::pin;
use std::time::Duration;

use ssbroker::client::dead_letters::DeadLetterCause;
use ssbroker::{Batch, Body, Broker, MessageKind, Result};

#[derive(serde::Deserialize, serde::Serialize)]
struct Order {
    number: i32,
    item: String,
}

const INSERT: &str = "INSERT INTO dbo.Orders (number, item)
    SELECT number, item FROM OPENJSON(@P1) WITH (number int, item nvarchar(max))";

pub async fn store_orders(broker: &Broker, shutdown: impl Future) -> Result<()> {
    let mut receiver = broker.receive("dbo.OrderQueue").max_messages(100).open().await?;
    let mut shutdown = pin!(shutdown);

    let result = loop {
        let next = tokio::select! {
            _ = &mut shutdown => break Ok(()),
            next = receiver.next() => next,
        };
        match async { store_batch(next?).await }.await {
            Ok(()) => {}
            Err(error) if error.is_connection_lost() || error.is_retryable() => {
                eprintln!("trying again: {error}");
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            Err(error) => break Err(error),
        }
    };

    receiver.close().await;
    result
}

async fn store_batch(mut batch: Batch) -> Result<()> {
    let messages = batch.take_messages();
    let mut conversations: Vec<_> = messages.iter().map(|message| message.conversation).collect();
    conversations.dedup();

    let mut orders: Vec<Order> = Vec::new();
    for message in messages {
        if let MessageKind::Error(error) = &message.kind {
            eprintln!("a conversation has failed: {error}");
        } else if message.is_user_message() {
            match message.body.to_json() {
                Ok(order) => orders.push(order),
                Err(why) => batch.dead_letter(message, 1, DeadLetterCause::Refused, why.to_string()).await?,
            }
        }
    }

    if !orders.is_empty() {
        let json = Body::json(&orders)?.to_text()?;
        batch.execute(INSERT, &[json.into()]).await?;
    }
    for conversation in conversations {
        batch.end_if_finished(conversation).await?;
    }
    batch.commit().await
}
