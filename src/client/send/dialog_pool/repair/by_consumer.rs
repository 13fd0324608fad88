//! The repair that every consumer of a sender's queue makes, although it has no pool.
//!
//! The consumer has taken the message that tells the sender of a failure, so nobody else could send the pending messages again. It
//! borrows the repair of a default pool. Only the group of a dialog shows its options, so it leaves the dialogs of other pools alone,
//! and never drops encryption.

use std::sync::Arc;

use super::cause::Cause;
use super::replace::{EndAttempt, end_dialog, log_end};
use crate::client::connect::{Session, SessionPool};
use crate::client::conversation::guard::EndRule;
use crate::client::conversation::pending;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::send::delivery_status;
use crate::client::send::dialog_pool::destination::{PoolOptions, Route};
use crate::client::send::dialog_pool::pool::Pool;
use crate::client::send::dialog_pool::slots::groups;
use crate::client::statements::slots::Origin;
use crate::client::values::{ConversationHandle, QueueName};

/// The savepoint that undoes the repair.
const BEFORE_REPAIR: &str = "ssb_before_consumers_repair";

/// Sends the pending messages of a dialog that is over again, and ends our side, in the open transaction. Returns false, and changes
/// nothing, if they have to become unsent instead.
pub(crate) async fn resend_pending(
    session: &mut Session,
    sessions: &SessionPool,
    queue: &QueueName,
    dialog: ConversationHandle,
    rule: &EndRule,
) -> Result<bool> {
    let Some(cause) = cause_of(rule) else { return Ok(false) };
    let endpoint = pending::read_endpoint(session, dialog).await?;
    let Some(endpoint) = endpoint.filter(|endpoint| endpoint.is_initiator) else { return Ok(false) };

    let pool = Pool::new(sessions.clone(), PoolOptions::default(), Arc::new(()));
    let group = delivery_status::group_of(session, dialog).await?;
    let spec = pool.options.successor_spec(endpoint.spec, group);
    if !groups::is_of_slot(&spec) {
        return Ok(false);
    }

    pool.read_rule(session, &Route::of(&spec)).await?;
    session.save(BEFORE_REPAIR).await?;
    match end_dialog(session, &pool, queue, &pool.to_begin(&spec, true), dialog, &cause).await {
        // They keep their order only as the first messages of the slot's next dialog, or of its time with the pump.
        Ok(EndAttempt::Done(ended)) if ended.origin == Some(Origin::Begun) => {
            log_end(dialog, &cause, &ended);
            return Ok(true);
        }
        Ok(_) => {}
        Err(error) if cannot_begin(&error) && session.has_usable_transaction().await => {
            tracing::debug!(%dialog, %error, "this login cannot send the pending messages again");
        }
        Err(error) => return Err(error),
    }
    session.rollback_to(BEFORE_REPAIR).await?;
    Ok(false)
}

/// `None` if the dialog may still work, or if its only message belongs to a request.
fn cause_of(rule: &EndRule) -> Option<Cause> {
    match rule {
        EndRule::Failed(error) => Some(Cause::error(error, &[])),
        EndRule::PeerEnded => Some(Cause::ended_by_peer()),
        // Another reader may have taken an Error message. A lasting cause fails the next dialog too, which then shows it.
        EndRule::IfFinished => Some(Cause { rule: EndRule::IfFinished, ..Cause::ended_by_peer() }),
        _ => None,
    }
}

/// Whether the error would come again at each attempt, and so stop the consumer's queue.
fn cannot_begin(error: &Error) -> bool {
    use ErrorKind::{MessageRefused, ObjectMissing, PermissionDenied, Statement};
    matches!(error.kind(), MessageRefused | ObjectMissing | PermissionDenied | Statement)
}
