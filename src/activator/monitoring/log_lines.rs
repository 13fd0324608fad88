//! Turns the supervisor's records into log lines, with a text, a level and structured fields.
//!
//! Everything the activator logs has the target `activator`.

use crate::activator::config::LogLevel;
use crate::activator::launch::LaunchId;
use crate::activator::state::journal::Entry;
use crate::activator::supervisor::{OperatorRecord, Record};
use crate::activator::text::address::Address;
use std::sync::atomic::AtomicU64;
use std::sync::{Mutex, PoisonError};
use tracing::field::display;

/// How many log lines this process has dropped or failed to write. The program's logging counts them for the metrics.
pub(crate) static DROPPED_LOG_LINES: AtomicU64 = AtomicU64::new(0);

/// Why this process cannot write its log file.
static LOG_FAILURE: Mutex<Option<String>> = Mutex::new(None);

/// Records why the log file cannot be written, or with `None` that it can.
#[cfg(feature = "cli")]
pub(crate) fn set_log_failure(reason: Option<String>) {
    *LOG_FAILURE.lock().unwrap_or_else(PoisonError::into_inner) = reason;
}

pub(super) fn log_failure() -> Option<String> {
    LOG_FAILURE.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Writes one record of the activator at `address`.
pub(crate) fn write(record: &Record, address: &Address) {
    let Fields { app, launch, pid } = Fields::of(record);
    let launch = launch.map(display);
    macro_rules! line {
        ($level:ident) => {
            tracing::$level!(target: "activator", app, launch, pid, "{}", text(record, address))
        };
    }
    match record.level() {
        LogLevel::Error => line!(error),
        LogLevel::Warn => line!(warn),
        LogLevel::Info => line!(info),
        LogLevel::Debug => line!(debug),
        LogLevel::Trace => line!(trace),
    }
}

fn text(record: &Record, address: &Address) -> String {
    match record {
        Record::Process(record) => record.text_for(address),
        _ => record.to_string(),
    }
}

/// Logs what startup recovery found out about a launch of `app` by an earlier daemon.
pub(crate) fn write_recovered(entry: &Entry, app: &str) {
    match entry {
        Entry::Ended { launch, outcome } => {
            let launch = display(launch);
            tracing::info!(
                target: "activator", app, launch, "{app} exited while no activator was running, with {outcome}"
            );
        }
        Entry::Failed { launch, .. } => {
            let launch = display(launch);
            tracing::warn!(
                target: "activator", app, launch,
                "a launch of {app} was recorded but its process was not found; launching it again"
            );
        }
        Entry::Started { launch, process } => {
            let launch = display(launch);
            let pid = process.pid;
            tracing::info!(
                target: "activator", app, launch, pid, "{app} process {pid} was found by its launch id"
            );
        }
        // These are logged when they are acted on.
        Entry::Kept { .. } | Entry::Forgotten { .. } | Entry::Intent { .. } => {}
    }
}

/// The structured fields of a log line.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Fields<'a> {
    app: Option<&'a str>,
    launch: Option<LaunchId>,
    pid: Option<u32>,
}

impl<'a> Fields<'a> {
    fn of(record: &'a Record) -> Self {
        match record {
            Record::Notified { app, .. }
            | Record::AtMax { app, .. }
            | Record::Disabled { app, .. }
            | Record::OtherServer { app, .. }
            | Record::ServerMismatch { app, .. }
            | Record::Reconciled { app, .. }
            | Record::Operator(
                OperatorRecord::Kicked { app, .. }
                | OperatorRecord::Paused { app }
                | OperatorRecord::Resumed { app },
            )
            | Record::NoticeDropped { app, .. }
            | Record::Postponed { app, .. } => Self { app: Some(app), ..Self::default() },
            Record::Reconfigured { change } => Self { app: change.app(), ..Self::default() },
            Record::LaunchFailed { launch, app, .. } => {
                Self { app: Some(app), launch: Some(*launch), pid: None }
            }
            Record::Exited { launch, app, pid, .. } | Record::LeftBehind { launch, app, pid } => {
                Self { app: Some(app), launch: Some(*launch), pid: *pid }
            }
            Record::Launched { launch, app, pid, .. }
            | Record::Adopted { launch, app, pid }
            | Record::NoSuchApplication { launch, app, pid }
            | Record::Terminating { launch, app, pid, .. }
            | Record::Killing { launch, app, pid } => {
                Self { app: Some(app), launch: Some(*launch), pid: Some(*pid) }
            }
            Record::Process(record) => Self {
                app: Some(record.app()),
                launch: record.launch().map(|(launch, _)| launch),
                pid: record.launch().map(|(_, pid)| pid),
            },
            Record::StrayReport { launch, .. } => Self { launch: Some(*launch), ..Self::default() },
            Record::Unmatched { .. }
            | Record::QueueDisabled { .. }
            | Record::OtherEvent { .. }
            | Record::Unreadable { .. }
            | Record::ReloadRefused { .. }
            | Record::Stopping { .. }
            | Record::Stopped => Self::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Fields;
    use crate::activator::launch::LaunchId;
    use crate::activator::supervisor::Record;

    #[test]
    fn a_line_about_a_process_carries_its_names() {
        let launch = LaunchId::from_u128(3);
        let record = Record::Adopted { launch, app: "orders".to_owned(), pid: 77 };
        assert_eq!(Fields::of(&record), Fields { app: Some("orders"), launch: Some(launch), pid: Some(77) });
        assert_eq!(Fields::of(&Record::Stopped), Fields::default());
    }
}
