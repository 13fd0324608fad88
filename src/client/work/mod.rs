//! Workers, which pass each message of a queue to a handler in the transaction that received it.
//!
//! `worker.rs` starts the readers, `reader.rs` runs each of them on the delivery engine, and `running.rs` holds their
//! shared state. `handlers.rs` calls the handler that `routes.rs` picks for a message. `handler.rs` has the trait that
//! a program implements, and `delivery.rs` has the value that its handlers receive. `long_worker` is for handlers that
//! run too long for an open transaction. `repairing.rs` looks after the dialogs on which handlers send.
//!
//! A launched worker reports to the activator: `heartbeat.rs` that it runs, `reported_calls.rs` its calls, and
//! `counting.rs` its counts.
//!
//! `engine` decides which messages are committed, retried or dead-lettered, and which conversations are ended.

mod adapters;
mod broker_errors;
mod circuit_breaker;
mod cleanup;
mod control;
mod counting;
pub(crate) mod dead_letters;
mod delivery;
mod executor;
mod handled_messages;
mod handler;
mod handlers;
mod heartbeat;
mod long_worker;
mod needed_tables;
mod reader;
mod repairing;
mod reported_calls;
mod routes;
mod running;
mod running_handlers;
mod settings;
mod tasks;
mod worker;

pub use adapters::{try_handler, with_state};
#[cfg(feature = "json")]
pub use adapters::{with_json, with_json_and_state};
pub use broker_errors::{WhenBrokerChanges, WhenUnavailable};
pub use control::WorkerHandle;
pub use dead_letters::{DeadLetter, DeadLetters};
pub use delivery::{Delivery, HandlerResult};
pub(crate) use handled_messages::forget_handled;
pub(crate) use handler::AnyHandler;
pub use handler::Handler;
pub use long_worker::{LongHandler, LongWorker, WorkItem};
pub(crate) use needed_tables::verify_tables;
pub(crate) use needed_tables::{JOB_TABLES, as_in_catalog};
pub use routes::UnknownType;
#[cfg(all(test, feature = "activator"))]
pub(crate) use settings::settings_of_mode;
pub(crate) use settings::{DEFAULT_READERS, DEFAULT_SHUTDOWN_BUDGET};
pub use tasks::StopReason;
pub use worker::Worker;
