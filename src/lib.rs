//! SQL Server Service Broker from outside the server: send and receive on dialogs, work on queues, activate
//! programs.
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
//!     orders.close().await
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
//! Ask, and wait for the reply:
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
//! The services and queues are made by a script (`sql/` has some) or by [what a program declares](#set-up);
//! the library creates nothing by itself. Without a SQL Server these programs run on the embedded broker, a
//! server inside the process: `Emulator::start().await?.connection_string("msdb")` is the connection string
//! of one.
//!
//! # Sending
//!
//! A [`Sender`] keeps dialogs for many messages; messages with the same [key](Sender::key) stay in order. A
//! [`DialogPool`](client::DialogPool) with options of its own lets the target end dialogs, so that none is
//! left behind, and [`Broker::dialog`] begins a single one. To send in the transaction of business data, on a
//! connection of your own, see [`client::outbox`].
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
//! # Working
//!
//! A [`Worker`] hands each message to a closure or a [`Handler`]. It retries failed messages, pauses during an
//! outage, and ends conversations once they are finished. `docs/library/failure-handling.md` describes every state of a message.
//!
//! Messages of one type can have a handler of their own ([`Worker::on`]), and
//! [`UnknownType`](client::UnknownType) says what happens to the others. A handler that returns
//! [`HandlerError::retry_after`] gets its message again later. [`HandlerError::refuse`] rejects the message for
//! good, as does a body that is not in the form that the handler asks for. Delivery is at least once;
//! [`Worker::skip_repeated`] adds deduplication. For handlers that run too long for an open transaction there
//! is [`Broker::long_worker`].
//!
//! A message that fails all its attempts moves to the dead-letter table, which
//! `broker.ensure_tables(&[Table::DeadLetters])` creates and [`Broker::dead_letters`] reads and requeues from.
//! Without the table, the worker ends the message's conversation with an error if it has carried no other
//! message. Otherwise the message stays in the queue and the worker stops with an error.
//!
//! # Asking
//!
//! Each request has a dialog of its own. The callers in one process share a reader that takes only their
//! replies, so replicas and workers can use the same queue. A [`Requester`](client::Requester) gives late
//! replies to a handler, exactly once, and with [`remember_as`](client::RequesterBuilder::remember_as) its
//! requests survive a restart of the program.
//!
//! # Activate
//!
//! The activator launches handler processes when messages arrive:
//! `ssbroker activator run --config activator.toml`, or [`activator::Activator`] inside another program.
//!
//! # Set up
//!
//! The library creates nothing unasked. Asked to, it creates what a [`Topology`](client::Topology) declares
//! and the database lacks, and names every difference with the statement that mends it.
//!
//! ```
//! # use ssbroker_emulator::Emulator;
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let emulator = Emulator::start().await?;
//! # let broker = ssbroker::client::Broker::connect(&emulator.connection_string("msdb")).await?;
//! use ssbroker::client::{QueueSettings, SentBy, Topology, Validation};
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
//! # Observe
//!
//! Spans of `tracing`: `ssbroker.send` (`conversation`, `messages`, `bytes`), `ssbroker.receive` (`queue`,
//! `messages`) and `ssbroker.handle` (`queue`, `conversation`, `message_type`, `sequence`). The SQL driver
//! logs every server error at ERROR, also those that are handled here: let a filter such as
//! `info,tiberius=off` silence it.
//!
//! Numbers through the `metrics` facade, with the feature `metrics` and once the program has installed a
//! recorder (constants in [`client::telemetry`]):
//!
//! | name | kind | labels | what |
//! |---|---|---|---|
//! | `ssbroker_sent_messages_total` | counter | | messages the server took |
//! | `ssbroker_sent_bytes_total` | counter | | bytes of their bodies |
//! | `ssbroker_received_messages_total` | counter | `queue` | messages received; one given back counts again |
//! | `ssbroker_batch_messages` | histogram | `queue` | messages of each batch |
//! | `ssbroker_batches_total` | counter | `queue`, `outcome` | batches `committed`, `given_back`, `rolled_back`, `failed` |
//! | `ssbroker_handle_seconds` | histogram | `queue`, `outcome` | time of a handler: `ok`, `failed` |
//! | `ssbroker_message_age_seconds` | histogram | `queue` | from coming into the queue to the call of the handler |
//! | `ssbroker_active_handlers` | gauge | `queue` | handlers at work |
//! | `ssbroker_repeated_messages_total` | counter | `queue` | skipped because they were handled before |
//! | `ssbroker_leases_lost_total` | counter | `queue` | leases of long workers lost to somebody else |
//! | `ssbroker_breakers_opened_total` | counter | `queue` | handlers of a message type that only failed |
//! | `ssbroker_parked_messages_total` | counter | `queue`, `action` | put aside: `parked`, `conversation_ended` |
//! | `ssbroker_retried_messages_total` | counter | `queue` | failed attempts that are tried again |
//! | `ssbroker_undelivered_replies_total` | counter | `queue` | replies to a peer that had already ended |
//! | `ssbroker_outages_total` | counter | `queue` | pauses because different messages failed in a row |
//! | `ssbroker_connections_opened_total` | counter | | connections made |
//! | `ssbroker_connect_failures_total` | counter | `kind` | attempts to connect that failed |
//! | `ssbroker_connections_lost_total` | counter | `queue` | receivers that lost their connection |
//! | `ssbroker_reconnects_total` | counter | `queue` | receivers connected again |
//! | `ssbroker_pool_connections` | gauge | `state` | connections of the pool: `idle`, `lent` |
//! | `ssbroker_pool_dialogs_total` | counter | `event` | dialogs `begun`, `reused`, `retired`, `replaced`, `ended_by_peer` |
//!
//! # Features
//!
//! `activator`, `cli`, `emulator` and `metrics` are on by default. With `default-features = false` only
//! [`client`] is left, without their dependencies; `json` adds typed JSON bodies to it. Off by default:
//! `ntlm` (`Integrated Security=true` with `User ID=DOMAIN\user` and a password), which doubles the
//! dependencies and has not been tried against a domain. `kerberos` is without effect: `Integrated
//! Security=true` logs in by a Kerberos ticket in every build.

pub mod client;

pub use client::{
    Batch, Body, Broker, BrokerOptions, ContractName, ConversationHandle, Dialog, Error, ErrorKind, Handler,
    HandlerError, HandlerResult, Message, MessageKind, MessageTypeName, OutgoingMessage,
    OwnedDelivery as Delivery, QueueName, Receiver, Reply, Request, Result, Sender, ServiceName, StopReason,
    Worker,
};

#[cfg(feature = "json")]
pub mod diagnosis;

#[cfg(feature = "activator")]
pub mod activator;

#[cfg(all(feature = "cli", feature = "emulator"))]
pub mod cli;

#[cfg(feature = "cli")]
pub mod logging;

#[cfg(feature = "json")]
mod printable;

/// The examples of the README are compiled with the tests.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

/// So are those of the recipes.
#[cfg(doctest)]
#[doc = include_str!("../samples/recipes.md")]
struct Recipes;
