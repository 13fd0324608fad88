//! When the messages of each conversation are sent, and sent again (spec 4.1). Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use uuid::Uuid;

use crate::value::Timestamp;

/// The wait for an acknowledgement doubles from the first value to the second.
const FIRST_BACKOFF: Duration = Duration::from_secs(4);
const MAX_BACKOFF: Duration = Duration::from_secs(64);

/// Messages of one conversation that were sent and are not acknowledged.
#[derive(Debug, Clone, Copy)]
pub(super) struct Attempt {
    /// The last row of the transmission queue that was sent.
    pub(super) sent_through: i64,
    pub(super) retry_at: Timestamp,
    backoff: Duration,
}

/// The conversations with messages for other servers, by handle.
#[derive(Debug, Default)]
pub(in crate::engine) struct Schedule {
    /// The conversations that may have something to send now.
    ready: BTreeSet<Uuid>,
    attempts: BTreeMap<Uuid, Attempt>,
    retries: BTreeSet<(Timestamp, Uuid)>,
}

impl Schedule {
    /// Marks the conversation to be checked for messages to send. This does not shorten its backoff.
    pub(in crate::engine) fn mark_ready(&mut self, handle: Uuid) {
        self.ready.insert(handle);
    }

    /// Like `mark_ready`, but only if the conversation is waiting for an acknowledgement.
    pub(in crate::engine) fn note_change(&mut self, handle: Uuid) {
        if self.attempts.contains_key(&handle) {
            self.ready.insert(handle);
        }
    }

    pub(in crate::engine) fn next_retry(&self) -> Option<Timestamp> {
        self.retries.first().map(|(at, _)| *at)
    }

    /// Marks the conversations whose backoff is over.
    pub(in crate::engine) fn mark_due(&mut self, now: Timestamp) {
        while self.next_retry().is_some_and(|at| at <= now) {
            self.ready.extend(self.retries.pop_first().map(|(_, handle)| handle));
        }
    }

    /// Ends every backoff.
    pub(in crate::engine) fn retry_all(&mut self) {
        self.retries.clear();
        self.ready.extend(std::mem::take(&mut self.attempts).into_keys());
    }

    pub(super) fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    pub(super) fn take_ready(&mut self) -> BTreeSet<Uuid> {
        std::mem::take(&mut self.ready)
    }

    pub(super) fn attempt(&self, handle: Uuid) -> Option<Attempt> {
        self.attempts.get(&handle).copied()
    }

    /// Notes that the rows up to `sent_through` have left. A retry doubles the backoff.
    pub(super) fn note_sent(&mut self, handle: Uuid, sent_through: i64, now: Timestamp) {
        let after = |backoff| Attempt { sent_through, retry_at: now.plus(backoff), backoff };
        let attempt = match self.attempt(handle) {
            None => after(FIRST_BACKOFF),
            Some(last) if last.retry_at <= now => after((2 * last.backoff).min(MAX_BACKOFF)),
            Some(last) => Attempt { sent_through, ..last },
        };
        self.put(handle, attempt);
    }

    /// Notes that some messages were acknowledged, which resets the backoff of the others.
    pub(super) fn note_progress(&mut self, handle: Uuid, now: Timestamp) {
        if let Some(last) = self.attempt(handle) {
            self.put(handle, Attempt { retry_at: now.plus(FIRST_BACKOFF), backoff: FIRST_BACKOFF, ..last });
        }
    }

    /// Forgets a conversation that has nothing it can send.
    pub(in crate::engine) fn forget(&mut self, handle: Uuid) {
        if let Some(attempt) = self.attempts.remove(&handle) {
            self.retries.remove(&(attempt.retry_at, handle));
        }
    }

    fn put(&mut self, handle: Uuid, attempt: Attempt) {
        self.forget(handle);
        self.attempts.insert(handle, attempt);
        self.retries.insert((attempt.retry_at, handle));
    }
}
