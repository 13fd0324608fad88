//! Whether jobs fail so regularly that the handlers slow down. Pure: the time is passed in.
//!
//! This does not change any job's schedule. Many failures slow down only the retries, because the jobs behind them may
//! be good. A dependency that is known to be down or overloaded slows down new jobs too.

use std::time::Duration;

use super::failed_kinds::FailedKinds;
use crate::client::runtime::Instant;

/// After `FAILURES_IN_A_ROW` consecutive failures, each handler starts one retry per `PACE` until a job succeeds.
const FAILURES_IN_A_ROW: u32 = 1_000;
pub(crate) const PACE: Duration = Duration::from_secs(1);
/// The slowdown ends after this time without a failure. That is longer than any default retry delay.
const FORGET_AFTER: Duration = Duration::from_secs(20 * 60);
/// An ordinary failure shows that the dependency is back, if no failure has proved an outage for this long.
const BACK_AFTER: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct Slowdown {
    failures: u32,
    pub(super) failed_kinds: FailedKinds,
    /// The time and the reason of the last failure.
    last: Option<(Instant, String)>,
    /// The last failure that has proved an outage, unless the dependency is back.
    last_outage: Option<Instant>,
}

impl Slowdown {
    /// Records a failure, and returns whether it begins a slowdown. `is_outage` means that this failure alone proves an
    /// outage.
    pub(super) fn failed(&mut self, reason: &str, is_outage: bool, now: Instant) -> bool {
        let was_active = self.is_active(now);
        if self.recent_reason(now).is_none() {
            *self = Self::default();
        }

        self.failures = if is_outage { FAILURES_IN_A_ROW } else { self.failures.saturating_add(1) };
        self.last = Some((now, reason.to_owned()));
        self.last_outage =
            if is_outage { Some(now) } else { self.last_outage.filter(|at| now < *at + BACK_AFTER) };
        !was_active && self.is_active(now)
    }

    /// Records a success, and returns whether that ends a slowdown.
    pub(super) fn succeeded(&mut self, now: Instant) -> bool {
        std::mem::take(self).is_active(now)
    }

    pub(super) fn is_active(&self, now: Instant) -> bool {
        self.reason(now).is_some()
    }

    pub(super) fn includes_new_jobs(&self, now: Instant) -> bool {
        self.last_outage.is_some() && self.is_active(now)
    }

    /// The last failure, while the handlers are slowed down.
    pub(super) fn reason(&self, now: Instant) -> Option<&str> {
        self.recent_reason(now).filter(|_| self.failures >= FAILURES_IN_A_ROW)
    }

    fn recent_reason(&self, now: Instant) -> Option<&str> {
        self.last.as_ref().filter(|(at, _)| now < *at + FORGET_AFTER).map(|(_, reason)| reason.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_thousandth_failure_in_a_row_slows_down_until_a_success() {
        let mut slowdown = Slowdown::default();
        let now = Instant::now();
        let begins: Vec<u32> = (1..=1_500).filter(|_| slowdown.failed("down", false, now)).collect();
        assert_eq!((begins, slowdown.reason(now)), (vec![1_000], Some("down")));
        assert!(!slowdown.is_active(now + FORGET_AFTER));
        assert!(slowdown.succeeded(now) && !slowdown.failed("down", false, now));
        assert!(slowdown.failed("cannot connect", true, now));
    }

    #[test]
    fn new_jobs_are_slowed_down_only_while_failures_prove_an_outage() {
        let mut slowdown = Slowdown::default();
        let now = Instant::now();
        slowdown.failed("429", true, now);
        slowdown.failed("500", false, now + PACE);
        assert!(slowdown.includes_new_jobs(now + BACK_AFTER));
        slowdown.failed("500", false, now + BACK_AFTER);
        assert!(slowdown.is_active(now + BACK_AFTER) && !slowdown.includes_new_jobs(now + BACK_AFTER));
    }
}
