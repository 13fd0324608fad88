//! Finding the queue to check before a conversation is ended, for a login that cannot see its own service.
//!
//! BEGIN DIALOG needs RECEIVE on the queue, so the queue is one of those that the login may receive from.

use crate::client::connect::Session;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::{self, Statement};
use crate::client::values::{ConversationHandle, QueueName};

/// The queues of which one belongs to a service.
#[derive(Clone, Debug)]
pub(crate) struct PossibleQueues {
    pub(crate) last: QueueName,
    pub(crate) others: Vec<QueueName>,
}

impl PossibleQueues {
    /// For a service whose queue is known.
    pub(crate) fn only(queue: QueueName) -> Self {
        Self { last: queue, others: Vec::new() }
    }

    /// The queues that this login may receive from. An error names the conversation that needs them.
    pub(crate) async fn read(session: &mut Session, conversation: ConversationHandle) -> Result<Self> {
        let rows = session.execute(&Statement::look(statements::RECEIVABLE_QUEUES)).await?.into_rows();
        let mut others = rows
            .iter()
            .map(|row| {
                QueueName::in_schema(row.get::<String>("schema_name")?, row.get::<String>("queue_name")?)
            })
            .collect::<Result<Vec<_>>>()?;

        let last = others.pop().ok_or_else(|| {
            let text = format!("checking {conversation} for unread messages needs RECEIVE on its queue, and no denial of VIEW DEFINITION");
            Error::new(ErrorKind::PermissionDenied, text)
        })?;
        Ok(Self { last, others })
    }

    /// Returns the queue that has unread messages of a conversation. If no queue has any, it returns the last one,
    /// because the guard gets the same result there as on the correct queue.
    pub(crate) async fn choose(
        self,
        session: &mut Session,
        conversation: ConversationHandle,
    ) -> Result<QueueName> {
        for queue in self.others {
            let found = match session.execute(&statements::has_message(&queue, conversation)).await {
                Err(error) if error.dialog_is_over() => break,
                results => results?
                    .first_row()
                    .map(|row| row.get::<Option<ConversationHandle>>("found"))
                    .transpose()?,
            };
            if found.flatten().is_some() {
                return Ok(queue);
            }
        }
        Ok(self.last)
    }
}

/// The queue to check for one conversation.
pub(crate) async fn find(session: &mut Session, conversation: ConversationHandle) -> Result<QueueName> {
    PossibleQueues::read(session, conversation).await?.choose(session, conversation).await
}
