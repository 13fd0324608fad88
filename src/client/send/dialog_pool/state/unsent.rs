//! The dialogs that a pool has sent on, and how many of their messages `flush` has yet to report as unsent.
//!
//! Any reader of the sender's queue can move the pending messages of a failed dialog to `ssbroker.unsent`, and end the
//! dialog. Only that table then shows that they have not arrived. Routes are given by their numbers.

use crate::client::runtime::HashMap;
use crate::client::values::ConversationHandle;

/// How many dialogs are remembered at least, beyond those that the pool still uses.
const REMEMBERED: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct Unsent {
    dialogs: HashMap<ConversationHandle, UsedDialog>,
    /// How many dialogs were added so far.
    added: usize,
    unreported: HashMap<i64, Counts>,
}

#[derive(Debug)]
struct UsedDialog {
    route: i64,
    /// The value of `added` before this dialog.
    position: usize,
    /// How many of its unsent messages have been counted.
    counted: u64,
}

/// The unsent messages of one route, by how they were found.
#[derive(Debug, Default)]
struct Counts {
    /// Closing the pool has moved them itself.
    repaired: u64,
    /// The count for separate dialogs. That covers the whole route, and so includes `repaired` if the login can count.
    of_route: u64,
    of_dialogs: u64,
}

impl Unsent {
    pub(super) fn knows(&self, dialog: ConversationHandle) -> bool {
        self.dialogs.contains_key(&dialog)
    }

    pub(super) fn add(&mut self, route: i64, dialog: ConversationHandle) {
        self.dialogs.insert(dialog, UsedDialog { route, position: self.added, counted: 0 });
        self.added += 1;
    }

    /// Forgets the oldest dialogs that are out of use, once there are many. At most `in_use` dialogs are in use.
    pub(super) fn trim(&mut self, in_use: usize, is_in_use: impl Fn(ConversationHandle) -> bool) {
        if self.dialogs.len() > in_use + 2 * REMEMBERED {
            let first_kept = self.added - REMEMBERED;
            self.dialogs.retain(|dialog, used| used.position >= first_kept || is_in_use(*dialog));
        }
    }

    pub(crate) fn forget(&mut self, dialog: ConversationHandle) {
        self.dialogs.remove(&dialog);
    }

    /// The dialogs of one route or of all.
    pub(crate) fn dialogs(&self, only: Option<i64>) -> impl Iterator<Item = ConversationHandle> {
        let wanted = self.dialogs.iter().filter(move |(_, used)| only.is_none_or(|only| only == used.route));
        wanted.map(|(dialog, _)| *dialog)
    }

    pub(crate) fn route_of(&self, dialog: ConversationHandle) -> Option<i64> {
        self.dialogs.get(&dialog).map(|used| used.route)
    }

    /// Records that closing the pool has ended a dialog, and has moved this many of its messages.
    pub(crate) fn add_repaired(&mut self, route: i64, dialog: ConversationHandle, count: u64) {
        self.forget(dialog);
        self.unreported.entry(route).or_default().repaired += count;
    }

    pub(crate) fn add_of_route(&mut self, route: i64, count: u64) {
        self.unreported.entry(route).or_default().of_route += count;
    }

    /// Records how many rows of a dialog the table has. Only an increase is news.
    pub(crate) fn note_rows(&mut self, dialog: ConversationHandle, rows: u64) {
        if let Some(used) = self.dialogs.get_mut(&dialog).filter(|used| rows > used.counted) {
            self.unreported.entry(used.route).or_default().of_dialogs += rows - used.counted;
            used.counted = rows;
        }
    }

    /// The number of unreported messages of one route or of all. They count as reported afterwards.
    pub(crate) fn take(&mut self, only: Option<i64>) -> u64 {
        let mut total = 0;
        self.unreported.retain(|route, counts| {
            let is_taken = only.is_none_or(|only| only == *route);
            if is_taken {
                total += counts.repaired.max(counts.of_route) + counts.of_dialogs;
            }
            !is_taken
        });
        total
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn handle(number: usize) -> ConversationHandle {
        ConversationHandle::from_uuid(uuid::Uuid::from_u128(number as u128))
    }

    #[test]
    fn a_row_is_reported_once_and_only_for_its_route() {
        let mut unsent = Unsent::default();
        unsent.add(7, handle(1));
        for (rows, news) in [(2, 2), (2, 0), (5, 3), (1, 0)] {
            unsent.note_rows(handle(1), rows);
            unsent.note_rows(handle(2), 100);
            assert_eq!((unsent.take(Some(8)), unsent.take(Some(7)), unsent.take(None)), (0, news, 0));
        }
    }

    #[test]
    fn old_dialogs_are_forgotten_unless_they_are_in_use() {
        let mut unsent = Unsent::default();
        for number in 0..5 * REMEMBERED {
            unsent.add(7, handle(number));
            unsent.trim(1, |dialog| dialog == handle(0));
            assert!(unsent.dialogs.len() <= 2 * REMEMBERED + 1);
        }
        assert_eq!([0, 1, 4 * REMEMBERED].map(|number| unsent.knows(handle(number))), [true, false, true]);
    }
}
