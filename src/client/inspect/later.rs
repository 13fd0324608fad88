//! Lists scheduled retries and unanswered requests from the library's tables.

use super::stored_names;
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::statements::later as texts;
use crate::client::values::{ConversationHandle, QueueName, Row, SqlDateTime};

/// A failed message that is scheduled for a retry (`sql/10-retries.sql`).
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct ScheduledRetry {
    /// Its id.
    pub id: i64,
    /// The queue it came from, quoted as in T-SQL.
    pub queue: String,
    /// When it is tried again, in UTC.
    pub due: SqlDateTime,
    /// How often it was tried before it left the queue.
    pub attempts: u32,
    /// How often it has been retried since.
    pub retries: u32,
    /// The handler's last error.
    pub reason: String,
    /// The service it was sent to.
    pub service: String,
    /// Its type.
    pub message_type: String,
    /// Our side of its conversation.
    pub conversation: ConversationHandle,
    /// Its sequence number in the conversation.
    pub sequence_number: i64,
    /// The length of its body in bytes.
    pub body_length: u64,
}

/// A request that is stored until its reply has been used (`sql/09-waiters.sql`).
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct RememberedRequest {
    /// Our side of its conversation.
    pub conversation: ConversationHandle,
    /// The requester that sent it.
    pub requester: String,
    /// The requester's note about it.
    pub note: Option<String>,
    /// When it was sent, in UTC.
    pub created: SqlDateTime,
    /// The deadline for the reply, in UTC.
    pub deadline: SqlDateTime,
    /// Whether a reply or an error has arrived and has not been collected.
    pub is_answered: bool,
}

/// See [`Broker::scheduled_retries`](crate::Broker::scheduled_retries).
pub(crate) async fn scheduled_retries(
    sessions: &SessionPool,
    queue: Option<&QueueName>,
    after: i64,
    limit: u32,
) -> Result<Vec<ScheduledRetry>> {
    let mut session = sessions.get().await?;
    let mut rows = Vec::new();
    for name in stored_names::filters(&mut session, "retries", queue).await? {
        rows.extend(session.execute(&texts::retries(name.as_deref(), after, limit)).await?.into_rows());
    }

    let retries = rows.iter().map(retry).collect::<Result<Vec<_>>>()?;
    Ok(stored_names::merge_pages(retries, |retry| retry.id, limit))
}

/// See [`Broker::remembered_requests`](crate::Broker::remembered_requests).
pub(crate) async fn remembered_requests(
    sessions: &SessionPool,
    limit: u32,
) -> Result<Vec<RememberedRequest>> {
    let mut session = sessions.get().await?;
    let results = session.execute(&texts::remembered_requests(limit)).await?;
    results.into_rows().iter().map(request).collect()
}

fn retry(row: &Row) -> Result<ScheduledRetry> {
    Ok(ScheduledRetry {
        id: row.get("id")?,
        queue: row.get("queue_name")?,
        due: row.get("due")?,
        attempts: count(row, "attempts")?,
        retries: count(row, "retries")?,
        reason: row.get::<Option<String>>("last_reason")?.unwrap_or_default(),
        service: row.get("service_name")?,
        message_type: row.get("message_type_name")?,
        conversation: row.get("conversation_handle")?,
        sequence_number: row.get("message_sequence_number")?,
        body_length: row.get::<Option<i64>>("body_length")?.unwrap_or_default().unsigned_abs(),
    })
}

fn request(row: &Row) -> Result<RememberedRequest> {
    Ok(RememberedRequest {
        conversation: row.get("conversation_handle")?,
        requester: row.get("requester")?,
        note: row.get("note")?,
        created: row.get("created")?,
        deadline: row.get("deadline")?,
        is_answered: row.get::<i32>("is_answered")? != 0,
    })
}

fn count(row: &Row, column: &'static str) -> Result<u32> {
    Ok(u32::try_from(row.get::<i32>(column)?).unwrap_or_default())
}
