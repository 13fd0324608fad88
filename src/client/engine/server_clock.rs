//! The server's time of day, which the timestamp of a message has to be compared with. This machine's may be wrong.
//!
//! The query at a consumer's start and each check of the tables return that time. The monotonic clock counts on from there.

use std::sync::Mutex;
use std::time::{Duration, SystemTime};

use super::lock;
use crate::client::error::Result;
use crate::client::runtime::Instant;
use crate::client::values::{Message, Row, SqlDateTime};

/// The latest time that the server has reported, and when that report arrived.
#[derive(Debug, Default)]
pub(crate) struct ServerClock(Mutex<Option<(SystemTime, Instant)>>);

impl ServerClock {
    /// Reads the column `server_time` of a response that has just arrived.
    pub(super) fn set(&self, row: &Row) -> Result<()> {
        let time = row.get::<SqlDateTime>("server_time")?.to_system_time();
        *lock(&self.0) = time.map(|time| (time, Instant::now()));
        Ok(())
    }

    /// How long ago a message was put on its queue, unless its timestamp or the server's time is unknown. The report of that
    /// time was on its way for a moment, so a new message can seem to come from the future. Its age is then zero.
    pub(crate) fn age_of(&self, message: &Message) -> Option<Duration> {
        let enqueued = message.enqueued_at?.to_system_time()?;
        let (time, arrived) = (*lock(&self.0))?;
        Some(time.checked_add(arrived.elapsed())?.duration_since(enqueued).unwrap_or_default())
    }
}
