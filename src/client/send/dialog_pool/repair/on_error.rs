//! Handles the Error and EndDialog messages that a reader of the sending service's queue passes to the pool.
//!
//! It works in the reader's transaction, which holds the lock of the dialog's group. It never waits for a slot,
//! because the slot's holder may be waiting for that group. The lock order is slot, then group.

use std::sync::Arc;
use std::time::Duration;

use super::cause::Cause;
use super::replace::{EndedDialog, Replaced};
use crate::client::connect::Session;
use crate::client::conversation;
use crate::client::error::Result;
use crate::client::receive::Batch;
use crate::client::runtime::Instant;
use crate::client::send::delivery_status;
use crate::client::send::dialog_pool::slots::lease::{Leased, SlotOfDialog};
use crate::client::send::dialog_pool::state::dialogs::Standing;
use crate::client::send::dialog_pool::{DialogPool, Pool};
use crate::client::statements::{DialogSpec, Scope};
use crate::client::values::{ConversationHandle, Message, MessageKind, PoolGroup, QueueName};

/// How long a slot is reserved for a reader that could not wait for it.
const KEPT_FOR_READER: Duration = Duration::from_secs(3);

/// What the pool did about an Error or EndDialog message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Repair {
    /// Nothing was done: it is not such a message, or we are not the initiator of its conversation.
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
    /// The dialog has ended or failed and was left open, and nothing was sent again. Either some of its
    /// messages are still on the queue, or its pending messages could not be seen or kept. Do not end it:
    /// that would delete them.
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
    /// As [`send`](Self::send) where a dialog is replaced. After an error or a cancellation, return the batch to the
    /// queue or drop it.
    pub async fn on_error(&self, batch: &mut Batch, message: &Message) -> Result<Repair> {
        let cause = match &message.kind {
            MessageKind::Error(error) => Cause::error(error, &self.shared.options.also_resend),
            MessageKind::EndDialog => Cause::ended_by_peer(),
            MessageKind::User | MessageKind::DialogTimer => return Ok(Repair::NotOurs),
        };
        let dialog = message.conversation;
        let leased = match self.shared.places.slot_of_dialog(dialog) {
            SlotOfDialog::None => None,
            SlotOfDialog::Leased(leased, spec) => Some((leased, spec)),
            SlotOfDialog::Busy => {
                self.stand_in_line(dialog);
                return Ok(Repair::Busy);
            }
        };
        self.repair(batch, dialog, cause, leased).await
    }

    /// Whether a call of the pool is using the slot of a dialog. If so, the slot is reserved for the calling reader,
    /// after the calls that are already waiting.
    pub(crate) fn is_in_use(&self, dialog: ConversationHandle) -> bool {
        let in_use = self.shared.places.is_lent(dialog);
        if in_use {
            self.stand_in_line(dialog);
        }
        in_use
    }

    fn stand_in_line(&self, dialog: ConversationHandle) {
        let shared = Arc::clone(&self.shared);
        tokio::spawn(async move { shared.places.reserve(dialog, KEPT_FOR_READER).await });
    }

    /// Repairs a dialog in the transaction of the batch; its slot is kept until that is committed.
    async fn repair(
        &self,
        batch: &mut Batch,
        dialog: ConversationHandle,
        cause: Cause,
        leased: Option<(Leased, DialogSpec)>,
    ) -> Result<Repair> {
        let (leased, spec) = leased.unzip();
        let spec = spec.or_else(|| self.shared.dialogs().aside(dialog).map(|known| known.spec.clone()));
        let (shared, alone) = (Arc::clone(&self.shared), leased.is_none());
        let queue = batch.queue_name().clone();
        let repaired = batch
            .on_session(move |session| {
                Box::pin(
                    async move { shared.end_received(session, &queue, dialog, spec, cause, alone).await },
                )
            })
            .await?;
        let shared = Arc::clone(&self.shared);
        Ok(match repaired {
            Repaired::NotOurs => Repair::NotOurs,
            Repaired::Busy => Repair::Busy,
            // The dialog keeps its slot, so that a send waits a moment for the repair.
            Repaired::Unread => Repair::LeftOpen,
            Repaired::Stuck(cause, why, spec) => {
                batch.after_commit(move || {
                    shared.leave_open(dialog, &spec, Standing::Stuck, &cause, why);
                    shared.ended.notify_waiters();
                });
                Repair::LeftOpen
            }
            Repaired::Ended(ended, spec) => {
                let repair = Repair::Done { resent: ended.resent, unsent: ended.unsent };
                batch.after_commit(move || shared.committed(dialog, leased, &ended, &spec));
                repair
            }
        })
    }
}

/// What was done in the reader's transaction.
enum Repaired {
    NotOurs,
    Busy,
    Unread,
    Stuck(Cause, &'static str, DialogSpec),
    Ended(EndedDialog, DialogSpec),
}

impl Pool {
    /// `alone`: the dialog is in no slot of this process.
    async fn end_received(
        &self,
        session: &mut Session,
        queue: &QueueName,
        dialog: ConversationHandle,
        spec: Option<DialogSpec>,
        mut cause: Cause,
        alone: bool,
    ) -> Result<Repaired> {
        let endpoint = conversation::pending::read_endpoint(session, dialog).await?;
        if endpoint.as_ref().is_some_and(|it| !it.is_initiator || matches!(it.state.trim(), "DO" | "CD")) {
            return Ok(Repaired::NotOurs);
        }
        // A login that cannot see the endpoint's service still repairs the dialogs that this pool began.
        let is_known = spec.is_some();
        let Some(mut spec) = spec.or(endpoint.map(|endpoint| endpoint.spec)) else {
            return Ok(Repaired::NotOurs);
        };
        let place = match &self.options.shared {
            Some(pool) => match self.claim_place_of(session, pool, dialog).await? {
                Ok(place) => place,
                Err(_held_by_another) => return Ok(Repaired::Busy),
            },
            None => None,
        };
        if !is_known {
            if place.as_ref().is_some_and(|place| place.takes_any_instance(&spec)) {
                spec.broker_instance = None;
            }
            let group = delivery_status::group_of(session, dialog).await?;
            if group.and_then(PoolGroup::of).is_none() {
                cause = cause.for_single_dialog();
            }
            spec = self.options.successor_spec(spec, group);
        }
        let mut ended = match self.end_or_leave_open(session, queue, &spec, dialog, cause).await? {
            Replaced::Ended(ended) => ended,
            Replaced::Stuck(cause, why) => return Ok(Repaired::Stuck(cause, why, spec)),
            Replaced::Unread(_) | Replaced::Alive | Replaced::Gone => return Ok(Repaired::Unread),
        };
        match place {
            Some(place) => {
                place.fill(session, ended.successor, ended.resent).await?;
                ended.place = Some(place.number());
            }
            None if alone => self.close_successor(session, &ended).await?,
            None => {}
        }
        Ok(Repaired::Ended(ended, spec))
    }

    /// Retires the successor of a retired or foreign dialog immediately. It only carries the resent messages, and has
    /// no slot.
    async fn close_successor(&self, session: &mut Session, ended: &EndedDialog) -> Result<()> {
        let (Some(successor), Some(last)) = (ended.successor, &self.end_of_stream) else { return Ok(()) };
        if self.ends_stream(ended) {
            return Ok(());
        }
        conversation::send(session, Scope::Joined, successor, last).await
    }

    /// Records the result of a repair after the reader's transaction has committed.
    fn committed(
        &self,
        dialog: ConversationHandle,
        leased: Option<Leased>,
        ended: &EndedDialog,
        spec: &DialogSpec,
    ) {
        self.places.forget(dialog);
        self.dialogs().count_error(dialog, ended.code);
        let was_ours = self.dialogs().peer_ended(dialog);
        self.dialogs().count_pending(ended.resent, ended.unsent);
        let holds_it = |leased: &Leased| leased.dialog().is_some_and(|(lying, ..)| lying == dialog);
        match (leased.filter(holds_it), ended.successor) {
            (Some(mut leased), Some(successor)) => {
                self.seat(&mut leased, successor, ended.origin);
                leased.sent(ended.resent, 0, Instant::now());
                self.remember(&leased, spec);
            }
            (Some(mut leased), None) => drop(leased.clear()),
            (None, Some(successor)) => {
                self.note_open(successor, ended.origin);
                match ended.place {
                    Some(place) => self.note_claimed(place, Some(successor)),
                    None if self.end_of_stream.is_some() && self.options.shared.is_none() => {
                        self.dialogs().retired(successor, spec, Instant::now());
                    }
                    None => self.keep_spare(successor, spec),
                }
            }
            (None, None) => {}
        }
        if was_ours {
            self.ended.notify_waiters();
        }
    }
}
