//! The text and the level of the log line for each decision.
//!
//! Pure. Texts are for people; programs read the records.

use super::record::Record;
use crate::activator::config::{Change, LogLevel};
use crate::activator::launch::{Outcome, WorkerEnd};
use std::fmt;

impl Record {
    /// Importance of the line.
    #[must_use]
    pub fn level(&self) -> LogLevel {
        match self {
            Self::Notified { .. }
            | Self::Disabled { .. }
            | Self::Launched { .. }
            | Self::Adopted { .. }
            | Self::Postponed { .. }
            | Self::Stopping { .. }
            | Self::Terminating { .. }
            | Self::Operator(_)
            | Self::Stopped => LogLevel::Info,
            Self::Reconfigured { change: Change::NeedsRestart { .. } } => LogLevel::Warn,
            Self::Reconfigured { .. } => LogLevel::Info,
            Self::Process(record) => record.level(),
            // A busy queue notifies all the time. The status shows that a notification waits.
            Self::AtMax { .. } | Self::LaunchFailed { repeated: true, .. } => LogLevel::Debug,
            Self::Exited { worker: Some(WorkerEnd::Failed), .. } => LogLevel::Warn,
            Self::Exited { outcome: Outcome::Code(0), .. } | Self::Exited { asked: true, .. } => {
                LogLevel::Info
            }
            // The event can be old, or about a queue that has stayed enabled. The poll raises the warning.
            Self::QueueDisabled { .. } => LogLevel::Warn,
            Self::Exited { .. }
            | Self::Unmatched { .. }
            | Self::OtherServer { .. }
            | Self::ServerMismatch { .. }
            | Self::OtherEvent { .. }
            | Self::Unreadable { .. }
            | Self::Reconciled { .. }
            | Self::NoSuchApplication { .. }
            | Self::NoticeDropped { .. }
            | Self::Killing { .. }
            | Self::StrayReport { .. } => LogLevel::Warn,
            Self::ReloadRefused { .. } | Self::LaunchFailed { .. } | Self::LeftBehind { .. } => {
                LogLevel::Error
            }
        }
    }

    fn write_notification(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Notified { app, target, starting, running, max } => {
                write!(
                    f,
                    "notification for {target}: starting {starting} of {app}, {running} of {max} running"
                )
            }
            Self::AtMax { app, max } => {
                write!(f, "{app} runs {max} of {max}; the notification waits until a handler exits")
            }
            Self::Disabled { app, target } => {
                write!(f, "notification for {target} consumed: {app} is not enabled")
            }
            Self::Unmatched { target, nearest } => {
                write!(f, "notification for {target} matches no application")?;
                match nearest {
                    Some(nearest) => write!(f, "; the nearest configured queue is {nearest}"),
                    None => Ok(()),
                }
            }
            Self::OtherServer { app, configured, target } => {
                write!(f, "notification for {target} ignored: {app} is for server {configured} only")
            }
            Self::ServerMismatch { app, configured, received } => {
                write!(
                    f,
                    "{app} is configured for server {configured}, but the server's name is {received}; launching \
                     anyway"
                )
            }
            Self::QueueDisabled { target } => {
                write!(
                    f,
                    "an event reports that queue {target} was disabled by the server after five rollbacks in a row"
                )
            }
            Self::OtherEvent { event, target } => write!(f, "event {event} for {target} is ignored"),
            Self::Unreadable { service, reason } => {
                write!(f, "message to {service} consumed, but it is not an event notification: {reason}")
            }
            Self::Reconciled { app, target } => {
                write!(
                    f,
                    "messages are waiting in {target} without a reader: starting {app} without a notification"
                )
            }
            Self::Reconfigured { change } => write!(f, "configuration: {change}"),
            Self::ReloadRefused { fault } => write!(f, "the changed configuration is not used: {fault}"),
            Self::Postponed { app, target } => {
                write!(f, "notification for {target} is kept: {app} cannot be launched now")
            }
            other => other.write_process(f),
        }
    }

    fn write_process(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Launched { launch, app, pid, command_line, running, max } => {
                write!(
                    f,
                    "launched {app} as process {pid} ({launch}), {running} of {max} running: {command_line:?}"
                )
            }
            Self::LaunchFailed { launch, app, reason, retry_in, repeated: _ } => {
                write!(f, "cannot launch {app} ({launch}): {reason}; ")?;
                match retry_in {
                    Some(delay) => write!(f, "next try in {delay:?}"),
                    None => f.write_str("there is no further attempt"),
                }
            }
            Self::Exited { launch, app, pid, outcome, worker, lasted, running, asked: _ } => {
                write!(f, "{app}{} ({launch}) ended with {outcome}", OfPid(*pid))?;
                if let Some(lasted) = lasted {
                    write!(f, " after {:.3} s", lasted.as_secs_f64())?;
                }
                if *worker == Some(WorkerEnd::Failed) && !outcome.is_failure() {
                    f.write_str(", but its worker has crashed or failed")?;
                }
                write!(f, ", {running} still running")
            }
            Self::Process(record) => write!(f, "{record}"),
            Self::Adopted { launch, app, pid } => {
                write!(f, "{app} is still running as process {pid} ({launch})")
            }
            Self::NoSuchApplication { launch, app, pid } => {
                write!(f, "stopping process {pid} ({launch}): application {app} is no longer configured")
            }
            Self::NoticeDropped { app, target } => {
                write!(
                    f,
                    "kept notification for {target} dropped: application {app} is no longer configured for that \
                     queue"
                )
            }
            Self::Operator(record) => write!(f, "{record}"),
            Self::StrayReport { launch, what } => {
                write!(f, "launch {launch} was reported {what} out of order")
            }
            other => other.write_stop(f),
        }
    }

    fn write_stop(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stopping { running } => write!(f, "stopping, {running} processes running"),
            Self::Terminating { launch, app, pid, grace } => {
                write!(f, "asking {app} process {pid} ({launch}) to end within {grace:?}")
            }
            Self::Killing { launch, app, pid } => write!(f, "killing {app} process {pid} ({launch})"),
            Self::LeftBehind { launch, app, pid } => {
                write!(f, "{app}{} ({launch}) did not stop and is left running", OfPid(*pid))
            }
            Self::Stopped => f.write_str("stopped"),
            // The other two functions log these. They are listed so that a new variant cannot be forgotten.
            Self::Notified { .. }
            | Self::AtMax { .. }
            | Self::Disabled { .. }
            | Self::Unmatched { .. }
            | Self::OtherServer { .. }
            | Self::ServerMismatch { .. }
            | Self::QueueDisabled { .. }
            | Self::OtherEvent { .. }
            | Self::Unreadable { .. }
            | Self::Reconciled { .. }
            | Self::Reconfigured { .. }
            | Self::ReloadRefused { .. }
            | Self::Postponed { .. }
            | Self::Launched { .. }
            | Self::LaunchFailed { .. }
            | Self::Exited { .. }
            | Self::Process(_)
            | Self::Adopted { .. }
            | Self::NoSuchApplication { .. }
            | Self::NoticeDropped { .. }
            | Self::Operator(_)
            | Self::StrayReport { .. } => Ok(()),
        }
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_notification(f)
    }
}

struct OfPid(Option<u32>);

impl fmt::Display for OfPid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.map_or(Ok(()), |pid| write!(f, " process {pid}"))
    }
}
