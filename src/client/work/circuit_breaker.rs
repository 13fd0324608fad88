//! Stops calling a handler that keeps failing, with one circuit for each message type. Pure except for its mutex: the
//! time is passed in.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::client::engine::{Admission, Circuit};
use crate::client::runtime::{HashMap, Instant};
use crate::client::values::Backoff;

/// How many consecutive failures open a breaker, and how long it pauses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BreakerPolicy {
    failures: u32,
    pause: Duration,
}

impl BreakerPolicy {
    pub(super) fn new(failures: u32, pause: Duration) -> Self {
        Self { failures: failures.max(1), pause }
    }
}

/// The circuits of all message types that have failed in a worker.
#[derive(Debug)]
pub(super) struct Breaker {
    policy: BreakerPolicy,
    by_type: Mutex<HashMap<String, Circuit>>,
}

impl Breaker {
    pub(super) fn new(policy: BreakerPolicy) -> Self {
        Self { policy, by_type: Mutex::default() }
    }

    /// How long messages of this type have to wait, or `None` if this message may be tried. An open breaker lets one
    /// message through after each pause.
    pub(super) fn wait(&self, message_type: &str, now: Instant) -> Option<Duration> {
        self.with(|by_type| match by_type.get_mut(message_type)?.admit(now) {
            Admission::NotBefore(until) => Some(until - now),
            Admission::Free | Admission::AsProbe => None,
        })
    }

    /// Records a success. Returns whether that has closed the breaker.
    pub(super) fn succeeded(&self, message_type: &str) -> bool {
        self.with(|by_type| by_type.remove(message_type)).is_some_and(|circuit| circuit.is_open())
    }

    /// Records a failure. Returns whether that has opened the breaker.
    pub(super) fn failed(&self, message_type: &str, now: Instant) -> bool {
        let BreakerPolicy { failures, pause } = self.policy;
        let closed = Circuit::new(failures, Backoff::new(pause, pause));
        self.with(|by_type| by_type.entry(message_type.to_owned()).or_insert(closed).failed(now))
    }

    /// Runs `look` under the lock. A poisoned lock is ignored, because the data stays consistent after a panic.
    fn with<T>(&self, look: impl FnOnce(&mut HashMap<String, Circuit>) -> T) -> T {
        look(&mut self.by_type.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAUSE: Duration = Duration::from_secs(5);

    #[test]
    fn it_opens_after_failures_in_a_row_lets_one_through_after_each_pause_and_closes_with_a_success() {
        let (breaker, start) = (Breaker::new(BreakerPolicy::new(3, PAUSE)), Instant::now());
        assert!(!breaker.failed("a", start) && !breaker.failed("a", start));
        assert!(!breaker.succeeded("a"), "a success in between begins the count anew");
        assert!(!breaker.failed("a", start) && !breaker.failed("a", start) && breaker.failed("a", start));
        assert_eq!(breaker.wait("a", start + PAUSE / 5), Some(PAUSE * 4 / 5));
        assert_eq!(breaker.wait("b", start), None, "other types are not concerned");
        assert_eq!(breaker.wait("a", start + PAUSE), None);
        assert_eq!(breaker.wait("a", start + PAUSE), Some(PAUSE), "the second has to wait for the first");
        assert!(!breaker.failed("a", start + PAUSE), "it was open already");
        assert_eq!(breaker.wait("a", start + PAUSE * 2 - PAUSE / 5), Some(PAUSE / 5));
        assert_eq!(breaker.wait("a", start + PAUSE * 2), None);
        assert!(breaker.succeeded("a"));
        assert_eq!(breaker.wait("a", start + PAUSE * 2), None);
    }
}
