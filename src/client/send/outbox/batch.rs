//! The outbox in the receiving transaction of a batch. The pool learns by itself how that transaction ends.

use super::super::dialog::DialogBuilder;
use super::{Joined, Outbox};
use crate::client::conversation;
use crate::client::conversation::outcome::SendOutcome;
use crate::client::error::Result;
use crate::client::receive::Batch;
use crate::client::statements::Scope;
use crate::client::values::{ConversationHandle, OutgoingMessage};

impl Outbox {
    /// Sends messages in the receiving transaction of a batch; they leave when it is committed. The slot is released
    /// when the batch is committed or returned.
    ///
    /// # Errors
    /// As [`send_checked`](Outbox::send_checked), but a rejected message is only reported in its outcome. Cancelling is
    /// safe for the batch; the messages may then leave with its commit.
    pub async fn send_in(self, batch: &mut Batch, messages: &[OutgoingMessage]) -> Result<Vec<SendOutcome>> {
        let mut joined = Joined::new(self.slot);
        let messages = messages.to_vec();
        let (sent, mut joined) = batch
            .on_session(move |session| {
                Box::pin(async move {
                    let sent = joined.send_on(session, &messages).await;
                    Ok((sent, joined))
                })
            })
            .await?;
        let outcomes = joined.take_outcomes();
        // If the batch is not committed, its outcome is a rollback or unknown. Dropping the slot has its dialog
        // verified.
        batch.after_commit(move || joined.committed());
        sent.map(|()| outcomes)
    }
}

impl DialogBuilder {
    /// Begins the dialog in the receiving transaction of a batch; it exists once that is committed. Send on
    /// it with [`Batch::send`].
    ///
    /// # Errors
    /// As [`begin`](DialogBuilder::begin). Cancelling is safe; the dialog may then be begun by the commit.
    pub async fn begin_in(self, batch: &mut Batch) -> Result<ConversationHandle> {
        let spec = self.into_spec()?;
        batch
            .on_session(move |session| {
                Box::pin(async move { conversation::begin(session, Scope::Joined, &spec).await })
            })
            .await
    }
}
