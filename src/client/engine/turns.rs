//! After a crash, the last attempt of a message or a job runs alone, so that no other one can make it a dead letter. Pure:
//! the time is passed in.
//!
//! A last attempt never waits with a lock or under a lease. A running handler may need that lock, and another crash
//! would count against that lease. It stays on the server while the consumer drains: nothing new starts until the running
//! work has ended.
//!
//! That work may hang, so a drain has a time limit. The next one begins only when the work that has outlasted it is
//! over, and may take twice as long.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::client::runtime::Instant;
use crate::client::values::Backoff;

/// The time limits of the drains in a row.
const DRAINS: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(3_600));

/// The running batches or jobs of one consumer, each with a key.
#[derive(Debug)]
pub(super) struct Turns<K> {
    running: BTreeSet<K>,
    /// Those of them that ran when the last drain began.
    stragglers: BTreeSet<K>,
    phase: Phase,
    /// How many drains in a row have begun without reaching their end.
    drains: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Usual,
    Draining { until: Instant },
    Alone,
}

/// What a consumer may start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Gate {
    Open,
    /// Nothing, until work ends or this time comes.
    Closed {
        until: Option<Instant>,
    },
    /// Only a last attempt, until [`Turns::end_drain`] or this time.
    Drained {
        until: Instant,
    },
}

impl Gate {
    /// When it opens at the latest, if it is a drain that has closed it.
    pub(super) fn opens_at(self) -> Option<Instant> {
        match self {
            Self::Open => None,
            Self::Closed { until } => until,
            Self::Drained { until } => Some(until),
        }
    }
}

impl<K> Default for Turns<K> {
    fn default() -> Self {
        Self { running: BTreeSet::new(), stragglers: BTreeSet::new(), phase: Phase::Usual, drains: 0 }
    }
}

impl<K: Copy + Ord> Turns<K> {
    pub(super) fn gate(&self, now: Instant) -> Gate {
        match self.phase {
            Phase::Alone => Gate::Closed { until: None },
            Phase::Draining { until } if now < until && self.is_idle() => Gate::Drained { until },
            Phase::Draining { until } if now < until => Gate::Closed { until: Some(until) },
            Phase::Draining { .. } | Phase::Usual => Gate::Open,
        }
    }

    /// Whether nothing runs, so that a last attempt may start.
    pub(super) fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    /// Whether a drain could succeed, because all work that has outlasted the previous one is over.
    pub(super) fn may_drain(&self) -> bool {
        self.stragglers.is_empty()
    }

    pub(super) fn start(&mut self, key: K) {
        self.running.insert(key);
    }

    /// Starts a last attempt, which closes the gate until it has finished.
    pub(super) fn start_alone(&mut self, key: K) {
        self.start(key);
        self.phase = Phase::Alone;
        self.drains = 0;
    }

    pub(super) fn finish(&mut self, key: K) {
        self.running.remove(&key);
        self.stragglers.remove(&key);
        if self.phase == Phase::Alone && self.is_idle() {
            self.phase = Phase::Usual;
        }
    }

    /// Closes the gate for a last attempt that has met other work.
    pub(super) fn begin_drain(&mut self, now: Instant) {
        self.phase = Phase::Draining { until: now + DRAINS.longest(self.drains) };
        self.stragglers.clone_from(&self.running);
        self.drains = self.drains.saturating_add(1);
    }

    /// Opens the gate of a drained consumer that has not got the last attempt. Another replica may have taken it.
    pub(super) fn end_drain(&mut self) {
        if matches!(self.phase, Phase::Draining { .. }) && self.is_idle() {
            self.phase = Phase::Usual;
            self.drains = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn nothing_starts_from_the_beginning_of_a_drain_to_the_end_of_the_last_attempt() {
        let mut turns = Turns::default();
        let now = Instant::now();
        let until = now + 2 * SECOND;
        turns.start(1);
        turns.begin_drain(now);
        assert_eq!(turns.gate(now), Gate::Closed { until: Some(until) });

        turns.finish(1);
        assert_eq!(turns.gate(now), Gate::Drained { until });

        turns.start_alone(2);
        turns.end_drain();
        assert_eq!(turns.gate(now + 3_600 * SECOND), Gate::Closed { until: None });

        turns.finish(2);
        assert_eq!(turns.gate(now), Gate::Open);
    }

    #[test]
    fn work_that_outlasts_a_drain_prevents_the_next_one_which_is_twice_as_long() {
        let mut turns = Turns::default();
        let mut now = Instant::now();
        turns.start(0);

        for (key, seconds) in [(1, 2), (2, 4), (3, 8)] {
            assert!(turns.may_drain());
            turns.begin_drain(now);
            let until = now + seconds * SECOND;
            assert_eq!(turns.gate(now), Gate::Closed { until: Some(until) });

            now = until;
            assert_eq!(turns.gate(now), Gate::Open);
            turns.start(key);
            assert!(!turns.may_drain());
            turns.finish(key - 1);
        }
    }

    #[test]
    fn a_drain_ends_early_if_the_last_attempt_is_gone_and_the_next_one_is_short_again() {
        let mut turns = Turns::default();
        let now = Instant::now();
        for key in 0..2 {
            turns.start(key);
            turns.begin_drain(now);
            turns.finish(key);
            assert_eq!(turns.gate(now), Gate::Drained { until: now + 2 * SECOND });

            turns.end_drain();
            assert_eq!(turns.gate(now), Gate::Open);
        }
    }
}
