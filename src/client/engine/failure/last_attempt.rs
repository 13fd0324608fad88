//! The wait before a message's last attempt, which lets its attempts outlast a short outage. Pure: the time is passed in.
//!
//! A wait holds up a conversation, and for a bad message it does not help. Two rules keep that cost low:
//!
//! - After a wait has ended in a dead letter, no message waits for a minute.
//! - During the wait, the other conversations may finish all their messages. No success is then left to show that further
//!   bad messages are no outage. So up to four successes during the wait each count for one message directly behind
//!   the dead letter.

use std::time::Duration;

use crate::client::runtime::{HashMap, Instant};
use crate::client::values::{ConversationHandle, MessageKey};

/// The time from a message's first counted failure to its last attempt.
pub(crate) const LAST_ATTEMPT_AFTER: Duration = Duration::from_secs(6);
const SKIP_WAITS_FOR: Duration = Duration::from_secs(60);
/// The most failures that the successes during one wait explain, because an outage may have begun since.
const MAX_EXPLAINED: u64 = 4;

#[derive(Debug, Default)]
pub(crate) struct LastAttempts {
    skipped_until: Option<Instant>,
    /// How many messages have succeeded.
    successes: u64,
    runs: HashMap<ConversationHandle, Run>,
}

/// The wait of one message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wait {
    successes_before: u64,
    pub(crate) until: Instant,
}

/// Consecutive failed messages of one conversation, of which the first has failed despite its wait.
#[derive(Debug)]
struct Run {
    wait_ended: Instant,
    /// The sequence numbers of its latest message, and of the last one whose failure would be explained.
    latest: i64,
    explained_until: i64,
}

impl LastAttempts {
    /// The time until the last attempt of a message that has been failing for this long.
    pub(crate) fn wait_left(&self, failing_for: Duration, now: Instant) -> Duration {
        if self.skips_waits(now) { Duration::ZERO } else { LAST_ATTEMPT_AFTER.saturating_sub(failing_for) }
    }

    pub(crate) fn begin_wait(&self, until: Instant) -> Wait {
        Wait { successes_before: self.successes, until }
    }

    pub(crate) fn succeeded(&mut self, messages: usize) {
        self.successes += messages as u64;
    }

    /// Records that the last attempt of a message has failed despite the wait.
    pub(crate) fn failed_after_wait(
        &mut self,
        (conversation, sequence): MessageKey,
        wait: Wait,
        now: Instant,
    ) {
        if !self.skips_waits(now) {
            self.skipped_until = Some(now + SKIP_WAITS_FOR);
            self.runs.clear();
        }

        let explained = (self.successes - wait.successes_before).min(MAX_EXPLAINED);
        let explained_until = sequence.saturating_add_unsigned(explained);
        self.runs.insert(conversation, Run { wait_ended: now, latest: sequence, explained_until });
    }

    /// Records a failure, and returns whether a success counts for it. That needs a message which was already queued
    /// during the wait, as its `age` shows.
    pub(crate) fn explains(
        &mut self,
        (conversation, sequence): MessageKey,
        age: Duration,
        now: Instant,
    ) -> bool {
        let Some(run) = self.runs.get_mut(&conversation).filter(|run| run.latest + 1 == sequence) else {
            return false;
        };
        run.latest = sequence;
        sequence <= run.explained_until && now - run.wait_ended <= age.min(SKIP_WAITS_FOR)
    }

    fn skips_waits(&self, now: Instant) -> bool {
        self.skipped_until.is_some_and(|until| now < until)
    }
}
