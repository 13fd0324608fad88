//! Errors that prevent the activator from starting.

use crate::activator::process::accounts::AccountError;
use crate::activator::process::helper::SET_PROGRAM;
use crate::activator::state::journal::JournalError;
use crate::client;
use std::error::Error;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Why the activator cannot start. Once it is running, it logs errors and keeps running.
#[derive(Debug)]
#[non_exhaustive]
pub enum ActivatorError {
    /// The connection string of a notification service is not valid.
    Connection {
        /// Name of the service.
        service: String,
        /// The parse error. It never shows the password.
        source: client::Error,
    },
    /// The journal cannot be written, so no launch would be safe.
    Journal(JournalError),
    /// The folder for the handlers' output cannot be used.
    Output {
        /// The state folder.
        dir: PathBuf,
        /// The operating system error.
        source: io::Error,
    },
    /// The metrics address cannot be bound.
    Metrics {
        /// The address.
        listen: SocketAddr,
        /// The operating system error.
        source: io::Error,
    },
    /// An application's user or group cannot be used.
    Account {
        /// Name of the application.
        app: String,
        /// Why the account cannot be used.
        source: AccountError,
    },
    /// Processes cannot be identified on this system.
    System(io::Error),
    /// An activator has started this process to run the named hidden subcommand.
    #[doc(hidden)]
    StartedAsHelper(&'static str),
}

impl fmt::Display for ActivatorError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connection { service, .. } => {
                write!(f, "the connection string of notification service {service} is not valid")
            }
            Self::Journal(_) => f.write_str("cannot open or write the journal"),
            Self::Output { dir, .. } => {
                write!(f, "cannot use the folder for the handlers' output in {}", dir.display())
            }
            Self::Metrics { listen, .. } => write!(f, "cannot listen on {listen} for metrics"),
            Self::Account { app, .. } => write!(f, "application {app} cannot run as its configured account"),
            Self::System(_) => f.write_str("cannot monitor processes on this system"),
            Self::StartedAsHelper(subcommand) => write!(
                f,
                "an activator has started this program to run the subcommand `{subcommand}`, which it lacks; {SET_PROGRAM}"
            ),
        }
    }
}

impl Error for ActivatorError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Connection { source, .. } => Some(source),
            Self::Journal(source) => Some(source),
            Self::Account { source, .. } => Some(source),
            Self::Output { source, .. } | Self::Metrics { source, .. } | Self::System(source) => Some(source),
            Self::StartedAsHelper(_) => None,
        }
    }
}
