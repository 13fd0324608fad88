//! The dialog of a slot: it is prepared before a send, retired at its usage limit, and replaced when it has ended or
//! failed.
//!
//! `slot.rs` decides which of these applies, and `replace.rs` finds out why a dialog has ended or failed.

use super::slot::{Decision, Slot};
use crate::client::connect::Session;
use crate::client::conversation;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::Instant;
use crate::client::send::delivery_status;
use crate::client::send::dialog_pool::destination::Route;
use crate::client::send::dialog_pool::repair::replace::{EndedDialog, Replaced};
use crate::client::send::dialog_pool::send::{MAX_ATTEMPTS, pause};
use crate::client::send::dialog_pool::state::dialogs::Standing;
use crate::client::send::dialog_pool::{Pool, groups};
use crate::client::statements::slots::Origin;
use crate::client::statements::{self, DialogSpec, LockWait, Opening, Scope};
use crate::client::values::{ConversationHandle, ConversationState};

/// A slot that a caller holds, with the connection on which its dialog is used.
pub(crate) struct SlotInUse<'a> {
    pub(crate) shared: &'a Pool,
    pub(crate) session: &'a mut Session,
    /// Whether each step is a transaction of its own, or joins the one that claimed the slot.
    pub(crate) scope: Scope,
    pub(crate) slot: &'a mut Slot,
    /// The spec for beginning the dialogs of this slot.
    pub(crate) spec: &'a DialogSpec,
    /// Whether the caller tries again after a pause, so that a reader can repair a failed dialog first.
    pub(crate) waits_for_reader: bool,
    /// How many pending messages were moved to `ssbroker.unsent` through this value.
    pub(crate) unsent: u64,
    /// How long the first request waits for the lock of the dialog.
    pub(crate) lock_wait: LockWait,
    /// The dialogs that the joined transaction has received from or sent on. Ending one could delete those messages.
    pub(crate) locked: &'a [ConversationHandle],
    /// Whether to begin a new dialog although the slot's group has a finished one, which has to stay open.
    pub(crate) skips_finished: bool,
}

impl SlotInUse<'_> {
    /// Returns the dialog to reuse, if any. A dialog that has reached its usage limit is retired first.
    pub(crate) async fn existing_dialog(&mut self) -> Result<Option<ConversationHandle>> {
        let shared = self.shared;
        let is_open = |dialog| shared.dialogs().is_open(dialog);
        let dialog = match self.slot.decide(&shared.options.limits, Instant::now(), is_open) {
            Decision::Reuse(dialog) => Some(dialog),
            Decision::Verify(dialog) => self.verify(dialog).await?,
            Decision::Retire(dialog) => {
                self.retire(dialog).await?;
                // If the dialog had already ended or failed with pending messages, it now has a successor.
                self.dialog()
            }
            Decision::Begin => {
                self.slot.clear();
                self.take_spare().await?
            }
        };
        if dialog.is_some() {
            shared.dialogs().reused();
        }
        Ok(dialog)
    }

    /// Fills the empty slot with a spare open dialog, if there is one.
    async fn take_spare(&mut self) -> Result<Option<ConversationHandle>> {
        // The slots of a shared pool hold only what its table says, and a transaction has no slot.
        if self.scope != Scope::Own {
            return Ok(None);
        }
        let spare = self.shared.dialogs().spare(self.spec);
        let listed = || self.shared.adopt_listed(&Route::of(self.spec), groups::slot_index(self.spec)?);
        let Some(spare) = spare.or_else(listed) else { return Ok(None) };
        self.check_enabled().await?;
        self.shared.dialogs().forget(spare);
        self.slot.begun(spare, Instant::now());
        Ok(Some(spare))
    }

    /// Makes sure that the slot has a dialog, for a caller that sends on it elsewhere. With a limited `lock_wait` it
    /// also checks that the dialog is not locked.
    pub(crate) async fn make_ready(&mut self) -> Result<()> {
        let mut attempt = 0;
        loop {
            if let Some(dialog) = self.existing_dialog().await? {
                if self.lock_wait != LockWait::Unlimited {
                    let opening = (Opening::Existing(dialog), self.lock_wait);
                    conversation::send_unless_locked(self.session, self.scope, opening, &[]).await?;
                }
                return Ok(());
            }
            attempt += 1;
            self.skips_finished |= attempt >= MAX_ATTEMPTS;
            let answer = self.begin_and_send(&[]).await?;
            match answer.conversation.filter(|_| answer.origin == Some(Origin::Finished)) {
                Some(finished) => self.replace(finished).await?,
                None => return Ok(()),
            }
        }
    }

    async fn verify(&mut self, dialog: ConversationHandle) -> Result<Option<ConversationHandle>> {
        let state = delivery_status::undelivered(self.session, dialog).await?.state;
        if matches!(state, Some(ConversationState::StartedOutbound | ConversationState::Conversing)) {
            self.slot.trust();
        } else {
            self.replace(dialog).await?;
        }
        Ok(self.dialog())
    }

    /// Replaces a dialog that has ended or failed. After a deadlock, a transaction of our own is retried. A joined
    /// transaction is rolled back entirely, and its owner has to retry it.
    pub(crate) async fn replace(&mut self, dialog: ConversationHandle) -> Result<()> {
        if self.locked.contains(&dialog) {
            self.leave_behind();
            return Ok(());
        }
        let mut attempt = 0;
        let replaced = loop {
            match self.shared.replace(self.session, self.scope, self.spec, dialog).await {
                Err(error) if self.scope == Scope::Own && is_lost(&error) && attempt + 1 < MAX_ATTEMPTS => {
                    pause(attempt).await;
                    attempt += 1;
                }
                // Otherwise not even a restart would let this login send again.
                Err(error)
                    if error.kind() == ErrorKind::PendingUnknown && !self.shared.dialogs().knows(dialog) =>
                {
                    tracing::warn!(%error, "a dialog that another process has used stays open");
                    self.leave_behind();
                    return Ok(());
                }
                replaced => break replaced?,
            }
        };
        match replaced {
            Replaced::Alive => self.slot.trust(),
            Replaced::Gone => self.vacate(dialog, EndedDialog::default()),
            Replaced::Ended(ended) => self.vacate(dialog, ended),
            Replaced::Unread(_) if self.waits_for_reader && self.has_pending(dialog).await? => {
                return Err(Error::new(ErrorKind::Transient, format!("dialog {dialog} has unread replies")));
            }
            Replaced::Unread(cause) => {
                self.leave_behind();
                self.shared.leave_open(dialog, self.spec, Standing::Unread, &cause, "it has unread replies");
            }
            Replaced::Stuck(cause, why) => {
                self.leave_behind();
                self.shared.leave_open(dialog, self.spec, Standing::Stuck, &cause, why);
            }
        }
        Ok(())
    }

    /// Continues the slot without its dialog, which has ended or failed but stays open.
    fn leave_behind(&mut self) {
        self.slot.clear();
        self.skips_finished = true;
    }

    /// Whether messages on a new dialog would overtake some that are pending on this one.
    async fn has_pending(&mut self, dialog: ConversationHandle) -> Result<bool> {
        let status = delivery_status::undelivered(self.session, dialog).await?;
        Ok(status.pending.is_some_and(|pending| pending > 0))
    }

    /// Removes an ended or failed dialog from its slot, and puts its successor there if it has one.
    fn vacate(&mut self, dialog: ConversationHandle, ended: EndedDialog) {
        let shared = self.shared;
        self.slot.clear();
        self.unsent += ended.unsent;
        shared.places.forget(dialog);
        shared.dialogs().count_error(dialog, ended.code);
        shared.dialogs().died(dialog);
        shared.dialogs().count_pending(ended.resent, ended.unsent);
        let Some(successor) = ended.successor else { return };
        shared.seat(self.slot, successor, ended.origin);
        self.slot.sent(ended.resent, 0, Instant::now());
        if shared.ends_stream(&ended) {
            self.retired(successor);
        }
    }

    /// Sends the end-of-stream message. Without that message type the dialog stays in its slot.
    pub(crate) async fn retire(&mut self, dialog: ConversationHandle) -> Result<()> {
        let Some(message) = &self.shared.end_of_stream else { return Ok(()) };
        match conversation::send(self.session, self.scope, dialog, message).await {
            Ok(()) => self.retired(dialog),
            Err(error) if error.dialog_is_over() => self.replace(dialog).await?,
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// The end-of-stream message was sent on the dialog of the slot.
    pub(crate) fn retired(&mut self, dialog: ConversationHandle) {
        self.slot.clear();
        self.shared.places.forget(dialog);
        self.shared.dialogs().retired(dialog, self.spec, Instant::now());
    }

    /// Fails if Service Broker is disabled and the option `require_enabled` is set.
    pub(crate) async fn check_enabled(&mut self) -> Result<()> {
        if !self.shared.options.require_enabled {
            return Ok(());
        }
        let results = self.session.batch(statements::BROKER_INSTANCE).await?;
        let row = results.first_row();
        if row.is_some_and(|row| row.get("is_enabled").unwrap_or(false)) {
            return Ok(());
        }
        Err(Error::new(
            ErrorKind::BrokerDisabled,
            "service broker is disabled in this database: messages would wait in sys.transmission_queue",
        ))
    }

    /// The dialog that is in the slot now.
    pub(crate) fn dialog(&self) -> Option<ConversationHandle> {
        self.slot.dialog().map(|(dialog, ..)| dialog)
    }
}

impl Pool {
    /// Puts a dialog into a slot.
    pub(crate) fn seat(&self, slot: &mut Slot, dialog: ConversationHandle, origin: Option<Origin>) {
        slot.begun(dialog, Instant::now());
        self.note_open(dialog, origin);
    }

    /// Records a dialog that a request has begun or found.
    pub(crate) fn note_open(&self, dialog: ConversationHandle, origin: Option<Origin>) {
        if origin == Some(Origin::Hidden) {
            self.prechecks.note_hidden_dialog();
            tracing::warn!(
                %dialog,
                "this login cannot see its dialogs in sys.conversation_endpoints, so a key keeps its order only within \
                 this process; grant it VIEW DEFINITION"
            );
        }
        if origin == Some(Origin::Found) {
            self.dialogs().found(dialog)
        } else {
            self.dialogs().begun(dialog)
        }
    }

    /// Whether the last message that was sent again is the end-of-stream message.
    pub(crate) fn ends_stream(&self, ended: &EndedDialog) -> bool {
        self.end_of_stream.as_ref().is_some_and(|last| ended.ends_with.as_ref() == Some(&last.message_type))
    }

    /// A slot of this process, where each step is a transaction of its own.
    pub(crate) fn slot_in_use<'a>(
        &'a self,
        session: &'a mut Session,
        slot: &'a mut Slot,
        spec: &'a DialogSpec,
    ) -> SlotInUse<'a> {
        SlotInUse {
            shared: self,
            session,
            scope: Scope::Own,
            slot,
            spec,
            waits_for_reader: false,
            unsent: 0,
            lock_wait: LockWait::Unlimited,
            locked: &[],
            skips_finished: false,
        }
    }
}

/// Counts a begin whose outcome was never learned, also when its future is dropped.
pub(crate) struct UnknownBegin<'a> {
    shared: &'a Pool,
    is_known: bool,
}

impl<'a> UnknownBegin<'a> {
    pub(crate) fn new(shared: &'a Pool) -> Self {
        Self { shared, is_known: false }
    }

    /// Passes the outcome through. The begin counts as lost only if the outcome is `CommitUnknown`.
    pub(crate) fn learn<T>(mut self, outcome: Result<T>) -> Result<T> {
        self.is_known = outcome.as_ref().err().is_none_or(|error| error.kind() != ErrorKind::CommitUnknown);
        outcome
    }
}

impl Drop for UnknownBegin<'_> {
    fn drop(&mut self) {
        if !self.is_known {
            self.shared.dialogs().begin_lost();
        }
    }
}

/// The server has ended the transaction, for example as the victim of a deadlock, and doing it again may
/// succeed.
fn is_lost(error: &Error) -> bool {
    error.kind() == ErrorKind::Transient && error.server().is_some()
}
