//! Finds out whether the catalog hides a pool's dialogs from its login, as DENY VIEW DEFINITION does.
//!
//! A hidden dialog looks like one that is gone. Permissions can change while a pool runs, so it begins a trial dialog
//! before it concludes from a missing endpoint that nothing is pending.
//!
//! The trial fails if the contract is missing, or the login may no longer use it. That proves nothing, so it is an error
//! for a destination with an unconfirmed message of this pool. Any other destination does not depend on a trial.

use super::destination::Route;
use super::pool::Pool;
use crate::client::connect::Session;
use crate::client::error::Result;
use crate::client::send::delivery_status::{self, UntrackedStatus};
use crate::client::send::destination_check::incomplete;
use crate::client::statements::slots::targets::Counted;
use crate::client::statements::{DialogSpec, precheck};
use crate::client::values::MessageTypeName;

impl Pool {
    /// Counts the undelivered messages of all processes to a destination. The number of pending ones is unknown if it
    /// would have to come from dialogs that are hidden.
    pub(super) async fn count_destination(
        &self,
        session: &mut Session,
        spec: &DialogSpec,
        counted: Counted,
        after_unsent: i64,
    ) -> Result<UntrackedStatus> {
        let mut status = self.count_visible(session, spec, counted, after_unsent).await?;
        if status.is_by_dialog
            && status.delivery.pending == Some(0)
            && !self.sees_dialogs(session, spec).await?
        {
            status.delivery.pending = None;
        }
        Ok(status)
    }

    /// Like [`count_destination`](Self::count_destination), but it may miss the pending messages of hidden dialogs.
    pub(super) async fn count_visible(
        &self,
        session: &mut Session,
        spec: &DialogSpec,
        counted: Counted,
        after_unsent: i64,
    ) -> Result<UntrackedStatus> {
        let since = self.state().since;
        delivery_status::of_destination(session, spec, counted, after_unsent, since).await
    }

    /// Whether the catalog shows the dialogs of this spec's sending service now. It must run outside a transaction.
    pub(super) async fn sees_dialogs(&self, session: &mut Session, spec: &DialogSpec) -> Result<bool> {
        // The spec of a slot would lock the slot's group.
        self.try_send(session, &Route::of(spec).spec(&self.options), None).await
    }

    /// Begins a dialog, sends an empty message if there is a type, and rolls both back. Returns whether the catalog
    /// showed the dialog. It must run outside a transaction.
    pub(super) async fn try_send(
        &self,
        session: &mut Session,
        spec: &DialogSpec,
        message_type: Option<&MessageTypeName>,
    ) -> Result<bool> {
        let tried = session.execute(&precheck::try_send(spec, message_type)).await;
        if tried.is_err() && session.is_clean() {
            // TRY does not catch every error, so the transaction may still be open.
            session.rollback_if_open().await?;
        }

        let is_visible = tried?.first_row().ok_or_else(incomplete)?.get::<i32>("is_visible")? > 0;
        self.state().hides_dialogs |= !is_visible;
        Ok(is_visible)
    }
}
