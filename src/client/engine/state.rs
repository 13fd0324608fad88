//! The state that the readers of one consumer share. It is one value behind one lock, so that each decision sees a
//! consistent snapshot. Pure: the time is passed in.

use std::time::Duration;

use uuid::Uuid;

use super::absent_requesters::AbsentRequesters;
use super::endings::Endings;
use super::failure::{
    Admission, CrashedBatches, Deferrals, FailedMessages, LastAttempts, LostTransactions, Outage, Probe,
    Rollbacks, Ticket, YoungFailures,
};
use super::health::Connections;
use super::jobs::Slowdown;
use super::parallelism::Parallelism;
use super::reader::{Candidate, Listing, Schedule};
use crate::client::conversation::denied_ends::DeniedEnds;
use crate::client::runtime::{HashSet, Instant};
use crate::client::statements::ItemOrder;
use crate::client::values::{Message, MessageKey};

/// Deferrals that all end within this time are waited for, which is cheaper than listing the queue.
const SHORT_DEFERRAL: Duration = Duration::from_millis(25);
/// How many candidates one request names beyond those that it is to take, because others may have taken some.
const SPARE_CANDIDATES: usize = 31;

#[derive(Debug, Default)]
pub(super) struct State {
    /// Whether the readers only store messages. That calls no handler, so it continues during an outage.
    pub(super) stores_messages: bool,
    pub(super) parallelism: Parallelism,
    /// The first message of each conversation in a batch. The later messages cannot be redelivered without it.
    pub(super) in_flight: HashSet<MessageKey>,
    pub(super) failed: FailedMessages,
    pub(super) lost_transactions: LostTransactions,
    pub(super) crashed_batches: CrashedBatches,
    pub(super) outage: Outage,
    pub(super) young_failures: YoungFailures,
    pub(super) last_attempts: LastAttempts,
    pub(super) rollbacks: Rollbacks,
    pub(super) deferrals: Deferrals,
    pub(super) listing: Listing,
    pub(super) connections: Connections,
    pub(super) endings: Endings,
    pub(super) denied_ends: DeniedEnds,
    pub(super) schedule: Schedule,
    pub(super) absent_requesters: AbsentRequesters,
    pub(super) slowdown: Slowdown,
    /// The latest start of a job that has succeeded. Its end says less, because an application that is shutting down
    /// still finishes its running jobs.
    pub(super) last_good_start: Option<Instant>,
    /// Whether a long worker has stored messages since its dispatcher last checked.
    pub(super) has_new_rows: bool,
    /// Whether a job has asked to end its conversation since the last take. The next jobs will probably do so too.
    pub(super) has_job_requested_end: bool,
    /// Whether jobs can commit through `ssbroker.finish_job`.
    pub(super) has_finish_job: bool,
}

/// What a long worker may do next.
pub(super) enum NextItem {
    Take(ItemOrder),
    /// It is paused until its next probe.
    NotBefore(Instant),
}

impl State {
    /// Whether readers may only probe.
    pub(super) fn is_paused(&self) -> bool {
        !self.stores_messages && self.outage.is_paused()
    }

    /// Whether readers have to receive groups by name, because a plain RECEIVE could return one that has to wait.
    pub(super) fn must_choose(&self, now: Instant) -> bool {
        self.is_paused() || self.deferrals.last_end(now).is_some()
    }

    /// Whether a pause holds back the messages in the library's tables, all of which have failed before.
    pub(super) fn holds_offers(&self, now: Instant) -> bool {
        self.is_paused() && self.outage.next_probes().is_some_and(|[_, (_, failed)]| failed > now)
    }

    /// The time until which a listing would be of no use. `is_alone` says that there is only one conversation.
    pub(super) fn nothing_to_choose_until(&self, is_alone: bool, now: Instant) -> Option<Instant> {
        match self.outage.next_probes().filter(|_| self.is_paused()) {
            Some([(_, untried), (_, failed)]) => Some(untried.min(failed)).filter(|next| *next > now),
            None => self.deferrals.last_end(now).filter(|end| is_alone || *end <= now + SHORT_DEFERRAL),
        }
    }

    /// The groups or conversations to try for a batch that takes this many of them.
    pub(super) fn candidates(&mut self, groups: u32, now: Instant) -> Vec<Candidate> {
        let ended: Vec<_> = std::iter::from_fn(|| self.deferrals.take_ended(now)).collect();
        for unit in ended.into_iter().rev() {
            self.listing.push_front(unit);
        }

        let count = groups as usize + SPARE_CANDIDATES;
        if !self.is_paused() {
            // Only untried groups can show or disprove an outage. Slow retries must not use up a launched worker's time
            // for that.
            let untried = (!self.young_failures.is_empty())
                .then(|| self.listing.first_for(Probe::Untried { is_newest: false }, &self.outage, count));
            return untried.filter(|it| !it.is_empty()).unwrap_or_else(|| self.listing.first(count));
        }

        let due = self.outage.next_probes().into_iter().flatten().filter(|(_, at)| *at <= now);
        let mut candidates = due.map(|(probe, _)| self.listing.first_for(probe, &self.outage, count));
        candidates.find(|it| !it.is_empty()).unwrap_or_default()
    }

    /// When a reader that has found no candidate may find one.
    pub(super) fn next_candidate(&self, now: Instant) -> Instant {
        let probes = self.outage.next_probes().into_iter().flatten().map(|(_, at)| at).filter(|at| *at > now);
        probes.chain(self.listing.next_due()).chain(self.deferrals.first_end()).min().unwrap_or(now)
    }

    /// Records that `first` is the first sequence number of a group or conversation, and returns whether it has to
    /// wait. If its failed message seems to be gone, it is tried early, and the batch shows whether the message is
    /// really gone.
    pub(super) fn is_still_deferred(&mut self, unit: Uuid, first: i64, now: Instant) -> bool {
        self.outage.check_failed(unit, first).inspect(|message| self.failed.seen(*message, now));
        let cause = self.deferrals.cause_of(unit, now).filter(|(_, sequence)| !(0..first).contains(sequence));
        cause.inspect(|cause| self.failed.seen(*cause, now)).is_some()
    }

    /// Whether a received message has to wait, together with its group or conversation `unit`.
    pub(super) fn must_wait(&mut self, message: &Message, unit: Uuid, now: Instant) -> bool {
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

    /// The time until a message may have its last attempt. `since_counted` is the age of its latest counted failure,
    /// which has to stand in for the first one if this process has not seen that.
    pub(super) fn wait_left(&self, key: MessageKey, since_counted: Duration, now: Instant) -> Duration {
        let first_failure = self.failed.get(key).and_then(|tries| tries.first_failure);
        let failing_for = first_failure.map_or(Duration::ZERO, |at| now - at);
        self.last_attempts.wait_left(failing_for.max(since_counted), now)
    }

    /// Records that the last attempt of a message has to wait.
    pub(super) fn note_wait(&mut self, key: MessageKey) {
        self.failed.entry(key).wait.get_or_insert(self.last_attempts.begin_wait());
    }

    /// Records a failure in a launched worker. Returns whether nothing has succeeded since the message's first one.
    pub(super) fn note_young_failure(&mut self, key: MessageKey, ticket: Ticket) -> bool {
        if !std::mem::replace(&mut self.failed.entry(key).was_young_failure, true) {
            self.young_failures.add(key, ticket);
        }
        self.young_failures.contains(key)
    }

    /// Makes the messages due that have waited for an outage which this success disproves. Returns whether there were any.
    pub(super) fn end_outage_waits(&mut self, success: Ticket, now: Instant) -> bool {
        let mut waiting = self.young_failures.succeeded(success);
        waiting.retain(|(unit, message)| self.deferrals.cause_of(*unit, now) == Some(*message));
        for (unit, message) in &waiting {
            self.deferrals.defer(*unit, *message, Duration::ZERO, now);
        }
        !waiting.is_empty()
    }

    /// Returns which work item a long worker may take now.
    pub(super) fn admit_work_item(&mut self, now: Instant) -> NextItem {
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
