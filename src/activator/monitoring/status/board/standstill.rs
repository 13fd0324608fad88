//! Finds a job queue from which nothing is taken, whatever the reason.
//!
//! Pure. A take that keeps failing, for example on a full log or after a revoked permission, shows in no other check.

use crate::client::inspect::snapshot::Jobs;
use std::time::{Duration, Instant};

/// Work is overdue after this many seconds, as in `doctor`.
const OVERDUE_SECONDS: u64 = 60;
/// Time in which a consumer that has just started or resumed takes its first job.
const GRACE: Duration = Duration::from_secs(15);

/// What one poll shows.
pub(super) struct Observation<'a> {
    /// `None` if the login cannot count them.
    pub(super) jobs: Option<&'a Jobs>,
    /// The age in seconds of the oldest message in the queue.
    pub(super) oldest: Option<u64>,
    /// How many attempts this activator has finished.
    pub(super) attempts: u64,
    /// Whether this activator runs a job, is paused, or already has a warning about its handlers.
    pub(super) has_known_cause: bool,
}

#[derive(Debug, Default)]
pub(super) struct Standstill {
    attempts: u64,
    since: Option<Instant>,
}

impl Standstill {
    /// Records a poll, and returns whether work is overdue while no job has started.
    pub(super) fn observe(&mut self, seen: &Observation<'_>, now: Instant) -> bool {
        let has_worked = std::mem::replace(&mut self.attempts, seen.attempts) != seen.attempts;
        let may_wait =
            |jobs: &Jobs| jobs.running > 0 || jobs.paused_seconds.is_some() || jobs.rate_count.is_some();
        let due = seen.jobs.filter(|jobs| jobs.due > 0).map(|jobs| jobs.due_seconds.unsigned_abs());
        let waited = due.max(seen.oldest);
        if waited.is_none() || has_worked || seen.has_known_cause || seen.jobs.is_some_and(may_wait) {
            self.since = None;
            return false;
        }
        now >= *self.since.get_or_insert(now) + GRACE && waited >= Some(OVERDUE_SECONDS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_work_without_any_activity_or_limit_is_a_standstill() {
        let stands_still = |jobs: Jobs, oldest, attempts| {
            let start = Instant::now();
            let mut standstill = Standstill::default();
            let first = Observation { jobs: Some(&jobs), oldest, attempts: 0, has_known_cause: false };
            assert!(!standstill.observe(&first, start));
            standstill.observe(&Observation { attempts, ..first }, start + GRACE)
        };
        assert!(stands_still(Jobs::default(), Some(60), 0));
        assert!(stands_still(Jobs { due: 1, due_seconds: 60, ..Jobs::default() }, None, 0));
        assert!(!stands_still(Jobs::default(), Some(59), 0));
        assert!(!stands_still(Jobs::default(), Some(60), 1));
        assert!(!stands_still(Jobs { running: 1, ..Jobs::default() }, Some(60), 0));
        assert!(!stands_still(Jobs { paused_seconds: Some(1), ..Jobs::default() }, Some(60), 0));
        assert!(!stands_still(Jobs { rate_count: Some(1), ..Jobs::default() }, Some(60), 0));
    }
}
