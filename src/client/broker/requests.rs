//! The methods of [`Broker`] for request and reply.

use std::time::Duration;

use super::Broker;
use crate::client::error::{Error, Result};
use crate::client::request::{self, Request, RequesterBuilder};
use crate::client::statements::DialogSpec;
use crate::client::values::{Body, MessageTypeName, OutgoingMessage, ServiceName};
use crate::client::work::Handler;

impl Broker {
    /// Sends a request from one of our services to another service and waits for the reply.
    ///
    /// All callers share one reader, which receives only the replies to this broker's requests. So any number
    /// of processes can send requests from the same service, and a worker can read the same queue. A reply that
    /// comes too late is moved to the dead letters, or logged if that table does not exist. To handle late
    /// replies, or to resume requests after a restart, use a [`requester`](Self::requester).
    ///
    /// Names may be strings or checked names; an invalid one is reported when the request is sent.
    ///
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> Result<(), ssbroker::Error> {
    /// use std::time::Duration;
    ///
    /// let request = broker.request("//shop/web", "//shop/orders", "//shop/new-order", b"one teapot");
    /// let reply = request.contract("//shop/order").timeout(Duration::from_secs(10)).await?;
    /// println!("{}", reply.body.to_text()?);
    /// # Ok(()) }
    /// ```
    pub fn request<F, T, M>(&self, from: F, to: T, message_type: M, body: impl Into<Body>) -> Request
    where
        F: TryInto<ServiceName>,
        T: TryInto<ServiceName>,
        M: TryInto<MessageTypeName>,
        Error: From<F::Error> + From<T::Error> + From<M::Error>,
    {
        let read = || -> Result<_> {
            let spec = DialogSpec::new(from.try_into()?, to.try_into()?);
            Ok((spec, OutgoingMessage::new(message_type.try_into()?, body)))
        };
        Request::plain(self.sessions().clone(), self.opened().requesters.clone(), read())
    }

    /// Builds a requester that sends from this local service, with a recovery handler for replies that no caller
    /// waits for.
    ///
    /// The handler gets late replies, the replies to requesters that are no longer running, and replies on other
    /// single dialogs that the service began. It never gets messages of conversations that the service did not
    /// begin, or of a dialog pool. It works in the receiving transaction, as in a worker. When a late message is
    /// the last of its conversation, the handler should end the conversation; otherwise that happens when the
    /// peer ends its side or the dialog's lifetime runs out.
    /// [`DiscardReplies`](crate::client::DiscardReplies) is for programs that need no late replies.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// use ssbroker::client::requests::DiscardReplies;
    ///
    /// let requester = broker.requester("//shop/web", DiscardReplies).open().await?;
    /// let request = requester.request("//shop/orders", "//shop/new-order", b"one teapot");
    /// let reply = request.contract("//shop/order").await?;
    /// # Ok(()) }
    /// ```
    pub fn requester<S, H>(&self, service: S, recovery: H) -> RequesterBuilder<H>
    where
        S: TryInto<ServiceName>,
        Error: From<S::Error>,
        H: Handler,
    {
        RequesterBuilder::new(self.sessions().clone(), service.try_into().map_err(Error::from), recovery)
    }

    /// Deletes up to `most` remembered requests of any requester, with their replies, if their timeout expired more
    /// than `older_than` ago. Returns how many; repeat until it returns fewer. A requester that restarts under its
    /// name cleans up its own requests, so use this for requesters that never restart. A later reply goes to a
    /// recovery handler.
    ///
    /// # Errors
    /// `ObjectMissing` without the tables of `sql/09-waiters.sql`; other server errors. Dropping the future leaves it
    /// unknown whether they were forgotten.
    pub async fn forget_requests(&self, older_than: Duration, most: u32) -> Result<u64> {
        request::forget_old_requests(self.sessions(), older_than, most).await
    }
}
