//! Ends conversations for the command line: counts the messages that ending would delete, and ends a conversation only
//! if it deletes none.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::Admin;
use super::statements::queues::{disabled_conversations, pending_to_service, queued_error, unread_counts};
use crate::client::Batch;
use crate::client::connect::Session;
use crate::client::conversation::errors::ErrorKeeper;
use crate::client::conversation::guard::{self, EndRule, Ending};
use crate::client::conversation::{self, pending};
use crate::client::error::{ErrorKind, Result};
use crate::client::send::{DeliveryStatus, delivery_status};
use crate::client::statements::slots::targets::announce_end;
use crate::client::statements::{self, Scope, Statement};
use crate::client::values::{
    Body, ConversationHandle, ConversationState, ErrorBody, Message, MessageKind, QueueName, ServiceName,
};

/// Records that a command has ended this conversation in a batch, so that the pump does not learn from that end.
pub(crate) async fn announce_in(batch: &mut Batch, conversation: ConversationHandle) -> Result<()> {
    batch.run(announce_end(conversation)).await.map(drop)
}

/// The Error messages that ending a conversation has deleted.
#[derive(Debug)]
pub(crate) enum DeletedError {
    None,
    /// A conversation that has failed can get a second one, as when its lifetime expires.
    Read(Vec<ErrorBody>),
    /// The conversation had failed, and this login cannot read its queue.
    Unreadable,
}

impl DeletedError {
    fn of(errors: Vec<ErrorBody>) -> Self {
        if errors.is_empty() { Self::None } else { Self::Read(errors) }
    }

    fn among(messages: Vec<Message>) -> Self {
        let errors = messages.into_iter().filter_map(|message| match message.kind {
            MessageKind::Error(error) => Some(error),
            _ => None,
        });
        Self::of(errors.collect())
    }
}

impl Admin<'_> {
    /// Our service of a conversation; `None` if it does not exist or this login cannot see it.
    pub(crate) async fn service_of(self, conversation: ConversationHandle) -> Result<Option<ServiceName>> {
        let endpoint = pending::read_endpoint(&mut *self.session().await?, conversation).await?;
        Ok(endpoint.filter(|endpoint| endpoint.sees_service).map(|endpoint| endpoint.spec.from))
    }

    /// The status of a conversation, counting only the application's messages as pending.
    pub(crate) async fn undelivered(self, conversation: ConversationHandle) -> Result<DeliveryStatus> {
        delivery_status::undelivered(&mut *self.session().await?, conversation).await
    }

    /// How many messages of the application are pending on each of these conversations. A count is `None` if this login
    /// cannot know it.
    pub(crate) async fn pending_counts(
        self,
        conversations: &[ConversationHandle],
    ) -> Result<BTreeMap<ConversationHandle, Option<u64>>> {
        let found = delivery_status::of_each(&mut *self.session().await?, conversations, false).await?;
        Ok(found.into_iter().map(|one| (one.dialog, one.status.pending)).collect())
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
        let mut own_database = String::new();
        // Our handle for each endpoint of the other side, which has the same id and the opposite role.
        let mut handles = BTreeMap::<(Uuid, bool), ConversationHandle>::new();
        for row in session.execute(&disabled_conversations(service.as_str(), only)).await?.into_rows() {
            let handle = row.get("conversation_handle")?;
            counts.insert(handle, None);
            handles.insert((row.get("conversation_id")?, !row.get::<bool>("is_initiator")?), handle);
            own_database = row.get("own_database")?;
            databases.extend(row.get::<Option<String>>("far_database")?);
        }

        let only_id = only.and(handles.keys().next()).map(|(id, _)| *id);
        for database in databases {
            let statement = pending_to_service(&database, service.as_str(), only_id);
            for row in session.execute(&statement).await?.into_rows() {
                let far_side: (Uuid, bool) = (row.get("conversation_id")?, row.get("is_initiator")?);
                let Some(handle) = handles.get(&far_side) else { continue };
                let mut pending = row.get::<Option<i64>>("pending")?.map(i64::unsigned_abs);
                // Documented: messages from another database wait in the target's transmission queue. That they keep
                // their sender's handle there is assumed.
                if database != own_database {
                    let far_handle: ConversationHandle = row.get("conversation_handle")?;
                    let here = delivery_status::undelivered(&mut session, far_handle).await?.pending;
                    // A login that can count in only one database still learns of a certain loss.
                    pending = match (pending, here) {
                        (Some(there), Some(here)) => Some(there + here),
                        _ => pending.or(here).filter(|count| *count > 0),
                    };
                }
                counts.insert(*handle, pending);
            }
        }
        Ok(counts)
    }

    /// Ends our side of a conversation, with an error code and text or without, unless that would
    /// delete a message of the application. Returns `None` if it was not ended, and nothing has changed then.
    pub(crate) async fn end_if_empty(
        self,
        conversation: ConversationHandle,
        error: Option<(i32, &str)>,
    ) -> Result<Option<DeletedError>> {
        let rule = match error {
            Some((code, text)) => {
                conversation::check_error(code, text)?;
                EndRule::WithError { code, description: text.to_owned() }
            }
            None => EndRule::Requested,
        };
        let mut session = self.session().await?;
        let queue = queue_of(&mut session, conversation).await?;
        session.begin().await?;
        let ended = end_if_empty(&mut session, &queue, conversation, &rule).await?;
        if ended.is_none() {
            session.rollback_to(statements::BEFORE_CAUSE).await?;
        }
        session.commit().await?;
        Ok(ended)
    }

    /// Ends our side of a conversation even if that deletes messages. Without an error it runs `statement`, if
    /// there is one, with the conversation as `@handle`.
    #[allow(clippy::disallowed_methods, reason = "the user has confirmed it, or nothing is deleted")]
    pub(crate) async fn end_unguarded(
        self,
        handle: ConversationHandle,
        error: Option<(i32, &str)>,
        statement: Option<&str>,
    ) -> Result<DeletedError> {
        let mut session = self.session().await?;
        let deleted = begin_and_read_error(&mut session, handle).await?;
        ErrorKeeper::default().keep_waiting(&mut session, handle).await?;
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

        if ended.is_err() && session.has_usable_transaction().await {
            // A full rollback of the RECEIVE would count towards disabling the queue.
            session.rollback_to(statements::BEFORE_CAUSE).await?;
            session.commit().await?;
        } else if ended.is_err() && session.is_clean() {
            session.rollback_if_open().await?;
        }

        ended?;
        session.commit().await.map(|()| deleted)
    }
}

async fn queue_of(session: &mut Session, conversation: ConversationHandle) -> Result<QueueName> {
    match pending::read_endpoint(session, conversation).await?.filter(|endpoint| endpoint.sees_service) {
        Some(endpoint) => conversation::queue_of(session, &endpoint.spec.from).await,
        None => conversation::hidden_queue::find(session, conversation).await,
    }
}

/// Receives the first messages of a conversation, behind the savepoint `BEFORE_CAUSE`. An Error message is the first.
async fn take_first(
    session: &mut Session,
    queue: &QueueName,
    conversation: ConversationHandle,
) -> Result<Vec<Message>> {
    let rows = session.batch(&statements::take_cause(queue, conversation)).await?.into_rows();
    rows.into_iter().map(Message::from_row).collect()
}

/// Receives the broker's own messages first, because the guard counts them as unread.
async fn end_if_empty(
    session: &mut Session,
    queue: &QueueName,
    conversation: ConversationHandle,
    rule: &EndRule,
) -> Result<Option<DeletedError>> {
    let messages = take_first(session, queue, conversation).await?;
    if messages.iter().any(Message::is_user_message) {
        return Ok(None);
    }
    session.execute(&announce_end(conversation)).await?;
    let ending = guard::attempt(session, queue, conversation, rule, false).await?.ending;
    Ok((ending == Ending::Ended).then(|| DeletedError::among(messages)))
}

/// Begins a transaction with the savepoint `BEFORE_CAUSE`, and reads the Error message of a conversation. A queue that
/// cannot be received from does not prevent the end.
async fn begin_and_read_error(
    session: &mut Session,
    conversation: ConversationHandle,
) -> Result<DeletedError> {
    let taking = async {
        let queue = queue_of(session, conversation).await?;
        session.begin().await?;
        take_first(session, &queue, conversation).await
    };
    match taking.await {
        Ok(messages) => return Ok(DeletedError::among(messages)),
        Err(error) if !session.is_clean() || error.kind() == ErrorKind::Transient => return Err(error),
        Err(_) => session.rollback_if_open().await?,
    };

    let deleted = look_for_error(session, conversation).await?;
    session.begin().await?;
    session.save(statements::BEFORE_CAUSE).await?;
    Ok(deleted)
}

/// Reads the Error message of a conversation without RECEIVE, which also works while its queue is disabled.
async fn look_for_error(session: &mut Session, conversation: ConversationHandle) -> Result<DeletedError> {
    if delivery_status::undelivered(session, conversation).await?.state != Some(ConversationState::Failed) {
        return Ok(DeletedError::None);
    }
    let reading = async {
        let queue = queue_of(session, conversation).await?;
        let rows = session.execute(&queued_error(&queue, conversation)).await?.into_rows();
        rows.iter()
            .map(|row| Ok(ErrorBody::read(&Body::bytes(row.get::<Vec<u8>>("message_body")?))))
            .collect::<Result<Vec<_>>>()
    };
    match reading.await {
        Ok(errors) => Ok(DeletedError::of(errors)),
        Err(error) if matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ObjectMissing) => {
            Ok(DeletedError::Unreadable)
        }
        Err(error) => Err(error),
    }
}
