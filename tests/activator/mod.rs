//! The activator with real processes: what handlers are given, how many run, how they end, and what survives
//! the daemon.
//!
//! Where no server is needed notifications are handed in as a listener would; `site` has the embedded broker
//! with queues and event notifications for the rest. What needs a shell, signals or `/proc` is for Unix.

#[cfg(unix)]
mod activated;
mod anywhere;
mod crash_loops;
pub(crate) mod daemon;
pub(crate) mod endpoint;
#[cfg(unix)]
mod feed;
mod growth;
#[cfg(unix)]
mod handlers;
#[cfg(unix)]
mod hanging;
#[cfg(unix)]
mod http;
#[cfg(unix)]
mod internal;
#[cfg(unix)]
mod limits;
mod listeners;
#[cfg(unix)]
mod operation;
#[cfg(target_os = "linux")]
mod output;
#[cfg(unix)]
mod pains;
#[cfg(unix)]
mod pair;
#[cfg(unix)]
mod passwords;
#[cfg(unix)]
mod permissions;
mod polling;
#[cfg(unix)]
mod process;
#[cfg(unix)]
mod readiness;
mod reconcile;
mod reenabling;
#[cfg(unix)]
mod reload;
#[cfg(unix)]
mod resident;
#[cfg(unix)]
mod restarts;
#[cfg(unix)]
mod run_table;
mod scaler;
mod shared_queue;
pub(crate) mod site;
#[cfg(unix)]
mod soak;
#[cfg(unix)]
mod standing_warnings;
#[cfg(unix)]
mod stopping;
#[cfg(unix)]
mod stored_messages;
#[cfg(unix)]
mod stuck_log;
