//! Forgets a pool's least recently used destinations, so that its memory is bounded.
//!
//! Their dialogs stay open, and the next send finds them as a new process would. A pool with an end-of-stream message
//! could not find them again, so it retires them.

use super::LAST_CHECK_TIMEOUT;
use super::moved::MovedSearch;
use crate::client::connect::Session;
use crate::client::error::{ErrorKind, Result};
use crate::client::send::delivery_status;
use crate::client::send::dialog_pool::destination::Route;
use crate::client::send::dialog_pool::pool::Pool;
use crate::client::send::dialog_pool::slots::{Lease, Slot, SlotInUse};
use crate::client::send::dialog_pool::state::{AsideReason, Dialogs, State};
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
    // The check comes first, because an end-of-stream message to another server is always pending for a moment.
    let check_and_retire = async {
        let are_delivered = check_delivery(pool, session, &unused).await?;
        retire_dialogs(pool, session, &unused).await.map(|()| are_delivered)
    };

    // The caller may be a handler that has locked one of their dialogs.
    match tokio::time::timeout(LAST_CHECK_TIMEOUT, check_and_retire).await {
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

/// Returns whether the messages to these routes are known to be delivered.
async fn check_delivery(pool: &Pool, session: &mut Session, unused: &[Unused]) -> Result<bool> {
    let mut dialogs = Vec::new();
    for each in unused {
        let state = pool.state();
        dialogs.extend(each.dialogs(&state.dialogs));
        // Without their route, the pool could not follow the messages of retiring dialogs either.
        let used = state.unsent.dialogs(Some(each.route.number()));
        dialogs.extend(used.filter(|dialog| state.dialogs.is(*dialog, AsideReason::Retiring)));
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

/// Retires the open dialogs of these routes, if no process would find them again.
async fn retire_dialogs(pool: &Pool, session: &mut Session, unused: &[Unused]) -> Result<()> {
    if pool.end_of_stream.is_none() {
        return Ok(());
    }
    for each in unused {
        let spec = each.route.spec(&pool.options);
        let known = each.dialogs(&pool.state().dialogs);
        for dialog in known.into_iter().filter(|dialog| pool.state().dialogs.is_open(*dialog)) {
            let mut slot = Slot::default();
            let mut in_use = SlotInUse::new(pool, session, &mut slot, &spec);
            in_use.retire(dialog).await?;
            in_use.keep_for_reuse();
        }
    }
    Ok(())
}

impl Unused {
    /// The dialogs that the pool remembers for the route, except the retiring ones, which have a limit of their own.
    fn dialogs(&self, known: &Dialogs) -> Vec<ConversationHandle> {
        let in_slots = self.slots.iter().filter_map(|slot| slot.dialog()).filter(|it| known.is_open(*it));
        let aside = known
            .all_aside()
            .filter(|it| it.reason != AsideReason::Retiring && self.route.describes(&it.spec));
        in_slots.chain(aside.map(|it| it.dialog)).collect()
    }

    /// Forgets the route and returns its destination hash, unless a call has started to use it meanwhile.
    fn forget(self, state: &mut State, is_delivered: bool) -> Option<u32> {
        if !state.routes.is_unused_since(&self.route, self.last_use) {
            return None;
        }
        for dialog in self.dialogs(&state.dialogs) {
            state.dialogs.forget(dialog);
        }
        let has_sent_untracked = state.routes.target(&self.route, |target| target.last_unsent.is_some());
        state.reports.forgotten += u64::from(!is_delivered || has_sent_untracked);
        state.routes.forget(&self.route)
    }
}

#[cfg(test)]
#[cfg(feature = "emulator")]
#[path = "forget_tests.rs"]
mod tests;
