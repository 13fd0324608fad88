//! The settings of an active/standby pair.
//!
//! Plain values.

use std::time::Duration;

/// An active/standby pair of daemons with the same configuration; `[pair]`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PairSettings {
    /// Name of the notification service whose database has the table `ssbroker.leases` (`sql/14-leases.sql`), which
    /// determines the active daemon.
    pub lease: String,
    /// The longest time that the standby needs to take over after the active activator dies, from 1 s to 10
    /// min. If the server is unreachable for a third of this time, the active activator kills its handlers.
    /// Default 3 s.
    pub takeover: Duration,
}

impl PairSettings {
    /// Default of `takeover`.
    pub(in crate::activator::config) const TAKEOVER: Duration = Duration::from_secs(3);
}
