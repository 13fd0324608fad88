//! Tracks and counts the dialogs of a pool: which are open, and which wait for the peer to end them. No I/O and no
//! clock: the time is passed in.

use std::collections::VecDeque;
use std::time::Duration;

use crate::client::runtime::{HashMap, HashSet, Instant};
use crate::client::send::dialog_pool::slots::groups::can_stand_in;
use crate::client::statements::DialogSpec;
use crate::client::telemetry::{self, DialogEvent};
use crate::client::values::ConversationHandle;

/// A dialog pool's counters since its creation, and its current numbers of dialogs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PoolStats {
    /// Dialogs begun.
    pub begun: u64,
    /// Open dialogs that another pool had begun, and that this one has used.
    pub adopted: u64,
    /// Calls that sent on a dialog begun before.
    pub reused: u64,
    /// Dialogs on which the end-of-stream message was sent, or that were ended when the pool was closed.
    pub retired: u64,
    /// Dialogs found dead while sending and replaced.
    pub replaced: u64,
    /// Dialogs on which the pool saw an Error message. Each is logged with its code and text.
    pub failed: u64,
    /// The code of the latest of those Error messages; negative if Service Broker raised it.
    pub last_error_code: Option<i32>,
    /// Pending messages of dead dialogs that were sent again on a new one.
    pub resent: u64,
    /// Pending messages of dead dialogs that went to the table of unsent messages.
    pub unsent: u64,
    /// Transactions repeated because they lost a deadlock.
    pub repeated: u64,
    /// Dialogs in use that the peer ended by itself.
    pub ended_by_peer: u64,
    /// Dialogs open and in use now.
    pub open: u64,
    /// Retired dialogs that wait for the peer's EndDialog now.
    pub retiring: u64,
    /// Dialogs that probably stay behind on the server: retired ones whose EndDialog is overdue, those whose begin was
    /// interrupted before its outcome was known, and dead ones left open because their pending messages cannot be seen.
    pub leaked: u64,
}

/// The maximum number of retired dialogs that the pool tracks. They pile up if the target, or the reader of our queue,
/// does not report their end.
pub(crate) const MAX_RETIRING: usize = 10_000;

/// The maximum number of dialogs that the pool still checks for pending messages after other processes have replaced or
/// retired them.
const MAX_OTHERS: usize = 1_000;

/// Why a dialog that our side has not ended is in no slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// It is open, and the next send in its slot uses it.
    Spare,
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
    pub(crate) standing: Standing,
    pub(crate) since: Instant,
}

/// The dialogs of all slots.
#[derive(Debug, Default)]
pub(crate) struct KnownDialogs {
    open: HashSet<ConversationHandle>,
    retiring: HashMap<ConversationHandle, Instant>,
    /// Dialogs that other processes have replaced or retired, oldest first. Messages that this pool sent on them may
    /// still be pending.
    others: VecDeque<ConversationHandle>,
    aside: HashMap<ConversationHandle, SetAside>,
    lost_begins: u64,
    left_open: u64,
    counts: PoolStats,
}

impl KnownDialogs {
    pub(crate) fn is_open(&self, conversation: ConversationHandle) -> bool {
        self.open.contains(&conversation)
    }

    /// Whether the pool uses the dialog or has set it aside.
    pub(crate) fn knows(&self, dialog: ConversationHandle) -> bool {
        self.is_open(dialog) || (self.aside.contains_key(&dialog) && !self.is_foreign(dialog))
    }

    pub(crate) fn begun(&mut self, conversation: ConversationHandle) {
        self.open.insert(conversation);
        self.counts.begun += 1;
        telemetry::dialog(DialogEvent::Begun);
    }

    /// Records that this pool also uses a dialog that another process may have begun.
    pub(crate) fn adopt(&mut self, conversation: ConversationHandle) {
        self.open.insert(conversation);
    }

    /// A request has found this open dialog in the group of its slot, and has used it.
    pub(crate) fn found(&mut self, dialog: ConversationHandle) {
        self.take_over(dialog);
        self.reused();
    }

    /// This open dialog of a slot is about to be used here.
    pub(crate) fn take_over(&mut self, dialog: ConversationHandle) {
        self.forget(dialog);
        self.counts.adopted += u64::from(self.open.insert(dialog));
    }

    /// Remembers a dialog that is in no slot, unless too many are remembered already. Spare dialogs are limited by the
    /// number of destinations instead.
    pub(crate) fn set_aside(
        &mut self,
        dialog: ConversationHandle,
        spec: &DialogSpec,
        standing: Standing,
        since: Instant,
    ) {
        let has_room = standing == Standing::Spare || self.aside.len() < MAX_RETIRING + MAX_OTHERS;
        if has_room || self.aside.contains_key(&dialog) {
            self.aside.insert(dialog, SetAside { dialog, spec: spec.clone(), standing, since });
        }
    }

    /// Records that a transaction has sent on a dialog, so that a spare one does not count as idle.
    pub(crate) fn note_use(&mut self, dialog: ConversationHandle, now: Instant) {
        self.aside
            .get_mut(&dialog)
            .filter(|it| it.standing == Standing::Spare)
            .into_iter()
            .for_each(|it| it.since = now);
    }

    /// The entry of a dialog that was set aside.
    pub(crate) fn aside(&self, dialog: ConversationHandle) -> Option<&SetAside> {
        self.aside.get(&dialog)
    }

    /// All dialogs that were set aside and not disowned, in no order.
    pub(crate) fn all_aside(&self) -> impl Iterator<Item = &SetAside> {
        self.aside.values().filter(|each| each.standing != Standing::Foreign)
    }

    /// A spare dialog that matches this spec.
    pub(crate) fn spare(&self, spec: &DialogSpec) -> Option<ConversationHandle> {
        let is_usable = |each: &&SetAside| each.standing == Standing::Spare && can_stand_in(&each.spec, spec);
        self.aside.values().find(is_usable).map(|it| it.dialog)
    }

    /// Stops tracking a dialog of a destination that the pool forgets. The dialog stays open.
    pub(crate) fn release(&mut self, dialog: ConversationHandle) {
        self.forget(dialog);
        self.open.remove(&dialog);
    }

    /// Stops tracking a dialog that was set aside.
    pub(crate) fn forget(&mut self, dialog: ConversationHandle) {
        self.aside.remove(&dialog);
    }

    /// Marks a dialog that was left open, so that closing the pool does not wait for it.
    pub(crate) fn disown(&mut self, dialog: ConversationHandle) {
        self.aside.entry(dialog).and_modify(|each| each.standing = Standing::Foreign);
    }

    /// Whether a dialog was disowned.
    pub(crate) fn is_foreign(&self, dialog: ConversationHandle) -> bool {
        self.aside(dialog).is_some_and(|each| each.standing == Standing::Foreign)
    }

    /// Whether the end of a dialog was logged and counted when it was left open.
    pub(crate) fn is_reported(&self, dialog: ConversationHandle) -> bool {
        self.aside(dialog).is_some_and(|each| {
            matches!(each.standing, Standing::Unread | Standing::Stuck | Standing::Foreign)
        })
    }

    /// Counts the Error message of a dialog, if it had one. Call it before the dialog is set aside.
    pub(crate) fn count_error(&mut self, dialog: ConversationHandle, code: Option<i32>) {
        if code.is_some() && !self.is_reported(dialog) {
            self.counts.failed += 1;
            self.counts.last_error_code = code;
        }
    }

    /// Another process has replaced or retired a dialog that was used here too.
    pub(crate) fn left_to_others(&mut self, conversation: ConversationHandle) {
        if !self.open.remove(&conversation) {
            return;
        }
        if self.others.len() == MAX_OTHERS {
            self.others.pop_front();
        }
        self.others.push_back(conversation);
    }

    /// A begin was interrupted, so an untracked dialog may exist.
    pub(crate) fn begin_lost(&mut self) {
        self.lost_begins += 1;
    }

    /// A dead dialog was not ended. It counts as leaked once, and only if it is stuck.
    pub(crate) fn left_open(
        &mut self,
        dialog: ConversationHandle,
        spec: &DialogSpec,
        standing: Standing,
        now: Instant,
    ) {
        let was_stuck = self.aside(dialog).is_some_and(|each| each.standing == Standing::Stuck);
        self.died(dialog);
        self.left_open += u64::from(standing == Standing::Stuck && !was_stuck);
        self.set_aside(dialog, spec, standing, now);
    }

    /// A transaction lost a deadlock and is done again.
    pub(crate) fn repeated(&mut self) {
        self.counts.repeated += 1;
    }

    /// Counts the outcomes of the pending messages of a dead dialog.
    pub(crate) fn count_pending(&mut self, resent: u64, unsent: u64) {
        self.counts.resent += resent;
        self.counts.unsent += unsent;
    }

    pub(crate) fn reused(&mut self) {
        self.counts.reused += 1;
        telemetry::dialog(DialogEvent::Reused);
    }

    /// Records that the end-of-stream message was sent. The peer is expected to end the dialog first.
    pub(crate) fn retired(&mut self, conversation: ConversationHandle, spec: &DialogSpec, now: Instant) {
        if self.open.remove(&conversation) {
            self.make_room();
            self.set_aside(conversation, spec, Standing::Retiring, now);
            self.retiring.insert(conversation, now);
            self.counts.retired += 1;
            telemetry::dialog(DialogEvent::Retired);
        }
    }

    /// Stops waiting for the oldest retired dialog, if there are too many.
    fn make_room(&mut self) {
        if self.retiring.len() < MAX_RETIRING {
            return;
        }
        let oldest = self.retiring.iter().min_by_key(|(_, since)| **since).map(|(dialog, _)| *dialog);
        if let Some(oldest) = oldest {
            self.retiring.remove(&oldest);
            self.forget(oldest);
            self.left_open += 1;
        }
    }

    /// Records that our side was ended, so there is nothing left to wait for.
    pub(crate) fn ended(&mut self, conversation: ConversationHandle) {
        self.forget(conversation);
        if self.open.remove(&conversation) {
            self.counts.retired += 1;
            telemetry::dialog(DialogEvent::Retired);
        }
    }

    /// The dialog was found dead. Its EndDialog or Error message, if any, is left to the receiver.
    pub(crate) fn died(&mut self, conversation: ConversationHandle) {
        self.forget(conversation);
        if self.open.remove(&conversation) || self.retiring.remove(&conversation).is_some() {
            self.counts.replaced += 1;
            telemetry::dialog(DialogEvent::Replaced);
        }
    }

    /// An EndDialog or Error message came in on this conversation. Returns whether it was one of the pool's.
    pub(crate) fn peer_ended(&mut self, conversation: ConversationHandle) -> bool {
        self.forget(conversation);
        if self.retiring.remove(&conversation).is_some() {
            return true;
        }
        let was_open = self.open.remove(&conversation);
        if was_open {
            self.counts.ended_by_peer += 1;
            telemetry::dialog(DialogEvent::EndedByPeer);
        }
        was_open
    }

    /// All dialogs that may still have pending messages, in no particular order: open ones, retired ones, and those
    /// that other processes have replaced or retired.
    pub(crate) fn alive(&self) -> Vec<ConversationHandle> {
        self.open.iter().chain(self.retiring.keys()).chain(&self.others).copied().collect()
    }

    /// The retired dialogs that wait for their EndDialog, in no order.
    pub(crate) fn retiring(&self) -> Vec<ConversationHandle> {
        self.retiring.keys().copied().collect()
    }

    pub(crate) fn stats(&self, overdue_after: Duration, now: Instant) -> PoolStats {
        let overdue =
            self.retiring.values().filter(|since| now.saturating_duration_since(**since) >= overdue_after);
        PoolStats {
            open: self.open.len() as u64,
            retiring: self.retiring.len() as u64,
            leaked: self.lost_begins + self.left_open + overdue.count() as u64,
            ..self.counts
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
    fn a_dead_dialog_left_open_counts_as_leaked_and_what_became_of_its_messages_is_counted() {
        let mut dialogs = KnownDialogs::default();
        dialogs.begun(handle(1));
        for standing in [Standing::Unread, Standing::Stuck, Standing::Stuck] {
            dialogs.left_open(handle(1), &spec(), standing, Instant::now());
        }
        dialogs.count_pending(3, 2);
        let stats = dialogs.stats(Duration::from_secs(60), Instant::now());
        assert_eq!((stats.leaked, stats.replaced, stats.resent, stats.unsent, stats.open), (1, 1, 3, 2, 0));
    }

    #[test]
    fn an_overdue_end_of_a_retired_dialog_and_a_lost_begin_count_as_leaked() {
        let start = Instant::now();
        let mut dialogs = KnownDialogs::default();
        dialogs.begun(handle(1));
        dialogs.begun(handle(2));
        dialogs.retired(handle(1), &spec(), start);
        dialogs.begin_lost();
        let minute = Duration::from_secs(60);
        assert_eq!(dialogs.stats(minute, start).leaked, 1);
        let later = dialogs.stats(minute, start + minute);
        assert_eq!((later.leaked, later.retiring, later.open), (2, 1, 1));
        assert!(dialogs.peer_ended(handle(1)) && !dialogs.peer_ended(handle(1)));
        assert_eq!(dialogs.stats(minute, start + minute).leaked, 1);
        assert!(!dialogs.peer_ended(handle(99)), "a stranger's conversation");
    }

    #[test]
    fn the_books_do_not_grow_with_dialogs_that_others_end() {
        let (mut dialogs, now) = (KnownDialogs::default(), Instant::now());
        for number in 0..20_000 {
            dialogs.adopt(handle(number));
            dialogs.left_to_others(handle(number));
        }
        assert_eq!((dialogs.stats(Duration::MAX, now).open, dialogs.alive().len()), (0, MAX_OTHERS));
        for number in 0..MAX_RETIRING as u128 + 2 {
            dialogs.begun(handle(number));
            dialogs.retired(handle(number), &spec(), now + Duration::from_nanos(number as u64));
        }
        let stats = dialogs.stats(Duration::MAX, now);
        assert_eq!((stats.retiring, stats.leaked), (MAX_RETIRING as u64, 2));
        assert!(dialogs.aside(handle(0)).is_none() && dialogs.retiring().contains(&handle(2)));
    }
}
