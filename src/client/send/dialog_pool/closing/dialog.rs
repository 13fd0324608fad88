//! Retires, ends or repairs one dialog for a call that flushes or closes.

use super::Goal;
use crate::client::conversation::guard::{self, EndRule, Ending};
use crate::client::error::{ErrorKind, Result};
use crate::client::send::dialog_pool::{Pool, SlotInUse, Standing, groups};
use crate::client::send::{DeliveryStatus, delivery_status};
use crate::client::statements::slots;
use crate::client::values::{ConversationHandle, ConversationState};

/// Whether our side of a dialog is known to be ended.
pub(super) fn is_ended(pool: &Pool, status: &DeliveryStatus) -> bool {
    match status.state {
        None => !pool.state().hides_dialogs,
        Some(state) => matches!(state.code(), "DO" | "CD"),
    }
}

/// Whether [`SlotInUse::close`] has anything to do for a dialog that it may not end.
pub(super) fn needs_work(pool: &Pool, standing: Standing, status: &DeliveryStatus) -> bool {
    has_vanished(pool, standing, status) || needs_repair(standing, status)
}

fn has_vanished(pool: &Pool, standing: Standing, status: &DeliveryStatus) -> bool {
    standing == Standing::Spare && status.state.is_none() && !pool.state().hides_dialogs
}

fn needs_repair(standing: Standing, status: &DeliveryStatus) -> bool {
    match standing {
        Standing::Spare => status.is_finished(),
        // Ending a retiring dialog is left to the reader of the queue, unless messages need a new dialog.
        Standing::Retiring => status.is_finished() && status.pending.is_some_and(|pending| pending > 0),
        Standing::Unread | Standing::Stuck | Standing::Foreign => true,
    }
}

impl SlotInUse<'_> {
    /// Retires, ends or repairs a dialog, as far as that is possible now. `may_end` is true only for an open dialog.
    pub(super) async fn close(
        &mut self,
        dialog: ConversationHandle,
        standing: Standing,
        may_end: bool,
        goal: Goal,
    ) -> Result<()> {
        if may_end && self.pool.end_of_stream.is_some() {
            return self.retire(dialog).await;
        }
        if may_end {
            let status = delivery_status::undelivered(self.session, dialog).await?;
            // A failed dialog is left to the repair, which knows what to do with its Error message.
            if status.state != Some(ConversationState::Failed) && self.end_if_delivered(dialog).await? {
                if status.pending == Some(0) && !is_ended(self.pool, &status) {
                    self.pool.state().unsent.confirm_ended(dialog);
                }
                return Ok(());
            }
        }

        let status = delivery_status::undelivered(self.session, dialog).await?;
        if has_vanished(self.pool, standing, &status) {
            self.report_vanished(dialog).await?;
        }
        // Without the pump, the endpoint is the only evidence of the target's end for `doctor`. The next send replaces it.
        let is_evidence = standing == Standing::Spare
            && groups::is_of_slot(self.spec)
            && status.pending == Some(0)
            && status.state.is_some_and(|state| state.code() == "DI");
        if goal == Goal::Deliver
            && is_evidence
            && !self.pool.report_end(self.session, dialog, self.spec).await?
        {
            return Ok(());
        }
        if needs_repair(standing, &status) {
            self.replace(dialog).await?;
        }
        Ok(())
    }

    /// Ends our side if nothing is unread, pending or uncommitted, and returns whether it did.
    pub(crate) async fn end_if_delivered(&mut self, dialog: ConversationHandle) -> Result<bool> {
        let queue = self.queue_of(dialog).await?;
        self.session.begin().await?;
        let ending = async {
            // The guard could not count the messages of a transaction that is still sending on the dialog.
            self.session.execute(&slots::lock_group_of(dialog)).await?;
            guard::attempt(self.session, &queue, dialog, &EndRule::IfDelivered, false).await
        };
        let report = ending.await;
        if report.is_err() && self.session.is_clean() {
            self.session.rollback_if_open().await?;
        }
        let ending = match report {
            Err(error) if error.kind() == ErrorKind::PermissionDenied && groups::is_of_slot(self.spec) => {
                tracing::info!(%dialog, %error, "a dialog that another user began stays open");
                return Ok(false);
            }
            report => report.map_err(|error| error.during(format_args!("ending {dialog}")))?.ending,
        };
        self.session.commit().await?;
        if ending == Ending::Ended {
            self.slot.clear();
            self.pool.state().dialogs.ended(dialog);
        }
        Ok(ending == Ending::Ended)
    }
}
