//! The statements for request and reply: a request in one round trip, and the tables of remembered requests and their
//! replies (`sql/09-waiters.sql`).
//!
//! The row of a request resolves the race between its waiter and the recovery handler. Storing a reply and timing out
//! are each one statement on that row, and the first one wins.

use super::packed::{READ_RUN, SEND_NEXT, VARIABLES};
use super::sending::{bind_dialog, bind_message};
use super::template::template;
use super::{Argument, DialogSpec, Statement, group_locks};
use crate::client::values::{
    Body, ConversationGroup, ConversationHandle, GroupMark, OutgoingMessage, QueueName, ServiceName, SqlValue,
};

/// The stored details of a remembered request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Remembered<'a> {
    /// The name of the requester.
    pub(crate) requester: &'a str,
    /// The caller's own note.
    pub(crate) note: Option<&'a str>,
    /// How long to wait for the reply.
    pub(crate) timeout_seconds: i32,
}

/// Atomically begins a dialog, sends its only message and, if `remembered` is set, records the request. Returns one
/// row: `conversation_handle`.
///
/// Parameters: those of BEGIN DIALOG and SEND; `@requester`, `@note`, `@seconds` when it is remembered.
pub(crate) fn request<'a>(
    spec: &'a DialogSpec,
    message: &'a OutgoingMessage,
    remembered: Option<Remembered<'a>>,
) -> Statement<'a> {
    let text = template!("sql/request.sql").fill(&[
        ("begin_dialog", &spec.begin_text()),
        ("body", if message.body.is_empty() { "" } else { "(@body)" }),
        ("remember", if remembered.is_some() { template!("sql/remember_request.sql").text() } else { "" }),
    ]);
    let statement = bind_message(bind_dialog(Statement::new(text), spec), message);
    let Some(Remembered { requester, note, timeout_seconds }) = remembered else { return statement };
    let note = note.map_or(Argument::Value(SqlValue::Null), Argument::Text);
    statement
        .bind("@requester", "nvarchar(128)", Argument::Text(requester))
        .bind("@note", "nvarchar(400)", note)
        .bind_int("@seconds", timeout_seconds)
}

/// The most requests in one statement. Their handles fit into `varbinary(8000)`.
pub(crate) const MOST_SHARED_REQUESTS: usize = 500;

/// Begins a dialog for each message and sends it, all or nothing. One row: `conversation_handles`, with 16 bytes
/// for each message.
pub(crate) fn requests<'a>(spec: &'a DialogSpec, messages: &[&OutgoingMessage]) -> Statement<'a> {
    let text =
        template!("sql/requests.sql", variables = VARIABLES, read_run = READ_RUN, send_next = SEND_NEXT)
            .fill(&[("begin_dialog", &spec.begin_text())]);
    let no_dialog_yet = ConversationHandle::from_uuid(uuid::Uuid::nil());
    let sends: Vec<_> = messages.iter().map(|message| (no_dialog_yet, *message)).collect();
    bind_dialog(Statement::new(text), spec).bind_sends(&sends)
}

/// Whether the tables exist: their object ids, or NULL.
pub(crate) const WAITERS_TABLES: &str = "SELECT OBJECT_ID(N'ssbroker.waiters', N'U') AS waiters, \
     OBJECT_ID(N'ssbroker.waiter_messages', N'U') AS waiter_messages;";

/// Stores a message for its request, after those stored before. `ended` means that our side of the conversation ends
/// with it. Runs in the receiving transaction. Returns one row: `stored`, which is 0 if the request is not remembered.
pub(crate) fn store_reply(
    handle: ConversationHandle,
    sequence: i64,
    message_type: &str,
    body: &Body,
    ended: bool,
) -> Statement<'static> {
    let body =
        if body.is_empty() { Argument::NoBytes } else { Argument::Value(SqlValue::from(body.as_bytes())) };
    Statement::new(template!("sql/store_reply.sql").text())
        .bind_handle("@handle", handle)
        .bind("@sequence", "bigint", Argument::Value(SqlValue::I64(sequence)))
        .bind("@type", "nvarchar(256)", Argument::Value(SqlValue::from(message_type)))
        .bind("@body", "varbinary(max)", body)
        .bind("@ended", "bit", Argument::Value(SqlValue::Bool(ended)))
}

/// Records that the conversation of a request has ended, and its error, with code 0 for no error. Returns one row:
/// `stored`, which is 0 if the request is not remembered. Replies that were already stored are kept.
pub(crate) fn conclude_request(handle: ConversationHandle, code: i32, text: &str) -> Statement<'static> {
    Statement::new(
        "SET NOCOUNT ON; UPDATE [ssbroker].[waiters] SET is_ended = 1, error_code = @code, error_text = \
         @text WHERE conversation_handle = @handle; SELECT @@ROWCOUNT AS stored;",
    )
    .bind_handle("@handle", handle)
    .bind_int("@code", code)
    .bind("@text", "nvarchar(3000)", Argument::Value(SqlValue::from(text)))
}

/// Reads the state of a request. Returns one row for each stored message, in order. Without messages it returns one row
/// whose message columns are NULL, and if the request is not remembered it returns no row.
pub(crate) fn read_request(handle: ConversationHandle) -> Statement<'static> {
    Statement::new(template!("sql/read_request.sql").text()).bind_handle("@handle", handle)
}

/// Deletes a request unless its conversation has ended or a message has arrived after sequence number `seen` (-1 if
/// none was seen). Returns one row: `forgotten`.
pub(crate) fn give_up_waiting(handle: ConversationHandle, seen: i64) -> Statement<'static> {
    forget(
        handle,
        "AND is_ended = 0 AND (message_sequence_number IS NULL OR message_sequence_number <= @seen)",
    )
    .bind("@seen", "bigint", Argument::Value(SqlValue::I64(seen)))
}

/// Deletes a request. Returns one row: `forgotten`, which is 0 if it was already deleted.
pub(crate) fn forget_request(handle: ConversationHandle) -> Statement<'static> {
    forget(handle, "")
}

/// Atomically deletes a request and its stored messages if the extra condition holds. An error rolls back any
/// open transaction.
fn forget(handle: ConversationHandle, unless_answered: &str) -> Statement<'static> {
    Statement::new(template!("sql/forget_request.sql").fill(&[("unless_answered", unless_answered)]))
        .bind_handle("@handle", handle)
}

/// Deletes up to `most` requests whose deadline passed more than `older_than_seconds` ago, with their stored messages.
/// Returns one row: `forgotten`.
pub(crate) fn forget_old_requests(older_than_seconds: i32, most: i32) -> Statement<'static> {
    Statement::new(template!("sql/forget_old_requests.sql").text())
        .bind_int("@most", most)
        .bind_int("@seconds", older_than_seconds)
}

/// The requests of a requester that are not settled, the oldest first.
pub(crate) fn unfinished_requests(requester: &str) -> Statement<'_> {
    Statement::new(template!("sql/unfinished_requests.sql").text()).bind(
        "@requester",
        "nvarchar(128)",
        Argument::Text(requester),
    )
}

/// Whether a message is still in the queue. Returns one row: `messages`. It waits for a transaction that is receiving
/// the message, even where READ_COMMITTED_SNAPSHOT would show the earlier row version.
pub(crate) fn still_queued(
    queue: &QueueName,
    handle: ConversationHandle,
    sequence: i64,
) -> Statement<'static> {
    Statement::new(format!(
        "SELECT COUNT(*) AS messages FROM {} WITH (READCOMMITTEDLOCK) WHERE conversation_handle = @handle \
         AND message_sequence_number = @sequence;",
        queue.quoted()
    ))
    .bind_handle("@handle", handle)
    .bind("@sequence", "bigint", Argument::Value(SqlValue::I64(sequence)))
}

/// Whether our side of a conversation is open. Returns one row: `conversations`. A login sees a conversation if it can
/// see the service.
pub(crate) fn conversation_exists(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(
        "SELECT COUNT(*) AS conversations FROM sys.conversation_endpoints WITH (NOLOCK) WHERE \
         conversation_handle = @handle AND state <> 'CD';",
    )
    .bind_handle("@handle", handle)
}

/// Whether a request is remembered. Returns one row: `requests`. The row stays locked until the commit.
pub(crate) fn is_remembered(handle: ConversationHandle) -> Statement<'static> {
    Statement::new(
        "SELECT COUNT(*) AS requests FROM [ssbroker].[waiters] WITH (UPDLOCK) WHERE conversation_handle = \
         @handle;",
    )
    .bind_handle("@handle", handle)
}

/// Which conversations outside its own group a requester takes over.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Adoption {
    /// Those in groups with these marks whose requester is gone.
    pub(crate) marks: &'static [GroupMark],
    /// Whether it also takes conversations that its service began in unmarked groups.
    pub(crate) takes_unmarked: bool,
}

/// The conversations with waiting messages that a requester takes over, including those in `attached`.
/// Returns up to 200 rows: `conversation_handle`, `conversation_group_id`.
pub(crate) fn adoptable_conversations<'a>(
    queue: &QueueName,
    service: &'a ServiceName,
    own: ConversationGroup,
    adoption: Adoption,
    attached: &[ConversationHandle],
) -> Statement<'a> {
    let group = "CONVERT(char(36), q.conversation_group_id)";
    let marked: Vec<String> =
        adoption.marks.iter().map(|mark| format!("{group} LIKE '{}%'", mark.sql_prefix())).collect();
    let unmarked = template!("sql/or_unmarked.sql", mark = GroupMark::SQL_PREFIX);

    let handles: Vec<String> = attached.iter().map(|handle| format!("'{handle}'")).collect();
    let or_attached = match attached {
        [] => String::new(),
        _ => format!("OR q.conversation_handle IN ({})", handles.join(", ")),
    };

    let text = template!(
        "sql/adoptable_conversations.sql",
        is_held = group_locks::is_held("q.conversation_group_id")
    );
    Statement::look(text.fill(&[
        ("queue", &queue.quoted()),
        ("is_marked", &marked.join(" OR ")),
        ("or_unmarked", if adoption.takes_unmarked { unmarked.text() } else { "" }),
        ("or_attached", &or_attached),
    ]))
    .bind("@service", "nvarchar(512)", Argument::Text(service.as_str()))
    .bind_group(own)
}
