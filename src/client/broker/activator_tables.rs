//! The methods of [`Broker`] for the tables that the activator uses: leases and the runs of handlers.

use std::time::Duration;

use uuid::Uuid;

use super::Broker;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements;
use crate::client::values::{HandlerRun, Lease, NewHolder, Results};

impl Broker {
    /// Reads the lease of this name.
    ///
    /// # Errors
    /// `ObjectMissing` without the table of `sql/14-leases.sql`; other server errors.
    #[doc(hidden)]
    pub async fn see_lease(&self, name: &str) -> Result<Lease> {
        let mut session = self.session().await?;
        let results = session.execute(&statements::see_lease(name)).await?;
        let row = results
            .into_rows()
            .pop()
            .ok_or_else(|| Error::new(ErrorKind::Protocol, format!("there is no lease {name}")))?;
        let milliseconds: i32 = row.get("milliseconds")?;
        Ok(Lease {
            holder: row.get("holder")?,
            host: row.get("host")?,
            beat: row.get("beat")?,
            lasts: Duration::from_millis(u64::try_from(milliseconds).unwrap_or_default()),
        })
    }

    /// Takes a lease if its [`beat`](Lease::beat) still equals `seen_beat`. Returns whether it was taken.
    ///
    /// # Errors
    /// As [`see_lease`](Self::see_lease); `CommitUnknown` if the outcome is unknown; the next query shows it.
    #[doc(hidden)]
    pub async fn take_lease(&self, name: &str, seen_beat: i64, new: &NewHolder) -> Result<bool> {
        let mut session = self.session().await?;
        changed(session.execute(&statements::take_lease(name, seen_beat, new)).await)
    }

    /// Renews a lease; returns whether it is still held.
    ///
    /// # Errors
    /// As [`take_lease`](Self::take_lease).
    #[doc(hidden)]
    pub async fn renew_lease(&self, name: &str, holder: Uuid) -> Result<bool> {
        let mut session = self.session().await?;
        changed(session.execute(&statements::renew_lease(name, holder)).await)
    }

    /// Releases a lease, so that another holder may take it immediately. Returns whether it was still held.
    ///
    /// # Errors
    /// As [`take_lease`](Self::take_lease).
    #[doc(hidden)]
    pub async fn release_lease(&self, name: &str, holder: Uuid) -> Result<bool> {
        let mut session = self.session().await?;
        changed(session.execute(&statements::release_lease(name, holder)).await)
    }

    /// Stores a run in the table `ssbroker.runs`, unless it is already there. So the call can be repeated after an
    /// unknown outcome.
    ///
    /// # Errors
    /// `ObjectMissing` without the table of `sql/13-runs.sql`; other server errors. Dropping the future leaves it
    /// unknown whether the run is kept.
    #[doc(hidden)]
    pub async fn keep_run(&self, run: &HandlerRun) -> Result<()> {
        let mut session = self.session().await?;
        session.execute(&statements::keep_run(run)).await.map(drop).map_err(Error::into_commit_outcome)
    }

    /// Deletes a limited number of runs that ended longer ago than this, and returns how many. Call it again
    /// until it returns fewer than the limit.
    ///
    /// # Errors
    /// As [`keep_run`](Self::keep_run).
    #[doc(hidden)]
    pub async fn forget_runs(&self, older_than: Duration, most: u32) -> Result<u64> {
        let mut session = self.session().await?;
        let results = session.execute(&statements::forget_runs(older_than, most)).await;
        Ok(results.map_err(Error::into_commit_outcome)?.row_counts().iter().sum())
    }
}

fn changed(outcome: Result<Results>) -> Result<bool> {
    let results = outcome.map_err(Error::into_commit_outcome)?;
    Ok(results.row_counts().iter().sum::<u64>() > 0)
}
