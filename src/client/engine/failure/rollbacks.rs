//! Follows the server's count of rollbacks in a row, of which the fifth disables a queue with poison message handling.
//! Pure: the time is passed in.
//!
//! Only a commit that takes a message from the queue resets that count. So a message has to become a dead letter in
//! time, and until then no handler may start whose rollback could be the fifth.

use std::collections::VecDeque;
use std::time::Duration;

use crate::client::runtime::Instant;
use crate::client::values::{ConversationHandle, MessageKey};

/// The most rollbacks in a row that leave a queue enabled. More readers than this can disable it by failing together.
pub(crate) const SAFE_ROLLBACKS: usize = 4;
/// How long handlers wait for the dead letter that resets the count. Another replica may have written it unnoticed.
const RESET_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(crate) struct Rollbacks {
    /// The message and the time of each rollback since the last commit, the latest first.
    in_a_row: VecDeque<(MessageKey, Instant)>,
    /// How many batches may still cause one.
    pub(crate) running: usize,
    /// The conversation to receive next, so that its message is dead-lettered before another one rolls back.
    pub(crate) urgent: Option<ConversationHandle>,
}

impl Rollbacks {
    /// Counts a transaction that was rolled back as a whole. Returns how many there were in a row, and how many of
    /// those belong to this message.
    pub(crate) fn add(&mut self, key: MessageKey, now: Instant) -> (usize, usize) {
        self.in_a_row.push_front((key, now));
        self.in_a_row.truncate(SAFE_ROLLBACKS + 1);
        (self.in_a_row.len(), self.in_a_row.iter().filter(|(each, _)| *each == key).count())
    }

    /// Whether one of the rollbacks since the last commit belongs to this message.
    pub(crate) fn include(&self, key: MessageKey) -> bool {
        self.in_a_row.iter().any(|(each, _)| *each == key)
    }

    /// Records a commit that the server made at some time after `earliest`. Later rollbacks may have followed it.
    pub(crate) fn committed(&mut self, earliest: Instant) {
        self.in_a_row.retain(|(_, at)| *at > earliest);
    }

    /// Whether the queue stays enabled if one more batch starts and all of them roll back.
    pub(crate) fn has_room(&self, now: Instant) -> bool {
        let Some((_, latest)) = self.in_a_row.front() else { return true };
        self.in_a_row.len() + self.running < SAFE_ROLLBACKS
            || (self.running == 0 && now >= *latest + RESET_TIMEOUT)
    }
}
