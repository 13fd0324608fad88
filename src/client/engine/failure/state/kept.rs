//! Messages that have used their attempts, but stay where they are because no dead letter can be stored.

use std::time::Duration;

use uuid::Uuid;

use super::super::decision::{Decision, Verdict};
use super::super::failed_messages::Kept;
use super::FailureState;
use crate::client::error::Error;
use crate::client::runtime::Instant;
use crate::client::values::{Backoff, Message, MessageKey};

/// The delays between the further attempts of such a message. Each of them also checks for the table again.
const DELAYS: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

/// A message that has not come back for this long after its delay is no longer reported. Another reader has taken it.
const OVERDUE: Duration = Duration::from_secs(30);

impl FailureState {
    /// Replaces the last verdict on a message by one that returns it, for one more attempt after a delay.
    pub(crate) fn keep(&mut self, message: &Message, last: Verdict, error: Error, now: Instant) -> Verdict {
        let key = message.key();
        // Like a dead letter, it is no longer a sign of an outage.
        self.outage.forget(std::iter::once((key, self.settings.unit_of(message))));

        let tries = self.failed.entry(key);
        let times = tries.kept.as_ref().map_or(0, |kept| kept.times);
        let delay = DELAYS.longest(times);
        tries.kept = Some(Kept { times: times.saturating_add(1), due: now + delay, error });

        // No commit follows its rollbacks, so further ones would disable the queue. Its handler is then not called.
        let attempts = last.attempts.min(self.settings.retries.max_attempts() - 1);
        if !self.rollbacks.include(key) {
            tries.verdict = None;
            tries.attempts = tries.attempts.min(attempts);
            tries.uncounted = tries.uncounted.saturating_add(1);
        }
        Verdict { decision: Decision::Return, delay, is_counted: false, attempts, ..last }
    }

    pub(crate) fn is_kept(&self, key: MessageKey) -> bool {
        self.failed.get(key).is_some_and(|tries| tries.kept.is_some())
    }

    /// Whether a unit waits because of such a message.
    pub(crate) fn waits_for_kept(&self, unit: Uuid, now: Instant) -> bool {
        self.deferrals.cause_of(unit, now).is_some_and(|key| self.is_kept(key))
    }

    /// The error that describes the first such message.
    pub(crate) fn kept_error(&self, now: Instant) -> Option<Error> {
        self.failed.kept().find(|kept| now < kept.due + OVERDUE).map(|kept| kept.error.clone())
    }
}
