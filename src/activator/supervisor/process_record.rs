//! The log records about limits and backoff of processes: part of [`Record`](super::Record).
//!
//! The text is for people, and the fields are for programs.

use crate::activator::config::{LogLevel, write_duration};
use crate::activator::launch::LaunchId;
use crate::activator::text::address::Address;
use crate::client::counted;
use crate::diagnosis::fix::{ActivatorCommand, commands};
use std::fmt;
use std::time::Duration;

/// A log record about the supervision of processes. `app` is always the name of an application.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProcessRecord {
    /// A process has reached its timeout, and is asked to exit.
    TimedOut {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: u32,
        /// How long it may run.
        limit: Duration,
    },
    /// A process is asked to exit, for a reason that the task that serves it has found.
    Unfit {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: u32,
        /// Why the process is considered broken.
        reason: String,
    },
    /// A feed-mode handler of an earlier daemon cannot be adopted, and is asked to exit.
    NotAdopted {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: u32,
    },
    /// A worker is ordered to finish its messages in flight and stop, because the configuration has changed.
    Dismissed {
        /// The launch.
        launch: LaunchId,
        /// The application.
        app: String,
        /// Its process.
        pid: u32,
        /// Why it is no longer wanted.
        reason: &'static str,
    },
    /// Running processes ignore a changed configuration, until they exit or `activator restart` replaces them.
    NeedsRestart {
        /// The application.
        app: String,
        /// Why the activator does not replace them.
        reason: &'static str,
    },
    /// A process failed; nothing of its application is launched for a while.
    Pausing {
        /// The application.
        app: String,
        /// Failures in a row.
        failures: u32,
        /// How long nothing is launched.
        delay: Duration,
    },
    /// Too many processes failed in a row. The application is not launched until an operator allows it.
    GaveUp {
        /// The application.
        app: String,
        /// Failures in a row.
        failures: u32,
    },
    /// A notification came in a pause after a failure, and is acted on afterwards.
    InPause {
        /// The application.
        app: String,
        /// What is left of the pause.
        left: Duration,
    },
    /// A notification arrived while the launch rate was exhausted, and is acted on later.
    AtRate {
        /// The application.
        app: String,
        /// The time until the next launch is allowed.
        left: Duration,
    },
    /// A notification arrived for an application whose restarts are stopped, and is kept.
    IsGivenUp {
        /// The application.
        app: String,
    },
    /// Processes are started because a resident application lacks them, or for the backlog of a feed.
    KeepingAlive {
        /// The application.
        app: String,
        /// Processes started.
        starting: u32,
        /// Processes that are to run.
        wanted: u32,
    },
}

impl ProcessRecord {
    /// Importance of the line.
    #[must_use]
    pub fn level(&self) -> LogLevel {
        match self {
            Self::InPause { .. }
            | Self::AtRate { .. }
            | Self::KeepingAlive { .. }
            | Self::Dismissed { .. } => LogLevel::Info,
            Self::TimedOut { .. }
            | Self::Unfit { .. }
            | Self::NotAdopted { .. }
            | Self::NeedsRestart { .. }
            | Self::Pausing { .. }
            | Self::IsGivenUp { .. } => LogLevel::Warn,
            Self::GaveUp { .. } => LogLevel::Error,
        }
    }

    /// The application it is about.
    #[must_use]
    pub fn app(&self) -> &str {
        match self {
            Self::TimedOut { app, .. }
            | Self::Unfit { app, .. }
            | Self::NotAdopted { app, .. }
            | Self::Dismissed { app, .. }
            | Self::NeedsRestart { app, .. }
            | Self::Pausing { app, .. }
            | Self::GaveUp { app, .. }
            | Self::InPause { app, .. }
            | Self::AtRate { app, .. }
            | Self::IsGivenUp { app }
            | Self::KeepingAlive { app, .. } => app,
        }
    }

    /// The launch it is about, and its process, if it is about one.
    #[must_use]
    pub fn launch(&self) -> Option<(LaunchId, u32)> {
        match self {
            Self::TimedOut { launch, pid, .. }
            | Self::Unfit { launch, pid, .. }
            | Self::Dismissed { launch, pid, .. }
            | Self::NotAdopted { launch, pid, .. } => Some((*launch, *pid)),
            _ => None,
        }
    }
}

impl fmt::Display for ProcessRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, |command| command.line())
    }
}

impl ProcessRecord {
    /// Its text, with commands that reach the activator at `address`.
    pub(crate) fn text_for(&self, address: &Address) -> String {
        let mut text = String::new();
        self.write(&mut text, |command| address.line(command)).expect("writing to a string does not fail");
        text
    }

    fn write(&self, f: &mut impl fmt::Write, line: impl Fn(ActivatorCommand) -> String) -> fmt::Result {
        match self {
            Self::TimedOut { launch, app, pid, limit } => {
                write!(f, "{app} process {pid} ({launch}) has reached its time limit of {limit:?}")
            }
            Self::Unfit { launch, app, pid, reason } => {
                write!(f, "stopping {app} process {pid} ({launch}): {reason}")
            }
            Self::NotAdopted { launch, app, pid } => {
                write!(
                    f,
                    "stopping {app} process {pid} ({launch}), a feed-mode handler of an earlier activator"
                )
            }
            Self::Dismissed { launch, app, pid, reason } => {
                write!(f, "{app} process {pid} ({launch}) stops after its message in flight: {reason}")
            }
            Self::NeedsRestart { app, reason } => write!(
                f,
                "the change has not reached every process of {app}, because {reason}; if the configuration is \
                 correct, apply it with `{}`",
                line(commands::restart_app(app))
            ),
            Self::Pausing { app, failures, delay } => {
                let times = counted(failures, "time");
                write!(
                    f,
                    "{app} failed {times} in a row; no handler is launched for {}",
                    write_duration(*delay)
                )
            }
            Self::GaveUp { app, failures } => write!(
                f,
                "ALERT: {app} failed {failures} times in a row and is no longer restarted; `{}`, a changed \
                 configuration or a restart tries again",
                line(commands::kick(app))
            ),
            Self::InPause { app, left } => {
                write!(f, "{app} failed; the notification is acted on in {}", write_duration(*left))
            }
            Self::AtRate { app, left } => {
                write!(
                    f,
                    "{app} has reached its launch rate; the next launch is in {}",
                    write_duration(*left)
                )
            }
            Self::IsGivenUp { app } => {
                write!(
                    f,
                    "{app} is no longer restarted; the notification is kept until `{}`",
                    line(commands::kick(app))
                )
            }
            Self::KeepingAlive { app, starting, wanted } => {
                write!(f, "{app} needs {}: starting {starting}", counted(wanted, "handler"))
            }
        }
    }
}
