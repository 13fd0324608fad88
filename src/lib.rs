//! SQL Server Service Broker from outside the server: send messages, handle them as jobs or in order, and launch
//! handler programs. ssbroker is tested on its emulator, and has not run on a real SQL Server.
//!
//! Everything starts from a [`Broker`]. Send:
//!
//! ```no_run
//! use ssbroker::{Broker, Result};
//!
//! #[tokio::main]
//! async fn main() -> Result<()> {
//!     let broker = Broker::connect("Server=db1;Database=Shop;User ID=shop;Password=secret").await?;
//!     let orders = broker.sender("//shop/web", "//shop/orders").contract("//shop/order");
//!     orders.key("customer 7").send("//shop/new-order", b"one teapot").await?;
//!     orders.flush().await
//! }
//! ```
//!
//! Work on a queue:
//!
//! ```no_run
//! use ssbroker::{Broker, Delivery, Result};
//!
//! #[tokio::main]
//! async fn main() -> Result<()> {
//!     let broker = Broker::connect("Server=db1;Database=Shop;User ID=shop;Password=secret").await?;
//!     let worker = broker.worker("dbo.OrderQueue", |delivery: Delivery| async move {
//!         println!("order: {}", delivery.message().body.to_text()?);
//!         delivery.reply("//shop/confirmed", b"yours").await
//!     });
//!     worker.run_until(tokio::signal::ctrl_c()).await?;
//!     Ok(())
//! }
//! ```
//!
//! Send a request and wait for the reply:
//!
//! ```no_run
//! use ssbroker::{Broker, Result};
//!
//! #[tokio::main]
//! async fn main() -> Result<()> {
//!     let broker = Broker::connect("Server=db1;Database=Shop;User ID=shop;Password=secret").await?;
//!     let request = broker.request("//shop/web", "//shop/orders", "//shop/new-order", b"one teapot");
//!     let reply = request.contract("//shop/order").await?;
//!     println!("confirmed: {}", reply.body.to_text()?);
//!     Ok(())
//! }
//! ```
//!
//! Create the services and queues with a script, or [declare them in your program](#creating-objects). Without
//! SQL Server, use the emulator (embedded broker) in the crate `ssbroker-emulator`. The manual in the repository
//! has a guide to each topic below.
//!
//! # Sending
//!
//! A [`Sender`] keeps dialogs for many messages; messages with the same [key](Sender::key) stay in order
//! across restarts and replicas, as long as their dialog lives. It also [delays](Sender::delay) messages and makes
//! [requests](Sender::request). A [`DialogPool`](client::sending::DialogPool) takes further options, such as the
//! number of dialogs, and [`Broker::dialog`] begins a single dialog.
//!
//! # Transactions
//!
//! [`Broker::begin`] returns a [`Transaction`] whose rows and messages commit together. In a handler,
//! [`Delivery::send_to`] sends in the transaction that received the message. For a connection of your own, see
//! [`client::outbox`]. A function that takes an [`Executor`] runs its statements in either, or on the broker.
//!
//! # Receiving
//!
//! A [`Batch`] holds an open transaction. Committing removes its messages from the queue; `give_back` or
//! dropping it returns them. Dropping the future of [`next`](Receiver::next) is safe at any moment.
//!
//! END CONVERSATION deletes unread messages, and an Error message overtakes them. So end conversations with
//! [`Batch::end_if_finished`], which leaves a conversation open until nothing would be deleted.
//!
//! ```
//! # use ssbroker_emulator::Emulator;
//! # const OBJECTS: &str = "CREATE MESSAGE TYPE [//shop/new-order]; CREATE CONTRACT [//shop/order]
//! # ([//shop/new-order] SENT BY INITIATOR); CREATE QUEUE WebQueue; CREATE QUEUE OrderQueue;
//! # CREATE SERVICE [//shop/web] ON QUEUE WebQueue; CREATE SERVICE [//shop/orders] ON QUEUE OrderQueue ([//shop/order]);";
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let emulator = Emulator::start().await?;
//! # let broker = ssbroker::Broker::connect(&emulator.connection_string("msdb")).await?;
//! # broker.batch(OBJECTS).await?;
//! # let orders = broker.sender("//shop/web", "//shop/orders").contract("//shop/order");
//! # orders.send("//shop/new-order", b"one teapot").await?;
//! let mut receiver = broker.receive("dbo.OrderQueue").max_messages(100).open().await?;
//! let mut batch = receiver.next().await?;
//! for message in batch.take_messages() {
//!     assert_eq!(message.body.as_bytes(), b"one teapot");
//!     batch.end_if_finished(message.conversation).await?;
//! }
//! batch.commit().await?;
//! # Ok(()) }
//! ```
//!
//! # Workers
//!
//! A [`Worker`] hands each message to a closure or a [`Handler`]. It retries failed messages, pauses during an
//! outage, and ends conversations once they are finished. It keeps the order of each conversation. If the order does
//! not matter, use [`Worker::jobs`], so that a failing message holds up no other. "Jobs" and "Failure handling" in the
//! manual have the rules.
//!
//! [`with_state`] and [`try_handler`] adapt functions with shared state or another error type.
//! Messages of one type can have a handler of their own ([`Worker::on`]), and
//! [`UnknownType`](client::workers::UnknownType) says what happens to the others. A handler that returns
//! [`HandlerError::retry_after`] gets its message again later. [`HandlerError::refuse`] dead-letters the message
//! immediately, as does a body that is not in the form that the handler asks for. Delivery is at least once;
//! [`Worker::skip_repeated`] adds deduplication. For handlers that run too long for an open transaction there
//! is [`Broker::long_worker`].
//!
//! A message that fails all its attempts moves to the dead-letter table, which
//! `broker.ensure_tables(&[Table::DeadLetters])` creates and [`Broker::dead_letters`] reads and requeues from.
//! Without the table, the worker ends the message's conversation with an error if it is not shared and has
//! carried no other message. Otherwise the message stays in the queue and the worker stops with an error.
//!
//! # Request and reply
//!
//! Each request has a dialog of its own. The callers in one process share a reader that takes only their
//! replies, so replicas and workers can use the same queue. A [`Requester`](client::requests::Requester) gives
//! late replies to a handler, and with [`remember_as`](client::requests::RequesterBuilder::remember_as) its
//! requests survive a restart of the program.
//!
//! # Activation
//!
//! The activator launches handler processes when messages arrive:
//! `ssbroker activator run --config activator.toml`, or [`activator::Activator`] inside another program.
//!
//! # Creating objects
//!
//! The library creates no objects unless you ask it to. [`Broker::ensure_objects`] creates the missing objects of a
//! [`Topology`](client::setup::Topology), and reports every other difference with the statement that fixes it.
//!
//! ```
//! # use ssbroker_emulator::Emulator;
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let emulator = Emulator::start().await?;
//! # let broker = ssbroker::Broker::connect(&emulator.connection_string("msdb")).await?;
//! use ssbroker::client::setup::{QueueSettings, SentBy, Topology, Validation};
//!
//! let topology = Topology::new()
//!     .message_type("//shop/new-order", Validation::None)
//!     .contract("//shop/order", [("//shop/new-order", SentBy::Initiator)])
//!     .queue("dbo.OrderQueue", QueueSettings::default())
//!     .service("//shop/orders", "dbo.OrderQueue", ["//shop/order"]);
//! let verification = broker.ensure_objects(&topology).await?;
//! println!("{verification}");
//! verification.into_result()?;
//! # Ok(()) }
//! ```
//!
//! # Metrics and tracing
//!
//! The library logs through `tracing`. The SQL driver logs every server error at ERROR, including those that
//! ssbroker handles; the filter `info,tiberius=off` silences it. With the feature `metrics`, the library records
//! the metrics in [`client::telemetry`]. "Metrics and tracing" in the manual lists all spans, metrics and labels.
//!
//! # Features
//!
//! The default features `activator`, `cli`, `console`, `emulator`, `entra`, `metrics` and `scaler` build the whole
//! program. With `default-features = false` only [`client`] remains, and `json` adds typed JSON bodies to it.
//! "Cargo features" in the manual describes every feature.

// The activator and the client hold helpers that only the command line calls. Builds of the whole program and builds without
// the activator still report unused code.
#![cfg_attr(
    all(feature = "activator", not(all(feature = "cli", feature = "emulator"))),
    allow(dead_code, unused_imports, reason = "the command line is not part of this build")
)]

pub mod client;

pub use client::{
    Batch, Body, Broker, BrokerOptions, ContractName, ConversationHandle, DeliveryRef, Dialog, Error,
    ErrorKind, Executor, Handler, HandlerContext, HandlerError, HandlerResult, Message, MessageKind,
    MessageTypeName, OutgoingMessage, OwnedDelivery as Delivery, QueueName, Receiver, Reply, Request, Result,
    Sender, ServiceName, StopReason, Transaction, Worker, try_handler, with_state,
};
#[cfg(feature = "json")]
pub use client::{with_json, with_json_and_state};
/// The SQL driver, in the version and with the features that [`client::outbox`] needs.
pub use tiberius;

#[cfg(feature = "emulator")]
pub mod testing;

#[cfg(feature = "json")]
pub mod diagnosis;

#[cfg(feature = "activator")]
pub mod activator;

#[cfg(all(feature = "cli", feature = "emulator"))]
#[doc(hidden)]
pub mod cli;

#[cfg(feature = "cli")]
pub mod logging;

#[cfg(feature = "json")]
mod printable;

/// The Rust examples of these pages are doctests. `tests/manual` fails if a page with an example is missing here.
#[cfg(doctest)]
mod pages {
    #[doc = include_str!("../README.md")]
    struct Readme;
    #[doc = include_str!("../samples/recipes.md")]
    struct Recipes;
    #[doc = include_str!("../docs/getting-started.md")]
    struct GettingStarted;
    #[doc = include_str!("../docs/jobs.md")]
    struct Jobs;
    #[doc = include_str!("../docs/database/schedules.md")]
    struct Schedules;
    #[doc = include_str!("../docs/activator/handlers.md")]
    struct Handlers;
    #[doc = include_str!("../docs/library/connecting.md")]
    struct Connecting;
    #[doc = include_str!("../docs/library/sending.md")]
    struct Sending;
    #[doc = include_str!("../docs/library/transactions.md")]
    struct Transactions;
    #[doc = include_str!("../docs/library/values.md")]
    struct Values;
    #[doc = include_str!("../docs/library/receiving.md")]
    struct Receiving;
    #[doc = include_str!("../docs/library/workers.md")]
    struct Workers;
    #[doc = include_str!("../docs/library/failure-handling.md")]
    struct FailureHandling;
    #[doc = include_str!("../docs/library/request-reply.md")]
    struct RequestReply;
    #[doc = include_str!("../docs/library/creating-objects.md")]
    struct CreatingObjects;
    #[doc = include_str!("../docs/library/testing.md")]
    struct Testing;
    #[doc = include_str!("../docs/library/observability.md")]
    struct Observability;
}
