//! Notices a message whose transaction keeps losing its connection after its handler was called. Pure.
//!
//! The connection is silent while a handler works, so a gateway's idle limit cuts it at every attempt. Such a loss is
//! no attempt, because the message is good and its work may be done. Only a warning can then end the repeats.

use std::time::Duration;

use crate::client::runtime::{HashMap, Instant};
use crate::client::values::MessageKey;

/// How many losses of one message raise the warning.
const WARN_AT: u32 = 3;
/// A message that has not come back within this time has gone to another reader, or to an operator.
const RETURNS_WITHIN: Duration = Duration::from_secs(60);
/// The most messages remembered.
const MAX_MESSAGES: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct LostTransactions(HashMap<MessageKey, Losses>);

#[derive(Debug)]
struct Losses {
    count: u32,
    last: Instant,
}

/// A message that is repeated because its transaction loses its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RepeatedMessage {
    pub(crate) message: MessageKey,
    pub(crate) losses: u32,
}

impl LostTransactions {
    pub(crate) fn add(&mut self, message: MessageKey, now: Instant) {
        if self.0.len() >= MAX_MESSAGES && !self.0.contains_key(&message) {
            let oldest = self.0.iter().min_by_key(|(_, losses)| losses.last).map(|(key, _)| *key);
            self.0.retain(|key, _| Some(*key) != oldest);
        }
        let losses = self.0.entry(message).or_insert(Losses { count: 0, last: now });
        *losses = Losses { count: losses.count.saturating_add(1), last: now };
    }

    /// These messages have left their queue. Returns whether that was the last one which needed the warning.
    pub(crate) fn committed(&mut self, messages: impl Iterator<Item = MessageKey>) -> bool {
        if self.0.is_empty() {
            return false;
        }
        let most = messages.filter_map(|key| self.0.remove(&key)).map(|losses| losses.count).max();
        most >= Some(WARN_AT) && self.0.values().all(|losses| losses.count < WARN_AT)
    }

    /// The message with the most losses, among those that need the warning.
    pub(crate) fn worst(
        &self,
        is_in_flight: impl Fn(&MessageKey) -> bool,
        now: Instant,
    ) -> Option<RepeatedMessage> {
        let repeated = self.0.iter().filter(|(key, losses)| {
            losses.count >= WARN_AT && (now < losses.last + RETURNS_WITHIN || is_in_flight(key))
        });
        let (message, losses) = repeated.max_by_key(|(_, losses)| losses.count)?;
        Some(RepeatedMessage { message: *message, losses: losses.count })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::values::ConversationHandle;

    fn key(sequence: i64) -> MessageKey {
        (ConversationHandle::from_uuid(uuid::Uuid::nil()), sequence)
    }

    #[test]
    fn the_warning_needs_three_losses_of_one_message_and_ends_when_that_is_committed_or_gone() {
        let (mut lost, now) = (LostTransactions::default(), Instant::now());
        for sequence in [1, 2, 3, 1, 2] {
            lost.add(key(sequence), now);
        }
        assert_eq!(lost.worst(|_| true, now), None);

        lost.add(key(1), now);
        let repeated = Some(RepeatedMessage { message: key(1), losses: 3 });
        assert_eq!(lost.worst(|_| false, now), repeated);
        assert_eq!(lost.worst(|_| true, now + 100 * RETURNS_WITHIN), repeated);
        assert_eq!(lost.worst(|_| false, now + RETURNS_WITHIN), None);

        assert!(!lost.committed([key(2)].into_iter()));
        assert!(lost.committed([key(1)].into_iter()));
        assert_eq!(lost.worst(|_| true, now), None);
    }

    #[test]
    fn the_oldest_of_too_many_messages_is_forgotten() {
        let (mut lost, start) = (LostTransactions::default(), Instant::now());
        for number in 0..=MAX_MESSAGES as u32 {
            lost.add(key(number.into()), start + number * Duration::from_secs(1));
        }
        assert_eq!((lost.0.len(), lost.0.contains_key(&key(0))), (MAX_MESSAGES, false));
    }
}
