//! The failed messages of a launched worker that no success has followed. Pure.
//!
//! `outage.rs` needs five failures in one process. On a quiet queue, a launched worker would dead-letter each message
//! and exit before it has seen that many. So `decision.rs` lets these messages wait while they are young, which also
//! keeps the process alive. A success ends those waits, so that a bad message does not hold up a busy dialog.

use std::time::Duration;

use uuid::Uuid;

use super::failed_messages::MAX_REMEMBERED;
use super::outage::AttemptId;
use crate::client::runtime::{HashMap, Instant};
use crate::client::values::MessageKey;

#[derive(Debug, Default)]
pub(crate) struct YoungFailures {
    entries: HashMap<MessageKey, Entry>,
    /// The time of the first of these failures.
    since: Option<Instant>,
}

#[derive(Debug)]
struct Entry {
    first_failure: AttemptId,
    /// The message's group, if it waits for an outage to show, and not at the request of its handler.
    waiting_unit: Option<Uuid>,
}

impl YoungFailures {
    /// Records the first failure of a message. Long before the limit, the worker has paused and counts no attempts.
    pub(crate) fn add(&mut self, message: MessageKey, first_failure: AttemptId, now: Instant) {
        self.since.get_or_insert(now);
        if self.entries.len() < MAX_REMEMBERED {
            self.entries.insert(message, Entry { first_failure, waiting_unit: None });
        }
    }

    /// For how long the process has had only failures, or `None` if a success has followed them all.
    pub(crate) fn failing_for(&self, now: Instant) -> Option<Duration> {
        self.since.map(|since| now.saturating_duration_since(since))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn contains(&self, message: MessageKey) -> bool {
        self.entries.contains_key(&message)
    }

    pub(crate) fn set_waiting_unit(&mut self, message: MessageKey, unit: Option<Uuid>) {
        if let Some(entry) = self.entries.get_mut(&message) {
            entry.waiting_unit = unit;
        }
    }

    /// Records a success, and returns the groups that need wait no longer, each with its message. As in `outage.rs`, a
    /// success says nothing about the attempts that began after it.
    pub(crate) fn succeeded(&mut self, success: AttemptId) -> Vec<(Uuid, MessageKey)> {
        let followed = self.entries.extract_if(|_, entry| entry.first_failure.began_before(success));
        let waiting = followed.filter_map(|(message, entry)| Some((entry.waiting_unit?, message))).collect();

        if self.is_empty() {
            self.since = None;
        }
        waiting
    }
}
