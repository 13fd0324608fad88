//! Retires, ends or repairs one dialog for a call that flushes or closes.

use super::Goal;
use crate::client::conversation::guard::{self, Ending};
use crate::client::error::{ErrorKind, Result};
use crate::client::send::dialog_pool::destination::Route;
use crate::client::send::dialog_pool::pool::Pool;
use crate::client::send::dialog_pool::slots::{SlotInUse, groups};
use crate::client::send::dialog_pool::state::AsideReason;
use crate::client::send::{DeliveryStatus, delivery_status};
use crate::client::values::ConversationHandle;

/// Whether our side of a dialog is known to be ended.
pub(super) fn is_ended(pool: &Pool, status: &DeliveryStatus) -> bool {
    match status.state {
        None => !pool.state().hides_dialogs,
        Some(state) => matches!(state.code(), "DO" | "CD"),
    }
}

/// Whether [`SlotInUse::close`] has anything to do for a dialog that it may not end.
pub(super) fn needs_work(pool: &Pool, reason: AsideReason, status: &DeliveryStatus) -> bool {
    has_vanished(pool, reason, status) || needs_repair(reason, status)
}

fn has_vanished(pool: &Pool, reason: AsideReason, status: &DeliveryStatus) -> bool {
    reason == AsideReason::Reusable && status.state.is_none() && !pool.state().hides_dialogs
}

fn needs_repair(reason: AsideReason, status: &DeliveryStatus) -> bool {
    match reason {
        AsideReason::Reusable => status.is_finished(),
        // Ending a retiring dialog is left to the reader of the queue, unless messages need a new dialog.
        AsideReason::Retiring => status.is_finished() && status.pending.is_some_and(|pending| pending > 0),
        AsideReason::Unread | AsideReason::Stuck | AsideReason::Foreign => true,
    }
}

impl SlotInUse<'_> {
    /// Retires, ends or repairs a dialog, as far as that is possible now. `may_end` is true only for an open dialog.
    pub(super) async fn close(
        &mut self,
        dialog: ConversationHandle,
        reason: AsideReason,
        may_end: bool,
        goal: Goal,
    ) -> Result<()> {
        if may_end && self.pool.end_of_stream.is_some() {
            return self.retire(dialog).await;
        }
        let status = if may_end {
            self.end_if_delivered(dialog).await?
        } else {
            Some(delivery_status::undelivered(self.session, dialog).await?)
        };
        let Some(status) = status else { return Ok(()) };

        if has_vanished(self.pool, reason, &status) && self.is_known_gone(&status).await? {
            self.report_vanished(dialog).await?;
        }
        // Without the pump, the endpoint is the only evidence of the target's end for `doctor`. The next send replaces it.
        let is_evidence = reason == AsideReason::Reusable
            && groups::is_of_slot(self.spec)
            && status.pending == Some(0)
            && status.state.is_some_and(|state| state.code() == "DI");
        if goal == Goal::Deliver
            && is_evidence
            && !self.pool.report_end(self.session, dialog, self.spec).await?
        {
            return Ok(());
        }
        if needs_repair(reason, &status) {
            self.replace(dialog).await?;
        }
        Ok(())
    }

    /// Whether a dialog without an endpoint is really gone, and not just hidden from this login.
    async fn is_known_gone(&mut self, status: &DeliveryStatus) -> Result<bool> {
        if !status.may_be_hidden() {
            return Ok(true);
        }

        let trial = self.pool.sees_dialogs(self.session, self.spec).await;
        match trial {
            // With every message confirmed, the answer would only have decided whether to log a warning.
            Err(error)
                if self.session.is_clean() && !self.pool.state().has_unconfirmed(&Route::of(self.spec)) =>
            {
                tracing::debug!(%error, "a dialog may be gone or hidden, but all its messages were delivered");
                Ok(false)
            }
            trial => trial,
        }
    }

    /// Ends our side if the dialog has not failed and nothing is unread, pending or uncommitted. Returns its status if it
    /// stays open.
    pub(crate) async fn end_if_delivered(
        &mut self,
        dialog: ConversationHandle,
    ) -> Result<Option<DeliveryStatus>> {
        let queues = self.possible_queues(dialog).await?;
        let request = EndInFlight { pool: self.pool, dialog, is_answered: false };
        let (ending, row) = match request.finish(guard::end_if_delivered(self.session, &queues, dialog).await)
        {
            Err(error) if error.kind() == ErrorKind::PermissionDenied && groups::is_of_slot(self.spec) => {
                tracing::info!(%dialog, %error, "a dialog that another user began stays open");
                return delivery_status::undelivered(self.session, dialog).await.map(Some);
            }
            outcome => outcome.map_err(|error| error.during(format_args!("ending {dialog}")))?,
        };
        let status = delivery_status::status_in(&row)?;
        if ending != Ending::Ended {
            return Ok(Some(status));
        }

        self.slot.clear();
        self.pool.state().dialogs.ended(dialog);
        // Another process may have ended a dialog that this login does not see, and resent its messages.
        if status.pending == Some(0) && status.state.is_some() && !is_ended(self.pool, &status) {
            self.pool.state().unsent.confirm_ended(dialog);
        }
        Ok(None)
    }
}

/// Records an end whose outcome was never learned, also when its future is dropped.
struct EndInFlight<'a> {
    pool: &'a Pool,
    dialog: ConversationHandle,
    is_answered: bool,
}

impl EndInFlight<'_> {
    /// Passes the outcome through. A lost connection stays retryable, because ending a dialog twice does no harm.
    fn finish<T>(mut self, outcome: Result<T>) -> Result<T> {
        self.is_answered = match &outcome {
            Ok(_) => true,
            Err(error) => error.clone().into_commit_outcome().kind() != ErrorKind::CommitUnknown,
        };
        outcome
    }
}

impl Drop for EndInFlight<'_> {
    fn drop(&mut self) {
        if !self.is_answered {
            self.pool.state().unanswered_ends.insert(self.dialog, ());
        }
    }
}
