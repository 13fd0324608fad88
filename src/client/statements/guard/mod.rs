//! END CONVERSATION together with the checks that keep it from deleting messages, as one request.

mod shared_dialogs;

use super::packed::READ_HANDLE;
use super::{Argument, Statement};
use crate::client::values::{ConversationHandle, ErrorBody, QueueName, SqlValue};

/// Why a conversation is to be ended. Under every rule it stays open while messages would be deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum EndRule {
    /// Only if the catalog shows that the peer has ended it or that it has failed.
    IfFinished,
    /// Its EndDialog message was received.
    PeerEnded,
    /// This Error message was received.
    Failed(ErrorBody),
    /// This Error message was received, and the caller that sent the conversation's only message gets it as
    /// the result of its request. So the message may be deleted if it cannot be kept.
    RequestFailed(ErrorBody),
    /// A handler asked for it. On an active conversation, pending messages are still delivered afterwards.
    Requested,
    /// Only if every message that was sent on it has been delivered.
    IfDelivered,
    /// With an error for the peer. Unread messages move to the dead letters if that table exists.
    WithError { code: i32, description: String },
    /// Does everything that `WithError` does except END CONVERSATION, which follows in another transaction.
    BeforeError { description: String },
}

/// Options that the guard applies in addition to its rule.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct EndOptions {
    /// The caller has copied the pending messages in this transaction.
    pub(crate) pending_are_kept: bool,
    /// Set if a handler or a policy asks for the end. A shared dialog then stays open, so that its other senders are
    /// not affected. No check could protect them, because the server also discards a SEND that commits just after the
    /// END.
    pub(crate) spares_shared: bool,
    /// A conversation with a message in this table of the library counts as unread.
    pub(crate) waiting_table: Option<&'static str>,
}

impl EndRule {
    /// The error that the conversation failed with, if it is known.
    pub(crate) fn error(&self) -> Option<&ErrorBody> {
        match self {
            Self::Failed(error) | Self::RequestFailed(error) => Some(error),
            _ => None,
        }
    }

    /// The rule for a transaction that has sent on the conversation. An error would delete its pending messages.
    pub(crate) fn before_error(&self) -> Self {
        match self {
            Self::WithError { description, .. } => Self::BeforeError { description: description.clone() },
            rule => rule.clone(),
        }
    }

    /// The state to assume if this login cannot see the endpoint.
    fn assumed_state(&self) -> &'static str {
        match self {
            Self::PeerEnded => "DI",
            Self::Failed(_) | Self::RequestFailed(_) => "ER",
            _ => "CO",
        }
    }
}

/// Reads the state before the queue is checked, because nothing arrives any more in the states DI and ER. A
/// conversation of another queue counts as active: RECEIVE would not show its unread messages.
const READ_STATE: &str = "DECLARE @service int; SELECT @state = state, @service = service_id FROM \
     sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle; IF EXISTS (SELECT 1 FROM \
     sys.services WITH (NOLOCK) WHERE service_id = @service AND service_queue_id <> OBJECT_ID(@queue)) SET \
     @state = 'CO';";

const READ_ENDPOINT: &str = "SELECT @state = state, @sent = send_sequence FROM sys.conversation_endpoints WITH \
     (NOLOCK) WHERE conversation_handle = @handle;";

/// Only db_owner sees `sys.transmission_queue`; `ssbroker.count_pending` shows it to other logins.
pub(super) const COUNT_PENDING: &str = "IF IS_MEMBER(N'db_owner') = 1 SELECT @pending = COUNT_BIG(*) FROM \
     sys.transmission_queue WITH (NOLOCK) WHERE conversation_handle = @handle AND is_conversation_error = 0 AND \
     is_end_of_dialog = 0; ELSE IF HAS_PERMS_BY_NAME(N'ssbroker.count_pending', N'OBJECT', N'EXECUTE') = 1 EXEC \
     [ssbroker].[count_pending] @handle, @pending OUTPUT;";

/// An empty transmission queue, which is the usual case, saves a count for each conversation.
const NOTHING_IS_PENDING: &str = "IF IS_MEMBER(N'db_owner') = 1 IF NOT EXISTS (SELECT 1 FROM \
     sys.transmission_queue WITH (NOLOCK)) SET @all_pending = 0;";

/// Without either permission, two cases count as empty: nothing was ever sent, or the peer has ended the conversation
/// and no transmission has failed. An empty status alone proves nothing, because it is also empty before the first
/// attempt. After the peer's END, such a message could not be delivered any more.
const INFER_PENDING: &str = "IF @pending IS NULL AND (@sent = 0 OR (@state = 'DI' AND \
     GET_TRANSMISSION_STATUS(@handle) = N'')) SET @pending = 0;";

const END_WITH_ERROR: &str = "END CONVERSATION @handle WITH ERROR = @code DESCRIPTION = @text;";

const UNREAD_TABLE: &str = "DECLARE @unread TABLE (conversation_group_id uniqueidentifier, \
     message_sequence_number bigint, service_name nvarchar(512), service_contract_name nvarchar(256), \
     message_type_name nvarchar(256), message_body varbinary(max));";

const UNREAD_COLUMNS: &str = "conversation_group_id, message_sequence_number, service_name, \
     service_contract_name, message_type_name, message_body";

pub(super) const IS_USER_MESSAGE: &str = "message_type_name NOT IN \
     (N'http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog', \
     N'http://schemas.microsoft.com/SQL/ServiceBroker/Error', \
     N'http://schemas.microsoft.com/SQL/ServiceBroker/DialogTimer')";

const DECLARE: &str = "SET NOCOUNT ON; DECLARE @outcome varchar(10) = 'active', @state char(2), @sent bigint, \
     @pending bigint, @found uniqueidentifier, @moved bigint = 0, @is_finished bit;";

/// Checks and ends a conversation in the open transaction. Returns one row: `outcome` (`ended`, `active`,
/// `unread`, `pending` or `shared`) and `dead_letters`, the number of unread messages that were moved.
pub(crate) fn end_guarded<'a>(
    queue: &QueueName,
    handle: ConversationHandle,
    rule: &'a EndRule,
    EndOptions { pending_are_kept, spares_shared, waiting_table }: EndOptions,
) -> Statement<'a> {
    let queue = queue.quoted();
    let read_state = if *rule == EndRule::IfFinished { READ_STATE } else { "" };
    let keeps_pending = pending_are_kept || matches!(rule, EndRule::BeforeError { .. });
    let count_pending = if keeps_pending { "SET @pending = 0;".to_owned() } else { count_pending(rule) };
    let (declare, unless_shared) = if spares_shared { unless_shared(rule) } else { Default::default() };
    let text = format!(
        "{DECLARE} {declare} SET @state = '{}'; {read_state} SET @is_finished = CASE WHEN @state IN ('DI', 'ER') THEN 1 \
         ELSE 0 END; {unless_shared} {} BEGIN {} END; SELECT @outcome AS outcome, @moved AS dead_letters;",
        rule.assumed_state(),
        unless_waiting(waiting_table),
        check_and_end(&queue, rule, &count_pending)
    );
    let statement = Statement::new(text).bind_handle("@handle", handle).bind(
        "@queue",
        "nvarchar(300)",
        Argument::Value(SqlValue::Text(queue)),
    );
    match rule {
        EndRule::WithError { code, description } => {
            statement.bind_int("@code", *code).bind("@text", "nvarchar(3000)", Argument::Text(description))
        }
        EndRule::BeforeError { description } => {
            statement.bind("@text", "nvarchar(3000)", Argument::Text(description))
        }
        _ => statement,
    }
}

/// Does what [`end_guarded`] does for each of these conversations, under the rule `Requested` or `PeerEnded`. It
/// spares shared dialogs. A conversation with a message in `waiting_table` counts as unread. Returns one row for each conversation that stays
/// open: `position` and `outcome`.
pub(crate) fn end_each_guarded(
    queue: &QueueName,
    handles: &[ConversationHandle],
    rule: &EndRule,
    waiting_table: Option<&'static str>,
) -> Statement<'static> {
    let unless_waiting = unless_waiting(waiting_table);
    let (declare, unless_shared) = unless_shared(rule);
    let text = format!(
        "{DECLARE} {declare} DECLARE @position int = 0, @handle uniqueidentifier, @all_pending bigint; {NOTHING_IS_PENDING} \
         WHILE @position < @count BEGIN SELECT {READ_HANDLE}, @outcome = 'active', @state = '{}', @sent = NULL, \
         @pending = @all_pending, @found = NULL; {unless_shared} {unless_waiting} BEGIN {} END; IF @outcome <> 'ended' SELECT \
         @position AS position, @outcome AS outcome; SET @position += 1; END;",
        rule.assumed_state(),
        check_and_end(
            &queue.quoted(),
            rule,
            &format!("IF @pending IS NULL BEGIN {} END;", count_pending(rule))
        )
    );
    Statement::new(text).bind_length(handles.len()).bind_handles(handles.iter().copied())
}

/// Skips the next statement if the conversation has a message in this table.
fn unless_waiting(table: Option<&'static str>) -> String {
    table.map_or_else(String::new, |table| {
        format!(
            "IF EXISTS (SELECT 1 FROM [ssbroker].[{table}] WITH (NOLOCK) WHERE conversation_handle = @handle) SET \
             @outcome = 'unread'; ELSE"
        )
    })
}

/// The declarations and the statements that skip the next statement for a shared dialog. A plain end may go ahead once
/// the dialog is over, because nothing can be sent on it then. An end with an error would still take the unread
/// messages of other senders.
fn unless_shared(rule: &EndRule) -> (String, String) {
    let is_active = match rule {
        EndRule::Requested => " AND ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER')",
        EndRule::WithError { .. } | EndRule::BeforeError { .. } => "",
        _ => return Default::default(),
    };
    let check =
        format!("{} IF @is_shared = 1{is_active} SET @outcome = 'shared'; ELSE", shared_dialogs::check());
    (shared_dialogs::declarations(), check)
}

/// Ends `@handle` unless a message would be deleted, and sets `@outcome`. `count_pending` sets `@pending`.
fn check_and_end(queue: &str, rule: &EndRule, count_pending: &str) -> String {
    let (declare, check_unread, end) = match rule {
        EndRule::WithError { .. } => {
            (UNREAD_TABLE, take_unread(queue), format!("{END_WITH_ERROR} {}", dead_letter_unread()))
        }
        EndRule::BeforeError { .. } => (UNREAD_TABLE, take_unread(queue), dead_letter_unread()),
        _ => ("", check_unread(queue), "END CONVERSATION @handle;".to_owned()),
    };
    let if_not_finished = match rule {
        EndRule::IfFinished => "ELSE IF @is_finished = 0 SET @outcome = 'active';",
        _ => "",
    };
    format!(
        "{declare} SAVE TRANSACTION ssb_before_end; BEGIN TRY {count_pending} {check_unread} IF @found IS NOT NULL \
         SET @outcome = 'unread'; {if_not_finished} ELSE IF ISNULL(@pending, 1) > 0 SET @outcome = 'pending'; ELSE \
         BEGIN {end} SET @outcome = 'ended'; END; IF @outcome <> 'ended' ROLLBACK TRANSACTION ssb_before_end; END \
         TRY BEGIN CATCH IF XACT_STATE() = 1 ROLLBACK TRANSACTION ssb_before_end; IF ERROR_NUMBER() <> 8426 THROW; \
         SET @outcome = 'ended'; END CATCH;"
    )
}

fn count_pending(rule: &EndRule) -> String {
    let still_delivered = match rule {
        EndRule::Requested => "IF @state IN ('SO', 'CO') SET @pending = 0;",
        _ => "",
    };
    format!(
        "{COUNT_PENDING} IF ISNULL(@pending, 1) > 0 BEGIN {READ_ENDPOINT} {INFER_PENDING} {still_delivered} END;"
    )
}

/// RECEIVE finds a message of one conversation by an index seek, which SELECT on a queue does not.
fn check_unread(queue: &str) -> String {
    format!("RECEIVE TOP (1) @found = conversation_handle FROM {queue} WHERE conversation_handle = @handle;")
}

/// Receives the unread messages into `@unread`. Without the dead-letter table, four messages are enough to find an
/// application message among the system messages.
fn take_unread(queue: &str) -> String {
    format!(
        "DECLARE @keeps bit = ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'INSERT'), 0); \
         DECLARE @most int = CASE WHEN @keeps = 1 THEN 2147483647 ELSE 4 END; RECEIVE TOP (@most) \
         {UNREAD_COLUMNS} FROM {queue} INTO @unread WHERE conversation_handle = @handle; IF @keeps = 0 AND \
         EXISTS (SELECT 1 FROM @unread WHERE {IS_USER_MESSAGE}) SET @found = @handle;"
    )
}

fn dead_letter_unread() -> String {
    format!(
        "IF @keeps = 1 BEGIN INSERT INTO \
         [ssbroker].[dead_letters] (parked, queue_name, conversation_handle, attempts, cause, reason, \
         {UNREAD_COLUMNS}) SELECT SYSUTCDATETIME(), @queue, @handle, 0, N'conversation_ended', LEFT(N'its \
         conversation was ended with an error: ' + @text, 2000), {UNREAD_COLUMNS} FROM @unread WHERE \
         {IS_USER_MESSAGE} ORDER BY message_sequence_number; SET @moved = @@ROWCOUNT; END;"
    )
}
