//! The dialogs that a pool has sent on, and where `flush` has to look for their unsent messages.
//!
//! Any reader of the sender's queue can move the pending messages of a failed dialog to `ssbroker.unsent`, and end the
//! dialog. Only that table then shows that they have not arrived. A reader can also send them again on another dialog,
//! so a dialog is *unconfirmed* until the pool knows what became of its messages. Routes are given by their numbers.

use uuid::Uuid;

use crate::client::runtime::{HashMap, HashSet};
use crate::client::values::ConversationHandle;

/// How many dialogs are remembered at least, beyond those that the pool still uses.
const REMEMBERED: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct Unsent {
    dialogs: HashMap<ConversationHandle, UsedDialog>,
    /// How many dialogs were added so far.
    added: usize,
    /// How often dialogs were trimmed.
    pub(super) trims: u64,
    last_send: SendNumber,
    /// The last id of `ssbroker.unsent` that the pool has read. A later send cannot have an earlier row.
    pub(crate) last_id: Option<i64>,
}

/// Orders the sends of a pool, so that a check confirms none that came after it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SendNumber(u64);

#[derive(Debug, Default)]
struct UsedDialog {
    route: i64,
    /// The value of `added` before this dialog.
    position: usize,
    /// How many of its unsent messages have been counted.
    counted: u64,
    /// Whether the messages that its target has discarded have been counted.
    has_counted_lost: bool,
    last_send: SendNumber,
    /// Until a check has confirmed it: the id in `ssbroker.unsent` after which its messages may appear.
    unconfirmed_after: Option<i64>,
    /// Whether the pool itself has ended it, so that only its own rows remain to be counted.
    is_ended: bool,
}

impl Unsent {
    /// Records a further send on a dialog. Returns false if the dialog has to be [added](Self::add).
    pub(super) fn note_send(&mut self, route: i64, dialog: ConversationHandle) -> bool {
        let Some(used) = self.dialogs.get_mut(&dialog) else { return false };
        // The repair of another process's dialog has only the endpoint, which can spell the route differently.
        used.route = route;
        self.last_send.0 += 1;
        used.last_send = self.last_send;
        used.is_ended = false;
        used.unconfirmed_after.get_or_insert(self.last_id.unwrap_or(0));
        true
    }

    pub(super) fn add(&mut self, route: i64, dialog: ConversationHandle) {
        self.dialogs.insert(dialog, UsedDialog { route, position: self.added, ..UsedDialog::default() });
        self.added += 1;
        self.note_send(route, dialog);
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
        if let Some(used) = self.dialogs.get_mut(&dialog) {
            used.is_ended = true;
        }
    }

    /// The id in `ssbroker.unsent` after which a dialog's messages may appear, unless the dialog is confirmed.
    pub(crate) fn unconfirmed_after(&self, dialog: ConversationHandle) -> Option<i64> {
        self.dialogs.get(&dialog).filter(|used| !used.is_ended)?.unconfirmed_after
    }

    /// Records that the rows of a route are counted up to `last_id`, for all its unconfirmed dialogs.
    pub(crate) fn note_counted(&mut self, route: i64, last_id: i64) {
        self.last_id = self.last_id.max(Some(last_id));
        for used in self.dialogs.values_mut().filter(|used| used.route == route) {
            used.unconfirmed_after = used.unconfirmed_after.map(|after| after.max(last_id));
        }
    }

    /// Whether it is time to [trim](Self::trim), which has to keep at most `needed` dialogs.
    pub(super) fn is_full(&self, needed: usize) -> bool {
        self.dialogs.len() > needed + 2 * REMEMBERED
    }

    /// Forgets the oldest dialogs that are out of use. One stand-in replaces the unconfirmed ones of each of these routes.
    /// The server does not know its handle, so the next call checks the whole destination.
    pub(super) fn trim(&mut self, is_in_use: impl Fn(ConversationHandle) -> bool, routes: &HashSet<i64>) {
        self.trims += 1;
        let first_kept = self.added - REMEMBERED;
        let old = self.dialogs.extract_if(|dialog, used| used.position < first_kept && !is_in_use(*dialog));
        let old: Vec<_> = old.map(|(_, used)| used).collect();

        // The other routes were checked when the pool forgot them.
        for UsedDialog { route, last_send, unconfirmed_after, .. } in old {
            if !routes.contains(&route) {
                continue;
            }
            let Some(after) = unconfirmed_after else { continue };
            let handle = ConversationHandle::from_uuid(Uuid::from_u64_pair(0, route.cast_unsigned()));
            let stand_in =
                self.dialogs.entry(handle).or_insert(UsedDialog { route, ..UsedDialog::default() });
            stand_in.last_send = stand_in.last_send.max(last_send);
            stand_in.unconfirmed_after = Some(stand_in.unconfirmed_after.map_or(after, |it| it.min(after)));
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

    /// Records how many rows of a dialog the table has, and returns how many of them are new.
    pub(crate) fn note_rows(&mut self, dialog: ConversationHandle, rows: u64) -> u64 {
        let Some(used) = self.dialogs.get_mut(&dialog) else { return 0 };
        let new = rows.saturating_sub(used.counted);
        used.counted += new;
        new
    }

    /// Records how many messages of a dialog its target has discarded, and returns that number only the first time.
    pub(crate) fn note_lost(&mut self, dialog: ConversationHandle, lost: u64) -> u64 {
        match self.dialogs.get_mut(&dialog) {
            Some(used) if lost > 0 && !used.has_counted_lost => {
                used.has_counted_lost = true;
                lost
            }
            _ => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn handle(number: usize) -> ConversationHandle {
        ConversationHandle::from_uuid(Uuid::from_u64_pair(1, number as u64))
    }

    #[test]
    fn a_row_is_counted_once_and_only_for_a_used_dialog() {
        let mut unsent = Unsent::default();
        unsent.add(7, handle(1));
        for (rows, news) in [(2, 2), (2, 0), (5, 3), (1, 0)] {
            assert_eq!([1, 2].map(|number| unsent.note_rows(handle(number), rows)), [news, 0]);
        }
    }

    #[test]
    fn a_check_does_not_confirm_a_later_send() {
        let mut unsent = Unsent { last_id: Some(3), ..Unsent::default() };
        unsent.add(7, handle(1));
        let checked = unsent.last_send();
        unsent.last_id = Some(5);
        unsent.note_send(7, handle(1));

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
            if unsent.is_full(1) {
                unsent.trim(|dialog| dialog == handle(0), &HashSet::default());
            }
            assert!(unsent.dialogs.len() <= 2 * REMEMBERED + 1);
        }
        assert_eq!(
            [0, 1, 4 * REMEMBERED].map(|number| unsent.route_of(handle(number)).is_some()),
            [true, false, true]
        );
    }
}
