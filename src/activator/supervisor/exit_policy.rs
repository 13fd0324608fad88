//! When an application may be launched again: backoff after failures, the crash-loop breaker, and the launch rate.
//!
//! Pure: the time and the jitter are passed in. The caller decides what counts as a failure.

use crate::activator::config::{BackoffSettings, Rate};
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The largest fraction of a backoff that jitter removes, so that applications which failed together do not restart
/// together.
const SPREAD: f64 = 0.25;
/// A pause ends early at most this often, so that a server that keeps dropping connections causes few launches.
const BETWEEN_EARLY_ENDS: Duration = Duration::from_secs(15);
/// How long after an outage a process may still fail because of it. Drivers time out after 15 to 30 seconds.
const AFTER_OUTAGE: Duration = Duration::from_secs(30);
/// A process that outlives the recent failed runs by this much counts as repaired.
const REPAIRED_AFTER: Duration = Duration::from_secs(30);
/// A message that crashes a worker ends this many processes, before it becomes a dead letter.
const CRASHES_OF_A_MESSAGE: u32 = 3;

/// The recent failures and launches of one application.
#[derive(Debug)]
pub(crate) struct ExitPolicy {
    backoff: BackoffSettings,
    rate: Option<Rate>,
    /// Failures in a row.
    failures: u32,
    /// How many of those were of workers that had called a handler.
    failures_after_call: u32,
    /// Whether one of those has had no reported success after it.
    awaits_success: bool,
    /// Exits in a row while the queue was disabled. They lengthen only their own pause.
    disabled_exits: u32,
    /// End of the pause after the last failure.
    pause_until: Option<Instant>,
    /// When the queue last became usable again.
    recovered_at: Option<Instant>,
    /// The time to which a recovery has last shortened a pause.
    early_end: Option<Instant>,
    has_given_up: bool,
    /// Until when the failures are reported, unless another failure occurs.
    told_until: Option<Instant>,
    /// How long the last two failed runs took. The failures of one pause count as one run.
    failed_runs: [Duration; 2],
    /// The launches of the last [`Rate::per`], oldest first; never more than [`Rate::launches`].
    launches: VecDeque<Instant>,
}

/// The consequence of a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Consequence {
    /// The failure happened during the backoff after another one, and is not counted separately.
    Paused {
        /// What is left of the pause.
        left: Duration,
    },
    /// A pause begins.
    Pause {
        /// How long it is.
        delay: Duration,
        /// Failures in a row.
        failures: u32,
    },
    /// The failure limit is reached, and restarts stop.
    GiveUp {
        /// Failures in a row.
        failures: u32,
    },
    /// Restarts had already been stopped.
    GivenUp,
}

/// Why nothing may be launched now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wait {
    /// Until this time, after a failure.
    Pause(Instant),
    /// Until this time, for the launch rate.
    Rate(Instant),
    /// No restart until an operator asks for one.
    GivenUp,
}

impl ExitPolicy {
    pub(crate) fn new(backoff: BackoffSettings, rate: Option<Rate>) -> Self {
        Self {
            backoff,
            rate,
            failures: 0,
            failures_after_call: 0,
            awaits_success: false,
            disabled_exits: 0,
            pause_until: None,
            recovered_at: None,
            early_end: None,
            has_given_up: false,
            told_until: None,
            failed_runs: [Duration::ZERO; 2],
            launches: VecDeque::new(),
        }
    }

    /// A process failed after it had run for `lasted`, if that is known; zero for one that never started.
    /// `chance` is a random number from 0 to 1.
    pub(crate) fn failed(&mut self, lasted: Option<Duration>, now: Instant, chance: f64) -> Consequence {
        self.count_failure(false, lasted, now, chance)
    }

    /// As [`failed`](Self::failed), for a worker that had called a handler. A message may be to blame, so the crashes that
    /// one message causes lengthen the pause only once.
    pub(crate) fn failed_after_call(
        &mut self,
        lasted: Option<Duration>,
        now: Instant,
        chance: f64,
    ) -> Consequence {
        self.count_failure(true, lasted, now, chance)
    }

    fn count_failure(
        &mut self,
        has_called: bool,
        lasted: Option<Duration>,
        now: Instant,
        chance: f64,
    ) -> Consequence {
        if self.has_given_up {
            return Consequence::GivenUp;
        }
        if let Some(until) = self.pause_until.filter(|until| *until > now) {
            return Consequence::Paused { left: until - now };
        }

        if lasted.is_some_and(|lasted| lasted >= self.backoff.reset_after) {
            self.failures = 0;
        }
        if self.failures == 0 {
            self.failures_after_call = 0;
            self.awaits_success = false;
        }
        self.awaits_success |= has_called;
        self.failures = self.failures.saturating_add(1);
        self.failures_after_call = self.failures_after_call.saturating_add(has_called.into());

        let failures = self.failures;
        if self.backoff.give_up_after.is_some_and(|limit| failures >= limit) {
            self.has_given_up = true;
            self.pause_until = None;
            return Consequence::GiveUp { failures };
        }

        let steps =
            failures - self.failures_after_call + self.failures_after_call.div_ceil(CRASHES_OF_A_MESSAGE);
        let delay = self.pause(steps, chance);
        self.failed_runs = [self.failed_runs[1], lasted.unwrap_or_default()];
        self.told_until = Some(now + delay + self.time_to_prove_repair());
        Consequence::Pause { delay: self.begin_pause(delay, lasted, now), failures }
    }

    /// How long the failures are still reported after their pause. A program that crashes at a steady pace fails again
    /// within this time.
    fn time_to_prove_repair(&self) -> Duration {
        let [earlier, later] = self.failed_runs;
        (earlier.min(later) + REPAIRED_AFTER).min(self.backoff.reset_after)
    }

    /// A process has exited because the queue is disabled. That begins a pause, but is not a failure.
    pub(crate) fn found_queue_disabled(&mut self, lasted: Option<Duration>, now: Instant, chance: f64) {
        if !self.has_given_up && self.pause_until.is_none_or(|until| until <= now) {
            self.disabled_exits = self.disabled_exits.saturating_add(1);
            self.begin_pause(self.pause(self.disabled_exits, chance), lasted, now);
        }
    }

    /// Returns the length of the pause, which is shorter if the process may have failed in an outage that is over.
    fn begin_pause(&mut self, delay: Duration, lasted: Option<Duration>, now: Instant) -> Duration {
        self.pause_until = Some(now + delay);
        let since_recovery = self.recovered_at.map(|at| now.saturating_duration_since(at));
        if since_recovery
            .is_some_and(|since| since < AFTER_OUTAGE && lasted.is_none_or(|lasted| lasted > since))
        {
            self.shorten_pause(now);
        }
        self.pause_until.map_or(delay, |until| until - now)
    }

    /// Records that the server is back, or that the queue is enabled again. Stopped restarts stay stopped.
    pub(crate) fn recovered(&mut self, now: Instant) {
        self.disabled_exits = 0;
        if self.has_given_up {
            return;
        }

        // Repeated outages must not keep resetting the backoff of a handler that fails anyway.
        if self.recovered_at.replace(now).is_none_or(|before| now >= before + self.backoff.reset_after) {
            self.failures = 0;
            self.told_until = None;
        }
        self.shorten_pause(now);
    }

    fn shorten_pause(&mut self, now: Instant) {
        let end = self.early_end.map_or(now, |last| now.max(last + BETWEEN_EARLY_ENDS));
        if self.pause_until.is_some_and(|until| until > end) {
            self.pause_until = Some(end);
            self.early_end = Some(end);
            self.told_until = self.told_until.map(|until| until.min(end + self.time_to_prove_repair()));
        }
    }

    /// Records that a worker has exited with 0. It may have found no message, or only moved one to the dead letters. So
    /// after a crash in a handler, the failures are reset only if a success has followed.
    pub(crate) fn worker_exited(&mut self) {
        if !self.awaits_success {
            self.succeeded();
        } else if self.failures <= CRASHES_OF_A_MESSAGE {
            // One message can explain them, so they stay counted but are no longer reported.
            self.told_until = None;
        }
    }

    /// Records a further success of a worker. That process may run an earlier release than the failed ones, so the
    /// failures stay until a worker exits with 0.
    pub(crate) fn handled_again(&mut self) {
        self.awaits_success = false;
    }

    /// Records that a process has shown that its program works, which resets the failure count.
    pub(crate) fn succeeded(&mut self) {
        self.failures = 0;
        self.awaits_success = false;
        self.told_until = None;
        self.early_end = None;
    }

    /// Makes the next failure the first one, even during the longer pause after several others.
    pub(crate) fn start_over(&mut self) {
        self.failures = 0;
        self.pause_until = None;
    }

    /// An operator allows an immediate restart.
    pub(crate) fn forgive(&mut self) {
        self.failures = 0;
        self.told_until = None;
        self.disabled_exits = 0;
        self.has_given_up = false;
        self.pause_until = None;
    }

    /// Applies new limits. Earlier failures are forgotten, but earlier launches still count towards the rate.
    pub(crate) fn renew(&mut self, backoff: BackoffSettings, rate: Option<Rate>) {
        self.forgive();
        self.backoff = backoff;
        self.rate = rate;
        let most = rate.map_or(0, |rate| rate.launches as usize);
        self.launches.drain(..self.launches.len().saturating_sub(most));
    }

    /// Returns how many processes may be launched at `now`, or why none may.
    pub(crate) fn allowance(&mut self, now: Instant) -> Result<usize, Wait> {
        if self.has_given_up {
            return Err(Wait::GivenUp);
        }
        if let Some(until) = self.pause_until {
            if until > now {
                return Err(Wait::Pause(until));
            }
            self.pause_until = None;
        }
        let Some(rate) = self.rate else { return Ok(usize::MAX) };
        while self.launches.front().is_some_and(|launch| *launch + rate.per <= now) {
            self.launches.pop_front();
        }
        let free = (rate.launches as usize).saturating_sub(self.launches.len());
        match self.launches.front() {
            Some(oldest) if free == 0 => Err(Wait::Rate(*oldest + rate.per)),
            _ => Ok(free),
        }
    }

    /// Records a launch.
    pub(crate) fn launched(&mut self, now: Instant) {
        if self.rate.is_some() {
            self.launches.push_back(now);
        }
    }

    /// When the backoff and the launch rate next allow a launch, if either is blocking launches.
    pub(crate) fn opens_at(&self) -> Option<Instant> {
        if self.has_given_up {
            return None;
        }
        let full = self.rate.filter(|rate| self.launches.len() >= rate.launches as usize);
        let free_at = full.and_then(|rate| self.launches.front().map(|oldest| *oldest + rate.per));
        self.pause_until.max(free_at)
    }

    /// The number of consecutive failures to report.
    pub(crate) fn failures_to_report(&self) -> u32 {
        if self.told_until.is_some() { self.failures } else { 0 }
    }

    /// When the failures stop being reported, unless another failure occurs.
    pub(crate) fn told_until(&self) -> Option<Instant> {
        self.told_until
    }

    /// End of the pause after the last failure; nothing was launched since.
    pub(crate) fn pause_until(&self) -> Option<Instant> {
        self.pause_until
    }

    /// Whether launches are stopped until an operator allows them.
    pub(crate) fn has_given_up(&self) -> bool {
        self.has_given_up
    }

    /// The backoff. It doubles with each step up to the maximum, and jitter then shortens it.
    fn pause(&self, steps: u32, chance: f64) -> Duration {
        let backoff = crate::client::Backoff::new(self.backoff.first, self.backoff.max);
        let longest = backoff.longest(steps.saturating_sub(1));
        longest.mul_f64(1.0 - SPREAD * chance.clamp(0.0, 1.0))
    }
}

#[cfg(test)]
mod tests {
    use super::{Consequence, ExitPolicy, Wait};
    use crate::activator::config::{BackoffSettings, Rate};
    use std::time::{Duration, Instant};

    const SECOND: Duration = Duration::from_secs(1);

    fn backoff(give_up_after: Option<u32>) -> BackoffSettings {
        BackoffSettings { max: 60 * SECOND, give_up_after, ..BackoffSettings::default() }
    }

    fn policy(give_up_after: Option<u32>) -> ExitPolicy {
        ExitPolicy::new(backoff(give_up_after), None)
    }

    #[test]
    fn pauses_double_up_to_the_longest_and_begin_again_after_a_good_end() {
        let mut policy = policy(None);
        let mut now = Instant::now();
        let mut fail = |policy: &mut ExitPolicy| {
            let Consequence::Pause { delay, .. } = policy.failed(Some(SECOND), now, 0.0) else { panic!() };
            assert_eq!(policy.allowance(now), Err(Wait::Pause(now + delay)));
            assert_eq!(policy.opens_at(), Some(now + delay));
            now += delay;
            assert_eq!(policy.allowance(now), Ok(usize::MAX));
            delay.as_secs()
        };
        let delays: Vec<u64> = (0..8).map(|_| fail(&mut policy)).collect();
        assert_eq!(delays, [1, 2, 4, 8, 16, 32, 60, 60]);
        policy.succeeded();
        assert_eq!(fail(&mut policy), 1);
    }

    #[test]
    fn failures_after_a_call_double_the_pause_every_third_time_and_others_every_time() {
        let mut policy = policy(None);
        let mut now = Instant::now();
        let mut fail = |policy: &mut ExitPolicy, has_called| {
            let consequence = policy.count_failure(has_called, Some(SECOND), now, 0.0);
            let Consequence::Pause { delay, .. } = consequence else { panic!("{consequence:?}") };
            now += delay;
            delay.as_secs()
        };

        assert_eq!([true; 7].map(|has_called| fail(&mut policy, has_called)), [1, 1, 1, 2, 2, 2, 4]);
        assert_eq!([false, true, false].map(|has_called| fail(&mut policy, has_called)), [8, 8, 16]);

        policy.succeeded();
        assert_eq!([false; 3].map(|has_called| fail(&mut policy, has_called)), [1, 2, 4]);
    }

    #[test]
    fn chance_shortens_a_pause_by_at_most_a_quarter() {
        let now = Instant::now();
        assert_eq!(
            policy(None).failed(None, now, 1.0),
            Consequence::Pause { delay: Duration::from_millis(750), failures: 1 }
        );
        assert_eq!(policy(None).failed(None, now, 7.0), policy(None).failed(None, now, 1.0));
    }

    #[test]
    fn failures_within_a_pause_count_once() {
        let (mut policy, now) = (policy(Some(2)), Instant::now());
        assert!(matches!(policy.failed(None, now, 0.0), Consequence::Pause { failures: 1, .. }));
        for _ in 0..9 {
            assert_eq!(policy.failed(None, now, 0.0), Consequence::Paused { left: SECOND });
        }
        assert_eq!(policy.failed(None, now + SECOND, 0.0), Consequence::GiveUp { failures: 2 });
    }

    #[test]
    fn a_long_run_makes_its_failure_the_first_one() {
        let (mut policy, now) = (policy(Some(2)), Instant::now());
        policy.failed(None, now, 0.0);
        let later = now + 700 * SECOND;
        let long = Some(600 * SECOND);
        assert_eq!(policy.failed(long, later, 0.0), Consequence::Pause { delay: SECOND, failures: 1 });
    }

    #[test]
    fn failures_are_told_until_one_ends_well_or_none_comes_for_long_enough() {
        let (mut policy, now) = (policy(None), Instant::now());
        policy.failed(Some(SECOND), now, 0.0);
        policy.failed(Some(SECOND), now + SECOND, 0.0);
        assert_eq!((policy.failures_to_report(), policy.pause_until()), (2, Some(now + 3 * SECOND)));
        assert_eq!(policy.told_until(), Some(now + 34 * SECOND));
        policy.succeeded();
        assert_eq!((policy.failures_to_report(), policy.told_until()), (0, None));
    }

    #[test]
    fn what_was_given_up_stays_so_until_somebody_says_otherwise() {
        let (mut policy, now) = (policy(Some(1)), Instant::now());
        assert_eq!(policy.failed(None, now, 0.0), Consequence::GiveUp { failures: 1 });
        let next_year = now + 366 * 86_400 * SECOND;
        policy.succeeded();
        assert_eq!(policy.allowance(next_year), Err(Wait::GivenUp));
        assert_eq!(policy.failed(None, next_year, 0.0), Consequence::GivenUp);
        assert_eq!(policy.opens_at(), None);
        policy.forgive();
        assert_eq!(policy.allowance(now), Ok(usize::MAX));
    }

    #[test]
    fn the_rate_holds_in_every_window_and_not_only_in_whole_seconds() {
        let rate = Rate { launches: 2, per: SECOND };
        let mut policy = ExitPolicy::new(backoff(None), Some(rate));
        let now = Instant::now();
        assert_eq!(policy.allowance(now), Ok(2));
        policy.launched(now);
        let half = now + SECOND / 2;
        assert_eq!(policy.allowance(half), Ok(1));
        policy.launched(half);
        assert_eq!(policy.allowance(half), Err(Wait::Rate(now + SECOND)));
        assert_eq!(policy.opens_at(), Some(now + SECOND));
        assert_eq!(policy.allowance(now + SECOND), Ok(1));
        policy.launched(now + SECOND);
        assert_eq!(policy.allowance(now + SECOND), Err(Wait::Rate(half + SECOND)));
    }

    #[test]
    fn failures_are_reported_for_the_shorter_run_and_thirty_seconds_after_their_pause() {
        for (runs, seconds) in
            [([0, 0], 30), ([35, 35], 65), ([500, 2], 32), ([2, 500], 32), ([590, 590], 600)]
        {
            let (mut policy, mut now) = (policy(None), Instant::now());
            for run in runs {
                policy.failed(Some(run * SECOND), now + run * SECOND, 0.0);
                now = policy.pause_until().unwrap();
            }
            assert_eq!(policy.told_until(), Some(now + seconds * SECOND), "{runs:?}");
        }
    }

    #[test]
    fn a_pause_that_a_second_outage_ends_early_ends_the_report_early_too() {
        let (mut policy, mut now) = (policy(None), Instant::now());
        policy.recovered(now);
        for _ in 0..7 {
            now += 60 * SECOND;
            policy.failed(Some(Duration::ZERO), now, 0.0);
        }
        policy.recovered(now);
        assert_eq!((policy.failures_to_report(), policy.told_until()), (7, Some(now + 30 * SECOND)));
    }
}
