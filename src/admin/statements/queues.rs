//! Queries for the arrivals, depths and unread messages of queues. None of them waits for an open transaction.

use uuid::Uuid;

use crate::client::statements::guard::{COUNT_PENDING, IS_USER_MESSAGE};
use crate::client::statements::inspect::ready_sample;
use crate::client::statements::snapshot::QUEUED_MESSAGES;
use crate::client::statements::template::template;
use crate::client::statements::{Argument, RECEIVE_COLUMNS, Statement, quoted_text};
use crate::client::values::{ConversationHandle, QueueLocation, QueueName, SqlValue, quote};

/// Counts the [`ready_sample`]. Returns a row for each `conversation_group_id`, with its `messages`, and the
/// `first_messages` of dialogs among them.
pub(crate) fn ready_groups(location: &QueueLocation) -> Statement<'static> {
    Statement::look(format!(
        "SELECT f.conversation_group_id, COUNT(*) AS messages, \
         SUM(CASE WHEN f.message_sequence_number = 0 THEN 1 ELSE 0 END) AS first_messages \
         FROM {} GROUP BY f.conversation_group_id;",
        ready_sample(location, "conversation_group_id, message_sequence_number")
    ))
}

/// The ready, unlocked messages whose `queuing_order` is above `after`, in the order of arrival.
pub(crate) fn arrivals(location: &QueueLocation, after: i64, count: u32) -> Statement<'static> {
    Statement::look(format!(
        "SELECT TOP ({count}) {RECEIVE_COLUMNS}, queuing_order FROM {} WITH (READPAST, READCOMMITTEDLOCK) \
         WHERE status = 1 AND queuing_order > @after ORDER BY queuing_order;",
        location.quoted()
    ))
    .bind("@after", "bigint", Argument::Value(SqlValue::I64(after)))
}

/// Like [`arrivals`], but only among the first messages that the server reads, so that its cost does not grow with the
/// queue. No index has the order of arrival.
pub(crate) fn first_arrivals(location: &QueueLocation, after: i64, count: u32) -> Statement<'static> {
    Statement::look(format!(
        "SELECT TOP ({count}) * FROM (SELECT TOP ({}) {RECEIVE_COLUMNS}, queuing_order FROM {} WITH (READPAST, \
         READCOMMITTEDLOCK) WHERE status = 1) AS m WHERE queuing_order > @after ORDER BY queuing_order;",
        QUEUED_MESSAGES,
        location.quoted()
    ))
    .bind("@after", "bigint", Argument::Value(SqlValue::I64(after)))
}

/// The `queuing_order` of the last ready message; NULL if there is none.
pub(crate) fn last_arrival(location: &QueueLocation) -> Statement<'static> {
    Statement::look(format!(
        "SELECT MAX(queuing_order) AS queuing_order FROM {} WITH (READPAST, READCOMMITTEDLOCK) WHERE status = \
         1;",
        location.quoted()
    ))
}

/// The depth of every queue of a database, from `sys.partitions` or from the view that needs VIEW DATABASE STATE. One
/// row for each queue that is visible there: `queue_id` and `depth`.
pub(crate) fn depths(database: &str, by_state: bool) -> Statement<'static> {
    let database = quote(database);
    let (view, rows) = if by_state { ("dm_db_partition_stats", "row_count") } else { ("partitions", "rows") };
    Statement::look(format!(
        "SELECT t.parent_object_id AS queue_id, SUM(p.{rows}) AS depth FROM {database}.sys.internal_tables AS t \
         WITH (NOLOCK) JOIN {database}.sys.{view} AS p WITH (NOLOCK) ON p.object_id = t.object_id WHERE \
         p.index_id = 1 GROUP BY t.parent_object_id;"
    ))
}

/// How many messages of the application are on a queue, for each conversation or for one. It reads the whole
/// queue. Rows: `conversation_handle`, `unread`.
pub(crate) fn unread_counts(queue: &QueueName, only: Option<ConversationHandle>) -> Statement<'static> {
    let filter = if only.is_some() { " AND conversation_handle = @handle" } else { "" };
    let statement = Statement::look(format!(
        "SELECT conversation_handle, COUNT_BIG(*) AS unread FROM {} WITH (NOLOCK) WHERE status = 1 AND \
         {}{filter} GROUP BY conversation_handle;",
        queue.quoted(),
        IS_USER_MESSAGE
    ));
    only.into_iter().fold(statement, |statement, handle| statement.bind_handle("@handle", handle))
}

/// The working conversations of a service whose queue is disabled, or one of them. Rows: `conversation_handle`,
/// `conversation_id`, `is_initiator`, `own_database`, `far_database`.
pub(crate) fn disabled_conversations(service: &str, only: Option<ConversationHandle>) -> Statement<'static> {
    Statement::look(template!("sql/disabled_conversations.sql"))
        .bind_value("@service", "nvarchar(256)", Some(service))
        .bind_value("@handle", "uniqueidentifier", only.map(|handle| SqlValue::Uuid(handle.as_uuid())))
}

/// How many messages to a service are pending in a database, for each conversation or for the one with this id. Rows:
/// `conversation_handle`, `conversation_id`, `is_initiator`, `pending`.
pub(crate) fn pending_to_service(database: &str, service: &str, only: Option<Uuid>) -> Statement<'static> {
    let text = template!("sql/pending_to_service.sql", count_pending = COUNT_PENDING).text();
    Statement::look(format!(
        "EXEC {}.sys.sp_executesql {}, N'@service nvarchar(256), @conversation uniqueidentifier', @service, \
         @conversation;",
        quote(database),
        quoted_text(text)
    ))
    .bind_value("@service", "nvarchar(256)", Some(service))
    .bind_value("@conversation", "uniqueidentifier", only.map(SqlValue::Uuid))
}

/// The `message_body` of each unread Error message of a conversation.
pub(crate) fn queued_error(queue: &QueueName, conversation: ConversationHandle) -> Statement<'static> {
    Statement::look(format!(
        "SELECT message_body FROM {} WITH (NOLOCK) WHERE conversation_handle = @handle AND status NOT IN (0, 3) \
         AND message_type_name = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error';",
        queue.quoted()
    ))
    .bind_handle("@handle", conversation)
}
