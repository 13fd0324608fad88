//! Waiting for the delivery of a pool's messages, and closing its dialogs without deleting a message.
//!
//! It works in rounds. Each round ends or retires the dialogs that allow it, repairs the failed ones and counts
//! the messages that are still pending. The rounds stop when waiting cannot help or the time is up.

use std::time::Duration;

use super::moved::MovedSearch;
use super::undelivered::{SEE_PENDING, Undelivered};
use crate::client::connect::Session;
use crate::client::conversation::guard::{self, EndRule, Ending};
use crate::client::error::{ErrorKind, Result};
use crate::client::runtime::{HashMap, Instant};
use crate::client::send::dialog_pool::repair::Ends;
use crate::client::send::dialog_pool::state::SetAside;
use crate::client::send::dialog_pool::{
    PENDING_CHECKS, Pool, Route, Slot, SlotInUse, Standing, groups, within,
};
use crate::client::send::{DeliveryStatus, delivery_status};
use crate::client::statements::{DialogSpec, slots};
use crate::client::values::{ConversationHandle, ConversationState};

/// What happens to a dialog whose messages are delivered.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Goal {
    /// It stays open.
    Deliver,
    End,
}

/// Which dialogs are closed.
#[derive(Clone, Copy)]
pub(crate) enum Selection<'a> {
    All,
    Route(&'a Route),
    /// Dialogs that are not in use and on which nothing was sent for this long.
    Idle(Duration),
}

impl<'a> Selection<'a> {
    fn route(self) -> Option<&'a Route> {
        match self {
            Self::Route(route) => Some(route),
            Self::All | Self::Idle(_) => None,
        }
    }

    fn includes(self, aside: &SetAside) -> bool {
        match self {
            Self::All => true,
            Self::Route(route) => route.describes(&aside.spec),
            Self::Idle(idle) => aside.since.elapsed() >= idle,
        }
    }
}

/// One call that closes dialogs, and what its rounds have done so far.
struct Closing<'a> {
    pool: &'a Pool,
    selection: Selection<'a>,
    goal: Goal,
    /// For each destination checked in this round, whether no other pool uses its slots.
    is_alone: HashMap<u32, bool>,
    /// Dialogs that an earlier round worked on or began. They stay selected although they are not idle.
    selected: Vec<ConversationHandle>,
    /// Dialogs that had nothing pending in some round. Any message pending on them later was sent after this call
    /// began.
    delivered: Vec<ConversationHandle>,
    moved: MovedSearch<'a>,
    /// Whether this round began a dialog, which the next one has to close.
    has_successors: bool,
}

/// Closes the selected dialogs, and returns an error if some of their messages are not delivered.
pub(crate) async fn close(pool: &Pool, selection: Selection<'_>, goal: Goal) -> Result<()> {
    let (is_alone, selected, delivered) = Default::default();
    let moved = MovedSearch::new(pool, selection.route());
    let closing =
        Closing { pool, selection, goal, is_alone, selected, delivered, moved, has_successors: false };
    within(pool.options.close_timeout, closing.run()).await
}

impl Closing<'_> {
    async fn run(mut self) -> Result<()> {
        let started = Instant::now();
        let timeout = self.pool.options.close_timeout;
        if self.pool.options.shares_slots() && !matches!(self.selection, Selection::Idle(_)) {
            self.close_leftovers().await?;
        }
        let mut checks = 0;
        loop {
            self.is_alone.clear();
            let in_slots = self.close_slots().await?;
            let mut left = self.close_aside(in_slots.clone()).await?;
            self.count_separate(&mut left).await?;

            let has_successors = std::mem::take(&mut self.has_successors);
            let time_left = timeout.saturating_sub(started.elapsed());
            let is_over = |left: &Undelivered| !(left.may_arrive() || has_successors) || time_left.is_zero();
            if is_over(&left) {
                match self.selection {
                    Selection::Idle(_) => self.moved.run_for(&self.counted(&in_slots), &mut left).await?,
                    Selection::All | Selection::Route(_) => self.moved.run(&mut left).await?,
                }
            }
            if is_over(&left) {
                left.unsent = self.pool.state().unsent.take(self.selection.route().map(Route::number));
                left.forgotten = self.unconfirmed_routes();
                return left.into_result(timeout);
            }
            tokio::time::sleep(PENDING_CHECKS.longest(checks).min(time_left)).await;
            checks += 1;
        }
    }

    /// The selected dialogs, except those that this round has skipped because another call is using their slots.
    fn counted(&self, in_slots: &[ConversationHandle]) -> Vec<ConversationHandle> {
        let dialogs = &self.pool.state().dialogs;
        let is_skipped = |it| dialogs.is_open(it) && dialogs.aside(it).is_none() && !in_slots.contains(&it);
        self.selected.iter().copied().filter(|dialog| !is_skipped(*dialog)).collect()
    }

    /// Adds the undelivered messages of the routes on which this pool has used separate dialogs.
    async fn count_separate(&mut self, left: &mut Undelivered) -> Result<()> {
        if matches!(self.selection, Selection::Idle(_)) {
            return Ok(());
        }
        let routes = self.pool.state().routes.select(self.selection.route());
        for (route, ..) in routes {
            if self.pool.has_sent_separately(&route) {
                let status = self.pool.separate_status(&route).await?;
                self.pool.state().unsent.add_of_route(route.number(), status.unsent);
                left.add(status.delivery, false);
            }
        }
        Ok(())
    }

    /// How many forgotten routes may have pending messages that this call has not checked. A call for all routes
    /// reports each once.
    fn unconfirmed_routes(&self) -> u64 {
        let unconfirmed = &mut self.pool.state().routes.unconfirmed;
        match self.selection {
            Selection::All => std::mem::take(unconfirmed),
            Selection::Route(_) if !self.pool.options.shares_slots() => *unconfirmed,
            Selection::Route(_) | Selection::Idle(_) => 0,
        }
    }

    /// A pool that closes stops counting as running first, so that the last of several ends the dialogs.
    async fn close_leftovers(&self) -> Result<()> {
        let pool = self.pool;
        let only = self.selection.route();
        // This pool may have sent on any slot of the route before it forgot the route.
        if let Some(route) = only.filter(|_| pool.state().routes.has_forgotten) {
            pool.start_using(route, &pool.sessions).await?;
            for slot in 0..pool.options.slots() {
                pool.state().adopt_listed(&pool.options.slot_spec(route, slot), Instant::now());
            }
        }
        let routes = pool.state().routes.select(only);
        for (route, hash, _) in routes {
            let Some(hash) = hash else { continue };
            let mut ends = Ends::None;
            if self.goal == Goal::End {
                pool.state().routes.deactivate(&route);
                pool.leave_if_inactive(hash).await;
                ends = if pool.presence.is_alone(hash).await? { Ends::All } else { Ends::Owned };
            }
            pool.clean_up(&mut *pool.sessions.get().await?, &route, ends).await;
        }
        Ok(())
    }

    /// Whether open dialogs with this spec should be ended. The caller must not hold a connection.
    async fn may_end(&mut self, spec: &DialogSpec) -> Result<bool> {
        if self.goal == Goal::Deliver || !groups::is_of_slot(spec) {
            return Ok(self.goal == Goal::End);
        }
        let hash = groups::slots_of(spec).destination;
        let is_alone = match self.is_alone.get(&hash) {
            Some(known) => *known,
            None => self.pool.presence.is_alone(hash).await?,
        };
        self.is_alone.insert(hash, is_alone);
        Ok(is_alone)
    }

    /// Closes a dialog as far as that is possible now, and returns the dialog that is in `slot` afterwards. A dialog
    /// in a slot counts as spare.
    async fn close_one(
        &mut self,
        dialog: ConversationHandle,
        standing: Standing,
        slot: &mut Slot,
        spec: &DialogSpec,
    ) -> Result<Option<ConversationHandle>> {
        let may_end = standing == Standing::Spare && self.may_end(spec).await?;
        let mut session = self.pool.sessions.get().await?;
        let mut in_use = SlotInUse::new(self.pool, &mut session, slot, spec);
        in_use.close(dialog, standing, may_end, self.goal).await?;
        let remaining = in_use.dialog();
        if in_use.unsent > 0 {
            self.pool.state().unsent.add_repaired(Route::of(spec).number(), dialog, in_use.unsent);
        }
        self.has_successors |= remaining.is_some_and(|remaining| remaining != dialog);
        for each in remaining.into_iter().chain([dialog]) {
            if !self.selected.contains(&each) {
                self.selected.push(each);
            }
        }
        Ok(remaining)
    }

    /// Closes the dialogs that are in slots, and returns those that are in them afterwards.
    async fn close_slots(&mut self) -> Result<Vec<ConversationHandle>> {
        let pool = self.pool;
        let only = self.selection.route();
        let mut remaining = Vec::new();
        if self.goal == Goal::Deliver {
            remaining.extend(pool.state().dialogs.claimed(only.map(Route::number)));
        }
        let routes = pool.state().routes.select(only);
        for (route, _, slots) in routes {
            for index in 0..slots.width() {
                let lease = match self.selection {
                    Selection::Idle(idle) => slots.try_lease(index).filter(|lease| {
                        lease.is_idle(idle, Instant::now())
                            || lease.dialog().is_some_and(|it| self.selected.contains(&it))
                    }),
                    Selection::All | Selection::Route(_) => Some(slots.lease(index).await),
                };
                let Some(mut lease) = lease else { continue };
                let Some(dialog) = lease.dialog().filter(|it| pool.state().dialogs.is_open(*it)) else {
                    continue;
                };
                let spec = pool.options.slot_spec(&route, index);
                remaining.extend(self.close_one(dialog, Standing::Spare, &mut lease, &spec).await?);
                pool.state().note_slot(&lease, &spec);
            }
        }
        Ok(remaining)
    }

    /// Closes the dialogs that are in no slot, and counts what is pending on them and on `remaining`.
    async fn close_aside(&mut self, mut remaining: Vec<ConversationHandle>) -> Result<Undelivered> {
        let pool = self.pool;
        let mut left = Undelivered::default();
        let is_selected = |it: &&SetAside| self.selection.includes(it) || self.selected.contains(&it.dialog);
        let aside: Vec<_> = pool.state().dialogs.all_aside().filter(is_selected).cloned().collect();
        if aside.is_empty() && remaining.is_empty() {
            return Ok(left);
        }
        let (aside, unseen) = without_delivered(&mut *pool.sessions.get().await?, aside).await?;
        remaining.extend(unseen);
        for SetAside { dialog, spec, standing, .. } in aside {
            let successor = self.close_one(dialog, standing, &mut Slot::default(), &spec).await?;
            let dialogs = &mut pool.state().dialogs;
            if let Some(successor) = successor {
                dialogs.keep_spare(successor, &spec, Instant::now());
            }
            // A successor whose last message ends the stream is retiring, and is counted in the next round.
            self.has_successors |= standing == Standing::Retiring && dialogs.aside(dialog).is_none();
            remaining.extend(successor.into_iter().chain([dialog]));
        }
        remaining.sort_unstable_by_key(|dialog| dialog.as_uuid());
        remaining.dedup();
        remaining.retain(|dialog| !self.delivered.contains(dialog));
        let mut session = pool.sessions.get().await?;
        for dialog in remaining {
            let is_stuck = pool.state().dialogs.is(dialog, Standing::Stuck);
            let status = self.read_delivery(&mut session, dialog).await?;
            if self.goal == Goal::Deliver && status.pending == Some(0) {
                self.delivered.push(dialog);
            }
            if status.pending == Some(0) && status.state == Some(ConversationState::Conversing) {
                self.moved.note_delivered(dialog);
            }
            left.add(status, is_stuck);
        }
        Ok(left)
    }

    /// The status of a dialog. If the login cannot see pending messages, a target that it sees still shows how
    /// many have arrived.
    async fn read_delivery(
        &self,
        session: &mut Session,
        dialog: ConversationHandle,
    ) -> Result<DeliveryStatus> {
        let mut status = delivery_status::undelivered(session, dialog).await?;
        if status.pending.is_some() {
            return Ok(status);
        }
        if !std::mem::replace(&mut self.pool.state().has_warned_of_pending, true) {
            tracing::warn!(
                "this login cannot see pending messages, so flush and close cannot confirm delivery to a target that it cannot see, \
                 and close leaves the dialogs open; {SEE_PENDING}"
            );
        }
        // The process that ended our side has already dealt with the dialog's pending messages.
        status.pending = if is_ended(self.pool, &status) {
            Some(0)
        } else {
            delivery_status::not_arrived(session, dialog).await?
        };
        Ok(status)
    }
}

/// Whether our side of a dialog is known to be ended.
fn is_ended(pool: &Pool, status: &DeliveryStatus) -> bool {
    match status.state {
        None => !pool.state().hides_dialogs,
        Some(state) => matches!(state.code(), "DO" | "CD"),
    }
}

/// Filters out the retiring dialogs, of which there can be thousands, unless a message is known to be pending on one.
/// Returns them separately if this login cannot see pending messages.
async fn without_delivered(
    session: &mut Session,
    mut aside: Vec<SetAside>,
) -> Result<(Vec<SetAside>, Vec<ConversationHandle>)> {
    let is_retiring = |each: &SetAside| each.standing == Standing::Retiring;
    let retiring: Vec<_> = aside.iter().filter(|each| is_retiring(each)).map(|each| each.dialog).collect();
    let (pending, unseen) = match delivery_status::count_pending(session, &retiring).await {
        Err(error) if error.kind() == ErrorKind::PendingUnknown => (0, retiring),
        pending => (pending?, Vec::new()),
    };
    if pending == 0 {
        aside.retain(|each| !is_retiring(each));
    }
    Ok((aside, unseen))
}

impl SlotInUse<'_> {
    /// Retires, ends or repairs a dialog, as far as that is possible now. `may_end` is true only for an open dialog.
    async fn close(
        &mut self,
        dialog: ConversationHandle,
        standing: Standing,
        may_end: bool,
        goal: Goal,
    ) -> Result<()> {
        if may_end && self.pool.end_of_stream.is_some() {
            return self.retire(dialog).await;
        }
        if may_end {
            let status = delivery_status::undelivered(self.session, dialog).await?;
            // A failed dialog is left to the repair, which knows what to do with its Error message.
            if status.state != Some(ConversationState::Failed) && self.end_if_delivered(dialog).await? {
                if status.pending == Some(0) && !is_ended(self.pool, &status) {
                    self.pool.state().unsent.confirm_ended(dialog);
                }
                return Ok(());
            }
        }

        let status = delivery_status::undelivered(self.session, dialog).await?;
        if standing == Standing::Spare && status.state.is_none() && !self.pool.state().hides_dialogs {
            self.report_vanished(dialog).await?;
        }
        // Without the pump, the endpoint is the only evidence of the target's end for `doctor`. The next send replaces it.
        let is_evidence = standing == Standing::Spare
            && groups::is_of_slot(self.spec)
            && status.pending == Some(0)
            && status.state.is_some_and(|state| state.code() == "DI");
        if goal == Goal::Deliver
            && is_evidence
            && !self.pool.report_end(self.session, dialog, self.spec).await?
        {
            return Ok(());
        }
        // Ending a retiring dialog is left to the reader of the queue, unless messages need a new dialog.
        let needs_repair = match standing {
            Standing::Spare => status.is_finished(),
            Standing::Retiring => status.is_finished() && status.pending != Some(0),
            Standing::Unread | Standing::Stuck | Standing::Foreign => true,
        };
        if needs_repair {
            self.replace(dialog).await?;
        }
        Ok(())
    }

    /// Ends our side if nothing is unread, pending or uncommitted, and returns whether it did.
    pub(crate) async fn end_if_delivered(&mut self, dialog: ConversationHandle) -> Result<bool> {
        let queue = self.queue_of(dialog).await?;
        self.session.begin().await?;
        let ending = async {
            // The guard could not count the messages of a transaction that is still sending on the dialog.
            self.session.execute(&slots::lock_group_of(dialog)).await?;
            guard::attempt(self.session, &queue, dialog, &EndRule::IfDelivered, false).await
        };
        let report = ending.await;
        if report.is_err() && self.session.is_clean() {
            self.session.rollback_if_open().await?;
        }
        let ending = match report {
            Err(error) if error.kind() == ErrorKind::PermissionDenied && groups::is_of_slot(self.spec) => {
                tracing::info!(%dialog, %error, "a dialog that another user began stays open");
                return Ok(false);
            }
            report => report.map_err(|error| error.during(format_args!("ending {dialog}")))?.ending,
        };
        self.session.commit().await?;
        if ending == Ending::Ended {
            self.slot.clear();
            self.pool.state().dialogs.ended(dialog);
        }
        Ok(ending == Ending::Ended)
    }
}
