//! Finding the queue to check before a conversation is ended, for a login that cannot see its own service.
//!
//! BEGIN DIALOG needs RECEIVE on the queue, so the queue is one of those that the login may receive from.

use crate::client::connect::Session;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::{self, Statement};
use crate::client::values::{ConversationHandle, QueueName};

/// Returns the queue that has unread messages of a conversation. If no queue has any, it returns one that this login
/// may receive from, because the guard gets the same result there as on the correct queue.
pub(crate) async fn find(session: &mut Session, conversation: ConversationHandle) -> Result<QueueName> {
    let rows = session.execute(&Statement::look(statements::RECEIVABLE_QUEUES)).await?.into_rows();
    let mut queues = rows
        .iter()
        .map(|row| QueueName::in_schema(row.get::<String>("schema_name")?, row.get::<String>("queue_name")?))
        .collect::<Result<Vec<_>>>()?;
    let last = queues.pop().ok_or_else(|| {
        let text = format!("checking {conversation} for unread messages needs RECEIVE on its queue, and no denial of VIEW DEFINITION");
        Error::new(ErrorKind::PermissionDenied, text)
    })?;
    for queue in queues {
        let found = match session.execute(&statements::has_message(&queue, conversation)).await {
            Err(error) if error.dialog_is_over() => break,
            results => {
                results?.first_row().map(|row| row.get::<Option<ConversationHandle>>("found")).transpose()?
            }
        };
        if found.flatten().is_some() {
            return Ok(queue);
        }
    }
    Ok(last)
}
