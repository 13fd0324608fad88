//! The dead letter of a message whose handler ends the conversation with an error.
//!
//! Only the caller of a request has a copy of its message, and any other sender may never read the error. So the consumer
//! keeps the body. Unlike a failure, this does not undo the handler's work.

use super::failure::{FailedAttempt, FailureKind};
use super::shared::Engine;
use crate::client::conversation::guard::EndRule;
use crate::client::values::{ConversationHandle, Message};

/// The reason for the dead letter, if the end that a handler has requested rejects its message.
pub(super) fn reason(message: &Message, rule: &EndRule) -> Option<String> {
    let EndRule::WithError { code, description } = rule else { return None };
    let failure = FailedAttempt::new(FailureKind::Refused, format!("error {code}: {description}"));
    message.is_user_message().then(|| failure.stored_reason())
}

impl Engine {
    /// Counts and logs such a dead letter after its commit.
    pub(super) fn note_rejection(&self, conversation: ConversationHandle, reason: &str) {
        let queue = &*self.queue;
        self.counters.dead_lettered(queue, 1);
        tracing::error!(queue, %conversation, reason, "a rejected message was moved to the dead letters");
    }
}
