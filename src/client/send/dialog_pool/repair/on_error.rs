//! Handles the Error and EndDialog messages that a reader of the sending service's queue passes to the pool.
//!
//! It works in the reader's transaction, which holds the lock of the dialog's group. It never waits for a slot,
//! because the slot's holder may be waiting for that group. The lock order is slot, then group.

use std::sync::Arc;
use std::time::Duration;

use super::cause::Cause;
use super::replace::{END_IS_DENIED, EndedDialog, Replaced, end_or_leave_open, leave_open};
use crate::client::connect::Session;
use crate::client::conversation;
use crate::client::error::{ErrorKind, Result};
use crate::client::receive::Batch;
use crate::client::runtime::Instant;
use crate::client::send::delivery_status;
use crate::client::send::dialog_pool::DialogPool;
use crate::client::send::dialog_pool::destination::Route;
use crate::client::send::dialog_pool::pool::Pool;
use crate::client::send::dialog_pool::slots::{Lease, groups};
use crate::client::send::dialog_pool::state::{AsideReason, InSlot};
use crate::client::statements::{DialogSpec, Scope};
use crate::client::values::{ConversationHandle, Message, MessageKind, PoolGroup, QueueName};

/// How long a slot is reserved for a reader that could not wait for it.
const KEPT_FOR_READER: Duration = Duration::from_secs(3);

/// The savepoint that undoes the repair of a dialog that this login may not end.
const BEFORE_REPAIR: &str = "ssb_before_repair";

/// What the pool did about an Error or EndDialog message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Repair {
    /// Nothing was done: it is not such a message, or we are not the initiator of its conversation, or it belongs
    /// to another user, such as the pump.
    NotOurs,
    /// Nothing was done yet, because a call of the pool is using the dialog. Return the batch to the queue and wait
    /// briefly. That call repairs the dialog itself. If unread replies prevent that, the slot is reserved briefly for
    /// the next receiver of the message.
    Busy,
    /// The dialog was ended in the batch's transaction; do not end it again.
    Done {
        /// Pending messages sent again, in order, on a new dialog.
        resent: u64,
        /// Pending messages recorded in the table of unsent messages.
        unsent: u64,
    },
    /// The dialog has ended or failed and was left open, and nothing was sent again. Some of its messages are still on
    /// the queue, its pending messages could not be seen or kept, or this login may not end it. Do not end it: that
    /// would delete them.
    LeftOpen,
}

impl DialogPool {
    /// Handles an Error or EndDialog message in the transaction it was received in: resends the pending messages of
    /// its dialog or stores them as unsent, and ends our side. A new dialog replaces the old one once the batch is
    /// committed.
    ///
    /// It accepts any dialog that this database began, including one that another process or an earlier run left
    /// behind. A conversation that our side has already ended is not an error.
    ///
    /// An Error message is received before the earlier replies of its dialog. So call this after the whole
    /// batch is handled. While it returns [`Repair::LeftOpen`], call it again with the same message after each
    /// later batch of that conversation.
    ///
    /// # Errors
    /// As [`Sender::send_all`](crate::Sender::send_all) where a dialog is replaced. After an error or a cancellation,
    /// return the batch to the queue or drop it.
    pub async fn on_error(&self, batch: &mut Batch, message: &Message) -> Result<Repair> {
        self.repair_received(batch, message, true).await
    }

    /// Like [`on_error`](Self::on_error), for a worker. Its handler has already run, and [`Repair::Busy`] would undo
    /// that work. So it repairs the dialog without the slot if it can.
    pub(crate) async fn on_handled_error(&self, batch: &mut Batch, message: &Message) -> Result<Repair> {
        self.repair_received(batch, message, self.inner.repair_needs_slot()).await
    }

    async fn repair_received(
        &self,
        batch: &mut Batch,
        message: &Message,
        needs_slot: bool,
    ) -> Result<Repair> {
        let cause = match &message.kind {
            MessageKind::Error(error) => Cause::error(error, &self.inner.options.also_resend),
            MessageKind::EndDialog => Cause::ended_by_peer(),
            MessageKind::User | MessageKind::DialogTimer => return Ok(Repair::NotOurs),
        };

        let dialog = message.conversation;
        let in_slot = self.inner.state().dialogs.in_slot(dialog).map(|in_slot| {
            let lease = in_slot.reserved.take().or_else(|| Arc::clone(&in_slot.lock).try_lock_owned().ok());
            (lease, in_slot.spec.clone())
        });
        let (lease, spec) = match in_slot {
            Some((None, _)) if needs_slot => {
                self.inner.reserve_slot(dialog);
                return Ok(Repair::Busy);
            }
            Some((lease, spec)) => (lease, Some(spec)),
            None => (None, self.inner.state().dialogs.aside(dialog).map(|aside| aside.spec.clone())),
        };

        let pool = Arc::clone(&self.inner);
        let queue = batch.queue_name().clone();
        let has_slot = lease.is_some();
        let repaired = batch.on_session(move |session| {
            Box::pin(async move { end_received(&pool, session, &queue, dialog, spec, cause, has_slot).await })
        });
        let repaired = repaired.await?;

        let pool = Arc::clone(&self.inner);
        Ok(match repaired {
            Repaired::Unchanged(repair) => repair,
            Repaired::Stuck(cause, why, spec) => {
                batch.after_commit(move || {
                    leave_open(&pool, dialog, &spec, AsideReason::Stuck, &cause, why);
                    pool.ended.notify_waiters();
                });
                Repair::LeftOpen
            }
            Repaired::Ended(ended, spec) => {
                let repair = Repair::Done { resent: ended.resent, unsent: ended.unsent };
                // The slot stays leased until the batch is committed or returned.
                batch.after_commit(move || committed(&pool, dialog, lease, &ended, &spec));
                repair
            }
        })
    }

    /// Whether a worker cannot repair a dialog now, because it needs the slot and a call of the pool is using that. If
    /// so, the slot is reserved for the worker.
    pub(crate) fn delays_repair(&self, dialog: ConversationHandle) -> bool {
        if !self.inner.repair_needs_slot() {
            return false;
        }

        let is_leased = |it: &mut InSlot| it.lock.try_lock().is_err() && it.reserved.is_none();
        let in_use = self.inner.state().dialogs.in_slot(dialog).is_some_and(is_leased);
        if in_use {
            self.inner.reserve_slot(dialog);
        }
        in_use
    }
}

impl Pool {
    /// In a default pool that sees its dialogs, the slot's holder finds the new dialog in the slot's group, as it does
    /// after a repair by another process.
    fn repair_needs_slot(&self) -> bool {
        !self.options.shares_slots() || self.state().hides_dialogs
    }

    /// Queues for the slot of a dialog on behalf of a reader, which must not wait itself, and then keeps it briefly.
    fn reserve_slot(self: &Arc<Self>, dialog: ConversationHandle) {
        let claim =
            |it: &mut InSlot| (!std::mem::replace(&mut it.is_wanted, true)).then(|| Arc::clone(&it.lock));
        let Some(lock) = self.state().dialogs.in_slot(dialog).and_then(claim) else { return };
        let reservation = Reservation { pool: Arc::clone(self), dialog };
        tokio::spawn(async move {
            let lease = lock.lock_owned().await;
            // The previous holder may have repaired the dialog.
            if lease.dialog() == Some(dialog) {
                reservation.keep(Some(lease));
                tokio::time::sleep(KEPT_FOR_READER).await;
            }
        });
    }
}

/// Ends the reservation of a slot when it is dropped.
struct Reservation {
    pool: Arc<Pool>,
    dialog: ConversationHandle,
}

impl Reservation {
    fn keep(&self, lease: Option<Lease>) {
        if let Some(in_slot) = self.pool.state().dialogs.in_slot(self.dialog) {
            in_slot.is_wanted = lease.is_some();
            in_slot.reserved = lease;
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.keep(None);
    }
}

/// What was done in the reader's transaction.
enum Repaired {
    Unchanged(Repair),
    Stuck(Cause, &'static str, DialogSpec),
    Ended(EndedDialog, DialogSpec),
}

/// `has_slot`: the dialog is in a slot of this process.
async fn end_received(
    pool: &Pool,
    session: &mut Session,
    queue: &QueueName,
    dialog: ConversationHandle,
    spec: Option<DialogSpec>,
    mut cause: Cause,
    has_slot: bool,
) -> Result<Repaired> {
    let endpoint = conversation::pending::read_endpoint(session, dialog).await?;
    if endpoint.as_ref().is_some_and(|it| !it.is_initiator || matches!(it.state.trim(), "DO" | "CD")) {
        return Ok(Repaired::Unchanged(Repair::NotOurs));
    }
    // A login that cannot see the endpoint's service still repairs the dialogs that this pool began.
    let is_known = spec.is_some();
    let Some(mut spec) = spec.or(endpoint.map(|endpoint| endpoint.spec)) else {
        return Ok(Repaired::Unchanged(Repair::NotOurs));
    };
    if !is_known {
        let group = delivery_status::group_of(session, dialog).await?;
        let is_pooled = group.and_then(PoolGroup::of).is_some();
        if !is_pooled {
            cause = cause.for_single_dialog();
        }
        spec = pool.options.successor_spec(spec, group);
        // This pool may never have sent to the target, and would then resend as if that were shared.
        if is_pooled && pool.end_of_stream.is_none() {
            pool.read_rule(session, &Route::of(&spec)).await?;
        }
    }
    if is_known && cause.is_peers_end() {
        pool.report_end(session, dialog, &spec).await?;
    }

    // Only these dialogs can belong to another user.
    let may_be_foreign = !is_known || groups::is_of_slot(&spec);
    if may_be_foreign {
        session.save(BEFORE_REPAIR).await?;
    }
    let replaced = match end_or_leave_open(session, pool, queue, &spec, dialog, cause.clone()).await {
        Err(error) if may_be_foreign && error.kind() == ErrorKind::PermissionDenied => {
            session.rollback_to(BEFORE_REPAIR).await?;
            if !is_known {
                return Ok(Repaired::Unchanged(Repair::NotOurs));
            }
            Replaced::Stuck(cause, END_IS_DENIED)
        }
        replaced => replaced?,
    };
    let ended = match replaced {
        Replaced::Ended(ended) => ended,
        Replaced::Stuck(cause, why) => return Ok(Repaired::Stuck(cause, why, spec)),
        // The dialog keeps its slot, so that a send waits a moment for the repair.
        Replaced::Unread(_) | Replaced::Alive | Replaced::Gone => {
            return Ok(Repaired::Unchanged(Repair::LeftOpen));
        }
    };
    if let (Some(successor), Some(last)) = (ended.successor, &pool.end_of_stream)
        && !(has_slot || ended.ends_stream(pool))
    {
        // The successor of a retired or foreign dialog only carries the resent messages, so it is retired at once.
        conversation::send(session, Scope::Joined, successor, last).await?;
    }
    Ok(Repaired::Ended(ended, spec))
}

/// Records the result of a repair after the reader's transaction has committed.
fn committed(
    pool: &Pool,
    dialog: ConversationHandle,
    lease: Option<Lease>,
    ended: &EndedDialog,
    spec: &DialogSpec,
) {
    ended.count(dialog, &mut pool.state().dialogs);
    pool.state().unsent.confirm_ended(dialog);
    let was_ours = pool.state().dialogs.peer_ended(dialog);

    if let Some(mut lease) = lease.filter(|lease| lease.dialog() == Some(dialog)) {
        ended.hand_over(pool, &mut lease);
        pool.state().note_slot(&lease, spec);
    } else if let Some(successor) = ended.successor {
        pool.note_open(successor, ended.origin);
        let dialogs = &mut pool.state().dialogs;
        if pool.end_of_stream.is_some() {
            dialogs.retired(successor, spec, Instant::now());
        } else {
            dialogs.keep_for_reuse(successor, spec, Instant::now());
        }
    }

    if was_ours {
        pool.ended.notify_waiters();
    }
}
