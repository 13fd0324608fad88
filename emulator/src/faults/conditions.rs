//! Faults that are lasting conditions of a server and not single events.

use super::Faults;
use crate::error::SqlError;

/// No time zone is further from UTC.
const LARGEST_OFFSET_MINUTES: i16 = 14 * 60;

impl Faults {
    /// Puts the server's local time this many minutes ahead of UTC, at most 14 hours in either direction.
    /// `GETDATE()` and the times of sessions, requests and transactions follow it. The broker's times stay in
    /// UTC.
    pub fn set_time_zone(&self, utc_offset_minutes: i16) {
        let minutes = utc_offset_minutes.clamp(-LARGEST_OFFSET_MINUTES, LARGEST_OFFSET_MINUTES);
        self.instance.call(|core| core.conditions.utc_offset_minutes = minutes);
    }

    /// Makes a database look like a secondary replica that allows no reads, or readable again. It stays ONLINE
    /// in `sys.databases`. Logins to it, `USE` and three-part names fail with error 976. Sessions that are
    /// already in the database are not affected.
    ///
    /// # Errors
    /// 911 when there is no such database.
    pub fn set_unreadable(&self, database: &str, is_unreadable: bool) -> Result<(), SqlError> {
        let now = self.instance.clock().now();
        self.instance.call(|core| core.set_unreadable(database, is_unreadable, now))
    }

    /// Gives a database an owner that is not a login of this server, as a restore on another server does.
    /// Messages from and to the database stay in the transmission queue with error 15517 until
    /// `ALTER AUTHORIZATION` sets a new owner. EXECUTE AS `dbo` fails with the same error.
    ///
    /// # Errors
    /// 911 when there is no such database.
    pub fn orphan_database(&self, database: &str) -> Result<(), SqlError> {
        let now = self.instance.clock().now();
        self.instance.call(|core| core.orphan_database(database, now))
    }

    /// From now on `sys.dm_broker_queue_monitors` lists a DROPPED row before each monitor, as SQL Server can
    /// after a failover.
    pub fn leave_dropped_monitors(&self) {
        self.instance.call(|core| core.conditions.has_dropped_monitors = true);
    }
}
