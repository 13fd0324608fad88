//! The failures of an application since its last success, and whether they deserve a warning. Pure: the time is passed
//! in.

use crate::client::MessageKey;
use std::time::{Duration, Instant};

/// Fewer messages than this may simply be bad ones.
const DIFFERENT_MESSAGES: usize = 3;
/// A shorter run may be a restart of something that the handler needs.
const WARN_AFTER: Duration = Duration::from_secs(60);
/// A run ends after this time without a failure, because its messages are probably gone. That is longer than any
/// default retry delay.
const FORGET_AFTER: Duration = Duration::from_secs(20 * 60);

/// Failures without a success between them.
#[derive(Debug, Clone)]
pub(super) struct FailureRun {
    pub(super) count: u64,
    pub(super) last_reason: String,
    /// Up to [`DIFFERENT_MESSAGES`] of the messages.
    messages: Vec<MessageKey>,
    first: Instant,
    last: Instant,
}

impl FailureRun {
    /// The run after one more failure. The failures of several processes can arrive out of order.
    pub(super) fn extended(earlier: Option<Self>, message: MessageKey, reason: String, now: Instant) -> Self {
        let (count, mut messages, first, last) = match earlier.filter(|run| run.is_recent(now)) {
            Some(run) if now + FORGET_AFTER <= run.first => return run,
            Some(run) => (run.count.saturating_add(1), run.messages, run.first.min(now), run.last.max(now)),
            None => (1, Vec::new(), now, now),
        };
        if messages.len() < DIFFERENT_MESSAGES && !messages.contains(&message) {
            messages.push(message);
        }
        Self { count, last_reason: reason, messages, first, last }
    }

    pub(super) fn is_recent(&self, now: Instant) -> bool {
        now < self.last + FORGET_AFTER
    }

    pub(super) fn needs_warning(&self, now: Instant) -> bool {
        self.messages.len() >= DIFFERENT_MESSAGES && now >= self.first + WARN_AFTER && self.is_recent(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::ConversationHandle;

    /// The run of these sequence numbers, which fail at these seconds after `start`.
    fn run(start: Instant, failures: &[(i64, u64)]) -> FailureRun {
        let conversation = ConversationHandle::from(uuid::Uuid::nil());
        let extend = |run, &(sequence, second): &(i64, u64)| {
            let now = start + Duration::from_secs(second);
            Some(FailureRun::extended(run, (conversation, sequence), "down".to_owned(), now))
        };
        failures.iter().fold(None, extend).unwrap()
    }

    #[test]
    fn three_different_messages_and_a_minute_raise_a_warning_that_ends_with_the_failures() {
        let start = Instant::now();
        let warns =
            |failures, second| run(start, failures).needs_warning(start + Duration::from_secs(second));
        let three = [(1, 0), (2, 1), (3, 2)];
        assert_eq!([59, 60, 1_201, 1_202].map(|second| warns(&three, second)), [false, true, true, false]);
        assert!(!warns(&[(1, 0), (2, 1), (1, 30), (2, 90)], 100));
        assert!(!warns(&[(1, 0), (2, 1), (3, 2_000)], 2_100));
        assert!(!warns(&[(3, 2_000), (1, 0), (2, 1)], 2_100));
        assert!(warns(&[(3, 1_000), (1, 0), (2, 1)], 2_100));
    }
}
