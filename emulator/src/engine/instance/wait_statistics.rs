//! How often and how long sessions have waited, by wait type, since the instance began.
//!
//! A session that is woken but has to keep waiting is counted again.

use std::collections::BTreeMap;
use std::time::Duration;

/// The waits of one type.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct WaitCount {
    /// The number of waits.
    pub waits: i64,
    /// The total wait time.
    pub total: Duration,
    /// The longest wait.
    pub longest: Duration,
}

/// The waits of all types that have happened.
#[derive(Debug, Default)]
pub(super) struct WaitStatistics(BTreeMap<String, WaitCount>);

impl WaitStatistics {
    pub(super) fn count(&mut self, kind: String, took: Duration) {
        let entry = self.0.entry(kind).or_default();
        entry.waits += 1;
        entry.total += took;
        entry.longest = entry.longest.max(took);
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (&str, WaitCount)> {
        self.0.iter().map(|(kind, count)| (kind.as_str(), *count))
    }
}
