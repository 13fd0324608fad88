//! The table of handler runs (`sql/13-runs.sql`). The activator writes it if configured, for queries in
//! T-SQL.

use std::time::Duration;

use uuid::Uuid;

use super::Admin;
use super::statements::handler_runs as texts;
use crate::client::{Error, Result, SqlDateTime};

/// A handler process that has ended.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct HandlerRun {
    /// Identifies the launch; each run is stored once.
    pub(crate) launch_id: Uuid,
    /// The application it was launched for.
    pub(crate) app: String,
    /// The machine it ran on.
    pub(crate) host: String,
    /// Its process id, if it started.
    pub(crate) pid: Option<i32>,
    /// When it ended, in UTC.
    pub(crate) ended: SqlDateTime,
    /// How long it ran, if that is known.
    pub(crate) seconds: Option<f64>,
    /// Its exit code; `None` if a signal ended it, or if it is unknown.
    pub(crate) exit_code: Option<i32>,
    /// The signal that ended it, if one did.
    pub(crate) signal: Option<i32>,
    /// The last lines it wrote on standard error.
    pub(crate) stderr_tail: String,
}

impl Admin<'_> {
    /// Stores a run in the table `ssbroker.runs`, unless it is already there. So the call can be repeated after an
    /// unknown outcome.
    ///
    /// # Errors
    /// `ObjectMissing` without the table of `sql/13-runs.sql`; other server errors. Dropping the future leaves it
    /// unknown whether the run is kept.
    pub(crate) async fn keep_run(self, run: &HandlerRun) -> Result<()> {
        let mut session = self.session().await?;
        session.execute(&texts::keep_run(run)).await.map(drop).map_err(Error::into_commit_outcome)
    }

    /// Deletes a limited number of runs that ended longer ago than this, and returns how many. Call it again
    /// until it returns fewer than the limit.
    ///
    /// # Errors
    /// As [`keep_run`](Self::keep_run).
    pub(crate) async fn forget_runs(self, older_than: Duration, most: u32) -> Result<u64> {
        let mut session = self.session().await?;
        let results = session.execute(&texts::forget_runs(older_than, most)).await;
        Ok(results.map_err(Error::into_commit_outcome)?.row_counts().iter().sum())
    }
}
