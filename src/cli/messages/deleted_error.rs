//! Prints the Error message that a command removes from its queue.

use crate::admin::ending::DeletedError;
use crate::cli::terminal;
use crate::client::{ConversationHandle, ErrorBody};

pub(super) fn print_error(conversation: ConversationHandle, error: &ErrorBody) {
    let ErrorBody { code, description } = error;
    terminal::remark(format_args!("conversation {conversation} had failed with error {code}: {description}"));
}

/// Prints what ending a conversation has deleted, if anything.
pub(super) fn print_deleted(conversation: ConversationHandle, deleted: &DeletedError) {
    match deleted {
        DeletedError::None => {}
        DeletedError::Read(errors) => errors.iter().for_each(|error| print_error(conversation, error)),
        DeletedError::Unreadable => terminal::remark(format_args!(
            "conversation {conversation} had failed; its error is unknown, because this login cannot read its queue"
        )),
    }
}
