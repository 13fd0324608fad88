//! Concludes from the server's counts that some reader has finished a message. Pure.
//!
//! One has if fewer messages are left than there were before, plus those that have arrived. So a growing backlog hides no
//! progress, and neither a rollback nor a move from the queue to a table looks like progress.
//!
//! Some counts leave out locked rows, which then seem to have finished. Such a count rises only when something has
//! arrived. So a row that returns after a rollback is not counted again, and cannot seem to finish a second time.

use crate::admin::activator_checks::Census;

#[derive(Debug, Default)]
pub(super) struct Departures {
    /// At least this many messages are left unless one has finished.
    expected: u64,
    /// The jobs and retries at the last poll.
    stored: u64,
    /// The messages in the queue at the last census, without those that had returned.
    queued: Option<u64>,
    /// The retries at the last poll, without those that had returned.
    retries: u64,
    /// The highest id of a retry so far.
    newest_retry: Option<i64>,
    /// The highest value since the queue became too long to count.
    first_of_many: Option<i64>,
}

impl Departures {
    /// Records a count of the retries with its highest id, and returns it without those that a rollback has returned.
    pub(super) fn count_retries(&mut self, count: u64, newest: Option<i64>) -> u64 {
        let may_have_arrivals = newest.is_none() || newest > self.newest_retry;
        self.newest_retry = self.newest_retry.max(newest);
        self.retries = if may_have_arrivals { count } else { count.min(self.retries) };
        self.retries
    }

    /// Records a poll, which has counted the `stored` jobs and retries after its census, if it took one. Returns whether a
    /// message has finished since the census before.
    pub(super) fn observe(&mut self, census: Option<&Census>, stored: u64) -> bool {
        let stored_before = std::mem::replace(&mut self.stored, stored);
        let Some(census) = census else { return false };

        let queued = match self.queued {
            Some(before) if census.omits_locked => census.unfinished.min(before + census.arrived),
            _ => census.unfinished,
        };
        self.queued = census.taken.is_some().then_some(queued);

        // The tables were counted before and after the queue, so the true total is between these.
        let at_least = queued + stored.min(stored_before);
        let at_most = queued + stored.max(stored_before);
        let expected = self.expected + census.arrived;
        let has_fewer = at_most < expected;
        self.expected = if has_fewer { at_least } else { at_least.max(expected) };

        // The arrivals in a very long queue are not all counted.
        let first_before = self.first_of_many;
        self.first_of_many = census.first_of_many.and(first_before.max(census.first_of_many));
        has_fewer || first_before.is_some_and(|before| census.first_of_many > Some(before))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many of these polls show progress. Each has the messages in the queue, the arrivals and the stored rows.
    fn departures(polls: &[(u64, u64, u64)]) -> usize {
        let mut departures = Departures::default();
        let observe = |&(unfinished, arrived, stored): &(u64, u64, u64)| {
            usize::from(
                departures.observe(Some(&Census { unfinished, arrived, ..Census::default() }), stored),
            )
        };
        polls.iter().map(observe).sum()
    }

    #[test]
    fn one_finished_message_shows_in_a_shrinking_or_growing_backlog_and_in_the_tables() {
        assert_eq!(departures(&[(9, 0, 0), (8, 0, 0), (8, 0, 0)]), 1);
        assert_eq!(departures(&[(9, 0, 0), (58, 50, 0), (58, 0, 0)]), 1);
        assert_eq!(departures(&[(0, 0, 9), (0, 0, 9), (0, 0, 8), (0, 0, 8), (0, 0, 8)]), 1);
    }

    #[test]
    fn arrivals_and_jobs_that_only_move_to_their_table_are_no_progress() {
        assert_eq!(departures(&[(9, 0, 0), (59, 50, 0), (70, 0, 0)]), 0);
        // The second poll has counted two jobs twice.
        assert_eq!(departures(&[(40, 0, 0), (30, 0, 12), (20, 0, 20), (0, 0, 40), (0, 0, 40)]), 0);
    }

    #[test]
    fn a_queue_that_is_too_long_to_count_moves_when_its_first_message_goes() {
        let mut departures = Departures::default();
        let census = |first| Census { unfinished: 500_000, first_of_many: Some(first), ..Census::default() };
        assert_eq!([7, 7, 8].map(|first| departures.observe(Some(&census(first)), 0)), [false, false, true]);
    }

    #[test]
    fn repeated_rollbacks_do_not_move_a_queue_that_is_too_long_to_count() {
        let mut departures = Departures::default();
        let census = |first| Census { unfinished: 500_000, first_of_many: Some(first), ..Census::default() };
        let seen = [7, 8, 7, 8, 7, 9].map(|first| departures.observe(Some(&census(first)), 0));
        assert_eq!(seen, [false, true, false, false, false, true]);
    }

    #[test]
    fn repeated_rollbacks_are_no_progress_in_a_count_that_omits_locked_messages() {
        let mut departures = Departures::default();
        let seen =
            [(9, 0), (8, 0), (9, 0), (8, 0), (14, 5), (13, 0), (12, 0)].map(|(unfinished, arrived)| {
                let taken = Some(String::new());
                departures.observe(
                    Some(&Census { unfinished, arrived, omits_locked: true, taken, ..Census::default() }),
                    0,
                )
            });
        assert_eq!(seen, [false, true, false, false, false, false, true]);
    }

    #[test]
    fn a_retry_that_a_rollback_returns_is_not_counted_again() {
        let mut departures = Departures::default();
        let polls = [(3, Some(3)), (2, Some(3)), (3, Some(3)), (0, None), (3, Some(3)), (4, Some(4))];
        assert_eq!(polls.map(|(count, newest)| departures.count_retries(count, newest)), [3, 2, 2, 0, 0, 4]);
    }
}
