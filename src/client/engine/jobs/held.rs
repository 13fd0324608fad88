//! The leases that one process holds, and when each has to be renewed. Pure: the time is passed in.
//!
//! When a reader is asked to stop, the next renewal lowers the row's `lost_leases` by one. That cancels out the expiry of
//! the lease if the process is then killed.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::client::runtime::Instant;
use crate::client::statements::jobs::{Change, LeaseKey};

/// A row that another session has locked is tried again after this time.
pub(super) const WHILE_LOCKED: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, Debug)]
struct Held {
    /// Until when the lease is certainly ours: its length after the start of the request that took or renewed it.
    valid_until: Instant,
    renew_at: Instant,
    /// The count by which the row records attempts that did not end: `lost_leases`, or a long worker's `attempts`.
    interrupted: u32,
    is_suspect: bool,
    /// Whether its reader was asked to stop, so that the end of the process would be no crash.
    is_stopping: bool,
}

/// Every lease of a process, until its end is confirmed.
pub(super) struct HeldLeases {
    span: Duration,
    leases: BTreeMap<LeaseKey, Held>,
}

/// One request that renews leases.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Renewal {
    pub(super) changes: Vec<(LeaseKey, Change)>,
    begun: Instant,
}

/// What the renewal has to do next.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next {
    Renew(Renewal),
    At(Instant),
    /// The process holds no lease.
    Idle,
}

/// Why a change to a leased row was not made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Missed {
    /// The row still has our lease, but another session has locked it.
    Locked,
    /// The row is gone, or has another lease.
    Lost,
}

impl HeldLeases {
    pub(super) fn new(span: Duration) -> Self {
        Self { span, leases: BTreeMap::new() }
    }

    /// The time between two renewals of a lease. One request can time out, and the next still comes in time.
    pub(super) fn interval(&self) -> Duration {
        self.span / 3
    }

    /// Adds a lease from a request that was sent at `begun`.
    pub(super) fn add(&mut self, key: LeaseKey, interrupted: u32, is_suspect: bool, begun: Instant) {
        let valid_until = begun + self.span;
        let renew_at = begun + self.interval();
        self.leases.insert(key, Held { valid_until, renew_at, interrupted, is_suspect, is_stopping: false });
    }

    /// Returns whether the lease was that of a suspect job.
    pub(super) fn remove(&mut self, key: LeaseKey) -> bool {
        self.leases.remove(&key).is_some_and(|held| held.is_suspect)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.leases.is_empty()
    }

    pub(super) fn has_suspect(&self) -> bool {
        self.leases.values().any(|held| held.is_suspect)
    }

    /// Until when a lease is certainly ours. `None` if it is lost or has ended.
    pub(super) fn valid_until(&self, key: LeaseKey) -> Option<Instant> {
        self.leases.get(&key).map(|held| held.valid_until)
    }

    /// Whether enough of a lease is left to start its job. After a slow take, it has to be renewed first.
    pub(super) fn is_fresh(&self, key: LeaseKey, now: Instant) -> bool {
        self.valid_until(key).is_some_and(|until| until > now + self.interval())
    }

    pub(super) fn is_stopping(&self, key: LeaseKey) -> bool {
        self.leases.get(&key).is_some_and(|held| held.is_stopping)
    }

    /// Makes the next renewal, which is due at once, mark the row so that the end of its lease does not count.
    pub(super) fn note_stop(&mut self, key: LeaseKey, now: Instant) {
        if let Some(held) = self.leases.get_mut(&key) {
            held.is_stopping = true;
            held.renew_at = now;
        }
    }

    /// Leases that are nearly due join a request, so that a process needs about two requests in each interval however
    /// many jobs it runs.
    pub(super) fn begin_renewal(&mut self, now: Instant) -> Next {
        let Some(due) = self.leases.values().map(|held| held.renew_at).min() else { return Next::Idle };
        if due > now {
            return Next::At(due);
        }
        let interval = self.interval();
        let mut changes = Vec::new();
        for (key, held) in self.leases.iter_mut().filter(|(_, held)| held.renew_at <= now + interval / 2) {
            // This is set before the response, so that a stop during the request can still bring it forward.
            held.renew_at = now + interval;
            let interrupted =
                i32::try_from(held.interrupted).unwrap_or(i32::MAX) - i32::from(held.is_stopping);
            changes.push((*key, Change::Renew { interrupted }));
        }
        Next::Renew(Renewal { changes, begun: now })
    }

    /// Records a response. `missed` has the index of each change that was not made.
    /// Returns whether a row no longer has its lease.
    pub(super) fn renewed(
        &mut self,
        renewal: Renewal,
        missed: &BTreeMap<usize, Missed>,
        now: Instant,
    ) -> bool {
        let valid_until = renewal.begun + self.span;
        let before = self.leases.len();
        for (index, (key, _)) in renewal.changes.into_iter().enumerate() {
            match missed.get(&index) {
                None => {
                    // The job may have ended during the request.
                    if let Some(held) = self.leases.get_mut(&key) {
                        held.valid_until = valid_until;
                    }
                }
                Some(Missed::Locked) => self.renew_by(key, now + WHILE_LOCKED),
                Some(Missed::Lost) => {
                    self.remove(key);
                }
            }
        }
        self.leases.len() < before
    }

    /// Records that a request has failed, and is to be repeated at `next`.
    pub(super) fn not_renewed(&mut self, renewal: Renewal, next: Instant) {
        for (key, _) in renewal.changes {
            self.renew_by(key, next);
        }
    }

    fn renew_by(&mut self, key: LeaseKey, time: Instant) {
        if let Some(held) = self.leases.get_mut(&key) {
            held.renew_at = held.renew_at.min(time);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn key(id: i64) -> LeaseKey {
        (id, uuid::Uuid::nil())
    }

    fn renewal_at(held: &mut HeldLeases, now: Instant) -> Renewal {
        match held.begin_renewal(now) {
            Next::Renew(renewal) => renewal,
            other => panic!("no renewal is due: {other:?}"),
        }
    }

    #[test]
    fn only_a_skipped_row_is_renewed_again_at_once_and_a_missing_one_is_lost() {
        let mut held = HeldLeases::new(30 * SECOND);
        let start = Instant::now();
        for id in 0..3 {
            held.add(key(id), 0, false, start);
        }
        let due = start + 10 * SECOND;
        assert_eq!(held.begin_renewal(start), Next::At(due));
        let renewal = renewal_at(&mut held, due);
        assert!(held.renewed(renewal, &[(1, Missed::Locked), (2, Missed::Lost)].into(), due));
        let valid = [0, 1, 2].map(|id| held.valid_until(key(id)));
        assert_eq!(valid, [Some(due + 30 * SECOND), Some(start + 30 * SECOND), None]);
        let again = renewal_at(&mut held, due + WHILE_LOCKED);
        assert_eq!(again.changes, [(key(1), Change::Renew { interrupted: 0 })]);
    }

    #[test]
    fn a_stop_during_a_renewal_is_marked_by_the_next() {
        let mut held = HeldLeases::new(30 * SECOND);
        let start = Instant::now();
        held.add(key(0), 1, false, start);
        let now = start + 10 * SECOND;
        let renewal = renewal_at(&mut held, now);
        held.note_stop(key(0), now);
        held.renewed(renewal, &BTreeMap::new(), now);
        assert_eq!(renewal_at(&mut held, now).changes, [(key(0), Change::Renew { interrupted: 0 })]);
    }
}
