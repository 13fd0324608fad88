//! Tests the output of batches, calls and waits, using sessions with no network connection and a manual clock.

mod answers;
mod change_tracking;
mod compiling;
mod control_flow;
mod conversations;
mod errors;
mod listeners;
mod logins;
mod notifications;
mod probes;
mod procedures;
mod remote_calls;
#[path = "../../../tests/programs/runner.rs"]
mod runner;
mod settings;
pub(crate) mod support;
mod symmetric_keys;
mod transactions;
mod triggers;
mod views;
mod waiting;
