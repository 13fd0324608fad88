//! A configuration as it was written, with the line of every value. Both file formats are parsed into these types.
//!
//! Nothing here is validated yet. A value that is `None` was not written. If it is required, the parser has already
//! reported that.

use super::model::{
    Account, BodyEncoding, DeadLetter, HttpFormat, LogFormat, LogLevel, LogRotation, Rate, Scale,
};
use crate::activator::text::command_line::join_command_line;
use crate::client::engine::EndFirst;
use std::net::SocketAddr;
use std::time::Duration;

/// A value with its line number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Located<T> {
    /// The value.
    pub(crate) value: T,
    /// Line, counted from 1.
    pub(crate) line: u32,
}

/// The format of a file. The older formats have fewer features.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    /// `EAService.config`: one enabled notification service, names and ids unique.
    EaService,
    /// `activator.toml`.
    Toml,
    /// The sample program of 2005; read for conversion only.
    Ancestor,
}

/// A whole file.
#[derive(Debug, Clone)]
pub(crate) struct RawConfig {
    /// Its format.
    pub(crate) format: Format,
    /// Whether there are comments in it.
    pub(crate) has_comments: bool,
    /// Notification services in file order.
    pub(crate) notifications: Vec<RawNotification>,
    /// Applications in file order.
    pub(crate) applications: Vec<RawApplication>,
    /// Log settings.
    pub(crate) log: RawLog,
    /// State folder.
    pub(crate) state_dir: Option<Located<String>>,
    /// Name of the notification service whose database has a table of runs.
    pub(crate) history_table: Option<Located<String>>,
    /// Listen address for metrics.
    pub(crate) metrics: Option<Located<SocketAddr>>,
    /// Where warnings are sent.
    pub(crate) alerts: RawAlerts,
    /// The active/standby pair settings.
    pub(crate) pair: RawPair,
}

/// The active/standby pair settings.
#[derive(Debug, Clone, Default)]
pub(crate) struct RawPair {
    /// Name of the notification service whose database has the lease.
    pub(crate) lease: Option<Located<String>>,
    /// The longest time until the standby has taken over.
    pub(crate) takeover: Option<Located<Duration>>,
}

/// Where alerts are sent. Its `Debug` omits the URL, which may hold a token.
#[derive(Clone, Default)]
pub(crate) struct RawAlerts {
    /// Program and arguments; empty if not set.
    pub(crate) command: Vec<Located<String>>,
    /// Webhook URL, with unresolved references.
    pub(crate) url: Option<Located<String>>,
    /// How long delivery may stand still without a warning.
    pub(crate) stalled_after: Option<Located<Duration>>,
}

impl std::fmt::Debug for RawAlerts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RawAlerts").field("command", &self.command).finish_non_exhaustive()
    }
}

/// A notification service. Its `Debug` shows the name only: the connection may hold a password.
#[derive(Clone)]
pub(crate) struct RawNotification {
    /// Service name.
    pub(crate) name: Option<Located<String>>,
    /// Description; XML format only.
    pub(crate) description: Option<Located<String>>,
    /// Numeric id; XML format only.
    pub(crate) id: Option<Located<u32>>,
    /// Connection string, with unresolved references.
    pub(crate) connection: Option<Located<String>>,
    /// Whether it is listened on.
    pub(crate) enabled: Option<Located<bool>>,
}

impl std::fmt::Debug for RawNotification {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RawNotification").field("name", &self.name).finish_non_exhaustive()
    }
}

/// An application. Its `Debug` shows the name only: a variable may be a secret.
#[derive(Clone)]
pub(crate) struct RawApplication {
    /// Line on which it begins.
    pub(crate) line: u32,
    /// Name.
    pub(crate) name: Option<Located<String>>,
    /// Whether it launches anything.
    pub(crate) enabled: Option<Located<bool>>,
    /// Server name; may be blank.
    pub(crate) server: Option<Located<String>>,
    /// Database name.
    pub(crate) database: Option<Located<String>>,
    /// Schema name.
    pub(crate) schema: Option<Located<String>>,
    /// Queue name.
    pub(crate) queue: Option<Located<String>>,
    /// Whether a notification's server name must match.
    pub(crate) strict_server: Option<Located<bool>>,
    /// Program.
    pub(crate) command: Option<Located<String>>,
    /// Arguments, one per item.
    pub(crate) arguments: Vec<Located<String>>,
    /// For a handler of Microsoft's External Activator, its arguments as one line.
    pub(crate) legacy_line: Option<Located<String>>,
    /// Working folder; may be blank.
    pub(crate) work_dir: Option<Located<String>>,
    /// Number of processes that the first notification starts.
    pub(crate) min: Option<Located<u32>>,
    /// Maximum number of processes.
    pub(crate) max: Option<Located<u32>>,
    /// Process settings.
    pub(crate) process: RawProcess,
    /// Environment variables.
    pub(crate) environment: Vec<(Located<String>, Located<String>)>,
    /// Whether the handler is given the connection string.
    pub(crate) pass_connection: Option<Located<bool>>,
    /// Whether its queue is re-enabled.
    pub(crate) reenable: Option<Located<RawReenable>>,
}

impl std::fmt::Debug for RawApplication {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RawApplication").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The command line that splits into these arguments, with no more quotes than it needs.
pub(super) fn joined(arguments: &[Located<String>]) -> String {
    join_command_line(&Vec::from_iter(arguments.iter().map(|argument| argument.value.as_str())))
}

/// When a queue is re-enabled.
#[derive(Debug, Clone, Default)]
pub(crate) struct RawReenable {
    /// How long the queue stays disabled.
    pub(crate) after: Option<Located<Duration>>,
    /// Maximum number of re-enables per hour.
    pub(crate) at_most: Option<Located<u32>>,
}

/// Log settings.
#[derive(Debug, Clone, Default)]
pub(crate) struct RawLog {
    /// Minimum level to log.
    pub(crate) level: Option<LogLevel>,
    /// Line format.
    pub(crate) format: Option<LogFormat>,
    /// File.
    pub(crate) file: Option<Located<String>>,
    /// When the file is rotated.
    pub(crate) rotation: Option<LogRotation>,
    /// How many old files are kept.
    pub(crate) keep: Option<Located<u32>>,
}

/// The kind of handler, without its settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RawKind {
    /// `launch`
    Launch,
    /// `resident`
    Resident,
    /// `feed`
    Feed,
    /// `http`
    Http,
}

/// The process settings of an application; `activator.toml` only.
#[derive(Debug, Clone, Default)]
pub(crate) struct RawProcess {
    /// Kind.
    pub(crate) kind: Option<Located<RawKind>>,
    /// Whether its messages are jobs.
    pub(crate) jobs: Option<Located<bool>>,
    /// How fast the number of processes grows.
    pub(crate) scale: Option<Located<Scale>>,
    /// User.
    pub(crate) user: Option<Located<Account>>,
    /// Group.
    pub(crate) group: Option<Located<Account>>,
    /// File mode creation mask.
    pub(crate) umask: Option<Located<u32>>,
    /// Maximum run time.
    pub(crate) timeout: Option<Located<Duration>>,
    /// Time between the request to exit and the kill.
    pub(crate) stop_grace: Option<Located<Duration>>,
    /// Hang detection.
    pub(crate) hang: RawHang,
    /// Backoff after failures.
    pub(crate) backoff: RawBackoff,
    /// Launch rate limit.
    pub(crate) rate: Option<Located<Rate>>,
    /// Resource limits for each process.
    pub(crate) limits: RawLimits,
    /// The settings of its feed.
    pub(crate) feed: Option<Located<RawFeed>>,
    /// The endpoint that replaces the processes.
    pub(crate) http: Option<Located<RawHttp>>,
}

impl RawProcess {
    /// Whether it says `kind = "http"`.
    pub(crate) fn is_http(&self) -> bool {
        self.kind.as_ref().is_some_and(|kind| kind.value == RawKind::Http)
    }
}

/// When a process counts as hanging.
#[derive(Debug, Clone, Default)]
pub(crate) struct RawHang {
    /// Time without activity; 0 disables the check.
    pub(crate) after: Option<Located<Duration>>,
    /// Whether a hung process is stopped.
    pub(crate) end: Option<Located<bool>>,
}

/// Backoff after failures.
#[derive(Debug, Clone, Default)]
pub(crate) struct RawBackoff {
    /// First pause.
    pub(crate) first: Option<Located<Duration>>,
    /// Longest pause.
    pub(crate) max: Option<Located<Duration>>,
    /// Run time after which the failure count is reset.
    pub(crate) reset_after: Option<Located<Duration>>,
    /// Failures until it is no longer restarted; 0 is never.
    pub(crate) give_up_after: Option<Located<u32>>,
}

/// Resource limits for each process.
#[derive(Debug, Clone, Default)]
pub(crate) struct RawLimits {
    /// Bytes of private memory.
    pub(crate) memory: Option<Located<u64>>,
    /// Processor time.
    pub(crate) cpu: Option<Located<Duration>>,
    /// Open files.
    pub(crate) files: Option<Located<u32>>,
}

/// The settings of a handler's feed.
#[derive(Debug, Clone, Default)]
pub(crate) struct RawFeed {
    /// Maximum number of messages per transaction.
    pub(crate) batch: Option<Located<u32>>,
    /// Maximum number of attempts per message.
    pub(crate) attempts: Option<Located<u32>>,
    /// Delay between attempts.
    pub(crate) retry: Option<Located<Duration>>,
    /// The delay after each failed attempt, in place of `attempts` and `retry`.
    pub(crate) retry_schedule: Vec<Located<String>>,
    /// What happens to a message that has failed too often.
    pub(crate) dead_letter: Option<Located<DeadLetter>>,
    /// Whether the sender of a dead letter gets an error.
    pub(crate) notify_sender: Option<Located<bool>>,
    /// After which messages a conversation is ended.
    pub(crate) end: Option<EndFirst>,
    /// Whether the handler also gets system messages.
    pub(crate) system: Option<Located<bool>>,
    /// Size above which a body is passed as a file.
    pub(crate) file_above: Option<Located<u64>>,
    /// How long a handler is kept without a message.
    pub(crate) idle: Option<Located<Duration>>,
    /// Messages after which a handler is replaced; 0 means never.
    pub(crate) restart_after: Option<Located<u32>>,
    /// Encoding of the bodies.
    pub(crate) encoding: Option<Located<BodyEncoding>>,
}

/// The keys of `[app.http]`. Its `Debug` shows nothing, because most values may be secrets.
#[derive(Clone)]
pub(crate) struct RawHttp {
    pub(crate) url: Option<Located<String>>,
    pub(crate) secrets: Vec<Located<String>>,
    pub(crate) headers: Vec<(Located<String>, Located<String>)>,
    pub(crate) ca: Option<Located<String>>,
    pub(crate) format: Option<Located<HttpFormat>>,
    pub(crate) timeout: Option<Located<Duration>>,
    pub(crate) success: Vec<Located<u32>>,
    pub(crate) reply: Option<Located<String>>,
    pub(crate) max_response: Option<Located<u64>>,
    /// The keys that it shares with `[app.feed]`.
    pub(crate) delivery: RawFeed,
}

impl RawHttp {
    /// The values that may contain references to secrets.
    pub(crate) fn secret_values(&self) -> impl Iterator<Item = &Located<String>> {
        self.url.iter().chain(&self.secrets).chain(self.headers.iter().map(|(_, value)| value))
    }
}

impl std::fmt::Debug for RawHttp {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RawHttp").finish_non_exhaustive()
    }
}
