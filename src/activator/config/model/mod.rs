//! The validated, immutable configuration that the rest of the activator uses.
//!
//! It is independent of the file format. Values are made by [`super::load`] only, so that every rule stated here
//! holds.

mod alerts;
mod application;
mod feed;
mod hang;
mod http;
mod log;
mod pair;
mod process;
mod reenable;

pub use alerts::{AlertCommand, AlertSettings, AlertUrl};
pub(super) use application::DEFAULT_STOP_GRACE;
pub use application::{Application, Environment, QueueAddress};
pub(crate) use feed::JobSettings;
pub use feed::{BodyEncoding, DeadLetter, FeedSettings};
pub use hang::Hang;
pub use http::{HttpFormat, HttpSettings};
pub use log::{LogFormat, LogLevel, LogRotation, LogSettings};
pub use pair::PairSettings;
pub(crate) use process::Scale;
pub use process::{Account, BackoffSettings, Kind, Limits, Rate};
pub use reenable::Reenable;

use super::secret::ConnectionString;
use crate::activator::platform::STATE_FOLDER;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

/// A whole configuration. Readers hold an immutable copy; a reload makes a new one.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Config {
    /// The notification services to listen on, in file order. A listener is identified by its index in this list.
    pub notifications: Vec<NotificationService>,
    /// The applications to launch, in file order; their names differ, and so do their queues.
    pub applications: Vec<Arc<Application>>,
    /// How the daemon logs.
    pub log: LogSettings,
    /// Where the daemon stores its persistent state.
    pub state: StateSettings,
    /// Where the daemon serves metrics and health checks.
    pub metrics: MetricsSettings,
    /// Where runs are recorded in addition to the state folder.
    pub history: HistorySettings,
    /// Where alerts are sent.
    pub alerts: AlertSettings,
    /// The settings of the active/standby pair. Default `None`: the daemon runs alone.
    pub pair: Option<PairSettings>,
    /// Names of the environment variables that supply connection strings, the alert URL and the secrets of HTTP
    /// endpoints. Handlers do not inherit them.
    pub secret_variables: BTreeSet<String>,
}

/// One Service Broker service that receives event notifications.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct NotificationService {
    /// Name of the service (not of its queue) in the database of the connection.
    pub name: String,
    /// How to reach that database.
    pub connection: ConnectionString,
    /// A disabled service is not listened on.
    pub enabled: bool,
}

/// Where the daemon stores its persistent state.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StateSettings {
    /// Folder of the journal, of the handlers' output and of the socket for `activator status`, absolute.
    /// Default `/var/lib/ssbroker`, on Windows `C:\ProgramData\ssbroker`.
    pub dir: PathBuf,
}

impl Default for StateSettings {
    fn default() -> Self {
        Self { dir: PathBuf::from(STATE_FOLDER) }
    }
}

/// Where handler runs are recorded in addition to the state folder; `[history]`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct HistorySettings {
    /// Name of the notification service whose database has the table `ssbroker.runs` (`sql/13-runs.sql`). Default
    /// `None`: runs are not written to a table.
    pub table: Option<String>,
}

/// Where the daemon serves metrics and health checks; `[metrics]`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MetricsSettings {
    /// HTTP address to listen on: `/metrics` for Prometheus, `/healthz` and `/readyz` for health checks.
    /// `None` (the default) means that nothing listens; port 0 lets the system choose one.
    pub listen: Option<SocketAddr>,
}
