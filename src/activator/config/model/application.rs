//! The configuration of one application: its queue, its program, and how that is started.
//!
//! Plain values; starts nothing.

use super::super::argument::{ArgumentTemplate, MacroValues};
use super::super::secret::ConnectionString;
use super::hang::Hang;
use super::process::{Account, BackoffSettings, Kind, Limits, Rate, Scale};
use super::reenable::Reenable;
use crate::activator::launch::Target;
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

/// The default time between the request to exit and the kill.
pub(in crate::activator::config) const DEFAULT_STOP_GRACE: Duration = Duration::from_secs(30);

/// One kind of handler process and the queue for which it is launched.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Application {
    /// Unique name, shown to users and passed in `SSBROKER_APP`.
    pub name: String,
    /// Notifications for a disabled application are consumed and launch nothing.
    pub enabled: bool,
    /// The queue it reads.
    pub on: QueueAddress,
    /// Whether a notification from a server other than `on.server` is ignored (true) or acted on with a warning (false,
    /// the default). True requires `on.server`.
    pub strict_server: bool,
    /// The program: an absolute path, or a bare name that is looked up on the daemon's `PATH` at each launch.
    /// Empty for kind `http`.
    pub command: PathBuf,
    /// Its arguments.
    pub arguments: Vec<ArgumentTemplate>,
    /// For a handler of Microsoft's External Activator, its arguments as they were written, in one line.
    pub(crate) legacy_line: Option<String>,
    /// Its working folder, absolute; `None` means the daemon's own.
    pub work_dir: Option<PathBuf>,
    /// The kind of handler, with the settings specific to that kind. Default [`Kind::Launch`].
    pub kind: Kind,
    /// How many processes a notification starts when none is running; 0 means one. Never above `max`. This many are
    /// kept alive only if `kind` is [`Kind::Resident`], where it is at least 1. Default 1.
    pub min: u32,
    /// The maximum number of concurrent processes, or of concurrent requests for kind `http`; at least 1. Default 1.
    pub max: u32,
    /// How fast the number of processes grows towards `max`.
    pub(crate) scale: Scale,
    /// The user that the process runs as. `None` (the default) is the daemon's own. Another user requires root.
    pub user: Option<Account>,
    /// Its group; `None` (the default) is the group of `user` where that is given, else the daemon's own.
    pub group: Option<Account>,
    /// File mode creation mask, 0 to 0o777; `None` (the default) is the daemon's own.
    pub umask: Option<u32>,
    /// The longest time that one process may run; for [`Kind::Feed`], the time limit for answering one message. For a worker
    /// from `Launch`, it limits each call and the time without a report. Never zero, and never set for [`Kind::Resident`]. `None` (the default) means no limit. On timeout, the process is
    /// asked to exit, and is killed after `stop_grace`.
    pub timeout: Option<Duration>,
    /// Time between the request to exit and the kill. Default 30 s; zero kills at once.
    pub stop_grace: Duration,
    /// When a process counts as hung, which raises a warning, and whether it is then stopped.
    pub hang: Hang,
    /// The backoff after failed processes.
    pub backoff: BackoffSettings,
    /// The maximum launch rate; `None` (the default) means no limit. Launches over the limit wait and are not lost.
    pub rate: Option<Rate>,
    /// The resource limits for each process.
    pub limits: Limits,
    /// Variables added to the handler's environment. Only `SSBROKER_CONNECTION` may begin with `SSBROKER_`.
    pub environment: Environment,
    /// Whether the handler is given the activator's connection string as `SSBROKER_CONNECTION`. Default false.
    pub pass_connection: bool,
    /// Whether, and how often, its queue is re-enabled after the server has disabled it; `None` (the default)
    /// is never.
    pub reenable: Option<Reenable>,
}

impl Application {
    /// A placeholder for an application that is no longer configured, so only its name is known.
    pub(crate) fn unconfigured(name: &str) -> Self {
        let none = String::new;
        Self {
            name: name.to_owned(),
            enabled: false,
            on: QueueAddress { server: None, database: none(), schema: none(), queue: none() },
            strict_server: false,
            command: PathBuf::new(),
            arguments: Vec::new(),
            legacy_line: None,
            work_dir: None,
            kind: Kind::Launch,
            min: 0,
            max: 1,
            scale: Scale::default(),
            user: None,
            group: None,
            umask: None,
            timeout: None,
            stop_grace: DEFAULT_STOP_GRACE,
            hang: Hang::default(),
            backoff: BackoffSettings::default(),
            rate: None,
            limits: Limits::default(),
            environment: Environment::default(),
            pass_connection: false,
            reenable: None,
        }
    }

    /// The connection string that `env` gives the handler.
    pub(crate) fn own_connection(&self) -> Option<ConnectionString> {
        self.environment.0.get(Environment::CONNECTION).map(ConnectionString::new)
    }

    /// Whether the handler was written for Microsoft's External Activator, which sends no signal to a handler and
    /// stops none of its children.
    pub(crate) fn is_legacy(&self) -> bool {
        self.legacy_line.is_some()
    }

    /// Whether a stop first waits for the handler to exit by itself. A feed-mode handler never does.
    pub(crate) fn expects_no_signal(&self) -> bool {
        self.is_legacy() && self.kind.feed().is_none()
    }

    /// Whether every exit code counts as a success. A batch file returns the code of its last command by accident.
    pub(crate) fn ignores_exit_code(&self) -> bool {
        self.is_legacy() && self.kind == Kind::Launch
    }

    /// The handler's arguments with the macros filled in.
    #[must_use]
    pub fn arguments_for(&self, values: MacroValues<'_>) -> Vec<String> {
        self.arguments.iter().map(|argument| argument.fill(values)).collect()
    }
}

/// The queue whose notifications launch an application.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct QueueAddress {
    /// The server's name as it appears in notifications. `None` accepts any server without a warning.
    pub server: Option<String>,
    /// Database of the queue.
    pub database: String,
    /// Schema of the queue.
    pub schema: String,
    /// Name of the queue.
    pub queue: String,
}

impl QueueAddress {
    /// Whether it is the queue of a watch, or of a watch's subscriber.
    pub(crate) fn is_of_watch(&self) -> bool {
        self.schema.eq_ignore_ascii_case(crate::client::WATCH_SCHEMA)
    }

    /// Whether `target` names this queue, on any server and without regard to case.
    pub(crate) fn is_queue_of(&self, target: &Target) -> bool {
        let name = format!("{}.{}.{}", target.database, target.schema, target.queue);
        name.to_lowercase() == self.to_string().to_lowercase()
    }
}

impl fmt::Display for QueueAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.database, self.schema, self.queue)
    }
}

/// Environment variables of a handler. `Debug` shows their names only, since a value may be a secret.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Environment(BTreeMap<String, String>);

impl Environment {
    /// The variable from which a handler reads its connection string.
    pub(crate) const CONNECTION: &str = "SSBROKER_CONNECTION";

    /// The variables by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

impl FromIterator<(String, String)> for Environment {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(variables: I) -> Self {
        Self(variables.into_iter().collect())
    }
}

impl fmt::Debug for Environment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}
