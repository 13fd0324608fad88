//! The T-SQL that runs inside the database: `ssbroker.send`, the watches and their pump.
//!
//! `SSBROKER_FULL_SIZE=1` runs the tests with many concurrent callers at full size.

mod batches;
mod costs;
mod dialogs;
mod draining;
mod installing;
mod kept_errors;
mod names;
mod other_readers;
pub(crate) mod quiet;
mod rejections;
mod repairs;
mod restored;
mod roles;
mod schedules;
mod send;
mod send_checks;
pub(crate) mod stage;
mod sweeping;
mod targets;
mod teams;
mod teardown;
mod unnoticed;
mod unread_errors;
mod waiting;
mod waking;
mod watch;

/// The full size if `SSBROKER_FULL_SIZE` is set, and the quick one otherwise.
fn size(quick: usize, full: usize) -> usize {
    if std::env::var_os("SSBROKER_FULL_SIZE").is_some() { full } else { quick }
}
