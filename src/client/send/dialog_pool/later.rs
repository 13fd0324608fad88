//! Keeps a key's order for messages that are sent later, as delayed messages or schedules.
//!
//! Such a message is stored with the id of its slot, and the pump sends it on that slot's dialog when it is due. The pump
//! begins no such dialog. It would take the slot over instead, and a busy slot returns late. So the pool begins the
//! dialog beforehand, and `close` leaves it open while messages wait for it.

use std::borrow::Cow;
use std::sync::Arc;

use uuid::Uuid;

use super::DialogPool;
use super::choice::Sharing;
use super::destination::{Destination, Route};
use super::pool::Pool;
use super::slots::{SlotInUse, slot_of_key, storable_key};
use crate::client::connect::Session;
use crate::client::error::Result;
use crate::client::runtime::continue_in_task;
use crate::client::statements::{self, LockWait, Relation};

impl DialogPool {
    /// The id of the slot whose order a stored message has to keep, if there is one.
    pub(crate) fn slot_for_later(&self, destination: &Destination) -> Option<Uuid> {
        let index = self.inner.ordered_slot(destination)?;
        match self.inner.options.slot_spec(&destination.route, index).relation {
            Relation::Slot { group, .. } => Some(group),
            _ => None,
        }
    }

    /// The key with which a message is stored.
    pub(crate) fn key_for_later<'d>(&self, destination: &'d Destination) -> Option<Cow<'d, str>> {
        destination.order_key().map(|key| storable_key(key, self.inner.options.slots()))
    }

    /// Whether the table of delayed messages has the column for that id. Only a yes is remembered, so that a running
    /// pool notices an upgrade.
    pub(crate) async fn stores_slots(&self, session: &mut Session) -> Result<bool> {
        if self.inner.state().stores_slots {
            return Ok(true);
        }

        let results = session.batch(statements::delay_support()).await?;
        let Some(row) = results.first_row() else { return Ok(false) };
        let has_column = row.get::<i32>("has_slot_column")? == 1;
        let has_pump = row.get::<i32>("has_pump")? == 1;

        let mut state = self.inner.state();
        state.stores_slots = has_column;
        // That spares the request for the warning about a missing pump.
        state.has_checked_delays |= has_pump;
        Ok(has_column)
    }

    /// Makes sure that the slot of a message that is about to be stored has a dialog, if its target is shared. The
    /// message keeps its order without that, so a failure is only logged.
    pub(crate) async fn prepare_for_later(&self, destination: &Destination) {
        let Some(index) = self.inner.ordered_slot(destination) else { return };
        let pool = Arc::clone(&self.inner);
        let route = destination.route.clone();

        // It holds the slot, which must not wait for a caller that stops polling.
        let begun = continue_in_task(|_| async move { Box::pin(pool.ensure_dialog(&route, index)).await });
        if let Err(error) = begun.await {
            tracing::debug!(%error, "no dialog was begun for a message that is sent later");
        }
    }
}

impl Pool {
    /// The pump cannot require encryption, so the stored messages of such a pool are left to `run_delayed`.
    fn ordered_slot(&self, destination: &Destination) -> Option<usize> {
        let options = &self.options;
        if self.sharing(destination) != Sharing::Required || !options.shares_slots() || options.encryption {
            return None;
        }
        Some(destination.order_key().map_or(0, |key| slot_of_key(key, options.slots())))
    }

    async fn ensure_dialog(&self, route: &Route, index: usize) -> Result<()> {
        // The caller may have a transaction.
        let sessions = self.sessions.beside_transactions();
        self.start_using(route, &sessions).await?;

        // A call that has the slot now is giving it a dialog anyway.
        let slots = self.state().routes.slots(route);
        let Some(mut lease) = slots.try_lease(index) else { return Ok(()) };
        if lease.dialog().is_some() || self.is_known_separate(route, Sharing::Accepted) {
            return Ok(());
        }

        let mut session = sessions.get().await?;
        if self.needs_separate_dialogs(&mut session, route, Sharing::Accepted).await? {
            return Ok(());
        }

        let spec = self.options.slot_spec(route, index);
        let lock_wait = LockWait::SeveralCommits;
        let mut in_use = SlotInUse { lock_wait, ..SlotInUse::new(self, &mut session, &mut lease, &spec) };
        let ready = in_use.make_ready().await;
        self.state().note_slot(&lease, &spec);
        ready.map(drop)
    }
}
