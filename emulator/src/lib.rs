//! The emulator (embedded broker): a TDS 7.4 server with SQL Server Service Broker semantics and the T-SQL
//! around them.
//!
//! It runs where no SQL Server can: in tests, demonstrations and CI. Any SQL Server client connects to it,
//! over a port or in memory, with the machine's clock or one that the test moves.
//!
//! ```
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let emulator = ssbroker_emulator::Emulator::start().await?;
//! println!("listening on {}", emulator.address());
//! emulator.shutdown().await;
//! # Ok(()) }
//! ```
//!
//! # Life of a request
//!
//! 1. `tds` takes packets apart and decodes the message; [`server`] hands it to the session as a
//!    [`request`].
//! 2. The [`session`] looks the text up in the cache of parsed programs, or has `tsql` parse it.
//! 3. `interpreter` walks the tree. Control flow and variables are its own; every statement that touches data
//!    becomes one engine call under the instance's mutex, with `relational` evaluating expressions and
//!    queries inside it and `catalog` showing the engine's state as views.
//! 4. `engine` performs the operation, or reports that it has to wait. The session then waits outside the mutex
//!    and runs the operation again.
//! 5. A commit delivers what was sent: routing, validation, queues; waiting receivers are woken, and queue monitors are
//!    evaluated.
//! 6. Results leave as [`output`] events, which `tds` encodes as tokens.
//!
//! An unsupported construct returns error 40510, which names it, before any statement of its batch runs.

// For the files that the unit tests share with the integration tests.
#[cfg(test)]
extern crate self as ssbroker_emulator;

pub mod clock;
pub mod error;
pub mod faults;
pub mod instance;
pub mod output;
pub mod request;
pub mod server;
pub mod session;
pub mod tls;
pub mod value;

mod acceptor;
mod activation;
mod catalog;
mod cipher;
#[cfg(test)]
#[path = "../tests/counting_ids.rs"]
mod counting_ids;
mod date_format;
mod emulator;
mod engine;
mod error_log;
mod event_types;
mod interpreter;
mod json;
mod name_text;
mod network;
mod recording;
mod relational;
mod size_limit;
mod stack;
mod tds;
#[cfg(test)]
mod testing;
mod time_zones;
mod tokens;
mod tsql;
mod unbuilt;
mod x509;
mod xml;
mod xquery;

pub use acceptor::Acceptor;
pub use clock::{Clock, ManualClock};
pub use emulator::{Emulator, EmulatorBuilder, StartError};
pub use engine::{BrokerCounters, CoreOptions, ErrorRemoval, IdSource, LoginId, RecordedError};
pub use faults::{Fault, Faults, PlannedFault, Trigger};
pub use tokens::AccessTokens;
