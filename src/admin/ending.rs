//! Ends conversations for the command line: counts the messages that ending would delete, and ends a conversation only
//! if it deletes none.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::Admin;
use super::statements::queues::{disabled_conversations, pending_to_service, unread_counts};
use crate::client::connect::Session;
use crate::client::conversation::guard::{self, EndRule, Ending};
use crate::client::conversation::{self, pending};
use crate::client::error::{ErrorKind, Result};
use crate::client::send::{DeliveryStatus, delivery_status};
use crate::client::statements::slots::targets::announce_end;
use crate::client::statements::{self, Scope, Statement};
use crate::client::values::{ConversationHandle, Message, MessageKind, QueueName, ServiceName};

impl Admin<'_> {
    /// Our service of a conversation; `None` if it does not exist or this login cannot see it.
    pub(crate) async fn service_of(self, conversation: ConversationHandle) -> Result<Option<ServiceName>> {
        let endpoint = pending::read_endpoint(&mut *self.session().await?, conversation).await?;
        Ok(endpoint.map(|endpoint| endpoint.spec.from))
    }

    /// The status of a conversation, counting only the application's messages as pending.
    pub(crate) async fn undelivered(self, conversation: ConversationHandle) -> Result<DeliveryStatus> {
        delivery_status::undelivered(&mut *self.session().await?, conversation).await
    }

    /// How many messages of the application are on the queue of a service, for each conversation or for one.
    /// `None` if this login may not read the queue.
    pub(crate) async fn unread_counts(
        self,
        service: &ServiceName,
        only: Option<ConversationHandle>,
    ) -> Result<Option<BTreeMap<ConversationHandle, u64>>> {
        let mut session = self.session().await?;
        let reading = async {
            let queue = conversation::queue_of(&mut session, service).await?;
            let rows = session.execute(&unread_counts(&queue, only)).await?.into_rows();
            rows.iter()
                .map(|row| Ok((row.get("conversation_handle")?, row.get::<i64>("unread")?.unsigned_abs())))
                .collect::<Result<_>>()
        };
        match reading.await {
            Err(error) if matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ObjectMissing) => {
                Ok(None)
            }
            counts => counts.map(Some),
        }
    }

    /// How many messages the other side cannot deliver because the queue of our service is disabled, for each
    /// conversation or for one. A count is `None` if this login cannot know it. An enabled queue has no entries.
    pub(crate) async fn incoming_counts(
        self,
        service: &ServiceName,
        only: Option<ConversationHandle>,
    ) -> Result<BTreeMap<ConversationHandle, Option<u64>>> {
        let mut session = self.session().await?;
        let mut counts = BTreeMap::new();
        let mut databases = BTreeSet::new();
        // Our handle for each endpoint of the other side, which has the same id and the opposite role.
        let mut handles = BTreeMap::<(Uuid, bool), ConversationHandle>::new();
        for row in session.execute(&disabled_conversations(service.as_str(), only)).await?.into_rows() {
            let handle = row.get("conversation_handle")?;
            counts.insert(handle, None);
            handles.insert((row.get("conversation_id")?, !row.get::<bool>("is_initiator")?), handle);
            databases.extend(row.get::<Option<String>>("far_database")?);
        }

        let only_id = only.and(handles.keys().next()).map(|(id, _)| *id);
        for database in databases {
            let statement = pending_to_service(&database, service.as_str(), only_id);
            for row in session.execute(&statement).await?.into_rows() {
                if let Some(handle) = handles.get(&(row.get("conversation_id")?, row.get("is_initiator")?)) {
                    counts.insert(*handle, row.get::<Option<i64>>("pending")?.map(i64::unsigned_abs));
                }
            }
        }
        Ok(counts)
    }

    /// Ends our side of a conversation, with an error code and text or without, unless that would
    /// delete a message of the application. Returns whether it was ended; if not, nothing has changed.
    pub(crate) async fn end_if_empty(
        self,
        conversation: ConversationHandle,
        error: Option<(i32, &str)>,
    ) -> Result<bool> {
        let rule = match error {
            Some((code, text)) => {
                conversation::check_error(code, text)?;
                EndRule::WithError { code, description: text.to_owned() }
            }
            None => EndRule::Requested,
        };
        let service = self.service_of(conversation).await?;
        let mut session = self.session().await?;
        let queue = match service {
            Some(service) => conversation::queue_of(&mut session, &service).await?,
            None => conversation::hidden_queue::find(&mut session, conversation).await?,
        };
        session.begin().await?;
        let is_ended = end_if_empty(&mut session, &queue, conversation, &rule).await?;
        if !is_ended {
            session.rollback_to(statements::BEFORE_CAUSE).await?;
        }
        session.commit().await?;
        Ok(is_ended)
    }

    /// Ends our side of a conversation even if that deletes messages. Without an error it runs `statement`, if
    /// there is one, with the conversation as `@handle`.
    #[allow(clippy::disallowed_methods, reason = "the user has confirmed it, or nothing is deleted")]
    pub(crate) async fn end_unguarded(
        self,
        handle: ConversationHandle,
        error: Option<(i32, &str)>,
        statement: Option<&str>,
    ) -> Result<()> {
        let mut session = self.session().await?;
        session.begin().await?;
        session.execute(&announce_end(handle)).await?;
        let ended = match (error, statement) {
            (Some((code, text)), _) => {
                conversation::end_with_error(&mut session, Scope::Joined, handle, code, text).await
            }
            (None, Some(text)) => {
                session.execute(&Statement::new(text).bind_handle("@handle", handle)).await.map(drop)
            }
            (None, None) => conversation::end(&mut session, Scope::Joined, handle).await,
        };
        if ended.is_err() && session.is_clean() {
            session.rollback_if_open().await?;
        }
        ended?;
        session.commit().await
    }
}

/// Receives the broker's own messages first, because the guard counts them as unread.
async fn end_if_empty(
    session: &mut Session,
    queue: &QueueName,
    conversation: ConversationHandle,
    rule: &EndRule,
) -> Result<bool> {
    for row in session.batch(&statements::take_cause(queue, conversation)).await?.into_rows() {
        if Message::from_row(row)?.kind == MessageKind::User {
            return Ok(false);
        }
    }
    session.execute(&announce_end(conversation)).await?;
    Ok(guard::attempt(session, queue, conversation, rule, false).await?.ending == Ending::Ended)
}
