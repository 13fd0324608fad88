//! Waiting for the delivery of a pool's messages, and closing its dialogs without deleting a message.
//!
//! It works in rounds. Each round ends or retires the dialogs that allow it, repairs the failed ones and counts
//! the messages that are still pending. The rounds stop when waiting cannot help or the time is up.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::undelivered::{SEE_PENDING, Undelivered};
use crate::client::connect::Session;
use crate::client::conversation::guard::{self, EndRule, Ending};
use crate::client::error::{ErrorKind, Result};
use crate::client::runtime::{HashMap, Instant};
use crate::client::send::dialog_pool::destination::Route;
use crate::client::send::dialog_pool::repair::leftovers::Ends;
use crate::client::send::dialog_pool::slots::in_use::SlotInUse;
use crate::client::send::dialog_pool::slots::lease;
use crate::client::send::dialog_pool::slots::slot::Slot;
use crate::client::send::dialog_pool::state::dialogs::{SetAside, Standing};
use crate::client::send::dialog_pool::{PENDING_CHECKS, Pool, groups, held, within};
use crate::client::send::{DeliveryStatus, delivery_status};
use crate::client::statements::{DialogSpec, slots};
use crate::client::values::ConversationHandle;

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

/// What the rounds of one call have done so far.
struct Progress {
    goal: Goal,
    /// For each destination checked in this round, whether no other pool uses its slots.
    is_alone: HashMap<u32, bool>,
    /// Messages that were moved to `ssbroker.unsent`.
    unsent: u64,
    /// Dialogs that an earlier round worked on or began. They stay selected although they are not idle.
    selected: Vec<ConversationHandle>,
    /// Dialogs that had nothing pending in some round. Any message pending on them later was sent after this call
    /// began.
    delivered: Vec<ConversationHandle>,
    /// Whether this round began a dialog, which the next one has to close.
    has_successors: bool,
}

impl Progress {
    /// Records what closing `dialog` did, and returns the dialog that is in its slot now.
    fn record(&mut self, dialog: ConversationHandle, in_use: &SlotInUse<'_>) -> Option<ConversationHandle> {
        let remaining = in_use.dialog();
        self.unsent += in_use.unsent;
        self.has_successors |= remaining.is_some_and(|remaining| remaining != dialog);
        for each in remaining.into_iter().chain([dialog]) {
            if !self.selected.contains(&each) {
                self.selected.push(each);
            }
        }
        remaining
    }
}

impl Pool {
    /// Closes the selected dialogs, and returns an error if some of their messages are not delivered.
    pub(crate) async fn close(&self, selection: Selection<'_>, goal: Goal) -> Result<()> {
        within(self.options.close_timeout, self.close_in_rounds(selection, goal)).await
    }

    async fn close_in_rounds(&self, selection: Selection<'_>, goal: Goal) -> Result<()> {
        let (started, timeout) = (Instant::now(), self.options.close_timeout);
        if !matches!(selection, Selection::Idle(_)) {
            self.close_leftovers(selection.route(), goal).await?;
        }
        let mut progress = Progress {
            goal,
            is_alone: HashMap::default(),
            unsent: 0,
            selected: Vec::new(),
            delivered: Vec::new(),
            has_successors: false,
        };
        let mut checks = 0;
        loop {
            progress.is_alone.clear();
            let in_slots = self.close_slots(selection, &mut progress).await?;
            let mut left = self.close_aside(selection, &in_slots, &mut progress).await?;
            left.unsent = progress.unsent;
            let has_successors = std::mem::take(&mut progress.has_successors);
            let time_left = timeout.saturating_sub(started.elapsed());
            if !(left.may_arrive() || has_successors) || time_left.is_zero() {
                left.forgotten = self.unconfirmed_routes(selection);
                return left.into_result(timeout);
            }
            tokio::time::sleep(PENDING_CHECKS.longest(checks).min(time_left)).await;
            checks += 1;
        }
    }

    /// How many forgotten routes may have pending messages that this call has not checked. A call for all routes
    /// reports each once.
    fn unconfirmed_routes(&self, selection: Selection<'_>) -> u64 {
        match selection {
            Selection::All => std::mem::take(&mut held(&self.routes).unconfirmed),
            Selection::Route(_) if !self.options.shares_slots() => held(&self.routes).unconfirmed,
            Selection::Route(_) | Selection::Idle(_) => 0,
        }
    }

    /// A pool that closes stops counting as running first, so that the last of several ends the dialogs.
    async fn close_leftovers(&self, only: Option<&Route>, goal: Goal) -> Result<()> {
        if !self.options.shares_slots() {
            return Ok(());
        }
        // This pool may have sent on any slot of the route before it forgot the route.
        if let Some(route) = only.filter(|_| held(&self.routes).has_forgotten()) {
            self.start_using(route, &self.sessions).await?;
            (0..self.options.slots()).for_each(|slot| _ = self.adopt_listed(route, slot));
        }
        let routes = held(&self.routes).select(only);
        for (route, destination) in &routes {
            let mut ends = Ends::None;
            if goal == Goal::End {
                held(&self.routes).deactivate(route);
                self.leave_if_inactive(*destination).await;
                ends = if self.presence.is_alone(*destination).await? { Ends::All } else { Ends::Owned };
            }
            self.clean_up(&mut *self.sessions.get().await?, route, ends).await;
        }
        Ok(())
    }

    /// Whether open dialogs with this spec should be ended. The caller must not hold a connection.
    async fn may_end(&self, spec: &DialogSpec, progress: &mut Progress) -> Result<bool> {
        if progress.goal == Goal::Deliver || !groups::is_of_slot(spec) {
            return Ok(progress.goal == Goal::End);
        }
        let destination = groups::slots_of(spec).destination;
        let is_alone = match progress.is_alone.get(&destination) {
            Some(known) => *known,
            None => self.presence.is_alone(destination).await?,
        };
        progress.is_alone.insert(destination, is_alone);
        Ok(is_alone)
    }

    /// Closes the dialogs that are in slots, and returns those that are in them afterwards.
    async fn close_slots(
        &self,
        selection: Selection<'_>,
        progress: &mut Progress,
    ) -> Result<Vec<ConversationHandle>> {
        let mut remaining = Vec::new();
        if progress.goal == Goal::Deliver {
            let is_selected = |number| selection.route().is_none_or(|route| route.number() == number);
            let claimed = held(&self.claimed);
            remaining.extend(
                claimed.iter().filter(|((route, _), _)| is_selected(*route)).map(|(_, dialog)| *dialog),
            );
        }
        for (route, index, place) in self.places.all(selection.route()) {
            let leased = match selection {
                Selection::Idle(idle) => lease::try_lease(&place).filter(|leased| {
                    leased.is_idle(idle, Instant::now())
                        || leased.dialog().is_some_and(|(dialog, ..)| progress.selected.contains(&dialog))
                }),
                Selection::All | Selection::Route(_) => Some(lease::lease(&place).await),
            };
            let Some(mut leased) = leased else { continue };
            let Some((dialog, ..)) = leased.dialog() else { continue };
            if !self.dialogs().is_open(dialog) {
                continue;
            }
            let spec = self.options.slot_spec(&route, index);
            let may_end = self.may_end(&spec, progress).await?;
            let mut session = self.sessions.get().await?;
            let mut in_use = self.slot_in_use(&mut session, &mut leased, &spec);
            in_use.close(dialog, Standing::Spare, may_end).await?;
            remaining.extend(progress.record(dialog, &in_use));
            self.remember(&leased, &spec);
        }
        Ok(remaining)
    }

    /// Closes the dialogs that are in no slot, and counts what is pending on them and on `in_slots`.
    async fn close_aside(
        &self,
        selection: Selection<'_>,
        in_slots: &[ConversationHandle],
        progress: &mut Progress,
    ) -> Result<Undelivered> {
        let mut left = Undelivered::default();
        let aside = self.selected_aside(selection, progress);
        if aside.is_empty() && in_slots.is_empty() {
            return Ok(left);
        }
        let mut remaining = in_slots.to_vec();
        let (aside, unseen) = without_delivered(&mut *self.sessions.get().await?, aside).await?;
        remaining.extend(unseen);
        for SetAside { dialog, spec, standing, .. } in aside {
            let may_end = standing == Standing::Spare && self.may_end(&spec, progress).await?;
            let mut session = self.sessions.get().await?;
            let mut slot = Slot::default();
            let mut in_use = self.slot_in_use(&mut session, &mut slot, &spec);
            in_use.close(dialog, standing, may_end).await?;
            let successor = progress.record(dialog, &in_use);
            if let Some(successor) = successor {
                self.keep_spare(successor, &spec);
            }
            // A successor whose last message ends the stream is retiring, and is counted in the next round.
            progress.has_successors |=
                standing == Standing::Retiring && self.dialogs().aside(dialog).is_none();
            remaining.extend(successor.into_iter().chain([dialog]));
        }
        remaining.sort_unstable_by_key(|dialog| dialog.as_uuid());
        remaining.dedup();
        remaining.retain(|dialog| !progress.delivered.contains(dialog));
        let mut session = self.sessions.get().await?;
        for dialog in remaining {
            let is_stuck = self.dialogs().aside(dialog).is_some_and(|it| it.standing == Standing::Stuck);
            let status = self.read_delivery(&mut session, dialog).await?;
            if progress.goal == Goal::Deliver && status.pending == Some(0) {
                progress.delivered.push(dialog);
            }
            left.add(status, is_stuck);
        }
        Ok(left)
    }

    /// The status of a dialog. If the login cannot see pending messages, a target in this database still shows how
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
        if !self.has_warned_of_pending.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                "this login cannot see pending messages, so flush and close cannot confirm delivery to another database, \
                 and close leaves the dialogs open; {SEE_PENDING}"
            );
        }
        // The process that ended our side has already dealt with the dialog's pending messages.
        let is_ended = match status.state {
            None => self.prechecks.sees_dialogs(),
            Some(state) => matches!(state.code(), "DO" | "CD"),
        };
        status.pending =
            if is_ended { Some(0) } else { delivery_status::not_arrived(session, dialog).await? };
        Ok(status)
    }

    fn selected_aside(&self, selection: Selection<'_>, progress: &Progress) -> Vec<SetAside> {
        let is_selected =
            |each: &&SetAside| selection.includes(each) || progress.selected.contains(&each.dialog);
        self.dialogs().all_aside().filter(is_selected).cloned().collect()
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
    async fn close(&mut self, dialog: ConversationHandle, standing: Standing, may_end: bool) -> Result<()> {
        if may_end && self.shared.end_of_stream.is_some() {
            return self.retire(dialog).await;
        }
        if may_end && self.end_if_delivered(dialog).await? {
            return Ok(());
        }
        let status = delivery_status::undelivered(self.session, dialog).await?;
        // Ending a retiring dialog is left to the reader of the queue, unless messages need a new dialog.
        let needs_repair = match standing {
            Standing::Spare => status.is_finished(),
            Standing::Retiring => status.is_finished() && status.pending != Some(0),
            Standing::Unread | Standing::Stuck | Standing::Foreign => true,
        };
        if needs_repair { self.replace(dialog).await } else { Ok(()) }
    }

    /// Ends our side if nothing is unread, pending or uncommitted, and returns whether it did.
    pub(crate) async fn end_if_delivered(&mut self, dialog: ConversationHandle) -> Result<bool> {
        let queue = self.shared.queue_of(self.session, &self.spec.from, dialog).await?;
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
            self.shared.places.forget(dialog);
            self.shared.dialogs().ended(dialog);
        }
        Ok(ending == Ending::Ended)
    }
}
