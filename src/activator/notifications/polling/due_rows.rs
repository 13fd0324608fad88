//! Decides when the due rows of ssbroker's tables launch a program that receives by itself. Pure.
//!
//! A worker of the library takes such rows, but a hand-written RECEIVE never does, and the activator cannot tell which
//! it launches. So new rows cause one launch, and rows that stay cause no more.

use crate::admin::stored_messages::DueRows;

#[derive(Debug, Default)]
pub(super) struct NewRows {
    last: DueRows,
    /// How many launches there had been for this queue's server when new rows were last seen.
    seen_at_launch: Option<u64>,
}

impl NewRows {
    /// Records a poll, and returns whether rows have become due since the last launch. A process that was already
    /// running may have been about to exit.
    pub(super) fn need_launch(&mut self, due: DueRows, launches: u64) -> bool {
        // The count stays the same if one row is taken and another is added between two polls.
        if due.count > self.last.count || due.latest > self.last.latest {
            self.seen_at_launch = Some(launches);
        }
        self.last = due;
        due.count > 0 && self.seen_at_launch == Some(launches)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each poll has the count of due rows, the time of the latest, and the number of launches.
    fn answers<const POLLS: usize>(polls: [(u64, i64, u64); POLLS]) -> [bool; POLLS] {
        let mut rows = NewRows::default();
        polls.map(|(count, latest, launches)| {
            rows.need_launch(DueRows { count, latest: (count > 0).then_some(latest) }, launches)
        })
    }

    #[test]
    fn new_rows_ask_until_the_next_launch_and_rows_that_stay_do_not() {
        let polls = [(0, 0, 0), (2, 5, 0), (2, 5, 0), (2, 5, 1), (1, 5, 1), (2, 5, 1)];
        assert_eq!(answers(polls), [false, true, true, false, false, true]);
    }

    #[test]
    fn a_row_in_place_of_another_is_new() {
        assert_eq!(answers([(1, 5, 0), (1, 9, 1), (1, 9, 2)]), [true, true, false]);
    }

    #[test]
    fn rows_that_a_running_process_has_taken_need_no_launch() {
        assert_eq!(answers([(1, 5, 3), (0, 0, 3)]), [true, false]);
    }
}
