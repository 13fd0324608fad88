//! How long to wait before trying again. It reads no clock, and the caller supplies the randomness.

use std::time::Duration;

/// Exponential backoff with a cap and jitter. Each delay doubles the previous one and is shortened by up to
/// half at random, so that many clients do not retry at the same moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    first: Duration,
    cap: Duration,
}

impl Backoff {
    /// Creates a backoff whose delays start at `first` and never exceed `cap`.
    #[must_use]
    pub const fn new(first: Duration, cap: Duration) -> Self {
        Self { first, cap }
    }

    /// The backoff for reconnecting: from 50 ms to 800 ms.
    #[must_use]
    pub const fn reconnect() -> Self {
        Self::new(Duration::from_millis(50), Duration::from_millis(800))
    }

    /// The longest delay.
    #[must_use]
    pub const fn cap(&self) -> Duration {
        self.cap
    }

    /// Returns the delay after this attempt, counted from 0. `jitter` is a random number from 0 to 1.
    #[must_use]
    pub fn delay(&self, attempt: u32, jitter: f64) -> Duration {
        self.longest(attempt).mul_f64(0.5 + 0.5 * jitter.clamp(0.0, 1.0))
    }

    /// The same without jitter.
    pub(crate) fn longest(&self, attempt: u32) -> Duration {
        self.first.saturating_mul(2u32.saturating_pow(attempt.min(31))).min(self.cap)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_the_cap_and_jitter_takes_off_at_most_half() {
        let backoff = Backoff::reconnect();
        let full: Vec<u128> = (0..7).map(|attempt| backoff.delay(attempt, 1.0).as_millis()).collect();
        assert_eq!(full, [50, 100, 200, 400, 800, 800, 800]);
        assert_eq!(backoff.delay(3, 0.0), Duration::from_millis(200));
        assert_eq!(backoff.delay(u32::MAX, 2.0), Duration::from_millis(800));
    }
}
