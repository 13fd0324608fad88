//! Sending without a thought for dialogs: a sender knows where messages go and leaves the rest to a pool.

use super::dialog_pool::{Destination, DialogPool};
use crate::client::conversation::outcome::SendOutcome;
use crate::client::error::{Error, Result};
use crate::client::values::{Body, ContractName, MessageTypeName, OutgoingMessage, ServiceName};

/// Sends from one of our services to another service, over a pool of dialogs; cheap to clone.
///
/// ```no_run
/// # async fn example(broker: ssbroker::Broker) -> Result<(), ssbroker::Error> {
/// let orders = broker.sender("//shop/web", "//shop/orders").contract("//shop/order");
/// orders.key("customer 7").send("//shop/new-order", b"one teapot").await?;
/// orders.close().await?;
/// # Ok(()) }
/// ```
///
/// # Replies and errors
/// A sender does not read replies. They wait on the queue of the sending service, and keep their dialog open,
/// until a [`Worker`](crate::client::Worker) or [`Receiver`](crate::client::Receiver) on that queue takes
/// them. To wait for the reply to one message, use [`Broker::request`](crate::Broker::request).
///
/// When a dialog fails, the server puts an Error message on the same queue. If no consumer reads it there,
/// the sender finds it at the next send on that dialog or at [`close`](Self::close). It logs the code and
/// text as a warning, or as an error if messages were not delivered, and counts it in
/// [`PoolStats::failed`](crate::client::PoolStats::failed).
#[derive(Clone, Debug)]
pub struct Sender {
    pool: DialogPool,
    /// A faulty name is reported by every send.
    destination: Result<Destination>,
}

impl DialogPool {
    /// Sends to a service over the dialogs of this pool; see [`Broker::sender`](crate::Broker::sender).
    pub fn sender<F, T>(&self, from: F, to: T) -> Sender
    where
        F: TryInto<ServiceName>,
        T: TryInto<ServiceName>,
        Error: From<F::Error> + From<T::Error>,
    {
        Sender { pool: self.clone(), destination: Destination::new(from, to) }
    }
}

impl Sender {
    /// Under this contract. Default: the contract named `DEFAULT`.
    #[must_use]
    pub fn contract<C>(self, contract: C) -> Self
    where
        C: TryInto<ContractName>,
        Error: From<C::Error>,
    {
        Self { destination: self.destination.and_then(|to| to.contract(contract)), ..self }
    }

    /// To the service of this broker instance: its identifier, or `CURRENT DATABASE`. Default: any that a
    /// route leads to.
    #[must_use]
    pub fn broker_instance(self, instance: impl Into<String>) -> Self {
        Self { destination: self.destination.map(|to| to.broker_instance(instance)), ..self }
    }

    /// For messages that belong together, as those about one customer: the same key, the same dialog, hence
    /// the order of sending. See [`Destination::key`].
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(orders: ssbroker::Sender) -> ssbroker::Result<()> {
    /// let customer = orders.key("customer 7");
    /// customer.send("//shop/new-order", b"arrives first").await?;
    /// customer.send("//shop/new-order", b"arrives second").await?;
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn key(&self, key: impl ToString) -> Self {
        Self {
            destination: self.destination.clone().map(|to| to.key(key.to_string())),
            pool: self.pool.clone(),
        }
    }

    /// Sends one message.
    ///
    /// # Errors
    /// [`ErrorKind::Config`](crate::client::ErrorKind::Config) for an invalid name; why the server rejected
    /// the message; the errors of [`DialogPool::send`].
    ///
    /// Dropping the future leaves it unknown whether the message was sent.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(orders: ssbroker::Sender) -> ssbroker::Result<()> {
    /// orders.send("//shop/new-order", ssbroker::Body::utf8("one teapot")).await?;
    /// # Ok(()) }
    /// ```
    pub async fn send<M>(&self, message_type: M, body: impl Into<Body>) -> Result<()>
    where
        M: TryInto<MessageTypeName>,
        Error: From<M::Error>,
    {
        let outcomes = self.send_all([(message_type, body)]).await?;
        outcomes.into_iter().try_for_each(SendOutcome::into_result)
    }

    /// Sends many messages, each a type and a body, in order on one dialog and in one transaction. Each has
    /// its own outcome.
    ///
    /// # Errors
    /// An invalid name; what concerns the whole call, as [`DialogPool::send`] says.
    ///
    /// Dropping the future leaves it unknown whether the messages were sent.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(orders: ssbroker::Sender) -> ssbroker::Result<()> {
    /// let messages = ["teapot", "cup"].map(|item| ("//shop/new-order", item.as_bytes()));
    /// for outcome in orders.send_all(messages).await? {
    ///     outcome.into_result()?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn send_all<M, B>(&self, messages: impl IntoIterator<Item = (M, B)>) -> Result<Vec<SendOutcome>>
    where
        M: TryInto<MessageTypeName>,
        Error: From<M::Error>,
        B: Into<Body>,
    {
        let read = |(message_type, body): (M, B)| Ok(OutgoingMessage::new(message_type.try_into()?, body));
        let messages = messages.into_iter().map(read).collect::<Result<Vec<_>>>()?;
        self.pool.send(self.destination.as_ref().map_err(Error::clone)?, &messages).await
    }

    /// Ends the dialogs to this sender's destination, for every key, once their messages are delivered. It
    /// deletes no message; [`DialogPool::close`] has the details. Senders with other services or another
    /// contract are not affected. The sender may be used afterwards.
    ///
    /// A program that exits without it leaves its dialogs open, and its next run reuses them.
    ///
    /// # Errors
    /// As [`DialogPool::close`]: messages were not delivered, and the error says how many.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(orders: ssbroker::Sender) -> ssbroker::Result<()> {
    /// orders.send("//shop/new-order", b"the last order").await?;
    /// orders.close().await?;
    /// # Ok(()) }
    /// ```
    pub async fn close(&self) -> Result<()> {
        match &self.destination {
            Ok(destination) => self.pool.close_destination(destination).await,
            // Nothing can have been sent with an invalid name.
            Err(_) => Ok(()),
        }
    }

    /// The pool, for repairing dialogs or reading its statistics.
    #[must_use]
    pub fn pool(&self) -> &DialogPool {
        &self.pool
    }
}
