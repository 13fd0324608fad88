//! The dialogs of `send --lines`. The library says whether the lines may share one, and this file reports that to the user.

use std::collections::BTreeSet;
use std::time::Duration;

use super::delivery::{self, Trouble};
use crate::admin::destinations::Destination;
use crate::cli::terminal;
use crate::client::{
    Broker, ConversationGroup, ConversationHandle, ConversationState, DialogBuilder, Error, OutgoingMessage,
    OwnDialog, PoolOptions, SendOutcome,
};

/// How often the rule is read while an error may pass, such as a lock of an upgrade.
const MAX_READS: u32 = 20;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// One dialog for all lines until the target is separate, and then one for each line.
pub(super) struct LineDialogs {
    broker: Broker,
    destination: Destination,
    dialog: OwnDialog,
    is_separate: bool,
    /// The dialogs of other senders that had failed before the first separate send.
    failed_before: Option<BTreeSet<ConversationHandle>>,
}

impl LineDialogs {
    pub(super) async fn new(
        broker: Broker,
        destination: Destination,
        dialog: DialogBuilder,
        is_separate: bool,
    ) -> Result<Self, Error> {
        let dialog = OwnDialog::new(broker.dialog_pool(PoolOptions::default())?, dialog)?;
        let mut lines = Self { broker, destination, dialog, is_separate, failed_before: None };
        // A rejection must come before any line is read from a pipe.
        lines.may_share().await?;
        Ok(lines)
    }

    /// The dialog that lines have shared, even if later lines have not.
    pub(super) fn shared(&self) -> Option<ConversationHandle> {
        self.dialog.begun().map(|(conversation, _)| conversation)
    }

    /// The dialog that has carried all lines, and its group.
    pub(super) fn only(&self) -> Option<(ConversationHandle, ConversationGroup)> {
        self.dialog.begun().filter(|_| !self.is_separate)
    }

    pub(super) async fn send(&mut self, messages: &[OutgoingMessage]) -> Result<Vec<SendOutcome>, Error> {
        while self.may_share().await? {
            if let Some(outcomes) = self.dialog.send(messages).await? {
                return Ok(outcomes);
            }
        }

        if self.failed_before.is_none() {
            let mut failed = self.broker.admin().failed_dialogs(&self.destination).await?;
            failed.retain(|dialog| Some(*dialog) != self.shared());
            self.failed_before = Some(failed);
        }
        self.dialog.send_separately(messages).await
    }

    /// Reports the change to separate dialogs, which lasts until the command ends.
    async fn may_share(&mut self) -> Result<bool, Error> {
        if !self.is_separate && self.must_separate().await? {
            self.is_separate = true;
            terminal::remark(format_args!(
                "{} is separate (see ssbroker.set_target), so each line gets its own dialog; only --key keeps their order",
                self.destination.to
            ));
            if let Some(conversation) = self.shared() {
                terminal::remark(format_args!(
                    "the earlier lines were sent on conversation {}",
                    conversation.as_uuid()
                ));
            }
        }
        Ok(!self.is_separate)
    }

    async fn must_separate(&self) -> Result<bool, Error> {
        let to = &self.destination.to;
        for _ in 1..MAX_READS {
            match self.dialog.must_separate().await {
                Err(error) if error.is_retryable() => {
                    terminal::remark(format_args!(
                        "cannot read whether {to} is separate, trying again: {error}"
                    ));
                    tokio::time::sleep(RETRY_DELAY).await;
                }
                answer => return answer,
            }
        }
        self.dialog.must_separate().await
    }

    /// Checks the delivery of all lines.
    pub(super) async fn check(&self) -> Result<Option<Trouble>, Error> {
        let Self { broker, destination, .. } = self;
        let trouble = match self.shared() {
            Some(dialog) => delivery::of_conversation(broker, dialog, Some(destination)).await?,
            None => None,
        };
        match &self.failed_before {
            Some(failed_before) if !matches!(trouble, Some(Trouble::Failed(_))) => {
                Ok(self.check_separate(failed_before).await?.or(trouble))
            }
            _ => Ok(trouble),
        }
    }

    async fn check_separate(
        &self,
        failed_before: &BTreeSet<ConversationHandle>,
    ) -> Result<Option<Trouble>, Error> {
        let Self { broker, destination, .. } = self;
        for &dialog in broker.admin().failed_dialogs(destination).await?.difference(failed_before) {
            // A target can also answer a delivered message with an error, and that dialog may be another sender's.
            if broker.admin().undelivered(dialog).await?.pending != Some(0) {
                return delivery::of_conversation(broker, dialog, Some(destination)).await;
            }
        }

        // The pump ends a failed dialog within seconds, and moves its message to ssbroker.unsent.
        let status = self.dialog.untracked_status().await?;
        if status.unsent > 0 {
            // It may also have ended dialogs that had failed earlier.
            let failed = broker.admin().failed_dialogs(destination).await?;
            if status.unsent > failed_before.difference(&failed).count() as u64 {
                return Ok(Some(Trouble::Failed(format!(
                    "dialogs to \"{}\" have failed during this command, and their messages were not delivered; see \
                     `ssbroker unsent list`",
                    destination.to
                ))));
            }
        }
        delivery::of_destination(broker, destination, &status.delivery.reason).await
    }
}

/// Reports whether other code has ended the lines' dialog. Nothing shows how many lines its reader had received by then.
pub(super) async fn report_if_ended(broker: &Broker, conversation: ConversationHandle) -> bool {
    use ConversationState::{Closed, DisconnectedInbound, DisconnectedOutbound};

    // The check of the delivery comes next, and reports a status that cannot be read.
    let Ok(status) = broker.admin().undelivered(conversation).await else { return false };
    let has_ended = matches!(status.state, Some(DisconnectedInbound | DisconnectedOutbound | Closed));
    if has_ended {
        terminal::remark(format_args!(
            "other code has ended conversation {}, so lines may be lost. Check what the target has handled; \
             --dialog-per-message protects the lines from a reader that ends each conversation",
            conversation.as_uuid()
        ));
    }
    has_ended
}
