//! The methods of [`Broker`] that connect, run the caller's own SQL and shut down.

use std::sync::Arc;

use super::Broker;
use crate::client::connect::{BrokerInstance, BrokerOptions, SessionPool, instance_of};
use crate::client::conversation;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::limits::Limits;
use crate::client::statements::Statement;
use crate::client::values::{QueueName, Results, ServiceName, SqlValue};

impl Broker {
    /// Connects to the database that an ADO.NET connection string names; see [`BrokerOptions`] for its
    /// keywords.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] for an invalid string; `Connect`, `Tls` or
    /// `LoginFailed` when the first connection cannot be made. That one attempt is not repeated, so that
    /// wrong settings show at once.
    ///
    /// Dropping the future closes the connection that is being opened.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example() -> ssbroker::Result<()> {
    /// let broker = ssbroker::Broker::connect("Server=db1;Database=Shop;User ID=shop;Password=secret").await?;
    /// # Ok(()) }
    /// ```
    pub async fn connect(connection_string: &str) -> Result<Self> {
        Self::connect_lazy(connection_string)?.proved().await
    }

    /// Like [`connect`](Self::connect), but connects only at the first use, so that a service can start while its server
    /// is down. It needs no runtime.
    ///
    /// Workers wait for the server, and their [health](crate::client::WorkerHandle::health) is not connected meanwhile.
    /// Other calls, including [`install`](Self::install), fail after 30 seconds at the latest, and can be repeated.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] for an invalid string. A wrong server, password or certificate
    /// shows only at the first use.
    ///
    /// # Examples
    /// ```
    /// let broker = ssbroker::Broker::connect_lazy("Server=db1;Database=Shop;User ID=shop;Password=secret")?;
    /// # Ok::<_, ssbroker::Error>(())
    /// ```
    pub fn connect_lazy(connection_string: &str) -> Result<Self> {
        let options = BrokerOptions::from_connection_string(connection_string)?;
        options.remarks().iter().for_each(|remark| tracing::warn!("{remark}"));
        Self::unconnected(options)
    }

    /// Connects with options made field by field.
    ///
    /// # Errors
    /// As [`connect`](Self::connect).
    ///
    /// Dropping the future closes the connection that is being opened.
    pub async fn with_options(options: BrokerOptions) -> Result<Self> {
        Self::unconnected(options)?.proved().await
    }

    fn unconnected(options: BrokerOptions) -> Result<Self> {
        Ok(Self { sessions: SessionPool::new(options.check()?.check_login()?), opened: Arc::default() })
    }

    async fn proved(self) -> Result<Self> {
        self.sessions.prove().await?;
        Ok(self)
    }

    /// Runs one of the caller's own statements, with the values as `@P1`, `@P2`, ..., on a connection of the
    /// pool.
    ///
    /// The statement runs in `sp_executesql`. If it succeeds, its work is committed. A transaction that it leaves open,
    /// itself or through a procedure or trigger, is rolled back, and the call fails. The connection is reset
    /// afterwards, so SET options, session context and session locks do not outlast the call.
    ///
    /// # Errors
    /// Server errors; [`ErrorKind::CommitUnknown`] when the response was
    /// lost, since the statement may have committed.
    ///
    /// Dropping the future leaves it unknown whether the statement was run; its connection is closed.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// let results = broker.execute("SELECT item FROM dbo.Orders WHERE number = @P1", &[7.into()]).await?;
    /// for row in results.into_rows() {
    ///     println!("{}", row.get::<String>("item")?);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn execute(&self, sql: &str, values: &[SqlValue]) -> Result<Results> {
        self.session().await?.run_user_statement(&Statement::with_values(sql, values)).await
    }

    /// Runs a plain batch, for example from a set-up script. It must not contain `GO`, which only client tools
    /// understand. A transaction that it leaves open is rolled back. That is an error, except for a dry run: a batch
    /// that starts with `BEGIN TRANSACTION` and has no `COMMIT` only logs a warning.
    ///
    /// After a batch that may change its session (`SET`, `USE`, `EXECUTE`, temporary tables and the like) the
    /// connection is closed, so that the next borrower does not inherit that: in a loop use
    /// [`execute`](Self::execute), where the server restores the settings.
    ///
    /// # Errors
    /// As [`execute`](Self::execute).
    ///
    /// Dropping the future leaves it unknown how far the batch was run; its connection is closed.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// broker.batch("CREATE QUEUE dbo.WebQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    ///               CREATE SERVICE [//shop/web] ON QUEUE dbo.WebQueue;").await?;
    /// # Ok(()) }
    /// ```
    pub async fn batch(&self, sql: &str) -> Result<Results> {
        self.session().await?.run_user_batch(sql).await
    }

    /// Returns the broker instance of the connection. Compare its identifier with an earlier one to
    /// distinguish a failover to another broker from a lost connection.
    ///
    /// # Errors
    /// Server and connection errors. Cancelling is safe.
    pub async fn instance(&self) -> Result<BrokerInstance> {
        instance_of(&mut *self.session().await?).await
    }

    /// The queue of a service in this database.
    ///
    /// # Errors
    /// [`ErrorKind::ObjectMissing`] when there is no such service, or its
    /// definition is hidden because the login lacks VIEW DEFINITION: the server does not distinguish the two.
    /// Cancelling is safe.
    pub async fn queue_of<S>(&self, service: S) -> Result<QueueName>
    where
        S: TryInto<ServiceName>,
        Error: From<S::Error>,
    {
        let service = service.try_into()?;
        let mut session = self.session().await?;
        conversation::queue_of(&mut session, &service).await
    }

    /// Shuts the broker down, with all its clones: it [flushes](crate::Sender::flush) the senders of
    /// [`sender`](Self::sender), and closes the pooled connections. Every later call that needs a connection fails with
    /// [`ErrorKind::Closed`], and so do requests that are waiting for a reply.
    ///
    /// Stop workers and flush pools of your own first. Dialogs stay open, so each key keeps its order across the restart.
    ///
    /// # Errors
    /// As [`Sender::flush`](crate::Sender::flush). The broker is closed in any case, and the server keeps trying to
    /// deliver the pending messages. So do not repeat a call that has failed: every later call returns
    /// [`ErrorKind::Closed`], with the first error as its cause.
    ///
    /// To wait longer, repeat `flush` while its error has the kind [`ErrorKind::Transient`], and then close the broker.
    /// Do not ignore any other error, because `flush` reports an unsent message only once.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// broker.sender("//shop/web", "//shop/orders").send("DEFAULT", "the last order").await?;
    /// broker.close().await?;
    /// # Ok(()) }
    /// ```
    pub async fn close(&self) -> Result<()> {
        if let Some(earlier) = self.opened.closed_with.get() {
            let text = "the broker was closed before the delivery of its messages was confirmed";
            return earlier.clone().map_err(|cause| Error::new(ErrorKind::Closed, text).with_cause(cause));
        }

        let flushed = match self.opened.dialogs_if_used() {
            Some(dialogs) => dialogs.flush().await,
            None => Ok(()),
        };

        self.opened.closed_with.get_or_init(|| flushed.clone());
        self.sessions.close();
        self.opened.requesters.clear();
        flushed
    }

    /// The options it was made with.
    #[must_use]
    pub fn options(&self) -> &BrokerOptions {
        self.sessions.options()
    }

    /// The limits of this broker and of everything created from it.
    #[must_use]
    pub fn limits(&self) -> Limits {
        Limits::of(self.options())
    }

    /// How many requests all connections of this broker have sent, set-up of connections included; each is
    /// one round trip.
    #[must_use]
    pub fn requests_sent(&self) -> u64 {
        self.sessions.requests_sent()
    }
}
