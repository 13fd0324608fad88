//! Which messages may be handled now, and which wait for a deferral, a pause or the reset of the server's rollbacks.
//!
//! A *unit* is what waits together with a message: its conversation group, or for a requester its conversation.

use std::time::Duration;

use uuid::Uuid;

use super::super::super::location::Location;
use super::super::circuit::Admission;
use super::super::outage::Probe;
use super::super::rollbacks::SAFE_ROLLBACKS;
use super::FailureState;
use crate::client::runtime::Instant;
use crate::client::statements::ItemOrder;
use crate::client::values::{ConversationHandle, Message, MessageKey};

/// Deferrals that all end within this time are waited for, which is cheaper than listing the queue.
const SHORT_DEFERRAL: Duration = Duration::from_millis(25);

/// What a long worker may do next.
pub(crate) enum NextItem {
    Take(ItemOrder),
    /// It is paused until its next probe.
    NotBefore(Instant),
}

/// For a reader that looks for its next batch.
impl FailureState {
    /// Whether readers may only probe. Those that only store messages call no handler, so they continue during a pause.
    pub(crate) fn only_probes(&self) -> bool {
        !self.settings.stores_messages() && self.is_paused()
    }

    /// Whether readers have to receive groups by name, because a plain RECEIVE could return one that has to wait.
    pub(crate) fn must_choose(&self, now: Instant) -> bool {
        self.only_probes() || self.deferrals.last_end(now).is_some()
    }

    /// Records whether requeued letters are left, and returns whether messages should stop waiting for them.
    ///
    /// Letters that are still bad look like an outage, which only the success of a message behind them can disprove. If
    /// they hold up every dialog, the consumer would otherwise stay paused for `outage_patience` for each of them.
    pub(crate) fn check_stalled_letters(&mut self, has_letters: bool) -> bool {
        self.have_letters_stalled &= has_letters;
        self.have_letters_stalled
    }

    /// Whether a pause holds back the messages in the library's tables, all of which have failed before.
    pub(crate) fn holds_offers(&self, now: Instant) -> bool {
        self.only_probes() && self.outage.next_probes().is_some_and(|[_, (_, failed)]| failed > now)
    }

    /// The time until which a listing would be of no use. `is_alone` says that there is only one conversation.
    pub(crate) fn nothing_to_choose_until(&self, is_alone: bool, now: Instant) -> Option<Instant> {
        match self.outage.next_probes().filter(|_| self.only_probes()) {
            Some([(_, untried), (_, failed)]) => Some(untried.min(failed)).filter(|next| *next > now),
            None => self.deferrals.last_end(now).filter(|end| is_alone || *end <= now + SHORT_DEFERRAL),
        }
    }

    /// When the next probe is allowed or the next deferral ends.
    pub(crate) fn next_due(&self, now: Instant) -> Option<Instant> {
        let probes = self.outage.next_probes().into_iter().flatten().map(|(_, at)| at).filter(|at| *at > now);
        probes.chain(self.deferrals.first_end()).min()
    }

    /// The kinds of unit to look for first, in order. During a pause, no others may be received.
    pub(crate) fn wanted_probes(&self, now: Instant) -> Vec<Probe> {
        if self.only_probes() {
            let due = self.outage.next_probes().into_iter().flatten().filter(|(_, at)| *at <= now);
            due.map(|(probe, _)| probe).collect()
        } else if self.young_failures.is_empty() {
            Vec::new()
        } else {
            // Only untried groups can show or disprove an outage. Slow retries must not use up a launched worker's time
            // for that.
            vec![Probe::Untried { is_newest: false }]
        }
    }

    /// A number that grows with the time of a unit's last failure, if it has one.
    pub(crate) fn last_failure_of(&self, unit: Uuid) -> Option<u64> {
        self.outage.last_failure_of(unit)
    }

    /// The conversation to receive next, so that its message is dead-lettered before another one rolls back.
    pub(crate) fn take_urgent(&mut self) -> Option<ConversationHandle> {
        self.rollbacks.urgent.take()
    }

    /// Ends the deferrals that have run out, and returns their units, the earliest first.
    pub(crate) fn take_due_units(&mut self, now: Instant) -> Vec<Uuid> {
        std::iter::from_fn(|| self.deferrals.take_ended(now)).collect()
    }

    /// The most units that a listing may have to leave out.
    pub(crate) fn deferred_units(&self) -> usize {
        self.deferrals.len()
    }

    pub(crate) fn is_deferred(&self, unit: Uuid, now: Instant) -> bool {
        self.deferrals.cause_of(unit, now).is_some()
    }

    /// Records that `first` is the first sequence number of a unit, and returns whether that unit has to wait. If its
    /// failed message seems to be gone, it is tried early, and the batch shows whether the message is really gone.
    pub(crate) fn is_still_deferred(&mut self, unit: Uuid, first: i64, now: Instant) -> bool {
        self.outage.check_failed(unit, first).inspect(|message| self.failed.seen(*message, now));
        let cause = self.deferrals.cause_of(unit, now).filter(|(_, sequence)| !(0..first).contains(sequence));
        cause.inspect(|cause| self.failed.seen(*cause, now)).is_some()
    }

    /// Ends an outage for which no message is left to probe with. Returns whether that ends a pause.
    pub(crate) fn expire_outage(&mut self, now: Instant) -> bool {
        self.outage.expire(now)
    }

    /// Returns which work item a long worker may take now.
    pub(crate) fn admit_work_item(&mut self, now: Instant) -> NextItem {
        let Some(probes) = self.outage.next_probes() else { return NextItem::Take(ItemOrder::Oldest) };
        // The rarer probe goes first, because the caller cannot say that no untried item is left.
        match probes.into_iter().rev().find(|(probe, _)| self.outage.admit(*probe, now) == Admission::AsProbe)
        {
            Some((Probe::Failed, _)) => NextItem::Take(ItemOrder::LongestDue),
            Some((Probe::Untried { is_newest }, _)) => NextItem::Take(ItemOrder::Untried { is_newest }),
            None => NextItem::NotBefore(probes[0].1.min(probes[1].1)),
        }
    }
}

/// For a batch that has been received.
impl FailureState {
    /// How many messages, from the first, are neither deferred nor held back by a pause.
    pub(crate) fn admit(&mut self, messages: &[Message], location: Location, now: Instant) -> usize {
        let (count, probe) = match location {
            // The long worker was admitted before it began the work.
            Location::Item { .. } => return messages.len(),
            Location::Queue => {
                let waiting = messages.iter().position(|message| self.must_wait(message, now));
                (waiting.unwrap_or(messages.len()), self.outage.probe_of(self.settings.unit_of(&messages[0])))
            }
            _ => (messages.len(), Probe::Failed),
        };

        // Admitting a probe starts the pause before the next one, so ask only if there is a message to try.
        if count == 0 {
            return 0;
        }
        match self.outage.admit(probe, now) {
            Admission::Free => count,
            Admission::AsProbe => 1,
            Admission::NotBefore(_) => 0,
        }
    }

    fn must_wait(&mut self, message: &Message, now: Instant) -> bool {
        let unit = self.settings.unit_of(message);
        let Some(cause @ (conversation, sequence)) = self.deferrals.cause_of(unit, now) else { return false };

        // An operator or another replica has taken the message, so the ones behind it need not wait any longer.
        let is_gone =
            message.conversation == conversation && (0..message.sequence_number).contains(&sequence);
        if is_gone {
            self.deferrals.remove(unit);
            self.failed.forget(cause);
        }
        !is_gone
    }

    /// How many of these messages, from the first, may share a batch. A suspect is alone in its batch.
    pub(crate) fn isolated(&self, messages: &[Message]) -> usize {
        let suspect = messages.iter().position(|message| self.is_suspect(message.key()));
        suspect.map_or(messages.len(), |position| position.max(1))
    }

    /// Keeps this consumer from handling a message, and those that have to follow it, for a while.
    pub(crate) fn defer(&mut self, message: &Message, delay: Duration, now: Instant) {
        self.deferrals.defer(self.settings.unit_of(message), message.key(), delay, now);
    }

    /// Records that a message was left for its requester. Returns how many consecutive times that happened before.
    pub(crate) fn left_to_requester(&mut self, key: MessageKey) -> u32 {
        self.failed.left_to_requester(key)
    }

    /// Whether the readers are few enough to stay below the rollbacks that disable a queue.
    pub(crate) fn limits_rollbacks(&self) -> bool {
        self.settings.max_readers <= SAFE_ROLLBACKS
    }

    /// Counts a batch as one that may roll back, until [`end_batch`](Self::end_batch). Returns false instead if its
    /// rollback could disable the queue. A batch that only writes a dead letter is always counted.
    pub(crate) fn start_batch(&mut self, has_verdict: bool, now: Instant) -> bool {
        let may_start = has_verdict || self.rollbacks.has_room(now);
        self.rollbacks.running += usize::from(may_start);
        may_start
    }

    pub(crate) fn end_batch(&mut self) {
        self.rollbacks.running -= 1;
    }
}
