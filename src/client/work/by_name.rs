//! Sending from a borrowed delivery or a batch, with the message type as a string or a checked name.

use crate::client::engine::DeliveryRef;
use crate::client::error::{Error, Result};
use crate::client::receive::Batch;
use crate::client::values::{Body, ConversationHandle, MessageTypeName};

impl DeliveryRef<'_> {
    /// Like [`reply`](Self::reply), with the message type as a string.
    ///
    /// # Errors
    /// An invalid name; otherwise as [`reply`](Self::reply).
    #[deprecated(since = "0.6.0", note = "use `reply`, with `&name.parse()?` as the message type")]
    #[doc(hidden)]
    pub async fn reply_with<M>(&mut self, message_type: M, body: impl Into<Body>) -> Result<()>
    where
        M: TryInto<MessageTypeName>,
        Error: From<M::Error>,
    {
        let message_type = message_type.try_into()?;
        self.reply(&message_type, body).await
    }

    /// Like [`send`](Self::send), with the message type as a string.
    ///
    /// # Errors
    /// An invalid name; otherwise as [`send`](Self::send).
    #[deprecated(since = "0.6.0", note = "use `send`, with `&name.parse()?` as the message type")]
    #[doc(hidden)]
    pub async fn send_on<M>(
        &mut self,
        conversation: ConversationHandle,
        message_type: M,
        body: impl Into<Body>,
    ) -> Result<()>
    where
        M: TryInto<MessageTypeName>,
        Error: From<M::Error>,
    {
        let message_type = message_type.try_into()?;
        self.send(conversation, &message_type, body).await
    }
}

impl Batch {
    /// Like [`send`](Self::send), with the message type as a string.
    ///
    /// # Errors
    /// An invalid name; otherwise as [`send`](Self::send).
    #[deprecated(since = "0.6.0", note = "use `send`, with `&name.parse()?` as the message type")]
    #[doc(hidden)]
    pub async fn send_on<M>(
        &mut self,
        conversation: ConversationHandle,
        message_type: M,
        body: impl Into<Body>,
    ) -> Result<()>
    where
        M: TryInto<MessageTypeName>,
        Error: From<M::Error>,
    {
        let message_type = message_type.try_into()?;
        self.send(conversation, &message_type, body).await
    }
}
