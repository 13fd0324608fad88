//! The hooks through which the rest of the engine calls the broker: at the end of statements and transactions, and when
//! a wait is cancelled.
//!
//! The underlying engine calls the broker only through this file. The hooks delegate to the files that handle each
//! event.

use super::activation::CompletedReceive;
use crate::engine::instance::core::Core;
use crate::engine::instance::statement::Call;
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::Effect;
use crate::engine::state::ids::{DatabaseId, QueueKey, SessionId};
use crate::engine::state::undo::Undo;

/// Applies the effects of a committing transaction, in order.
pub(in crate::engine) fn apply_effects(tx: &mut Tx<'_>, effects: &[Effect]) {
    tx.apply(effects);
}

/// Called when a transaction is about to commit the changes in `log` and still holds its locks.
pub(in crate::engine) fn committing(core: &mut Core, call: &Call, log: &[Undo]) {
    core.fire_subscriptions(call, log);
}

/// A transaction has committed, with these effects, and has released its locks. It may have held locks and
/// changed nothing.
pub(in crate::engine) fn committed(core: &mut Core, call: &Call, effects: &[Effect]) {
    core.forgive(effects);
    core.settle(call, true);
    core.tell(effects, call.now);
    core.tell_subscribers(call.now);
}

/// Called when a transaction has been fully rolled back and has released its locks. `effects` are the effects that were
/// never applied. Poison message handling counts the rollback here (spec 6).
pub(in crate::engine) fn rolled_back(core: &mut Core, call: &Call, effects: &[Effect]) {
    core.count_roll_back(effects, call.now);
    core.settle(call, true);
}

/// A session rolled back to a savepoint: messages may be back in their queues.
pub(in crate::engine) fn rolled_back_to_savepoint(core: &mut Core, call: &Call) {
    core.settle(call, false);
}

/// Called when a statement has completed with these receives. An autocommit transaction commits right after this, and
/// only then releases its locks.
pub(in crate::engine) fn statement_done(
    core: &mut Core,
    call: &Call,
    receives: &[(QueueKey, CompletedReceive)],
) {
    if !receives.is_empty() {
        core.note_task_receives(call.session, receives);
        core.note_receives(receives, call.now);
        core.settle(call, false);
    }
}

/// Called when a session stops waiting. If it waited on a queue and was woken, the next waiter gets its turn.
pub(in crate::engine) fn cancel_queue_wait(core: &mut Core, session: SessionId) {
    core.broker.leave_all(session);
    core.serve_waiters();
}

impl Core {
    /// Brings monitors and waiters up to date with the state. `ended` means that a transaction has ended, so catalog
    /// changes take effect.
    pub(in crate::engine) fn settle(&mut self, call: &Call, ended: bool) {
        let version = self.state.catalog_version();
        if ended && (self.broker.catalog_changed || self.broker.seen_catalog != version) {
            self.broker.catalog_changed = false;
            self.broker.seen_catalog = version;
            self.broker.settled_at = Some(call.now);
            self.forgive_disabled();
            self.compare_monitors(call.now);
            if !self.state.transmission.is_empty() {
                self.in_background(DatabaseId(1), call.now, |tx| tx.retry_transmission());
            }
            self.revive_overdue(call.now);
        }
        self.judge_monitors(call.now);
        self.serve_waiters();
    }
}
