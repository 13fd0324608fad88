//! The groups that the readers of one consumer receive by name while others have to wait. Pure: the time is passed in.
//!
//! Listing the groups reads the whole queue. So all readers share one listing, a group stays in it for as long as it
//! has messages, and the pause before the next listing grows with the time that the last one took. The server then
//! spends at most a tenth of its time on listings, however long the backlog is.

use std::collections::BTreeMap;
use std::time::Duration;

use uuid::Uuid;

use super::super::failure::{FailureState, Probe};
use crate::client::runtime::Instant;
use crate::client::values::Backoff;

/// The pauses between listings that find nothing to handle.
pub(super) const POLLING: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_millis(500));
/// A listing is repeated after this time even if it is not used up, so that new groups get their turn.
const MAX_AGE: Duration = Duration::from_secs(1);
/// The pause after a listing is at least this many times as long as the listing took.
const PAUSE_FACTOR: u32 = 10;
/// The longest such pause. A listing can also be slow because the network has stalled.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// A group or conversation, with its position in the listing.
pub(crate) type Candidate = (i64, Uuid);

#[derive(Debug, Default)]
pub(crate) struct Listing {
    /// The groups or conversations that may have messages, in the order in which to try them.
    units: BTreeMap<i64, Uuid>,
    /// The time of the next listing if there is no candidate, and the time of the next listing in any case.
    due: Option<(Instant, Instant)>,
    /// Whether the queue had more groups than were listed.
    is_partial: bool,
    /// How many listings in a row have led to no batch.
    idle_listings: u32,
    /// The number of the latest listing.
    number: u64,
    latest: Listed,
}

/// What a listing has found in the queue.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Listed {
    /// It has not finished.
    #[default]
    Unknown,
    Nothing,
    Messages,
}

impl Listing {
    pub(super) fn is_due(&self, has_candidates: bool, now: Instant) -> bool {
        let is_used_up = self.is_partial && self.units.is_empty();
        is_used_up || self.due.is_none_or(|(soon, latest)| now >= if has_candidates { latest } else { soon })
    }

    /// Records that a reader is about to list the groups, so that other readers do not.
    pub(super) fn begin(&mut self, now: Instant) {
        let pause = self.due.map_or(MAX_AGE, |(soon, latest)| (latest - soon).max(MAX_AGE));
        self.due = Some((now + pause, now + pause));
        self.is_partial = false;
        self.number += 1;
        self.latest = Listed::Unknown;
    }

    /// Stores a new listing. `units` leaves out the deferred ones among the `rows` that the server has returned.
    pub(super) fn replace(
        &mut self,
        units: Vec<Uuid>,
        rows: usize,
        most: usize,
        took: Duration,
        now: Instant,
    ) {
        let pause = (took * PAUSE_FACTOR).min(LONGEST_PAUSE);
        self.due = Some((now + pause.max(POLLING.longest(self.idle_listings)), now + pause.max(MAX_AGE)));
        self.idle_listings = self.idle_listings.saturating_add(1);
        self.is_partial = rows >= most;
        self.latest = if rows == 0 { Listed::Nothing } else { Listed::Messages };
        self.units = (0..).zip(units).collect();
    }

    /// Drops the candidates, and makes the next listing due.
    pub(super) fn expire(&mut self) {
        *self = Self { number: self.number, ..Self::default() };
    }

    /// When a reader without a candidate lists again.
    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.due.map(|(soon, _)| soon)
    }

    pub(super) fn number(&self) -> u64 {
        self.number
    }

    pub(super) fn latest(&self) -> Listed {
        self.latest
    }

    /// A reader that had nothing to do has found a batch, so more may follow soon.
    pub(super) fn poll_quickly(&mut self) {
        self.idle_listings = 0;
    }

    /// Adds a group whose deferral has ended. It has waited longest.
    pub(crate) fn push_front(&mut self, unit: Uuid) {
        self.units.insert(self.units.keys().next().map_or(0, |first| first - 1), unit);
    }

    /// Adds a group that has filled a batch, and may have further messages.
    pub(super) fn push_back(&mut self, unit: Uuid) {
        self.units.insert(self.units.keys().next_back().map_or(0, |last| last + 1), unit);
    }

    /// The first candidates. They stay listed until they are [`tried`](Self::tried).
    pub(crate) fn first(&self, count: usize) -> Vec<Candidate> {
        self.candidates().take(count).collect()
    }

    /// The first candidates for a probe of this kind.
    pub(crate) fn first_for(&self, probe: Probe, failures: &FailureState, count: usize) -> Vec<Candidate> {
        let is_untried = |(_, unit): &Candidate| failures.last_failure_of(*unit).is_none();
        match probe {
            Probe::Untried { is_newest: true } => {
                self.candidates().rev().filter(is_untried).take(count).collect()
            }
            Probe::Untried { is_newest: false } => self.candidates().filter(is_untried).take(count).collect(),
            Probe::Failed => {
                let mut failed: Vec<_> = self.candidates().filter(|it| !is_untried(it)).collect();
                failed.sort_by_cached_key(|(_, unit)| failures.last_failure_of(*unit));
                failed.truncate(count);
                failed
            }
        }
    }

    fn candidates(&self) -> impl DoubleEndedIterator<Item = Candidate> {
        self.units.iter().map(|(position, unit)| (*position, *unit))
    }

    /// Removes the first of these candidates before it is tried, so that other readers do not try it too. The
    /// others are only tried if it has no message.
    pub(super) fn reserve(&mut self, candidates: &[Candidate]) {
        self.tried(&candidates[..candidates.len().min(1)], None);
    }

    /// Undoes [`reserve`](Self::reserve) for candidates that were not tried.
    pub(super) fn put_back(&mut self, candidates: &[Candidate]) {
        if let Some((position, unit)) = candidates.first() {
            self.units.entry(*position).or_insert(*unit);
        }
    }

    /// Removes the candidates that the server has tried: all up to `last`, or all if none had a message.
    pub(super) fn tried(&mut self, candidates: &[Candidate], last: Option<Uuid>) {
        for (position, unit) in candidates {
            if self.units.get(position) == Some(unit) {
                self.units.remove(position);
            }
            if last == Some(*unit) {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(units: u128, most: usize, took: Duration, now: Instant) -> Listing {
        let mut listing = Listing::default();
        listing.begin(now);
        listing.replace((0..units).map(Uuid::from_u128).collect(), units as usize, most, took, now);
        listing
    }

    #[test]
    fn a_slow_listing_is_repeated_rarely_unless_it_was_partial_and_is_used_up() {
        let now = Instant::now();
        let took = Duration::from_millis(300);
        let mut listing = listed(3, 3, took, now);
        assert!(!listing.is_due(true, now + 9 * took) && listing.is_due(true, now + 10 * took));
        listing.tried(&listing.first(9), None);
        assert!(listing.is_due(false, now));
        assert!(!listed(0, 3, took, now).is_due(false, now + 9 * took));
    }

    #[test]
    fn a_busy_group_goes_to_the_back_and_one_whose_deferral_has_ended_to_the_front() {
        let mut listing = listed(4, 9, Duration::ZERO, Instant::now());
        listing.tried(&listing.first(3), Some(Uuid::from_u128(1)));
        listing.push_back(Uuid::from_u128(1));
        listing.push_front(Uuid::from_u128(7));
        let candidates = listing.first(2);
        listing.reserve(&candidates);
        assert_eq!(listing.first(1), candidates[1..]);
        listing.put_back(&candidates);
        let order: Vec<_> = listing.first(9).iter().map(|(_, unit)| unit.as_u128()).collect();
        assert_eq!(order, [7, 2, 3, 1]);
    }
}
