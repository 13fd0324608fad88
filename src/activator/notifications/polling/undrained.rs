//! Finds messages that stay locked, for a login that cannot see the queue monitor. Pure: the time is passed in.
//!
//! Such a login does not see whether a handler works or waits, and no query shows which message is locked. But the
//! server's row count shows that a queue never drains: it keeps returning to the same number, and never falls below it.
//! The count of a queue whose readers are only busy usually falls below any such number, or stays above it for a while.
//! Evenly paced work that overlaps does neither, so the result is only a suspicion.

use std::time::{Duration, Instant};

/// Other messages may keep the count higher for this long. It also limits a gap between two counts.
const LONGEST_EXCESS: Duration = Duration::from_secs(10);

/// The lowest row count of a queue that has locked messages.
#[derive(Debug, Default)]
pub(super) struct Undrained(Option<Floor>);

#[derive(Debug, Clone, Copy)]
struct Floor {
    rows: u64,
    since: Instant,
    /// When the count last had this value.
    confirmed: Instant,
}

impl Undrained {
    /// Whether the row count has to be read every second.
    pub(super) fn is_suspected(&self) -> bool {
        self.0.is_some()
    }

    /// Records an inspection that has found some of `rows` messages locked, and none ready.
    pub(super) fn suspect(&mut self, rows: u64, now: Instant) {
        self.0.get_or_insert(Floor { rows, since: now, confirmed: now });
    }

    /// Records a row count. After `limit`, only a lower count ends the suspicion.
    pub(super) fn observe(&mut self, rows: u64, limit: Duration, now: Instant) {
        let Some(floor) = &mut self.0 else { return };
        let is_busy = now > floor.confirmed + LONGEST_EXCESS && floor.confirmed - floor.since < limit;
        if rows < floor.rows || is_busy {
            self.0 = None;
        } else if rows == floor.rows {
            floor.confirmed = now;
        }
    }

    /// How long the queue has not drained, once that is at least `limit`.
    pub(super) fn held(&self, limit: Duration) -> Option<Duration> {
        self.0.map(|floor| floor.confirmed - floor.since).filter(|age| *age >= limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(600);

    /// Whether a message counts as held after 15 minutes that begin with one locked message.
    fn is_held(rows_at: impl Fn(u64) -> u64) -> bool {
        let (mut undrained, start) = (Undrained::default(), Instant::now());
        undrained.suspect(1, start);
        for second in 1..=900 {
            undrained.observe(rows_at(second), LIMIT, start + Duration::from_secs(second));
        }
        undrained.held(LIMIT).is_some()
    }

    #[test]
    fn a_message_that_never_leaves_is_held_while_others_come_and_go() {
        assert!(is_held(|_| 1));
        assert!(is_held(|second| 1 + second % 3));
        assert!(is_held(|second| if second > 700 { 50 } else { 1 }), "a backlog does not end the warning");
    }

    #[test]
    fn the_same_count_before_and_after_an_outage_proves_nothing() {
        let (mut undrained, start) = (Undrained::default(), Instant::now());
        undrained.suspect(1, start);
        undrained.observe(1, LIMIT, start + LIMIT);
        assert_eq!(undrained.held(LIMIT), None);
    }

    #[test]
    fn busy_readers_hold_nothing() {
        assert!(!is_held(|second| u64::from(second != 500)), "the queue was empty once");
        assert!(!is_held(|second| 1 + u64::from(second % 150 > 120)), "long messages overlap");
        assert!(!is_held(|second| 1 + second / 20), "the queue retains its messages");
    }
}
