//! Receiving without a transaction of the caller's, for messages that only announce what can be looked up.

use std::time::Duration;

use super::received::Received;
use crate::client::broker::Broker;
use crate::client::error::Result;
use crate::client::statements::{self, ReceiveSpec};
use crate::client::values::{Message, QueueName};

impl Broker {
    /// Takes up to `most` messages from a queue and waits for the first ones so long; none have come if the
    /// answer is empty. They are gone from the queue then, whatever becomes of the caller: each is had once at
    /// most. It waits over a pooled session, so a broker with one session does one thing after the other.
    ///
    /// # Errors
    /// The server's. Messages whose answer was lost are lost, as they are when the future is dropped.
    pub async fn receive_at_most_once(
        &self,
        queue: QueueName,
        most: u32,
        wait: Duration,
    ) -> Result<Vec<Message>> {
        let spec = ReceiveSpec { max_messages: most, ..ReceiveSpec::new(queue) };
        let mut session = self.session().await?;
        let response = session.batch_directly(&statements::receive_at_most_once(&spec, wait)).await?;
        Ok(Received::of(response)?.messages)
    }
}
