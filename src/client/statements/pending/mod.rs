//! Queries for undelivered messages: endpoint states, the transmission queue, and the table of unsent messages
//! (`sql/07-sending.sql`).
//!
//! Only members of db_owner see the rows of `sys.transmission_queue`. For other users the view is empty, so every
//! query checks the membership first. A procedure of `sql/07-sending.sql` gives other users access.

use super::guard::COUNT_PENDING;
use super::template::{Template, template};
use super::unsent::{ENCRYPTION_MARK, INSERT_UNSENT};
use super::{Argument, DialogSpec, Statement, rollback_to};
use crate::client::values::{ConversationHandle, MessageTypeName, OutgoingMessage, QueueName, SqlValue};

/// How many pending messages are read at once.
pub(crate) const PENDING_PAGE: usize = 100;

/// How many messages one RECEIVE reads to learn why a dialog is over.
pub(crate) const CAUSE_MESSAGES: u32 = 10;

pub(super) static UNDELIVERED: &Template =
    template!("sql/delivery_status.sql", count_pending = COUNT_PENDING);

/// One row: `state` of the endpoint, NULL when there is none; `transmission_status`; `pending`: how many
/// messages wait in the transmission queue, NULL when this login cannot know.
pub(crate) fn delivery_status(handle: ConversationHandle) -> Statement<'static> {
    let count = template!("sql/count_all_pending.sql").text();
    Statement::look(template!("sql/delivery_status.sql").fill(&[("count_pending", count)]))
        .bind_handle("@handle", handle)
}

/// Like [`delivery_status`], but `pending` excludes system messages if this login can distinguish them.
pub(crate) fn undelivered(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(UNDELIVERED).bind_handle("@handle", handle)
}

/// Like [`undelivered`], with a row for each dialog. `sql/undelivered_of_each.sql` describes the rows.
pub(crate) fn undelivered_of_each(dialogs: &[ConversationHandle], compares: bool) -> Statement<'static> {
    let handles = dialogs.iter().flat_map(|dialog| dialog.as_uuid().to_bytes_le());
    Statement::look(template!("sql/undelivered_of_each.sql", count_pending = COUNT_PENDING))
        .bind_binary("@handles", handles.collect())
        .bind_int("@compares", compares.into())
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
pub(crate) static PENDING_RIGHTS: &Template = template!("sql/pending_permissions.sql");

/// The next page of unacknowledged application messages on a conversation, for members of db_owner. The page starts
/// after the sequence number `@after`. Rows: `message_sequence_number`, `message_type_name`, `message_body`.
pub(crate) fn pending_messages(handle: ConversationHandle, after: i64) -> Statement<'static> {
    let text = template!("sql/pending_messages.sql", page = PENDING_PAGE);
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

/// The contract of a conversation, for a login that cannot see it in the catalog. One row: `contract`.
pub(crate) fn contract_lent(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(template!("sql/contract_lent.sql")).bind_handle("@handle", handle)
}

/// How many messages are pending on several conversations. One row: `pending`, NULL when this login cannot
/// know.
pub(crate) fn count_pending(handles: &[ConversationHandle]) -> Statement<'static> {
    let names: Vec<String> = (0..handles.len()).map(|at| format!("@h{at}")).collect();
    let count =
        |name: &String| format!("EXEC [ssbroker].[count_pending] {name}, @one OUTPUT; SET @pending += @one;");
    let text = template!("sql/count_pending_of_many.sql").fill(&[
        ("handles", &names.join(", ")),
        ("count_each", &names.iter().map(count).collect::<Vec<_>>().join(" ")),
    ]);
    names
        .into_iter()
        .zip(handles)
        .fold(Statement::look(text), |statement, (name, handle)| statement.bind_handle(name, *handle))
}

/// The endpoint of a conversation and the destination of its dialog. Returns one row (`state`, `is_initiator`,
/// `from_service`, `sees_service`, `to_service`, `broker_instance`, `contract`), or none.
pub(crate) fn endpoint(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(template!("sql/endpoint.sql")).bind_handle("@handle", handle)
}

/// The Error message of a conversation, if it has left its queue and waits as a job or a retry. Returns `message_body`
/// from each of the two tables that this login may read.
pub(crate) fn waiting_error(handle: ConversationHandle) -> Statement<'static> {
    let read = |table: &str| {
        format!(
            "IF HAS_PERMS_BY_NAME(N'ssbroker.{table}', N'OBJECT', N'SELECT') = 1 \
             SELECT message_body FROM [ssbroker].[{table}] WITH (NOLOCK) \
             WHERE conversation_handle = @handle AND message_type_name = N'{}';",
            MessageTypeName::ERROR
        )
    };
    Statement::look(["work_items", "retries"].map(read).join("\n")).bind_handle("@handle", handle)
}

/// Records a message that will not be sent in `ssbroker.unsent`.
pub(crate) fn note_unsent<'a>(
    spec: &'a DialogSpec,
    conversation: Option<ConversationHandle>,
    sequence: Option<i64>,
    message: &'a OutgoingMessage,
    code: Option<i32>,
    reason: &'a str,
) -> Statement<'a> {
    let contract = spec.contract.as_ref().map_or("DEFAULT", |contract| contract.as_str());
    let handle = conversation.map_or(SqlValue::Null, |handle| SqlValue::Uuid(handle.as_uuid()));
    let sequence = sequence.map_or(SqlValue::Null, SqlValue::I64);
    let body =
        if message.body.is_empty() { Argument::NoBytes } else { Argument::Bytes(message.body.as_bytes()) };
    let instance = spec.broker_instance.as_deref().map_or(Argument::Value(SqlValue::Null), Argument::Text);
    let mark = if spec.encryption { ENCRYPTION_MARK } else { "" };

    Statement::new(INSERT_UNSENT.text())
        .bind("@instance", "nvarchar(128)", instance)
        .bind("@handle", "uniqueidentifier", Argument::Value(handle))
        .bind("@sequence", "bigint", Argument::Value(sequence))
        .bind("@from", "nvarchar(256)", Argument::Text(spec.from.as_str()))
        .bind("@to", "nvarchar(256)", Argument::Text(spec.to.as_str()))
        .bind("@contract", "nvarchar(256)", Argument::Text(contract))
        .bind("@type", "nvarchar(256)", Argument::Text(message.message_type.as_str()))
        .bind("@code", "int", Argument::Value(code.map_or(SqlValue::Null, SqlValue::I32)))
        .bind("@reason", "nvarchar(3000)", Argument::Value(SqlValue::Text(format!("{mark}{reason}"))))
        .bind("@body", "varbinary(max)", body)
}

/// The queues that this login may receive from. Rows: `schema_name`, `queue_name`.
pub(crate) static RECEIVABLE_QUEUES: &Template = template!("sql/receivable_queues.sql");

/// Whether a message of a conversation is on a queue, for a login that may only receive from it. The message
/// stays there. One row: `found`, NULL if there is none.
pub(crate) fn has_message(queue: &QueueName, handle: ConversationHandle) -> Statement<'static> {
    Statement::new(
        template!("sql/has_message.sql", roll_back_to_savepoint = rollback_to("ssb_before_probe"))
            .fill(&[("queue", &queue.quoted())]),
    )
    .bind_handle("@handle", handle)
}

/// The savepoint that [`take_cause`] sets.
pub(crate) const BEFORE_CAUSE: &str = "ssb_before_cause";

/// Receives the messages of a dialog that has ended or failed, in the open transaction. It fails without one.
pub(crate) fn take_cause(queue: &QueueName, handle: ConversationHandle) -> String {
    template!(
        "sql/take_cause.sql",
        savepoint = BEFORE_CAUSE,
        most = CAUSE_MESSAGES,
        columns = super::RECEIVE_COLUMNS
    )
    .fill(&[("queue", &queue.quoted()), ("handle", &handle.to_string())])
}
