//! Rejecting a message of a batch, with a dead letter if its sender has no copy of it.

use crate::client::connect::Session;
use crate::client::conversation;
use crate::client::error::Result;
use crate::client::inspect::queue::find_in_catalog;
use crate::client::statements::guard::keeps_rejected;
use crate::client::statements::{self, Failed, Scope};
use crate::client::values::{ConversationHandle, Message, truncate_utf16};

/// The length of the column `reason`, in UTF-16 units.
const MAX_REASON: usize = 2_000;

/// The messages that are the first and, so far, the only one of their conversation. An error names only a
/// conversation, so only such a message is known to be the rejected one.
pub(super) fn sole_messages(messages: &[Message]) -> impl Iterator<Item = &Message> {
    messages.chunk_by(|left, right| left.conversation == right.conversation).filter_map(|run| {
        run.iter().rfind(|message| message.is_user_message()).filter(|last| last.sequence_number == 0)
    })
}

/// The dead letter of a rejected message.
pub(super) fn dead_letter(message: &Message, queue: &str, code: i32, description: &str) -> Failed {
    let reason = truncate_utf16(&format!("error {code}: {description}"), MAX_REASON).to_owned();
    Failed { message: message.clone(), queue: queue.to_owned(), attempts: 1, retries: 0, reason }
}

/// Ends a conversation with an error, and stores the dead letter of its message where a worker would.
#[allow(clippy::disallowed_methods, reason = "users ask for the unguarded end here")]
pub(super) async fn reject(
    session: &mut Session,
    handle: ConversationHandle,
    code: i32,
    description: &str,
    letter: Option<Failed>,
) -> Result<()> {
    // The check needs the open conversation, and an end that fails must leave no dead letter.
    let mut kept = None;
    if let Some(letter) = letter
        && session.execute(&keeps_rejected(handle)).await?.first_row().is_some()
    {
        // Workers and commands find a dead letter by the catalog's name of its queue.
        let found = find_in_catalog(session, &letter.queue).await?;
        kept = Some(Failed { queue: found.map_or(letter.queue, |queue| queue.quoted()), ..letter });
    }
    conversation::end_with_error(session, Scope::Joined, handle, code, description).await?;

    if let Some(letter) = kept {
        session.execute(&statements::park_if_possible(&letter, "refused")).await?;
    }
    Ok(())
}
