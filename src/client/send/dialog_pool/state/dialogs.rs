//! One record for each dialog of a pool, and the pool's counters. The time is passed in.

use std::sync::Arc;
use std::time::Duration;

use super::PoolStats;
use crate::client::runtime::{HashMap, Instant};
use crate::client::send::dialog_pool::slots::{Lease, SlotLock, groups};
use crate::client::statements::DialogSpec;
use crate::client::telemetry::{self, DialogEvent};
use crate::client::values::ConversationHandle;

/// The maximum number of retired dialogs that the pool tracks. They pile up if the target, or the reader of our queue,
/// does not report their end.
pub(crate) const MAX_RETIRING: usize = 10_000;

/// The maximum number of dead dialogs that the pool tracks in addition.
const MAX_LEFT_OPEN: usize = 1_000;

/// Where a dialog is. The pool has no record of a dialog that our side has ended.
#[derive(Debug)]
enum Record {
    /// It is open, and with the call that has just begun or found it.
    InUse,
    /// It is open, and in a slot.
    InSlot(InSlot),
    Aside(SetAside),
}

#[derive(Debug)]
pub(crate) struct InSlot {
    pub(crate) lock: SlotLock,
    /// The spec that the dialog was begun with.
    pub(crate) spec: DialogSpec,
    /// Whether a reader that could not wait for the slot has asked for it.
    pub(crate) is_wanted: bool,
    /// The lease that is kept for that reader.
    pub(crate) reserved: Option<Lease>,
}

/// Why a dialog is in no slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AsideReason {
    /// It is open, and the next send in its slot uses it.
    Reusable,
    /// Its end-of-stream message was sent.
    Retiring,
    /// It has ended or failed, and its replies have not been read yet.
    Unread,
    /// It has ended or failed, and its pending messages can be neither resent nor stored as unsent.
    Stuck,
    /// It has ended or failed but stays open, and another process has used it. The pool remembers it so that it is
    /// reported only once.
    Foreign,
}

/// A dialog that is in no slot and that closing the pool still has to check.
#[derive(Clone, Debug)]
pub(crate) struct SetAside {
    pub(crate) dialog: ConversationHandle,
    pub(crate) spec: DialogSpec,
    pub(crate) reason: AsideReason,
    pub(crate) since: Instant,
}

impl Record {
    fn aside(&self) -> Option<&SetAside> {
        if let Self::Aside(aside) = self { Some(aside) } else { None }
    }

    fn is(&self, reason: AsideReason) -> bool {
        self.aside().is_some_and(|aside| aside.reason == reason)
    }

    fn is_open(&self) -> bool {
        self.aside().is_none() || self.is(AsideReason::Reusable)
    }

    /// Whether nothing is known to have gone wrong with the dialog.
    fn is_alive(&self) -> bool {
        self.is_open() || self.is(AsideReason::Retiring)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Dialogs {
    records: HashMap<ConversationHandle, Record>,
    /// Its `leaked` leaves out the overdue dialogs.
    pub(crate) counts: PoolStats,
}

impl Dialogs {
    /// Every record changes here, which keeps the current numbers right. Returns the earlier record.
    fn set(&mut self, dialog: ConversationHandle, record: Option<Record>) -> Option<Record> {
        if let Some(added) = &record {
            self.counts.open += u64::from(added.is_open());
            self.counts.retiring += u64::from(added.is(AsideReason::Retiring));
        }

        let earlier = match record {
            Some(record) => self.records.insert(dialog, record),
            None => self.records.remove(&dialog),
        };
        if let Some(removed) = &earlier {
            self.counts.open -= u64::from(removed.is_open());
            self.counts.retiring -= u64::from(removed.is(AsideReason::Retiring));
        }
        earlier
    }

    fn set_aside(
        &mut self,
        dialog: ConversationHandle,
        spec: &DialogSpec,
        reason: AsideReason,
        since: Instant,
    ) {
        self.set(dialog, Some(Record::Aside(SetAside { dialog, spec: spec.clone(), reason, since })));
    }

    pub(super) fn len(&self) -> usize {
        self.records.len()
    }

    pub(crate) fn is_open(&self, dialog: ConversationHandle) -> bool {
        self.records.get(&dialog).is_some_and(Record::is_open)
    }

    pub(crate) fn is(&self, dialog: ConversationHandle, reason: AsideReason) -> bool {
        self.records.get(&dialog).is_some_and(|record| record.is(reason))
    }

    /// Whether the pool uses the dialog or has to close it.
    pub(crate) fn knows(&self, dialog: ConversationHandle) -> bool {
        self.records.get(&dialog).is_some_and(|record| !record.is(AsideReason::Foreign))
    }

    pub(crate) fn in_slot(&mut self, dialog: ConversationHandle) -> Option<&mut InSlot> {
        if let Record::InSlot(in_slot) = self.records.get_mut(&dialog)? { Some(in_slot) } else { None }
    }

    pub(crate) fn aside(&self, dialog: ConversationHandle) -> Option<&SetAside> {
        self.records.get(&dialog)?.aside()
    }

    /// The dialogs in slots, each with its spec, in no order.
    pub(crate) fn in_slots(&self) -> impl Iterator<Item = (ConversationHandle, &DialogSpec)> {
        self.records.iter().filter_map(|(dialog, record)| match record {
            Record::InSlot(in_slot) => Some((*dialog, &in_slot.spec)),
            Record::InUse | Record::Aside(_) => None,
        })
    }

    /// The dialogs in no slot that the pool has to close, in no order.
    pub(crate) fn all_aside(&self) -> impl Iterator<Item = &SetAside> {
        self.records.values().filter_map(Record::aside).filter(|each| each.reason != AsideReason::Foreign)
    }

    /// A reusable dialog that matches this spec.
    pub(crate) fn reusable(&self, spec: &DialogSpec) -> Option<ConversationHandle> {
        let mut reusable = self.all_aside().filter(|each| each.reason == AsideReason::Reusable);
        reusable.find(|each| groups::can_stand_in(&each.spec, spec)).map(|each| each.dialog)
    }

    /// The retired dialogs that wait for their EndDialog, in no order.
    pub(crate) fn retiring(&self) -> impl Iterator<Item = &SetAside> {
        self.all_aside().filter(|each| each.reason == AsideReason::Retiring)
    }

    pub(crate) fn stats(&self, overdue_after: Duration, now: Instant) -> PoolStats {
        let overdue = self.retiring().filter(|it| now.saturating_duration_since(it.since) >= overdue_after);
        PoolStats { leaked: self.counts.leaked + overdue.count() as u64, ..self.counts }
    }

    pub(crate) fn begun(&mut self, dialog: ConversationHandle) {
        // After a repair without the slot, the slot's holder may have found the new dialog first.
        if self.in_slot(dialog).is_none() {
            self.set(dialog, Some(Record::InUse));
        }
        self.counts.begun += 1;
        telemetry::dialog(DialogEvent::Begun);
    }

    /// Records that a call is about to use an open dialog, which another process may have begun.
    pub(crate) fn adopt(&mut self, dialog: ConversationHandle) {
        self.counts.adopted += u64::from(!self.is_open(dialog));
        if self.in_slot(dialog).is_none() {
            self.set(dialog, Some(Record::InUse));
        }
    }

    pub(crate) fn reused(&mut self) {
        self.counts.reused += 1;
        telemetry::dialog(DialogEvent::Reused);
    }

    /// Records that a slot is about to use a reusable dialog.
    pub(crate) fn take_reusable(&mut self, dialog: ConversationHandle) {
        if self.is(dialog, AsideReason::Reusable) {
            self.set(dialog, Some(Record::InUse));
        }
    }

    /// Records the slot of an open dialog. Returns whether it was in none before.
    pub(crate) fn put_in_slot(
        &mut self,
        dialog: ConversationHandle,
        lock: &SlotLock,
        spec: &DialogSpec,
    ) -> bool {
        let was_there = self.in_slot(dialog).map(|known| Arc::ptr_eq(&known.lock, lock));
        if was_there == Some(true) || !self.is_open(dialog) {
            return false;
        }
        let in_slot = InSlot { lock: Arc::clone(lock), spec: spec.clone(), is_wanted: false, reserved: None };
        self.set(dialog, Some(Record::InSlot(in_slot)));
        was_there.is_none()
    }

    /// Keeps an open dialog until its slot needs one, unless it is in that slot already.
    pub(crate) fn keep_for_reuse(&mut self, dialog: ConversationHandle, spec: &DialogSpec, now: Instant) {
        if self.is_open(dialog) && self.in_slot(dialog).is_none() {
            self.set_aside(dialog, spec, AsideReason::Reusable, now);
        }
    }

    /// Records that a transaction has sent on a dialog, so that a reusable one does not count as idle.
    pub(crate) fn note_use(&mut self, dialog: ConversationHandle, now: Instant) {
        if let Some(Record::Aside(SetAside { reason: AsideReason::Reusable, since, .. })) =
            self.records.get_mut(&dialog)
        {
            *since = now;
        }
    }

    /// Stops tracking a dialog, which stays as it is on the server.
    pub(crate) fn forget(&mut self, dialog: ConversationHandle) {
        self.set(dialog, None);
    }

    /// Records that the end-of-stream message was sent. The peer is expected to end the dialog first.
    pub(crate) fn retired(&mut self, dialog: ConversationHandle, spec: &DialogSpec, now: Instant) {
        if !self.is_open(dialog) {
            return;
        }
        if self.counts.retiring >= MAX_RETIRING as u64
            && let Some(oldest) = self.retiring().min_by_key(|each| each.since).map(|each| each.dialog)
        {
            self.forget(oldest);
            self.counts.leaked += 1;
        }
        self.ended(dialog);
        self.set_aside(dialog, spec, AsideReason::Retiring, now);
    }

    /// Records that our side was ended, so there is nothing left to wait for.
    pub(crate) fn ended(&mut self, dialog: ConversationHandle) {
        if self.set(dialog, None).is_some_and(|record| record.is_open()) {
            self.counts.retired += 1;
            telemetry::dialog(DialogEvent::Retired);
        }
    }

    /// The dialog was found dead. Its EndDialog or Error message, if any, is left to the receiver.
    pub(crate) fn died(&mut self, dialog: ConversationHandle) {
        if self.set(dialog, None).is_some_and(|record| record.is_alive()) {
            self.counts.replaced += 1;
            telemetry::dialog(DialogEvent::Replaced);
        }
    }

    /// An EndDialog or Error message came in on this conversation. Returns whether it was one of the pool's.
    pub(crate) fn peer_ended(&mut self, dialog: ConversationHandle) -> bool {
        if self.is_open(dialog) {
            self.counts.ended_by_peer += 1;
            telemetry::dialog(DialogEvent::EndedByPeer);
        }
        self.set(dialog, None).is_some_and(|record| record.is_alive())
    }

    /// Counts the Error message of a dialog, unless that happened when it was left open. Call it before the dialog's
    /// record changes.
    pub(crate) fn count_error(&mut self, dialog: ConversationHandle, code: Option<i32>) {
        if code.is_some() && self.records.get(&dialog).is_none_or(Record::is_alive) {
            self.counts.failed += 1;
            self.counts.last_error_code = code;
        }
    }

    /// Records that a dead dialog was not ended, and returns whether that is news. It counts as leaked once, and only
    /// if it is stuck.
    pub(crate) fn left_open(
        &mut self,
        dialog: ConversationHandle,
        spec: &DialogSpec,
        reason: AsideReason,
        now: Instant,
    ) -> bool {
        if self.is(dialog, AsideReason::Foreign) {
            return false;
        }
        let is_new = !self.is(dialog, reason);
        self.died(dialog);
        self.counts.leaked += u64::from(is_new && reason == AsideReason::Stuck);
        // The number of destinations limits the open dialogs.
        if self.records.len() - (self.counts.open as usize) < MAX_RETIRING + MAX_LEFT_OPEN {
            self.set_aside(dialog, spec, reason, now);
        }
        is_new
    }

    /// Marks a dialog that was left open, so that closing the pool does not wait for it.
    pub(crate) fn disown(&mut self, dialog: ConversationHandle) {
        if let Some(Record::Aside(aside)) = self.records.get_mut(&dialog).filter(|it| !it.is_alive()) {
            aside.reason = AsideReason::Foreign;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec() -> DialogSpec {
        DialogSpec::new("//t/from".parse().unwrap(), "//t/to".parse().unwrap())
    }

    fn handle(number: u128) -> ConversationHandle {
        ConversationHandle::from_uuid(uuid::Uuid::from_u128(number))
    }

    #[test]
    fn a_dead_dialog_left_open_counts_as_leaked_once() {
        let mut dialogs = Dialogs::default();
        dialogs.begun(handle(1));
        for reason in [AsideReason::Unread, AsideReason::Stuck, AsideReason::Stuck] {
            dialogs.left_open(handle(1), &spec(), reason, Instant::now());
        }
        let stats = dialogs.stats(Duration::from_secs(60), Instant::now());
        assert_eq!((stats.leaked, stats.replaced, stats.open), (1, 1, 0));
    }

    #[test]
    fn an_overdue_end_of_a_retired_dialog_counts_as_leaked() {
        let start = Instant::now();
        let mut dialogs = Dialogs::default();
        dialogs.begun(handle(1));
        dialogs.begun(handle(2));
        dialogs.retired(handle(1), &spec(), start);
        let minute = Duration::from_secs(60);
        assert_eq!(dialogs.stats(minute, start).leaked, 0);
        let later = dialogs.stats(minute, start + minute);
        assert_eq!((later.leaked, later.retiring, later.open), (1, 1, 1));
        assert!(dialogs.peer_ended(handle(1)) && !dialogs.peer_ended(handle(1)));
        assert_eq!(dialogs.stats(minute, start + minute).leaked, 0);
        assert!(!dialogs.peer_ended(handle(99)), "a stranger's conversation");
    }

    #[test]
    fn the_books_do_not_grow_with_dialogs_that_others_end() {
        let mut dialogs = Dialogs::default();
        let now = Instant::now();
        for number in 0..MAX_RETIRING as u128 + 2 {
            dialogs.begun(handle(number));
            dialogs.retired(handle(number), &spec(), now + Duration::from_nanos(number as u64));
        }
        let stats = dialogs.stats(Duration::MAX, now);
        assert_eq!((stats.retiring, stats.leaked), (MAX_RETIRING as u64, 2));
        assert!(dialogs.aside(handle(0)).is_none() && dialogs.is(handle(2), AsideReason::Retiring));
    }
}
