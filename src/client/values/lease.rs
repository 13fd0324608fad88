//! Leases in a table (`sql/14-leases.sql`). One of several programs is active for as long as it renews its lease. The
//! activator uses a lease for an active/standby pair.
//!
//! A lease has no timestamp on the server. A waiter measures on its own clock how long [`beat`](Lease::beat) has not
//! changed, and takes the lease with that number. So no two clocks are compared.

use std::time::Duration;

use uuid::Uuid;

/// A snapshot of a lease.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Lease {
    /// The current holder, or `None` if the lease was released or never taken.
    pub holder: Option<Uuid>,
    /// The machine of the last holder.
    pub host: String,
    /// Changes whenever the lease is taken, renewed or released.
    pub beat: i64,
    /// How long it is valid without a renewal.
    pub lasts: Duration,
}

impl Lease {
    /// Creates a lease without a host, for tests.
    #[must_use]
    pub fn new(holder: Option<Uuid>, beat: i64, lasts: Duration) -> Self {
        Self { holder, host: String::new(), beat, lasts }
    }
}

/// The party that takes a lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewHolder {
    /// Identifies this holder; a restarted program has a new identifier.
    pub id: Uuid,
    /// The host name, for display.
    pub host: String,
    /// How long the lease is valid without a renewal.
    pub lasts: Duration,
}
