//! What the supervisor writes to the log: one variant for each kind of line, whose text is in `log_text`.
//!
//! The fields are for programs that read the log.

use super::operator::OperatorRecord;
use super::process_record::ProcessRecord;
use crate::activator::config::Change;
use crate::activator::launch::{LaunchId, Outcome, Target};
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
        /// Most that may run.
        max: u32,
    },
    /// A notification came while as many processes ran as may; it is acted on when one has ended.
    AtMax {
        /// The application.
        app: String,
        /// Most that may run.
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
    /// The server calls itself something else than the configuration says; once for each name.
    ServerMismatch {
        /// The application.
        app: String,
        /// Its server.
        configured: String,
        /// The name in the notification.
        received: String,
    },
    /// The server has switched a queue off.
    QueueDisabled {
        /// The queue.
        target: Target,
    },
    /// A notification of an event that the activator has no use for.
    OtherEvent {
        /// The event.
        event: QueueEvent,
        /// What it names.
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
        /// Most that may run.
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
        /// Whether the attempt before failed for the same reason, with the same file of the program.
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
        /// Whether it had been asked to end.
        asked: bool,
        /// How long it ran; `None` for an adopted process.
        lasted: Option<Duration>,
        /// Processes still running or starting.
        running: u32,
    },
    /// A process of an earlier daemon is counted again.
    Adopted {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: u32,
    },
    /// A process of an earlier daemon is of an application that is configured no more, and is asked to end.
    NoSuchApplication {
        /// The launch.
        launch: LaunchId,
        /// The name it has in the journal.
        app: String,
        /// Its process.
        pid: u32,
    },
    /// A notification that an earlier daemon kept is acted on no more: its application is gone, or is for
    /// another queue now.
    NoticeDropped {
        /// The name it has in the journal.
        app: String,
        /// The queue.
        target: Target,
    },
    /// A notification came while the daemon stops; the next start acts on it.
    Postponed {
        /// The application.
        app: String,
        /// The queue.
        target: Target,
    },
    /// The configuration is different, and in effect.
    Reconfigured {
        /// One difference.
        change: Change,
    },
    /// The configuration was changed and cannot be used; the one before stays in effect.
    ReloadRefused {
        /// One thing that is wrong with it.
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
        /// How long it has.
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
    /// A process did not even end when killed; the daemon stops without it.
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
    /// A person asked for something.
    Operator(OperatorRecord),
    /// How processes are kept.
    Process(ProcessRecord),
    /// Something was reported about a launch that is not known, or not in a state for it.
    StrayReport {
        /// The launch.
        launch: LaunchId,
        /// What was reported.
        what: &'static str,
    },
}
