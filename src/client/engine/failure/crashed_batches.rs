//! The batches of other processes whose attempts have stayed unfinished, as after a crash. Pure.
//!
//! One statement counts the first attempts of a batch, so its rows in `ssbroker.attempts` have the same `last_attempt`.
//! The age of a row says nothing, because a slow handler may only just have rolled back.

use std::collections::VecDeque;

use crate::client::values::SqlDateTime;

/// The most batches remembered. Forgetting a batch only repeats the wait for it.
const MAX_BATCHES: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct CrashedBatches(VecDeque<SqlDateTime>);

impl CrashedBatches {
    /// Records that the wait for a row with this `last_attempt` has run out.
    pub(crate) fn add(&mut self, last_attempt: SqlDateTime) {
        if !self.contains(last_attempt) {
            self.0.push_front(last_attempt);
            self.0.truncate(MAX_BATCHES);
        }
    }

    pub(crate) fn contains(&self, last_attempt: SqlDateTime) -> bool {
        self.0.contains(&last_attempt)
    }
}
