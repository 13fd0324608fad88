//! The activator with real processes: what handlers receive, how many run, how they end, and what survives the daemon.
//!
//! Tests that need no server pass notifications to the daemon directly, as a listener would. The others use `site`, an
//! emulator with queues and event notifications. Tests that need a shell or signals run only on Unix, and those that read
//! `/proc` only on Linux.

#[cfg(unix)]
mod activated;
#[cfg(unix)]
mod alerts;
mod anywhere;
mod bursts;
mod crash_loops;
pub(crate) mod daemon;
#[cfg(unix)]
mod deployments;
#[cfg(unix)]
mod embedding;
#[cfg(unix)]
mod ending_first;
pub(crate) mod endpoint;
#[cfg(unix)]
mod feed;
#[cfg(target_os = "linux")]
mod file_limit;
#[cfg(target_os = "linux")]
mod full_disk;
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
mod launched_worker;
#[cfg(unix)]
mod limits;
mod listeners;
#[cfg(target_os = "linux")]
mod log_warnings;
#[cfg(unix)]
mod many_queues;
#[cfg(unix)]
mod operation;
#[cfg(target_os = "linux")]
mod output;
#[cfg(unix)]
mod outside_backlog;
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
#[cfg(unix)]
mod recovering;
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
#[cfg(target_os = "linux")]
mod soak;
#[cfg(unix)]
mod stalls;
#[cfg(unix)]
mod standing_warnings;
#[cfg(unix)]
mod stopped_delivery;
#[cfg(unix)]
mod stopping;
#[cfg(unix)]
mod stored_messages;
#[cfg(unix)]
mod stuck_log;
mod taken_watch;
mod tenants;
#[cfg(unix)]
mod worker_counts;
#[cfg(target_os = "linux")]
mod wrappers;
