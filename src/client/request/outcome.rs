//! How a request ends: with a reply, an error or an end without a reply. Pure.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use crate::client::conversation::errors;
use crate::client::values::{Body, ConversationHandle, ErrorBody, Message, MessageKind};

/// Distinguishes the reply from progress messages, by type and body.
pub(super) type Until = Arc<dyn Fn(&str, &Body) -> bool + Send + Sync>;

/// How a request ended.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Outcome {
    /// The reply came.
    Replied(Arrived),
    /// The conversation failed, or the target ended it with an error.
    Failed(ErrorBody),
    /// The target ended the conversation without a reply.
    Ended,
}

/// A message as it was received, or as it was stored in the table.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Arrived {
    pub(super) sequence_number: i64,
    pub(super) message_type: String,
    pub(super) body: Body,
    /// The later messages that were stored in the table.
    pub(super) behind: Vec<Arrived>,
}

impl Outcome {
    /// The outcome of a request whose conversation has this EndDialog or Error message and no reply.
    pub(super) fn of_end(message: &Message) -> Self {
        match &message.kind {
            MessageKind::Error(error) => Self::Failed(error.clone()),
            _ => Self::Ended,
        }
    }

    /// Logs the error of a request whose caller stopped waiting after its conversation had been ended.
    pub(super) fn log_untaken(&self, conversation: ConversationHandle) {
        if let Self::Failed(error) = self {
            errors::log(conversation, error);
        }
    }
}

/// Whether a message is the reply. If the predicate panics, the message counts as the reply, so that the reader keeps
/// running and the message is not lost.
pub(super) fn is_reply(until: &Until, message_type: &str, body: &Body) -> bool {
    catch_unwind(AssertUnwindSafe(|| until(message_type, body))).unwrap_or_else(|_panic| {
        tracing::error!(
            message_type,
            "the predicate of a request panicked; its message is treated as the reply"
        );
        true
    })
}

impl From<Message> for Arrived {
    fn from(message: Message) -> Self {
        let Message { sequence_number, message_type, body, .. } = message;
        Self { sequence_number, message_type, body, behind: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_predicate_that_panics_takes_the_message_for_the_reply() {
        let until: Until = Arc::new(|_, _| panic!("no opinion"));
        assert!(is_reply(&until, "//t/reply", &Body::empty()));
    }
}
