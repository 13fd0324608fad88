//! The messages of a queue, seen without receiving them.

use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::statements::inspect as texts;
use crate::client::values::{ConversationHandle, Message, QueueLocation, Results};

/// The position of a message in its queue. Later messages have higher positions.
pub(crate) type QueuePosition = i64;

/// See [`Broker::peek`](crate::Broker::peek).
pub(crate) async fn peek(
    sessions: &SessionPool,
    queue: impl Into<QueueLocation>,
    conversation: Option<ConversationHandle>,
    count: u32,
) -> Result<Vec<Message>> {
    let mut session = sessions.get().await?;
    let results = session.execute(&texts::peek(&queue.into(), conversation, count)).await?;
    Ok(read(results)?.into_iter().map(|(_place, message)| message).collect())
}

/// The messages that arrived in a queue after a position, in the order of arrival, at most `count`.
#[cfg(feature = "cli")]
pub(crate) async fn arrivals(
    sessions: &SessionPool,
    queue: &QueueLocation,
    after: QueuePosition,
    count: u32,
) -> Result<Vec<(QueuePosition, Message)>> {
    let mut session = sessions.get().await?;
    read(session.execute(&texts::arrivals(queue, after, count)).await?)
}

#[cfg(feature = "console")]
pub(crate) async fn first_arrivals(
    sessions: &SessionPool,
    queue: &QueueLocation,
    after: QueuePosition,
    count: u32,
) -> Result<Vec<(QueuePosition, Message)>> {
    read(sessions.get().await?.execute(&texts::first_arrivals(queue, after, count)).await?)
}

/// The position of the last message of a queue.
#[cfg(feature = "cli")]
pub(crate) async fn last_arrival(sessions: &SessionPool, queue: &QueueLocation) -> Result<QueuePosition> {
    let mut session = sessions.get().await?;
    let results = session.execute(&texts::last_arrival(queue)).await?;
    let place =
        results.first_row().map(|row| row.get::<Option<QueuePosition>>("queuing_order")).transpose()?;
    Ok(place.flatten().unwrap_or(QueuePosition::MIN))
}

fn read(results: Results) -> Result<Vec<(QueuePosition, Message)>> {
    results
        .into_rows()
        .into_iter()
        .map(|row| Ok((row.get("queuing_order")?, Message::from_row(row)?)))
        .collect()
}
