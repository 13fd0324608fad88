//! Queries for undelivered messages: endpoint states, the transmission queue, and the table of unsent messages
//! (`sql/07-sending.sql`).
//!
//! Only members of db_owner see the rows of `sys.transmission_queue`. For other users the view is empty, so every
//! query checks the membership first. A procedure of `sql/07-sending.sql` gives other users access.

use super::guard::COUNT_PENDING;
use super::unsent::insert_unsent;
use super::{Argument, DialogSpec, Statement};
use crate::client::values::{ConversationHandle, OutgoingMessage, QueueName, SqlValue};

/// How many pending messages are read at once.
pub(crate) const PENDING_PAGE: usize = 100;

/// How many messages one RECEIVE reads to learn why a dialog is over.
pub(crate) const CAUSE_MESSAGES: u32 = 10;

const SELECT_STATUS: &str = "SELECT (SELECT state FROM sys.conversation_endpoints WITH (NOLOCK) WHERE \
     conversation_handle = @handle) AS state, GET_TRANSMISSION_STATUS(@handle) AS transmission_status, @pending \
     AS pending;";

/// One row: `state` of the endpoint, NULL when there is none; `transmission_status`; `pending`: how many
/// messages wait in the transmission queue, NULL when this login cannot know.
pub(crate) fn delivery_status(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(format!(
        "DECLARE @pending bigint; IF IS_MEMBER(N'db_owner') = 1 SELECT @pending = COUNT_BIG(*) FROM \
         sys.transmission_queue WITH (NOLOCK) WHERE conversation_handle = @handle; ELSE IF \
         HAS_PERMS_BY_NAME(N'ssbroker.count_pending', N'OBJECT', N'EXECUTE') = 1 EXEC \
         [ssbroker].[count_pending] @handle, @pending OUTPUT; {SELECT_STATUS}"
    ))
    .bind_handle("@handle", handle)
}

/// Like [`delivery_status`], but `pending` excludes system messages if this login can distinguish them.
pub(crate) fn undelivered(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(format!("DECLARE @pending bigint; {COUNT_PENDING} {SELECT_STATUS}"))
        .bind_handle("@handle", handle)
}

/// How many messages of the application are on a queue, for each conversation or for one. It reads the whole
/// queue. Rows: `conversation_handle`, `unread`.
#[cfg(feature = "cli")]
pub(crate) fn unread_counts(queue: &QueueName, only: Option<ConversationHandle>) -> Statement<'static> {
    let filter = if only.is_some() { " AND conversation_handle = @handle" } else { "" };
    let statement = Statement::look(format!(
        "SELECT conversation_handle, COUNT_BIG(*) AS unread FROM {} WITH (NOLOCK) WHERE status = 1 AND \
         {}{filter} GROUP BY conversation_handle;",
        queue.quoted(),
        super::guard::IS_USER_MESSAGE
    ));
    only.into_iter().fold(statement, |statement, handle| statement.bind_handle("@handle", handle))
}

/// The conversation group of a conversation; no row when there is none.
pub(crate) fn group_of(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(
        "SELECT conversation_group_id FROM sys.conversation_endpoints WITH (NOLOCK) WHERE \
         conversation_handle = @handle;",
    )
    .bind_handle("@handle", handle)
}

/// Whether this login may read pending messages. Returns one row: `readable` (directly), `lent` (through the procedure)
/// and `unsent_table`, which is 1 if the table exists and this login may insert into it.
pub(crate) const PENDING_RIGHTS: &str = "SELECT IS_MEMBER(N'db_owner') AS readable, \
     HAS_PERMS_BY_NAME(N'ssbroker.pending_messages', N'OBJECT', N'EXECUTE') AS lent, \
     HAS_PERMS_BY_NAME(N'ssbroker.unsent', N'OBJECT', N'INSERT') AS unsent_table;";

/// The next page of unacknowledged application messages on a conversation, for members of db_owner. The page starts
/// after the sequence number `@after`. Rows: `message_sequence_number`, `message_type_name`, `message_body`.
///
/// The result must be complete and committed, so this takes locks, with a timeout (1222). After a timeout the repair
/// is rolled back and repeated.
pub(crate) fn pending_messages(handle: ConversationHandle, after: i64) -> Statement<'static> {
    let text = format!(
        "SELECT TOP ({PENDING_PAGE}) message_sequence_number, message_type_name, message_body FROM \
         sys.transmission_queue WHERE conversation_handle = @handle AND message_sequence_number > @after AND \
         is_conversation_error = 0 AND is_end_of_dialog = 0 ORDER BY message_sequence_number;"
    );
    Statement::look(text).bind_handle("@handle", handle).bind(
        "@after",
        "bigint",
        Argument::Value(SqlValue::I64(after)),
    )
}

/// Like `pending_messages`, but through the procedure that a login outside db_owner can use.
pub(crate) fn pending_messages_lent(handle: ConversationHandle, after: i64) -> Statement<'static> {
    Statement::look("EXEC [ssbroker].[pending_messages] @handle, @after;")
        .bind_handle("@handle", handle)
        .bind("@after", "bigint", Argument::Value(SqlValue::I64(after)))
}

/// How many messages are pending on several conversations. One row: `pending`, NULL when this login cannot
/// know.
pub(crate) fn count_pending(handles: &[ConversationHandle]) -> Statement<'static> {
    let names: Vec<String> = (0..handles.len()).map(|at| format!("@h{at}")).collect();
    let lent: String = names
        .iter()
        .map(|name| format!(" EXEC [ssbroker].[count_pending] {name}, @one OUTPUT; SET @pending += @one;"))
        .collect();
    let text = format!(
        "DECLARE @pending bigint, @one bigint; IF IS_MEMBER(N'db_owner') = 1 SELECT @pending = COUNT_BIG(*) \
         FROM sys.transmission_queue WITH (NOLOCK) WHERE conversation_handle IN ({}); ELSE IF \
         HAS_PERMS_BY_NAME(N'ssbroker.count_pending', N'OBJECT', N'EXECUTE') = 1 BEGIN SET @pending = \
         0;{lent} END; SELECT @pending AS pending;",
        names.join(", ")
    );
    names
        .into_iter()
        .zip(handles)
        .fold(Statement::look(text), |statement, (name, handle)| statement.bind_handle(name, *handle))
}

/// The endpoint of a conversation and the destination of its dialog. Returns one row (`state`, `is_initiator`,
/// `from_service`, `to_service`, `broker_instance`, `contract`), or none. The broker instance is NULL unless the dialog
/// names one or an instance has acknowledged a message.
pub(crate) fn endpoint(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(
        "SELECT e.state, CAST(e.is_initiator AS int) AS is_initiator, s.name AS from_service, e.far_service \
         AS to_service, e.far_broker_instance AS broker_instance, c.name AS contract FROM \
         sys.conversation_endpoints AS e WITH (NOLOCK) JOIN sys.services AS s WITH (NOLOCK) ON s.service_id \
         = e.service_id JOIN sys.service_contracts AS c WITH (NOLOCK) ON c.service_contract_id = \
         e.service_contract_id WHERE e.conversation_handle = @handle;",
    )
    .bind_handle("@handle", handle)
}

/// Records a message that will not be sent in `ssbroker.unsent`.
pub(crate) fn note_unsent<'a>(
    spec: &'a DialogSpec,
    origin: Option<(ConversationHandle, i64)>,
    message: &'a OutgoingMessage,
    code: Option<i32>,
    reason: &'a str,
) -> Statement<'a> {
    let contract = spec.contract.as_ref().map_or("DEFAULT", |contract| contract.as_str());
    let (handle, sequence) = match origin {
        Some((handle, sequence)) => (SqlValue::Uuid(handle.as_uuid()), SqlValue::I64(sequence)),
        None => (SqlValue::Null, SqlValue::Null),
    };
    let body =
        if message.body.is_empty() { Argument::NoBytes } else { Argument::Bytes(message.body.as_bytes()) };
    let instance = spec.broker_instance.as_deref().map_or(Argument::Value(SqlValue::Null), Argument::Text);
    Statement::new(insert_unsent())
        .bind("@instance", "nvarchar(128)", instance)
        .bind("@handle", "uniqueidentifier", Argument::Value(handle))
        .bind("@sequence", "bigint", Argument::Value(sequence))
        .bind("@from", "nvarchar(256)", Argument::Text(spec.from.as_str()))
        .bind("@to", "nvarchar(256)", Argument::Text(spec.to.as_str()))
        .bind("@contract", "nvarchar(256)", Argument::Text(contract))
        .bind("@type", "nvarchar(256)", Argument::Text(message.message_type.as_str()))
        .bind("@code", "int", Argument::Value(code.map_or(SqlValue::Null, SqlValue::I32)))
        .bind("@reason", "nvarchar(3000)", Argument::Text(reason))
        .bind("@body", "varbinary(max)", body)
}

/// The queues that this login may receive from. Rows: `schema_name`, `queue_name`.
pub(crate) const RECEIVABLE_QUEUES: &str = "SELECT SCHEMA_NAME(schema_id) AS schema_name, name AS queue_name \
     FROM sys.service_queues WITH (NOLOCK) WHERE is_ms_shipped = 0 AND HAS_PERMS_BY_NAME(QUOTENAME(\
     SCHEMA_NAME(schema_id)) + N'.' + QUOTENAME(name), N'OBJECT', N'RECEIVE') = 1 ORDER BY name;";

/// Whether a message of a conversation is on a queue, for a login that may only receive from it. The message
/// stays there. One row: `found`, NULL if there is none.
pub(crate) fn has_message(queue: &QueueName, handle: ConversationHandle) -> Statement<'static> {
    Statement::new(format!(
        "DECLARE @found uniqueidentifier; BEGIN TRANSACTION; SAVE TRANSACTION ssb_before_probe; BEGIN TRY \
         RECEIVE TOP (1) @found = conversation_handle FROM {} WHERE conversation_handle = @handle; END TRY BEGIN \
         CATCH IF XACT_STATE() = 1 COMMIT TRANSACTION; THROW; END CATCH; ROLLBACK TRANSACTION ssb_before_probe; \
         COMMIT TRANSACTION; SELECT @found AS found;",
        queue.quoted()
    ))
    .bind_handle("@handle", handle)
}

/// The savepoint before inspecting an ended dialog. It may be set in a batch's transaction, so it needs its own name:
/// the server rolls back to the latest savepoint of a name, and the batch must still find its own.
pub(crate) const BEFORE_CAUSE: &str = "ssb_before_cause";

/// Receives the messages of a dialog that has ended or failed, in the open transaction. Without a usable transaction
/// it receives nothing, and the server reports why no savepoint can be set.
pub(crate) fn take_cause(queue: &QueueName, handle: ConversationHandle) -> String {
    format!(
        "IF XACT_STATE() <> 1 SAVE TRANSACTION {0} ELSE BEGIN SAVE TRANSACTION {0}; RECEIVE TOP \
         ({CAUSE_MESSAGES}) {1} FROM {2} WHERE conversation_handle = '{handle}'; END;",
        BEFORE_CAUSE,
        super::RECEIVE_COLUMNS,
        queue.quoted()
    )
}
