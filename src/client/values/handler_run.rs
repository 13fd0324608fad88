//! A row of the table of handler runs (`sql/13-runs.sql`). The activator writes it if configured, for queries in
//! T-SQL.

use uuid::Uuid;

use super::SqlDateTime;

/// A handler process that has ended.
#[derive(Clone, Debug, PartialEq)]
pub struct HandlerRun {
    /// Identifies the launch; each run is stored once.
    pub launch_id: Uuid,
    /// The application it was launched for.
    pub app: String,
    /// The machine it ran on.
    pub host: String,
    /// Its process id, if it started.
    pub pid: Option<i32>,
    /// When it ended, in UTC.
    pub ended: SqlDateTime,
    /// How long it ran, if that is known.
    pub seconds: Option<f64>,
    /// Its exit code; `None` if a signal ended it, or if it is unknown.
    pub exit_code: Option<i32>,
    /// The signal that ended it, if one did.
    pub signal: Option<i32>,
    /// The last lines it wrote on standard error.
    pub stderr_tail: String,
}
