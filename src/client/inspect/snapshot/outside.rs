//! The part of a queue's backlog that waits outside it: keyed messages in the pump, and requeued letters.
//!
//! It belongs in the numbers that people see. No finding depends on it, because no reader can receive it yet.

use serde::{Deserialize, Serialize};

use super::{Queue, Snapshot};

/// The backlog outside one queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Outside {
    /// The quoted name of the queue.
    pub(crate) queue: String,
    pub(crate) messages: i64,
    /// How long the oldest has waited. It is negative if there are only letters that a worker has deferred.
    pub(crate) seconds: i64,
}

impl Snapshot {
    pub(crate) fn outside_of(&self, queue: &Queue) -> Option<&Outside> {
        self.outside.iter().find(|it| it.queue == queue.quoted())
    }

    /// The messages in a queue and those that wait outside it. `None` if the login cannot see its depth.
    pub(crate) fn backlog_of(&self, queue: &Queue) -> Option<i64> {
        Some(queue.depth? + self.outside_of(queue).map_or(0, |it| it.messages))
    }
}
