//! Finds the messages that have left a pool's dialogs without being delivered.
//!
//! The session that ends a failed dialog moves its pending messages to `ssbroker.unsent`, or sends them again. Nothing
//! links the new dialog to the old one. So if the pool loses sight of a dialog before its messages were seen to arrive,
//! it checks the whole destination. With the pump, the session that ends a dialog records if they have arrived.

use super::undelivered::Undelivered;
use crate::client::connect::Session;
use crate::client::error::Result;
use crate::client::runtime::{HashMap, HashSet};
use crate::client::send::delivery_status::{self, DeliveryStatus, UnsentRows};
use crate::client::send::dialog_pool::destination::Route;
use crate::client::send::dialog_pool::pool::Pool;
use crate::client::send::dialog_pool::state::{SendNumber, State};
use crate::client::statements;
use crate::client::statements::slots::targets::Counted;
use crate::client::values::{ConversationHandle, Row};

/// The unconfirmed dialogs that the pool no longer uses or that are ended, by the number of their route.
type OutOfSight = HashMap<i64, Vec<ConversationHandle>>;

/// The search of one call of `flush`, `close` or `retire_idle`, or for a route that the pool is about to forget.
pub(super) struct MovedSearch<'a> {
    pool: &'a Pool,
    only: Option<&'a Route>,
    /// The last send before the call.
    last_send: SendNumber,
    /// Dialogs that were still working when they had nothing pending, so that none of their messages has moved.
    delivered: HashSet<ConversationHandle>,
}

impl<'a> MovedSearch<'a> {
    pub(super) fn new(pool: &'a Pool, only: Option<&'a Route>) -> Self {
        let last_send = pool.state().unsent.last_send();
        Self { pool, only, last_send, delivered: HashSet::default() }
    }

    pub(super) fn note_delivered(&mut self, dialog: ConversationHandle) {
        self.delivered.insert(dialog);
        self.pool.state().unsent.confirm(dialog, self.last_send);
    }

    /// Call it when earlier messages may have been sent again on those dialogs.
    pub(super) fn forget_delivered(&mut self) {
        self.delivered.clear();
    }

    /// Records the unsent messages in the pool, and adds to `left` those that may be pending on other dialogs.
    ///
    /// Call it after counting the pending messages of the pool's dialogs, because a message leaves the transmission
    /// queue only after it has been moved.
    pub(super) async fn run(&self, left: &mut Undelivered) -> Result<()> {
        let pool = self.pool;
        let dialogs = self.dialogs();
        if !dialogs.is_empty() {
            self.check_dialogs(&mut *pool.sessions.get().await?, &dialogs, left).await?;
        }

        // Later sends must not take these rows for theirs. The scan of the slots has read the id before any repair.
        let has_sent = self.last_send != SendNumber::default();
        if has_sent && (!pool.options.shares_slots() || pool.state().reports.has_unreported()) {
            pool.read_last_unsent(&mut *pool.sessions.get().await?).await;
        }
        Ok(())
    }

    /// Like [`run`](Self::run), for a call that has counted the pending messages of only these dialogs.
    pub(super) async fn run_for(&self, counted: &[ConversationHandle], left: &mut Undelivered) -> Result<()> {
        let mut dialogs = self.dialogs();
        dialogs.retain(|dialog| counted.contains(dialog));
        if dialogs.is_empty() {
            return Ok(());
        }
        self.check_dialogs(&mut *self.pool.sessions.get().await?, &dialogs, left).await
    }

    /// Like [`run`](Self::run), for dialogs that have nothing pending. Returns whether that holds for other dialogs too.
    pub(super) async fn finds_none_pending(&self, session: &mut Session) -> Result<bool> {
        let mut left = Undelivered::default();
        self.check_dialogs(session, &self.dialogs(), &mut left).await?;
        Ok(left.has_none_pending())
    }

    fn dialogs(&self) -> Vec<ConversationHandle> {
        let state = self.pool.state();
        let used = state.unsent.dialogs(self.only.map(Route::number));
        used.filter(|dialog| !self.delivered.contains(dialog)).collect()
    }

    async fn check_dialogs(
        &self,
        session: &mut Session,
        dialogs: &[ConversationHandle],
        left: &mut Undelivered,
    ) -> Result<()> {
        let pool = self.pool;
        let finished: Vec<_> =
            dialogs.iter().filter(|dialog| !pool.state().dialogs.knows(**dialog)).collect();
        let has_none_pending = left.has_none_pending();
        let found = delivery_status::count_unsent(session, dialogs).await?;
        let mut out_of_sight = self.note_rows(&found, has_none_pending);

        let routes = pool.state().routes.select(self.only);
        for (route, ..) in routes {
            let Some(dialogs) = out_of_sight.remove(&route.number()) else { continue };
            let status = self.check_destination(session, &route, &dialogs).await?;
            // Otherwise the call fails anyway, and would count its own dialogs twice.
            if has_none_pending {
                left.add(status, false);
            }
        }

        // The remaining routes were checked when the pool forgot them.
        let state = &mut *pool.state();
        for dialog in out_of_sight.into_values().flatten() {
            state.unsent.confirm(dialog, self.last_send);
        }
        for &dialog in finished {
            if !state.dialogs.knows(dialog) && state.unsent.unconfirmed_after(dialog).is_none() {
                state.unsent.forget(dialog);
            }
        }
        Ok(())
    }

    /// Records the rows of each dialog. If nothing is pending, that confirms the dialogs that are still open.
    fn note_rows(&self, found: &[UnsentRows], has_none_pending: bool) -> OutOfSight {
        let state = &mut *self.pool.state();
        let counted_by_route = state.routes.first_unsent_by_number();
        let mut out_of_sight = OutOfSight::default();
        for &UnsentRows { dialog, is_open, is_delivered, count, last_id, lost } in found {
            let Some(route) = state.unsent.route_of(dialog) else { continue };
            let newly_lost = state.unsent.note_lost(dialog, lost);
            state.reports.add(route, newly_lost, |counts| &mut counts.lost);

            if counted_by_route.get(&route).is_none_or(|first| last_id <= *first) {
                let new = state.unsent.note_rows(dialog, count);
                state.reports.add(route, new, |counts| &mut counts.of_dialogs);
            }

            // A dialog that is hidden from this login does not look open, and another process may have ended it.
            let is_in_sight = state.dialogs.knows(dialog) && is_open;
            if is_delivered || (is_in_sight && has_none_pending) {
                state.unsent.confirm(dialog, self.last_send);
            } else if !is_in_sight && state.unsent.unconfirmed_after(dialog).is_some() {
                out_of_sight.entry(route).or_default().push(dialog);
            }
        }
        out_of_sight
    }

    /// Counts the messages of all processes on a route. If none is pending, that confirms `dialogs`.
    async fn check_destination(
        &self,
        session: &mut Session,
        route: &Route,
        dialogs: &[ConversationHandle],
    ) -> Result<DeliveryStatus> {
        let pool = self.pool;
        let spec = route.spec(&pool.options);
        // A concurrent call may have confirmed all of them.
        let first_id = |state: &State| {
            dialogs
                .iter()
                .filter_map(|dialog| state.unsent.unconfirmed_after(*dialog))
                .min()
                .unwrap_or(i64::MAX)
        };
        loop {
            let after = first_id(&pool.state());
            let status = pool.count_destination(session, &spec, Counted::All, after).await?;

            // A concurrent call has counted some of these rows.
            let state = &mut *pool.state();
            if first_id(state) != after {
                continue;
            }
            if status.unsent > 0 {
                state.reports.add(route.number(), status.unsent, |counts| &mut counts.possible);
                state.unsent.note_counted(route.number(), status.last_unsent);
            }
            if status.delivery.pending == Some(0) {
                for &dialog in dialogs {
                    state.unsent.confirm(dialog, self.last_send);
                }
            }
            return Ok(status.delivery);
        }
    }
}

impl Pool {
    /// Reads the last id of `ssbroker.unsent`. A failure is only logged, because it can only make `flush` report more.
    pub(crate) async fn read_last_unsent(&self, session: &mut Session) {
        let results = session.execute(&statements::last_unsent()).await;
        let noted = results.and_then(|it| it.first_row().map_or(Ok(()), |row| self.note_last_unsent(row)));
        if let Err(error) = noted {
            tracing::debug!(%error, "the last id of ssbroker.unsent could not be read");
        }
    }

    /// Records the column `last_unsent` of a row. For a login that cannot read it, the pool keeps what it knows.
    pub(crate) fn note_last_unsent(&self, row: &Row) -> Result<()> {
        let read: Option<i64> = row.get("last_unsent")?;
        let last_id = &mut self.state().unsent.last_id;
        *last_id = read.or(*last_id).or(Some(0));
        Ok(())
    }
}
