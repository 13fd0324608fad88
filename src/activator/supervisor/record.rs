//! What the supervisor writes to the log: one variant for each kind of line, whose text is in `log_text`.
//!
//! The fields are for programs that read the log.

use super::operator::OperatorRecord;
use super::process_record::ProcessRecord;
use crate::activator::config::Change;
use crate::activator::launch::{LaunchId, Outcome, Target, WorkerEnd};
use crate::activator::notification::QueueEvent;
use std::time::Duration;

/// One line of the log. `app` is always the name of an application.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Record {
    /// A notification was acted on.
    Notified {
        /// The application.
        app: String,
        /// The queue.
        target: Target,
        /// Processes started for it.
        starting: u32,
        /// Processes running or starting afterwards.
        running: u32,
        /// The maximum number of processes.
        max: u32,
    },
    /// A notification arrived while the maximum number of processes was running. It is acted on when one exits.
    AtMax {
        /// The application.
        app: String,
        /// The maximum number of processes.
        max: u32,
    },
    /// A notification was consumed for a disabled application.
    Disabled {
        /// The application.
        app: String,
        /// The queue.
        target: Target,
    },
    /// No application is configured for this queue.
    Unmatched {
        /// The queue.
        target: Target,
        /// The configured queue whose name is nearest, as `database.schema.queue`.
        nearest: Option<String>,
    },
    /// The queue is configured, but with `strict_server` and another server.
    OtherServer {
        /// The application.
        app: String,
        /// Its server.
        configured: String,
        /// The queue.
        target: Target,
    },
    /// The server's name differs from the configured name. Logged once for each name.
    ServerMismatch {
        /// The application.
        app: String,
        /// Its server.
        configured: String,
        /// The name in the notification.
        received: String,
    },
    /// The server has disabled a queue.
    QueueDisabled {
        /// The queue.
        target: Target,
    },
    /// A notification of an event that the activator has no use for.
    OtherEvent {
        /// The event.
        event: QueueEvent,
        /// The queue that the event names.
        target: Target,
    },
    /// A message that is not an event notification was consumed.
    Unreadable {
        /// The notification service.
        service: String,
        /// What is wrong with it.
        reason: String,
    },
    /// A poll found messages without a reader.
    Reconciled {
        /// The application.
        app: String,
        /// The queue.
        target: Target,
    },
    /// A process runs.
    Launched {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: u32,
        /// Program and arguments; values that look like secrets are masked.
        command_line: Vec<String>,
        /// Processes running or starting.
        running: u32,
        /// The maximum number of processes.
        max: u32,
    },
    /// A process could not be started; its notification is kept and tried again.
    LaunchFailed {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// The system's reason.
        reason: String,
        /// The delay until the next launch. `None` while the daemon stops, or if the application's restarts are
        /// stopped.
        retry_in: Option<Duration>,
        /// Whether the previous attempt failed for the same reason, with the same version of the program file.
        repeated: bool,
    },
    /// A process has ended.
    Exited {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: Option<u32>,
        /// How it ended.
        outcome: Outcome,
        /// What its worker has reported, if that decides whether it has failed.
        worker: Option<WorkerEnd>,
        /// Whether it had been asked to end.
        asked: bool,
        /// How long it ran; `None` for an adopted process.
        lasted: Option<Duration>,
        /// Processes still running or starting.
        running: u32,
    },
    /// A process of an earlier daemon is adopted.
    Adopted {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: u32,
    },
    /// A process of an earlier daemon belongs to an application that is no longer configured, and is asked to exit.
    NoSuchApplication {
        /// The launch.
        launch: LaunchId,
        /// The name it has in the journal.
        app: String,
        /// Its process.
        pid: u32,
    },
    /// A notification that an earlier daemon kept is discarded, because its application was removed or now has another
    /// queue.
    NoticeDropped {
        /// The name it has in the journal.
        app: String,
        /// The queue.
        target: Target,
    },
    /// A notification is kept for later, because the daemon is stopping or on standby, or the application is paused or
    /// disabled.
    Postponed {
        /// The application.
        app: String,
        /// The queue.
        target: Target,
    },
    /// A changed configuration is in effect.
    Reconfigured {
        /// One difference.
        change: Change,
    },
    /// The configuration was changed and cannot be used; the one before stays in effect.
    ReloadRefused {
        /// One error in the new configuration.
        fault: String,
    },
    /// The daemon begins to stop.
    Stopping {
        /// Processes that run or are being started.
        running: u32,
    },
    /// A process is asked to end.
    Terminating {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: u32,
        /// Its grace period.
        grace: Duration,
    },
    /// A process did not end in time and is killed.
    Killing {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: u32,
    },
    /// A process did not exit even when killed, or its start was never reported. The daemon stops without it.
    LeftBehind {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process, if it was ever reported.
        pid: Option<u32>,
    },
    /// The daemon stops now.
    Stopped,
    /// An operator's request.
    Operator(OperatorRecord),
    /// A record about limits, backoff or restarts of processes.
    Process(ProcessRecord),
    /// Something was reported about a launch that is not known, or not in a state for it.
    StrayReport {
        /// The launch.
        launch: LaunchId,
        /// What was reported.
        what: &'static str,
    },
}
