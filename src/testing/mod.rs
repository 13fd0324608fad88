//! Helpers for testing your own code against the emulator. Feature `emulator`.
//!
//! ```
//! use ssbroker::client::setup::{QueueSettings, Topology};
//! use ssbroker::testing::{Decision, TestBroker};
//! use ssbroker::{Delivery, HandlerResult};
//!
//! async fn confirm(delivery: Delivery) -> HandlerResult {
//!     delivery.reply("DEFAULT", "confirmed").await
//! }
//!
//! # #[tokio::main] async fn main() -> ssbroker::Result<()> {
//! let topology = Topology::new()
//!     .queue("dbo.OrderQueue", QueueSettings::default())
//!     .service("orders", "dbo.OrderQueue", ["DEFAULT"]);
//! let broker = TestBroker::start(&topology, "").await?;
//!
//! let handled = broker.handle(confirm, "orders", "DEFAULT", "one teapot").await?;
//! assert_eq!(handled.decision, Decision::Done);
//! assert_eq!(handled.replies[0].body.to_text()?, "confirmed");
//! # Ok(()) }
//! ```

mod conversation;
mod handled;
mod scheduled;
mod single_message;

use std::fmt;
use std::ops::Deref;
use std::time::UNIX_EPOCH;

use ssbroker_emulator::value::Timestamp;
use ssbroker_emulator::{Clock, Emulator, EmulatorBuilder};

use crate::client::test_hooks::Connector;
use crate::client::{Body, Broker, Error, ErrorKind, Handler, Result, Table, Topology, system_time};

pub use handled::{Decision, Handled, ScheduledMessage, SentMessage};
use scheduled::Scheduled;

const DATABASE: &str = "Test";

/// An emulator of its own with a prepared database, and a [`Broker`] for it, to which it dereferences. Dropping it
/// stops the emulator.
///
/// The emulator follows Tokio's clock, and every [`Broker`] of this process reaches it in memory. Under
/// `#[tokio::test(start_paused = true)]`, retries, timers and timeouts therefore take no real time. Other drivers and
/// other processes connect by TCP, so their tests need a running clock.
pub struct TestBroker {
    broker: Broker,
    _connector: Connector,
    emulator: Emulator,
}

impl TestBroker {
    /// Starts an emulator with the objects of `topology`, the library's tables and the pump, and then runs `script`.
    /// The script creates your own tables or further objects. It may be empty, and lines with `GO` split it into batches.
    /// All services are then recorded as shared, as if a worker had read their queues.
    ///
    /// # Errors
    /// The first error of the topology or the script.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(topology: ssbroker::client::setup::Topology) -> ssbroker::Result<()> {
    /// let server = ssbroker::testing::TestBroker::start(&topology, "CREATE TABLE dbo.Orders (id int);").await?;
    /// println!("{}", server.connection_string());
    /// # Ok(()) }
    /// ```
    pub async fn start(topology: &Topology, script: &str) -> Result<Self> {
        Self::start_with(Emulator::builder(), topology, script).await
    }

    pub(crate) async fn start_with(
        emulator: EmulatorBuilder,
        topology: &Topology,
        script: &str,
    ) -> Result<Self> {
        let since_1970 = system_time().duration_since(UNIX_EPOCH).unwrap_or_default();
        let now = Timestamp::from_unix_ticks(0).plus(since_1970);
        let emulator =
            emulator.clock(Clock::tokio(now)).start().await.map_err(|error| {
                Error::new(ErrorKind::Connect, "cannot start the emulator").with_cause(error)
            })?;
        let acceptor = emulator.acceptor();
        let connector = Connector::register(emulator.address(), move || Ok(acceptor.connect()));

        let master = Broker::connect(&emulator.connection_string("master")).await?;
        master.batch(&format!("CREATE DATABASE {DATABASE}")).await?;
        let broker = Broker::connect(&emulator.connection_string(DATABASE)).await?;
        broker.ensure_tables(&Table::WITHOUT_PUMP).await?.into_result()?;
        broker.ensure_tables(&[Table::SendProcedure]).await?.into_result()?;
        broker.ensure_objects(topology).await?.into_result()?;
        broker.batch(conversation::OBJECTS).await?;

        let lines: Vec<&str> = script.trim_start_matches('\u{feff}').lines().collect();
        let batches =
            lines.split(|line| line.trim().eq_ignore_ascii_case("GO")).map(|batch| batch.join("\n"));
        let batches: Vec<String> = batches.filter(|batch| !batch.trim().is_empty()).collect();
        for (index, batch) in batches.iter().enumerate() {
            let done = broker.batch(batch).await;
            done.map_err(|error| error.during(format_args!("batch {} of the script", index + 1)))?;
        }

        broker.batch(include_str!("record_services.sql")).await?;
        Ok(Self { broker, _connector: connector, emulator })
    }

    /// Delivers one message to `service` on a new conversation, calls `handler` once, and commits or undoes its work
    /// as a worker would. Other messages in the queue are left alone. A message that a worker would retry is removed.
    /// If several contracts of the service have the message type, it uses the one that allows the most replies.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] if no contract of the service lets an initiator send this message type, and
    /// [`ErrorKind::MessageRefused`] if the service rejects the body. A failure of the handler is not an error but a
    /// [`Decision`].
    pub async fn handle(
        &self,
        handler: impl Handler,
        service: &str,
        message_type: &str,
        body: impl Into<Body>,
    ) -> Result<Handled> {
        self.run(handler, service, message_type, body.into(), None).await
    }

    /// Like [`handle`](Self::handle), but runs the handler as a [job](crate::Worker::jobs) with the default retries.
    /// [`Delivery::attempt`](crate::Delivery::attempt) returns `attempt`, which starts at 1.
    ///
    /// # Errors
    /// As [`handle`](Self::handle), and [`ErrorKind::Config`] if `attempt` is 0.
    pub async fn handle_job(
        &self,
        handler: impl Handler,
        service: &str,
        message_type: &str,
        body: impl Into<Body>,
        attempt: u32,
    ) -> Result<Handled> {
        if attempt == 0 {
            return Err(Error::config("the first attempt of a job is 1, not 0"));
        }
        self.run(handler, service, message_type, body.into(), Some(attempt)).await
    }

    async fn run(
        &self,
        handler: impl Handler,
        service: &str,
        message_type: &str,
        body: Body,
        job_attempt: Option<u32>,
    ) -> Result<Handled> {
        let queue = self.queue_of(service).await?;
        let scheduled_before = Scheduled::read(self).await?;
        let sides = conversation::deliver(self, service, message_type, body).await?;
        let before = conversation::waiting(self).await?;

        let decision = match job_attempt {
            Some(attempt) => {
                Box::pin(single_message::handle_job(self, queue, sides.target, attempt, Box::new(handler)))
                    .await?
            }
            None => single_message::handle(self, queue, sides.target, Box::new(handler)).await?,
        };

        let scheduled = Scheduled::read(self).await?.since(&scheduled_before);
        let mut after = conversation::waiting(self).await?;
        after.retain(|(key, _)| before.iter().all(|(earlier, _)| earlier != key));
        let answers = conversation::answers(self, sides.initiator).await?;
        Ok(Handled::new(
            decision,
            answers,
            after.into_iter().map(|(_, message)| message).collect(),
            scheduled,
        ))
    }

    /// The broker, for code that needs a clone of its own.
    #[must_use]
    pub fn broker(&self) -> Broker {
        self.broker.clone()
    }

    /// The emulator, for example to inject failures.
    #[must_use]
    pub fn emulator(&self) -> &Emulator {
        &self.emulator
    }

    /// The connection string of the database, for a program under test.
    ///
    /// # Examples
    /// ```
    /// # #[tokio::main] async fn main() -> ssbroker::Result<()> {
    /// use ssbroker::{Broker, client::Topology, testing::TestBroker};
    ///
    /// let server = TestBroker::start(&Topology::new(), "").await?;
    /// let broker = Broker::connect(&server.connection_string()).await?;
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn connection_string(&self) -> String {
        self.emulator.connection_string(DATABASE)
    }
}

impl Deref for TestBroker {
    type Target = Broker;

    fn deref(&self) -> &Broker {
        &self.broker
    }
}

impl fmt::Debug for TestBroker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TestBroker").field("broker", &self.broker).finish_non_exhaustive()
    }
}
