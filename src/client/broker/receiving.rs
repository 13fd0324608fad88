//! The methods of [`Broker`] for receiving: receivers, workers, and the tables of failed and handled messages.

use std::time::Duration;

use super::Broker;
use crate::client::error::{Error, Result};
use crate::client::receive::{self, Receive};
use crate::client::statements;
use crate::client::values::{Message, QueueName};
use crate::client::work::{self, DeadLetters, Handler, LongHandler, LongWorker, Worker};

impl Broker {
    /// Receives from a queue. An invalid name is reported when the receiver is opened.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// let mut receiver = broker.receive("dbo.OrderQueue").max_messages(10).open().await?;
    /// # Ok(()) }
    /// ```
    pub fn receive<Q>(&self, queue: Q) -> Receive
    where
        Q: TryInto<QueueName>,
        Error: From<Q::Error>,
    {
        Receive::new(self.sessions().clone(), queue.try_into().map_err(Error::from))
            .target_warning(Some(self.opened.target_warning.clone()))
    }

    /// Receives up to `most` messages from a queue, waiting up to `wait` for the first. They are then gone
    /// from the queue whatever happens to the caller, so each is received at most once. The wait occupies a
    /// pooled connection.
    ///
    /// # Errors
    /// Server errors. If the response is lost or the future is dropped, the received messages are lost.
    /// [`Timeout`](crate::ErrorKind::Timeout) if the call waits for longer than the connection's `Command Timeout`
    /// (default 30 seconds), so keep `wait` below that.
    pub async fn receive_at_most_once(
        &self,
        queue: QueueName,
        most: u32,
        wait: Duration,
    ) -> Result<Vec<Message>> {
        receive::receive_at_most_once(self.sessions(), queue, most, wait).await
    }

    /// Builds a worker for a queue. The handler is a closure that takes a [`Delivery`](crate::Delivery), a
    /// [`Handler`] or an [`UnknownType`](crate::client::UnknownType). It gets every message type that has no handler
    /// of its own from [`Worker::on`]. An invalid name is reported when the worker runs.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// let worker = broker.worker("dbo.OrderQueue", |delivery: ssbroker::Delivery| async move {
    ///     println!("order: {}", delivery.message().body.to_text()?);
    ///     Ok(())
    /// });
    /// worker.run_until(tokio::signal::ctrl_c()).await?;
    /// # Ok(()) }
    /// ```
    pub fn worker<Q, H>(&self, queue: Q, handler: H) -> Worker<H>
    where
        Q: TryInto<QueueName>,
        Error: From<Q::Error>,
        H: Handler,
    {
        Worker::new(self.sessions().clone(), queue.try_into().map_err(Error::from), handler)
    }

    /// Builds a worker for handlers that run too long for an open transaction. Needs `sql/11-work-items.sql` and
    /// `sql/05-dead-letters.sql`. An invalid name is reported when the worker runs.
    ///
    /// # Examples
    /// ```no_run
    /// use ssbroker::client::workers::{LongHandler, WorkItem};
    /// use ssbroker::{Body, Broker, DeliveryRef, HandlerError, Result, Table};
    ///
    /// struct Invoices;
    ///
    /// impl LongHandler for Invoices {
    ///     type Output = String;
    ///
    ///     async fn work(&self, item: &WorkItem) -> Result<String, HandlerError> {
    ///         Ok(format!("invoice for {}", item.message().body.to_text()?))
    ///     }
    ///
    ///     async fn complete(&self, invoice: String, delivery: &mut DeliveryRef<'_>) -> Result<(), HandlerError> {
    ///         Ok(delivery.reply(&"//shop/confirmed".parse()?, Body::utf8(invoice)).await?)
    ///     }
    /// }
    ///
    /// async fn write_invoices(broker: &Broker) -> Result<()> {
    ///     broker.ensure_tables(&[Table::WorkItems, Table::DeadLetters]).await?.into_result()?;
    ///     let shutdown = async { tokio::signal::ctrl_c().await.expect("Ctrl-C can be awaited") };
    ///     broker.long_worker("dbo.OrderQueue", Invoices).tasks(4).run(shutdown).await?;
    ///     Ok(())
    /// }
    /// ```
    pub fn long_worker<Q, H>(&self, queue: Q, handler: H) -> LongWorker<H>
    where
        Q: TryInto<QueueName>,
        Error: From<Q::Error>,
        H: LongHandler,
    {
        LongWorker::new(self.sessions().clone(), queue.try_into().map_err(Error::from), handler)
    }

    /// The dead letters of the database.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// for letter in broker.dead_letters().list(None, 0, 100).await? {
    ///     println!("{} from {}: {}", letter.id, letter.queue, letter.reason);
    /// }
    /// # Ok(()) }
    /// ```
    #[must_use]
    #[doc(alias = "dead letter")]
    pub fn dead_letters(&self) -> DeadLetters {
        DeadLetters::new(self.sessions().clone())
    }

    /// Like [`Batch::count_attempt`](crate::Batch::count_attempt), but immediately and on a pooled connection. Use it
    /// for a message whose whole batch was rolled back.
    ///
    /// # Errors
    /// As [`Batch::attempts_on`](crate::Batch::attempts_on). Dropping the future leaves it unknown whether
    /// the attempt was counted.
    pub async fn count_attempt(&self, message: &Message, reason: &str) -> Result<()> {
        self.sessions()
            .get()
            .await?
            .execute(&statements::count_attempt(message, None, reason))
            .await
            .map(drop)
    }

    /// Deletes up to `most` of a queue's deduplication records that are older than the given age, and returns how
    /// many. Repeat until it returns fewer. A message without its record would be handled again. A worker does this
    /// automatically; see [`Worker::skip_repeated`].
    ///
    /// # Errors
    /// `ObjectMissing` without the table of `sql/12-handled-messages.sql`; other server errors. Dropping the future
    /// leaves it unknown whether they were forgotten.
    pub async fn forget_handled(&self, queue: &QueueName, older_than: Duration, most: u32) -> Result<u64> {
        work::forget_handled(self.sessions(), queue, older_than, most).await
    }
}
