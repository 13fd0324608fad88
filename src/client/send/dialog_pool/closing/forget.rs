//! Forgets a pool's least recently used destinations, so that its memory is bounded.
//!
//! Their dialogs stay open, and the next send finds them as a new process would. A pool with an end-of-stream message
//! could not find them again, so it retires them.

use crate::client::connect::Session;
use crate::client::error::{ErrorKind, Result};
use crate::client::send::delivery_status;
use crate::client::send::dialog_pool::destination::Route;
use crate::client::send::dialog_pool::slots::lease::Leased;
use crate::client::send::dialog_pool::slots::slot::Slot;
use crate::client::send::dialog_pool::state::dialogs::Standing;
use crate::client::send::dialog_pool::{LAST_CHECK_TIMEOUT, Pool, held};
use crate::client::values::ConversationHandle;

/// A route that is about to be forgotten. No call can use its slots meanwhile.
struct Unused {
    route: Route,
    last_use: u64,
    slots: Vec<Leased>,
}

impl Pool {
    pub(crate) fn has_too_many_routes(&self) -> bool {
        held(&self.routes).len() > self.options.max_destinations
    }

    /// Sending works without this, so a failure is only logged. The next new destination tries again.
    pub(crate) async fn forget_unused_routes(&self, session: &mut Session) {
        let Ok(_only_caller) = self.forgetting.try_lock() else { return };
        let surplus = held(&self.routes).take_surplus(self.options.max_destinations);
        let lease = |(route, last_use)| {
            let slots = self.places.lease_free(&route).into_iter().collect::<Option<_>>()?;
            Some(Unused { route, last_use, slots })
        };
        let unused: Vec<Unused> = surplus.into_iter().filter_map(lease).collect();
        // The caller may be a handler that has locked one of their dialogs.
        match tokio::time::timeout(LAST_CHECK_TIMEOUT, self.check_delivery(session, &unused)).await {
            Ok(Ok(are_delivered)) => {
                let left: Vec<u32> =
                    unused.into_iter().filter_map(|it| self.forget(it, are_delivered)).collect();
                for destination in left {
                    self.leave_if_inactive(destination).await;
                }
            }
            Ok(Err(error)) => tracing::debug!(%error, "unused destinations could not be checked"),
            Err(_elapsed) => tracing::debug!("checking unused destinations took too long"),
        }
    }

    /// Retires the dialogs that no process would find again. Returns whether nothing is pending on the others.
    async fn check_delivery(&self, session: &mut Session, unused: &[Unused]) -> Result<bool> {
        let mut dialogs = Vec::new();
        for each in unused {
            if self.end_of_stream.is_some() && self.options.shared.is_none() {
                self.retire_all(session, each).await?;
            }
            dialogs.extend(self.dialogs_of(each));
        }
        match delivery_status::count_pending(session, &dialogs).await {
            Err(error) if error.kind() == ErrorKind::PendingUnknown => Ok(false),
            pending => Ok(pending? == 0),
        }
    }

    async fn retire_all(&self, session: &mut Session, unused: &Unused) -> Result<()> {
        let spec = unused.route.spec(&self.options);
        for dialog in self.dialogs_of(unused) {
            let mut slot = Slot::default();
            if self.dialogs().is_open(dialog) {
                self.slot_in_use(session, &mut slot, &spec).retire(dialog).await?;
            }
            slot.dialog().into_iter().for_each(|(successor, ..)| self.keep_spare(successor, &spec));
        }
        Ok(())
    }

    /// The dialogs that the pool remembers for a route, except the retiring ones, which have a limit of their own.
    fn dialogs_of(&self, Unused { route, slots, .. }: &Unused) -> Vec<ConversationHandle> {
        let number = route.number();
        let claimed = held(&self.claimed);
        let claimed = claimed.iter().filter(|((route, _), _)| *route == number).map(|(_, dialog)| *dialog);
        let known = self.dialogs();
        let in_slots = slots.iter().filter_map(|slot| slot.dialog()).map(|(dialog, ..)| dialog);
        let aside =
            known.all_aside().filter(|it| it.standing != Standing::Retiring && route.describes(&it.spec));
        in_slots
            .filter(|dialog| known.is_open(*dialog))
            .chain(aside.map(|it| it.dialog))
            .chain(claimed)
            .collect()
    }

    /// Forgets a route and returns the destination hash in its group ids, unless a call has started to use the route
    /// meanwhile. Such a call waits for the lock on `routes` before it takes a slot.
    fn forget(&self, unused: Unused, is_delivered: bool) -> Option<u32> {
        let (mut routes, route) = (held(&self.routes), &unused.route);
        let is_free = routes.is_unused_since(route, unused.last_use)
            && self.call_queues.forget(route)
            && self.places.forget_route(route);
        if !is_free {
            return None;
        }
        let in_slots = unused.slots.iter().filter_map(|slot| slot.dialog());
        in_slots.for_each(|(dialog, ..)| self.places.forget(dialog));
        self.dialogs_of(&unused).into_iter().for_each(|dialog| self.dialogs().release(dialog));
        let number = route.number();
        held(&self.claimed).retain(|(route, _), _| *route != number);
        routes.unconfirmed += u64::from(!is_delivered);
        routes.forget(route)
    }
}

#[cfg(test)]
#[cfg(feature = "emulator")]
#[path = "forget_tests.rs"]
mod tests;
