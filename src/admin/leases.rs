//! Leases in a table (`sql/14-leases.sql`). One of several programs is active for as long as it renews its lease. The
//! activator uses a lease for an active/standby pair.
//!
//! A lease has no timestamp on the server. A waiter measures on its own clock how long [`beat`](Lease::beat) has not
//! changed, and takes the lease with that number. So no two clocks are compared.

use std::time::Duration;

use uuid::Uuid;

use super::Admin;
use super::statements::leases as texts;
use crate::client::{Error, ErrorKind, Result, Results};

/// A snapshot of a lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lease {
    /// The current holder, or `None` if the lease was released or never taken.
    pub(crate) holder: Option<Uuid>,
    /// The machine of the last holder.
    pub(crate) host: String,
    /// Changes whenever the lease is taken, renewed or released.
    pub(crate) beat: i64,
    /// How long it is valid without a renewal.
    pub(crate) lasts: Duration,
}

/// The party that takes a lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NewHolder {
    /// Identifies this holder; a restarted program has a new identifier.
    pub(crate) id: Uuid,
    /// The host name, for display.
    pub(crate) host: String,
    /// How long the lease is valid without a renewal.
    pub(crate) lasts: Duration,
}

impl Admin<'_> {
    /// Reads the lease of this name.
    ///
    /// # Errors
    /// `ObjectMissing` without the table of `sql/14-leases.sql`; other server errors.
    pub(crate) async fn see_lease(self, name: &str) -> Result<Lease> {
        let mut session = self.session().await?;
        let results = session.execute(&texts::see_lease(name)).await?;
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
    pub(crate) async fn take_lease(self, name: &str, seen_beat: i64, new: &NewHolder) -> Result<bool> {
        let mut session = self.session().await?;
        changed(session.execute(&texts::take_lease(name, seen_beat, new)).await)
    }

    /// Renews a lease; returns whether it is still held.
    ///
    /// # Errors
    /// As [`take_lease`](Self::take_lease).
    pub(crate) async fn renew_lease(self, name: &str, holder: Uuid) -> Result<bool> {
        let mut session = self.session().await?;
        changed(session.execute(&texts::renew_lease(name, holder)).await)
    }

    /// Releases a lease, so that another holder may take it immediately. Returns whether it was still held.
    ///
    /// # Errors
    /// As [`take_lease`](Self::take_lease).
    pub(crate) async fn release_lease(self, name: &str, holder: Uuid) -> Result<bool> {
        let mut session = self.session().await?;
        changed(session.execute(&texts::release_lease(name, holder)).await)
    }
}

fn changed(outcome: Result<Results>) -> Result<bool> {
    let results = outcome.map_err(Error::into_commit_outcome)?;
    Ok(results.row_counts().iter().sum::<u64>() > 0)
}
