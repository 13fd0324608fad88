//! SQL Server has a message queue built in: Service Broker. **A row and its message commit in one transaction, so you
//! need no second system.** This crate sends and handles those messages, and takes care of dialogs, retries and dead
//! letters. It is tested on its emulator, and has not run on a real SQL Server.
//!
//! # A row and its job
//!
//! ```
//! use ssbroker::{Broker, Delivery, HandlerResult};
//!
//! async fn ship(delivery: Delivery) -> HandlerResult {
//!     println!("shipping {}", delivery.message().body.to_text()?);
//! #   delivery.execute("DELETE FROM Orders", &[]).await?;
//!     Ok(())
//! }
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let emulator = ssbroker_emulator::Emulator::start().await?; // or use "Server=db1;Database=Shop;..."
//!     // The emulator's `msdb` already has Service Broker enabled. On SQL Server, use a database of your own.
//!     let broker = Broker::connect(&emulator.connection_string("msdb")).await?;
//!     broker.install().await?.into_result()?;
//!     broker.batch("CREATE TABLE Orders (item nvarchar(100))").await?;
//!     let shipping = broker.job_queue("shipping");
//!     shipping.create().await?;
//!
//!     let mut tx = broker.begin().await?; // the row and its job commit together
//!     tx.execute("INSERT INTO Orders VALUES (@P1)", &["one teapot".into()]).await?;
//!     tx.send(&shipping.sender(), "DEFAULT", "one teapot").await?;
//!     tx.commit().await?;
//!
//!     // A service would use `run_until(tokio::signal::ctrl_c())` instead of stopping when it is idle.
//!     let worker = shipping.worker(ship);
//!     worker.drain_then_exit(std::time::Duration::from_millis(100)).run_forever().await?;
//! #   assert!(broker.batch("SELECT item FROM Orders").await?.first_row().is_none());
//!     Ok(())
//! }
//! ```
//!
//! A [`JobQueue`] gives you a [`Sender`] and a [`Worker`], and a [`Transaction`] commits messages with your rows.
//! [Jobs](Worker::jobs) run side by side and at least once. A failed job is retried for a day while the others go on,
//! and then becomes a [dead letter](Broker::dead_letters).
//!
//! # Keeping order
//!
//! Send with a [key](Sender::key), and use [`Broker::worker`]. It handles the messages of one key one after
//! another, whichever replica has sent them.
//!
//! ```
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let emulator = ssbroker_emulator::Emulator::start().await?;
//! # let broker = ssbroker::Broker::connect(&emulator.connection_string("msdb")).await?;
//! # broker.batch("CREATE QUEUE WebQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
//! #     CREATE SERVICE web ON QUEUE WebQueue;
//! #     CREATE QUEUE AccountQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
//! #     CREATE SERVICE accounts ON QUEUE AccountQueue ([DEFAULT]);").await?;
//! # static SEEN: std::sync::Mutex<Vec<String>> = std::sync::Mutex::new(Vec::new());
//! // A key needs a shared dialog. This call is needless once a worker is recorded as the target's reader.
//! broker.share_dialogs("accounts");
//! let account = broker.sender("web", "accounts").key("account 7");
//! account.send("DEFAULT", "opened").await?;
//! account.send("DEFAULT", "closed").await?;
//!
//! let worker = broker.worker("AccountQueue", |delivery: ssbroker::Delivery| async move {
//!     let event = delivery.message().body.to_text()?;
//!     println!("{event}"); // "opened", then "closed"
//! #   SEEN.lock().unwrap().push(event);
//!     Ok(())
//! });
//! worker.drain_then_exit(std::time::Duration::from_millis(100)).run_forever().await?;
//! # assert_eq!(*SEEN.lock().unwrap(), ["opened", "closed"]);
//! # Ok(()) }
//! ```
//!
//! # Request and reply
//!
//! A [`Request`] waits for the reply of the target's handler.
//!
//! ```
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let emulator = ssbroker_emulator::Emulator::start().await?;
//! # let broker = ssbroker::Broker::connect(&emulator.connection_string("msdb")).await?;
//! # broker.batch("CREATE QUEUE WebQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
//! #     CREATE SERVICE web ON QUEUE WebQueue;
//! #     CREATE QUEUE PriceQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
//! #     CREATE SERVICE prices ON QUEUE PriceQueue ([DEFAULT]);").await?;
//! let prices = broker.worker("PriceQueue", |delivery: ssbroker::Delivery| async move {
//!     delivery.reply("DEFAULT", "12.50").await
//! });
//! tokio::spawn(prices.run_forever());
//!
//! let reply = broker.request("web", "prices", "DEFAULT", "teapot").await?;
//! assert_eq!(reply.body.to_text()?, "12.50");
//! # Ok(()) }
//! ```
//!
//! # Where to go next
//!
//! | To | See |
//! |---|---|
//! | send later, or on a cron expression | [`Sender::delay`], [`Sender::schedule`] |
//! | send from a handler, in its transaction | [`Delivery::send_to`] |
//! | postpone or reject a message | [`HandlerError`] |
//! | handle the errors that a target sends | [`Worker::on_error`] |
//! | receive without a worker | [`Receiver`] |
//! | declare queues and services in your program | [`Broker::ensure_objects`] |
//! | test your handlers | [`testing`] |
//! | let the activator start your worker when messages arrive | [`Launch`] |
//! | run handlers in other languages | [`activator`] |
//! | log and measure | [`client::telemetry`] |
//! | find anything else | [`client`], and the manual in the repository's folder `docs` |
//!
//! The default features build the whole program. A service needs only `default-features = false`, which leaves
//! [`client`], and `features = ["json"]` for typed JSON bodies.

// A layer does not know which of its callers are built. The build of the whole program reports unused code.
#![cfg_attr(
    not(all(feature = "console", feature = "emulator", feature = "scaler")),
    allow(dead_code, unused_imports, reason = "some callers are not part of this build")
)]
// docs.rs sets `docsrs` and uses a nightly compiler. Rustdoc then labels each item with the features that it needs.
#![cfg_attr(docsrs, feature(doc_cfg))]

pub mod client;

pub use client::{
    Batch, Body, Broker, BrokerOptions, ContractName, ConversationHandle, Delivery, DeliveryRef, Dialog,
    Error, ErrorKind, Executor, Handler, HandlerContext, HandlerError, HandlerResult, JobQueue, Launch,
    Message, MessageKind, MessageTypeName, OutgoingMessage, QueueName, Receiver, Reply, Request, Result,
    Sender, ServiceName, StopReason, Table, Transaction, Worker, try_handler, with_state,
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
mod admin;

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
    #[doc = include_str!("../docs/library/first-program.md")]
    struct FirstProgram;
    #[doc = include_str!("../docs/jobs.md")]
    struct Jobs;
    #[doc = include_str!("../docs/database/schedules.md")]
    struct Schedules;
    #[doc = include_str!("../docs/library/sending.md")]
    struct Sending;
    #[doc = include_str!("../docs/library/dialog-pools.md")]
    struct DialogPools;
    #[doc = include_str!("../docs/library/receiving.md")]
    struct Receiving;
    #[doc = include_str!("../docs/library/workers.md")]
    struct Workers;
    #[doc = include_str!("../docs/library/failure-handling.md")]
    struct FailureHandling;
    #[doc = include_str!("../docs/library/testing.md")]
    struct Testing;
    #[doc = include_str!("../docs/activator/launching.md")]
    struct Launching;
    #[doc = include_str!("../docs/getting-started.md")]
    struct GettingStarted;
    #[doc = include_str!("../docs/logins.md")]
    struct Logins;
    #[doc = include_str!("../docs/activator/migration.md")]
    struct Migration;
    #[doc = include_str!("../docs/reference/conversations.md")]
    struct Conversations;
    #[doc = include_str!("../docs/library/other-database.md")]
    struct OtherDatabase;
    #[doc = include_str!("../docs/reference/worker-options.md")]
    struct WorkerOptions;
}
