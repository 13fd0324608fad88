//! Handles each message once even if it arrives twice, by recording its id in the transaction that handles it
//! (`sql/12-handled-messages.sql`).
//!
//! A message arrives twice when its sender resends it without knowing that it was delivered, for example after a lost
//! acknowledgement, an unknown commit outcome or a restart. Envelopes carry ids; programs without envelopes choose
//! their own.

use std::time::Duration;

use crate::client::connect::SessionPool;
use crate::client::engine::{Counters, DeliveryRef, count};
use crate::client::error::{Error, Result};
use crate::client::inspect::stored_names;
use crate::client::values::QueueName;
use crate::client::{statements, telemetry};

/// Deletes up to `most` records of a queue's messages that were handled more than `older_than` ago. Returns how many
/// were deleted.
pub(crate) async fn forget_handled(
    sessions: &SessionPool,
    queue: &QueueName,
    older_than: Duration,
    most: u32,
) -> Result<u64> {
    let mut session = sessions.get().await?;
    let mut forgotten = 0;
    for name in stored_names::of_queue(&mut session, "handled_messages", queue).await? {
        let left = most.saturating_sub(u32::try_from(forgotten).unwrap_or(u32::MAX));
        let results = session.execute(&statements::forget_handled(&name, older_than, left)).await;
        forgotten += results.map_err(Error::into_commit_outcome)?.row_counts().iter().sum::<u64>();
    }
    Ok(forgotten)
}

/// Whether a message with an id was handled before. Records that it is handled now.
pub(super) async fn is_repeated(delivery: &mut DeliveryRef<'_>, counters: &Counters) -> Result<bool> {
    let message = delivery.message;
    if !message.is_user_message() {
        return Ok(false);
    }
    let Some(id) = message.message_id() else { return Ok(false) };
    let is_new = delivery.note_handled(id).await?;
    if !is_new {
        count(&counters.repeated);
        telemetry::repeated(&delivery.scope.queue);
        let conversation = message.conversation;
        tracing::info!(%conversation, %id, "a message that was already handled was delivered again and is skipped");
    }
    Ok(!is_new)
}
