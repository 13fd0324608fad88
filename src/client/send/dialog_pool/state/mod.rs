//! Everything that a pool knows, which it keeps behind one lock. No I/O.

mod cache;
mod dialogs;
mod rate_limit;
mod reports;
mod routes;
mod stats;
mod unsent;
mod untracked_sends;

pub(crate) use cache::Cache;
pub(crate) use dialogs::{AsideReason, Dialogs, InSlot, MAX_RETIRING, SetAside};
pub(super) use rate_limit::Rate;
pub(super) use reports::{FlushReport, MovedMessages};
pub use stats::PoolStats;
pub(super) use unsent::SendNumber;
pub(crate) use untracked_sends::{UntrackedSend, UntrackedSends};

use std::sync::Arc;

use super::destination::{PoolOptions, Route};
use super::slots::{Lease, groups};
use crate::client::runtime::Instant;
use crate::client::statements::DialogSpec;
use crate::client::values::{ConversationHandle, MessageTypeName, QueueName, ServiceName, SqlDateTime};
use rate_limit::TokenBucket;
use reports::Reports;
use routes::Routes;
use unsent::Unsent;

#[derive(Debug, Default)]
pub(crate) struct State {
    pub(crate) routes: Routes,
    pub(crate) dialogs: Dialogs,
    pub(crate) unsent: Unsent,
    pub(crate) reports: Reports,
    /// A time of the server shortly before the pool's first send, if it is known. Older messages cannot be the pool's.
    pub(crate) since: Option<SqlDateTime>,
    pub(crate) may_have_sent: bool,
    /// Whether the last check has found that ssbroker's objects are too old. The pool then sends nothing.
    pub(crate) has_outdated_objects: bool,
    /// The routes whose destination has been checked.
    pub(crate) checked: Cache<Route, ()>,
    /// The dialogs that this pool may have ended, because its request was dropped or got no response.
    pub(crate) unanswered_ends: Cache<ConversationHandle, ()>,
    pub(crate) bucket: Option<TokenBucket>,
    /// The queue of each sending service.
    pub(crate) queues: Cache<ServiceName, QueueName>,
    /// The message types that each route is known to accept.
    pub(crate) accepted_types: Cache<Route, Vec<MessageTypeName>>,
    /// Whether the catalog hides the state of its dialogs from this login.
    pub(crate) hides_dialogs: bool,
    pub(crate) has_warned_of_pending: bool,
    pub(crate) has_warned_of_lifetime: bool,
    /// Whether the pool has checked how its delayed messages will be sent, so that it warns only once.
    pub(crate) has_checked_delays: bool,
    /// Whether that check has found the pump.
    pub(crate) has_found_pump: bool,
    /// Whether this pool sends them itself.
    pub(crate) sends_delayed: bool,
    /// Whether their table is known to have the column for a slot.
    pub(crate) stores_slots: bool,
}

impl State {
    pub(crate) fn new(options: &PoolOptions, now: Instant) -> Self {
        let bucket = options.rate.map(|rate| TokenBucket::new(rate, now));
        Self { routes: Routes::new(options.slots()), bucket, ..Self::default() }
    }

    /// Call it before a send that may be the first. Only the first call counts, because a later time could hide a message.
    pub(crate) fn note_first_send(&mut self, since: Option<SqlDateTime>) {
        if !std::mem::replace(&mut self.may_have_sent, true) {
            self.since = since;
        }
    }

    /// Changes when the pool follows messages under another handle, so that a count of its dialogs may have missed them.
    pub(crate) fn moves(&self) -> u64 {
        self.dialogs.counts.resent + self.unsent.trims
    }

    pub(crate) fn untracked_sends(&mut self, route: &Route) -> Arc<UntrackedSends> {
        self.routes.target(route, |target| Arc::clone(&target.untracked_sends))
    }

    /// Whether the pool has sent a message on this route whose delivery no check has confirmed.
    pub(crate) fn has_unconfirmed(&mut self, route: &Route) -> bool {
        let untracked = self.untracked_sends(route);
        let mut dialogs = self.unsent.dialogs(Some(route.number()));
        !untracked.has_confirmed(untracked.finished())
            || dialogs.any(|dialog| self.unsent.unconfirmed_after(dialog).is_some())
    }

    /// Records which slot a dialog is in, so that readers and transactions find it without the lease.
    pub(crate) fn note_slot(&mut self, lease: &Lease, spec: &DialogSpec) {
        if let Some(dialog) = lease.dialog()
            && self.dialogs.put_in_slot(dialog, Lease::mutex(lease), spec)
            && let Some(slot) = groups::slot_index(spec)
            && let Some(known) = self.routes.slot(&Route::of(spec), slot)
        {
            known.latest = Some(dialog);
        }
    }

    /// Records that the pool has sent on a shared dialog, so that `flush` looks for its unsent messages.
    pub(crate) fn note_sent(&mut self, route: &Route, dialog: ConversationHandle) {
        if !self.unsent.note_send(route.number(), dialog) {
            self.unsent.add(route.number(), dialog);
            if self.unsent.is_full(self.dialogs.len() + self.routes.len()) {
                self.unsent.trim(|each| self.dialogs.knows(each), &self.routes.numbers());
            }
        }
    }

    /// Records that a transaction has sent on the dialog of a slot without leasing the slot, which is then not idle.
    pub(crate) fn note_use(&mut self, route: &Route, slot: usize, dialog: ConversationHandle, now: Instant) {
        if let Some(mut lease) = self.routes.slots(route).try_lease(slot) {
            lease.sent(0, 0, now);
        }
        if let Some(known) = self.routes.slot(route, slot) {
            known.latest = Some(dialog);
        }
        self.dialogs.note_use(dialog, now);
    }

    /// The open dialog of a slot, if the pool knows it without leasing the slot.
    pub(crate) fn known_dialog(
        &mut self,
        route: &Route,
        slot: usize,
        options: &PoolOptions,
        now: Instant,
    ) -> Option<ConversationHandle> {
        let latest = self.routes.slot(route, slot).and_then(|known| known.latest);
        latest
            .filter(|dialog| self.dialogs.is_open(*dialog))
            .or_else(|| self.reusable(&options.slot_spec(route, slot), now))
    }

    /// An open dialog that can fill an empty slot with this spec.
    pub(crate) fn reusable(&mut self, spec: &DialogSpec, now: Instant) -> Option<ConversationHandle> {
        self.dialogs.reusable(spec).or_else(|| self.adopt_listed(spec, now))
    }

    /// Adopts the dialog that the scan has found for the slot with this spec as reusable, if there is one.
    pub(crate) fn adopt_listed(&mut self, spec: &DialogSpec, now: Instant) -> Option<ConversationHandle> {
        let listed = self.routes.slot(&Route::of(spec), groups::slot_index(spec)?)?.listed.take();
        let dialog = listed.filter(|dialog| !self.dialogs.knows(*dialog))?;
        self.dialogs.adopt(dialog);
        self.dialogs.keep_for_reuse(dialog, spec, now);
        Some(dialog)
    }
}
