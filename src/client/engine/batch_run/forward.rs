//! Sends the messages that the handlers of a batch passed to `send_to`, in the batch's transaction. Where possible,
//! they are sent in the same request as the commit.

use super::settle::Setback;
use super::{BatchRun, NOT_NOW};
use crate::client::error::{ErrorKind, Result};
use crate::client::receive::Batch;
use crate::client::send::dialog_pool::NotSent;
use crate::client::send::staged::{Sent, Staged, go_with_commit, send_staged};
use crate::client::values::GroupMark;

impl BatchRun<'_> {
    /// Whether [`forward`](Self::forward) may commit, so that it has to be the last step of settling.
    pub(super) fn forwards_with_commit(&self) -> bool {
        let messages = self.effects.forwarded(|it| it.first(self.handled));
        messages.is_ok_and(|messages| go_with_commit(messages.iter().map(|(_, staged)| &**staged)))
    }

    pub(super) async fn forward(&mut self, batch: &mut Batch) -> Result<Option<Setback>> {
        let (positions, staged): (Vec<_>, Vec<_>) = match self.effects.forwarded(|it| it.first(self.handled))
        {
            Ok(messages) if messages.is_empty() => return Ok(None),
            Ok(messages) => messages.into_iter().unzip(),
            Err((position, error)) => return Ok(Some(Setback::Rejected(position, error))),
        };

        for message in &staged {
            message.note_pool();
        }

        // Receiving a reply has locked its dialog, and locks outlive a rollback to a savepoint.
        let mut locked = self.effects.forwarded(|it| it.known_dialogs());
        let pooled = self.messages.iter().filter(|it| GroupMark::of(it.group) == Some(GroupMark::PoolDialog));
        locked.extend(pooled.map(|message| message.conversation));

        let sent = batch
            .on_session(move |session| {
                Box::pin(async move {
                    let staged: Vec<&Staged> = staged.iter().map(AsRef::as_ref).collect();
                    Ok(send_staged(session, &staged, &locked).await)
                })
            })
            .await?;

        Ok(match sent {
            Ok(Sent::Committed) => {
                batch.note_early_commit(Ok(()));
                None
            }
            Err(NotSent { error, .. }) if error.kind() == ErrorKind::CommitUnknown => {
                batch.note_early_commit(Err(error));
                None
            }
            Ok(Sent::Open(holds)) => {
                self.effects.forwarded(|it| it.note_dialogs(holds.dialogs()));
                batch.after_commit(move || holds.committed());
                None
            }
            // The dialog is busy or the pool cannot connect, which is not the message's fault.
            Err(NotSent { index, error }) if error.is_retryable() && !batch.is_over() => {
                let queue = &*self.engine.queue;
                tracing::info!(queue, %error, "a message returns to the queue, because its handler cannot send yet");
                self.engine.defer(&self.messages[positions[index]], NOT_NOW);
                Some(Setback::ReturnFrom(positions[index]))
            }
            Err(NotSent { index, error }) => Some(Setback::Rejected(positions[index], error)),
        })
    }
}
