//! Reading event notifications without touching other messages that share their queue.
//!
//! RECEIVE can filter by conversation only. So a survey first selects the conversations of the notifications,
//! and each of them is then received by its handle.

use std::time::Duration;

use super::Admin;
use super::statements::notification_queue as texts;
use crate::client::error::Result;
use crate::client::runtime::Instant;
use crate::client::values::{ConversationHandle, QueueName, Row};

/// The ready messages of a notification queue.
#[derive(Debug)]
pub(crate) struct Survey {
    /// Conversations that have event notifications for one of the services that were asked for.
    pub(crate) conversations: Vec<ConversationHandle>,
    /// The service and the type of a foreign message.
    pub(crate) foreign: Option<(String, String)>,
    /// How long the survey took. It scans the queue, so a caller that polls should pause for longer than this.
    pub(crate) took: Duration,
}

/// An event notification on a queue.
#[derive(Debug)]
pub(crate) struct QueueNotification {
    pub(crate) name: String,
    pub(crate) queue: QueueName,
    /// The service that gets the events.
    pub(crate) service: String,
}

impl Admin<'_> {
    /// The event notifications on the queues of a database, as far as the login sees them.
    pub(crate) async fn queue_notifications(self, database: &str) -> Result<Vec<QueueNotification>> {
        let results = self.session().await?.execute(&texts::queue_notifications(database)).await?;
        let notification = |row: &Row| -> Result<QueueNotification> {
            let queue =
                QueueName::in_schema(row.get::<String>("schema_name")?, row.get::<String>("queue_name")?)?;
            let service = row.get::<Option<String>>("service")?.unwrap_or_default();
            Ok(QueueNotification { name: row.get("name")?, queue, service })
        };
        results.into_rows().iter().map(notification).collect()
    }

    /// Finds the event notifications for `services` and receives nothing. It needs SELECT on the queue, which RECEIVE
    /// covers.
    pub(crate) async fn survey_notifications(self, queue: &QueueName, services: &[String]) -> Result<Survey> {
        let mut session = self.session().await?;
        let started = Instant::now();
        let results = session.execute(&texts::survey(queue, services)).await?;
        let rows = |at: usize| results.sets().get(at).map(|set| set.rows()).unwrap_or_default();
        let names =
            |row: &Row| -> Result<_> { Ok((row.get("service_name")?, row.get("message_type_name")?)) };
        Ok(Survey {
            conversations: rows(0).iter().map(|row| row.get("conversation_handle")).collect::<Result<_>>()?,
            foreign: rows(1).first().map(names).transpose()?,
            took: started.elapsed(),
        })
    }
}

/// Receiving over a pooled session, for a reader that has only one connection.
mod pooled {
    use super::{Admin, ConversationHandle, Duration, QueueName, Result, texts};
    use crate::client::conversation::guard::{self, EndRule};
    use crate::client::error::ErrorKind;
    use crate::client::receive::Received;
    use crate::client::statements::{self, ReceiveSpec, Selection};
    use crate::client::values::{Message, MessageKind};

    impl Admin<'_> {
        /// Waits up to `wait` until any message is ready in a queue, and receives none.
        pub(crate) async fn wait_for_message(self, queue: &QueueName, wait: Duration) -> Result<()> {
            self.session().await?.batch(&texts::wait_for_message(queue, wait)).await.map(drop)
        }

        /// Receives the notifications of one conversation at most once. If the server has ended the conversation, this
        /// also receives all remaining messages, because an Error message overtakes them. It then ends our side.
        pub(crate) async fn take_notifications(
            self,
            queue: &QueueName,
            conversation: ConversationHandle,
        ) -> Result<Vec<Message>> {
            let selection = Selection::Conversation(conversation);
            let spec = ReceiveSpec { selection, ..ReceiveSpec::new(queue.clone()) };
            // The shortest wait, which also bounds the wait for the lock of the conversation group.
            let text = statements::receive_at_most_once(&spec, Duration::from_millis(1));

            let mut session = self.session().await?;
            let mut messages = Received::of(session.batch_directly(&text).await?)?.messages;
            if !messages.iter().any(|one| matches!(one.kind, MessageKind::EndDialog | MessageKind::Error(_)))
            {
                return Ok(messages);
            }

            loop {
                let rest = Received::of(session.batch_directly(&text).await?)?.messages;
                if rest.is_empty() {
                    break;
                }
                messages.extend(rest);
            }

            session.begin().await?;
            match guard::end(&mut session, queue, conversation, &EndRule::IfFinished).await {
                Err(error) if error.kind() == ErrorKind::PermissionDenied => tracing::warn!(
                    %conversation,
                    "this login may not end the conversation; have a db_owner run `ssbroker end {conversation}`"
                ),
                Err(error) => return Err(error),
                Ok(_) => {}
            }
            session.commit().await?;
            Ok(messages)
        }
    }
}
