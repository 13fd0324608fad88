//! Forgets a pool's least recently used destinations, so that its memory is bounded.
//!
//! Their dialogs stay open, and the next send finds them as a new process would. A pool with an end-of-stream message
//! could not find them again, so it retires them.

use super::moved::MovedSearch;
use crate::client::connect::Session;
use crate::client::error::{ErrorKind, Result};
use crate::client::send::delivery_status;
use crate::client::send::dialog_pool::{
    Dialogs, LAST_CHECK_TIMEOUT, Lease, Pool, Route, Slot, SlotInUse, Standing, State,
};
use crate::client::values::ConversationHandle;

/// A route that is about to be forgotten. No call can use its slots meanwhile.
struct Unused {
    route: Route,
    last_use: u64,
    slots: Vec<Lease>,
}

/// Sending works without this, so a failure is only logged. The next new destination tries again.
pub(crate) async fn forget_unused_routes(pool: &Pool, session: &mut Session) {
    let Ok(_only_caller) = pool.forgetting.try_lock() else { return };
    let unused = lease_surplus(&mut pool.state(), pool.options.max_destinations);
    // The caller may be a handler that has locked one of their dialogs.
    match tokio::time::timeout(LAST_CHECK_TIMEOUT, check_delivery(pool, session, &unused)).await {
        Ok(Ok(are_delivered)) => {
            let forget = |it: Unused| it.forget(&mut pool.state(), are_delivered);
            for hash in unused.into_iter().filter_map(forget).collect::<Vec<_>>() {
                pool.leave_if_inactive(hash).await;
            }
        }
        Ok(Err(error)) => tracing::debug!(%error, "unused destinations could not be checked"),
        Err(_elapsed) => tracing::debug!("checking unused destinations took too long"),
    }
}

/// The routes beyond the limit whose slots are all free.
fn lease_surplus(state: &mut State, limit: usize) -> Vec<Unused> {
    let surplus = state.routes.take_surplus(limit).into_iter();
    let lease = |(route, last_use)| {
        let slots = state.routes.slots(&route).lease_free().collect::<Option<_>>()?;
        Some(Unused { route, last_use, slots })
    };
    surplus.filter_map(lease).collect()
}

/// Retires the dialogs that no process would find again. Returns whether nothing is pending on the others.
async fn check_delivery(pool: &Pool, session: &mut Session, unused: &[Unused]) -> Result<bool> {
    let mut dialogs = Vec::new();
    for each in unused {
        if pool.end_of_stream.is_some() && pool.options.shared.is_none() {
            let spec = each.route.spec(&pool.options);
            let known = each.dialogs(&pool.state().dialogs);
            for dialog in known.into_iter().filter(|dialog| pool.state().dialogs.is_open(*dialog)) {
                let mut slot = Slot::default();
                let mut in_use = SlotInUse::new(pool, session, &mut slot, &spec);
                in_use.retire(dialog).await?;
                in_use.keep_as_spare();
            }
        }
        dialogs.extend(each.dialogs(&pool.state().dialogs));
    }

    let searches = Vec::from_iter(unused.iter().map(|each| MovedSearch::new(pool, Some(&each.route))));
    let mut are_delivered = match delivery_status::count_pending(session, &dialogs).await {
        Err(error) if error.kind() == ErrorKind::PendingUnknown => false,
        pending => pending? == 0,
    };
    for search in searches {
        are_delivered = are_delivered && search.finds_none_pending(session).await?;
    }
    Ok(are_delivered)
}

impl Unused {
    /// The dialogs that the pool remembers for the route, except the retiring ones, which have a limit of their own.
    fn dialogs(&self, known: &Dialogs) -> Vec<ConversationHandle> {
        let in_slots = self.slots.iter().filter_map(|slot| slot.dialog()).filter(|it| known.is_open(*it));
        let aside = known
            .all_aside()
            .filter(|it| it.standing != Standing::Retiring && self.route.describes(&it.spec));
        in_slots.chain(aside.map(|it| it.dialog)).chain(known.claimed(Some(self.route.number()))).collect()
    }

    /// Forgets the route and returns its destination hash, unless a call has started to use it meanwhile.
    fn forget(self, state: &mut State, is_delivered: bool) -> Option<u32> {
        if !state.routes.is_unused_since(&self.route, self.last_use) {
            return None;
        }
        for dialog in self.dialogs(&state.dialogs) {
            state.dialogs.forget(dialog);
        }
        state.dialogs.forget_claimed(self.route.number());
        state.routes.unconfirmed += u64::from(!is_delivered);
        state.routes.forget(&self.route)
    }
}

#[cfg(test)]
#[cfg(feature = "emulator")]
#[path = "forget_tests.rs"]
mod tests;
