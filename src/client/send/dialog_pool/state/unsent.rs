//! The dialogs that a pool has sent on, and how many of their messages `flush` has yet to report as unsent.
//!
//! Any reader of the sender's queue can move the pending messages of a failed dialog to `ssbroker.unsent`, and end the
//! dialog. Only that table then shows that they have not arrived. A reader can also send them again on another dialog,
//! so a dialog is *unconfirmed* until the pool knows what became of its messages. Routes are given by their numbers.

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
    last_send: SendNumber,
    /// The last id of `ssbroker.unsent` that the pool has read. A later send cannot have an earlier row.
    pub(crate) last_id: Option<i64>,
}

/// Orders the sends of a pool, so that a check confirms none that came after it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SendNumber(u64);

/// How many messages have moved to `ssbroker.unsent`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MovedMessages {
    pub(crate) known: u64,
    /// Other messages to the same destinations, which may be ours that another process has sent again.
    pub(crate) possible: u64,
}

#[derive(Debug, Default)]
struct UsedDialog {
    route: i64,
    /// The value of `added` before this dialog.
    position: usize,
    /// How many of its unsent messages have been counted.
    counted: u64,
    last_send: SendNumber,
    /// While it is unconfirmed: the id in `ssbroker.unsent` after which its messages may appear.
    unconfirmed_after: Option<i64>,
}

/// The unsent messages of one route, by how they were found.
#[derive(Debug, Default)]
struct Counts {
    /// Closing the pool has moved them itself.
    repaired: u64,
    /// The count for separate dialogs. That covers the whole route, and so includes `repaired` if the login can count.
    of_route: u64,
    of_dialogs: u64,
    /// The count for an unconfirmed dialog. That covers the whole route too, and can include all of the above.
    possible: u64,
}

impl Counts {
    fn known(&self) -> u64 {
        self.repaired.max(self.of_route) + self.of_dialogs
    }
}

impl Unsent {
    /// Records a further send on a dialog. Returns false if the dialog has to be [added](Self::add).
    pub(super) fn note_send(&mut self, dialog: ConversationHandle) -> bool {
        let Some(used) = self.dialogs.get_mut(&dialog) else { return false };
        self.last_send.0 += 1;
        used.last_send = self.last_send;
        used.unconfirmed_after.get_or_insert(self.last_id.unwrap_or(0));
        true
    }

    pub(super) fn add(&mut self, route: i64, dialog: ConversationHandle) {
        self.dialogs.insert(dialog, UsedDialog { route, position: self.added, ..UsedDialog::default() });
        self.added += 1;
        self.note_send(dialog);
    }

    pub(crate) fn last_send(&self) -> SendNumber {
        self.last_send
    }

    /// Records that the pool knows what became of a dialog's messages, up to the send `checked`.
    pub(crate) fn confirm(&mut self, dialog: ConversationHandle, checked: SendNumber) {
        if let Some(used) = self.dialogs.get_mut(&dialog).filter(|used| used.last_send <= checked) {
            used.unconfirmed_after = None;
        }
    }

    /// Records that the pool itself has ended a dialog, and has dealt with its pending messages.
    pub(crate) fn confirm_ended(&mut self, dialog: ConversationHandle) {
        self.confirm(dialog, self.last_send);
    }

    /// The id in `ssbroker.unsent` after which a dialog's messages may appear, unless the dialog is confirmed.
    pub(crate) fn unconfirmed_after(&self, dialog: ConversationHandle) -> Option<i64> {
        self.dialogs.get(&dialog)?.unconfirmed_after
    }

    /// Records the new rows of a route, up to `last_id`, that may belong to its unconfirmed dialogs.
    pub(crate) fn add_possible(&mut self, route: i64, count: u64, last_id: i64) {
        if count == 0 {
            return;
        }
        self.unreported.entry(route).or_default().possible += count;
        self.last_id = self.last_id.max(Some(last_id));
        for used in self.dialogs.values_mut().filter(|used| used.route == route) {
            used.unconfirmed_after = used.unconfirmed_after.map(|after| after.max(last_id));
        }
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

    pub(crate) fn has_unreported(&self) -> bool {
        self.unreported.values().any(|counts| counts.known() + counts.possible > 0)
    }

    /// The number of unreported messages of one route or of all. They count as reported afterwards.
    pub(crate) fn take(&mut self, only: Option<i64>) -> MovedMessages {
        let mut total = MovedMessages::default();
        self.unreported.retain(|route, counts| {
            let is_taken = only.is_none_or(|only| only == *route);
            if is_taken {
                total.known += counts.known();
                total.possible += counts.possible.saturating_sub(counts.known());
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
            assert_eq!([Some(8), Some(7), None].map(|only| unsent.take(only).known), [0, news, 0]);
        }
    }

    #[test]
    fn a_check_does_not_confirm_a_later_send() {
        let mut unsent = Unsent { last_id: Some(3), ..Unsent::default() };
        unsent.add(7, handle(1));
        let checked = unsent.last_send();
        unsent.last_id = Some(5);
        unsent.note_send(handle(1));

        unsent.confirm(handle(1), checked);
        assert_eq!(unsent.unconfirmed_after(handle(1)), Some(3));
        unsent.confirm(handle(1), unsent.last_send());
        assert_eq!(unsent.unconfirmed_after(handle(1)), None);
    }

    #[test]
    fn old_dialogs_are_forgotten_unless_they_are_in_use() {
        let mut unsent = Unsent::default();
        for number in 0..5 * REMEMBERED {
            unsent.add(7, handle(number));
            unsent.trim(1, |dialog| dialog == handle(0));
            assert!(unsent.dialogs.len() <= 2 * REMEMBERED + 1);
        }
        assert_eq!(
            [0, 1, 4 * REMEMBERED].map(|number| unsent.route_of(handle(number)).is_some()),
            [true, false, true]
        );
    }
}
