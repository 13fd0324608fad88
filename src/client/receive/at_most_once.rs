//! Receiving without a transaction of the caller's, for messages that only announce data that can be looked up
//! elsewhere.

use std::time::Duration;

use super::received::Received;
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::statements::{self, ReceiveSpec};
use crate::client::values::{Message, QueueName};

/// Receives up to `most` messages on a pooled session, outside any transaction.
pub(crate) async fn receive_at_most_once(
    sessions: &SessionPool,
    queue: QueueName,
    most: u32,
    wait: Duration,
) -> Result<Vec<Message>> {
    let spec = ReceiveSpec { max_messages: most, ..ReceiveSpec::new(queue) };
    let mut session = sessions.get().await?;
    let response = session.batch_directly(&statements::receive_at_most_once(&spec, wait)).await?;
    Ok(Received::of(response)?.messages)
}
