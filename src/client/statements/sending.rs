//! The statements for sending: BEGIN DIALOG, SEND in its three forms, END CONVERSATION, conversation timers.
//!
//! SEND must be the first statement or follow a semicolon, which is why a SET precedes it inside a block.

use std::fmt::Write;

use uuid::Uuid;

use super::packed::{READ_RUN, SEND_NEXT, VARIABLES};
use super::{Argument, Statement, sending_alike, slots};
use crate::client::values::{ContractName, ConversationHandle, OutgoingMessage, ServiceName, SqlValue};

/// Everything BEGIN DIALOG takes (specification section 2.1).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DialogSpec {
    pub(crate) from: ServiceName,
    pub(crate) to: ServiceName,
    pub(crate) broker_instance: Option<String>,
    pub(crate) contract: Option<ContractName>,
    pub(crate) lifetime_seconds: Option<i32>,
    pub(crate) encryption: bool,
    pub(crate) relation: Relation,
}

/// Which conversation group a new dialog joins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Relation {
    /// A group of its own.
    None,
    /// The group of this conversation: parameter `@related`.
    Conversation(Uuid),
    /// This group, which is created if it does not exist: parameter `@related`.
    Group(Uuid),
    /// The group of this slot of a pool: parameter `@related`. If it has a dialog, that is used instead of a new one.
    /// A dialog that has ended or failed counts too, unless `skips_finished` is set.
    ///
    /// A group belongs to one service. If the service of another destination with the same hash owns the group, the
    /// dialog is begun in `overflow` instead: parameter `@overflow`.
    Slot { group: Uuid, overflow: Uuid, skips_finished: bool },
}

impl DialogSpec {
    /// A dialog between two services with the defaults of the library: no encryption, no limit.
    pub(crate) fn new(from: ServiceName, to: ServiceName) -> Self {
        Self {
            from,
            to,
            broker_instance: None,
            contract: None,
            lifetime_seconds: None,
            encryption: false,
            relation: Relation::None,
        }
    }

    /// The BEGIN DIALOG text. It assigns `@handle`, which must already be declared. The parameters are those of
    /// [`bind_dialog`].
    pub(super) fn begin_text(&self) -> String {
        let mut text =
            format!("BEGIN DIALOG CONVERSATION @handle FROM SERVICE {} TO SERVICE @to", self.from.quoted());
        if self.broker_instance.is_some() {
            text.push_str(", @instance");
        }
        if let Some(contract) = &self.contract {
            text.push_str(" ON CONTRACT ");
            text.push_str(&contract.quoted());
        }
        text.push_str(" WITH ");
        match self.relation {
            Relation::None => {}
            Relation::Conversation(_) => text.push_str("RELATED_CONVERSATION = @related, "),
            Relation::Group(_) => text.push_str("RELATED_CONVERSATION_GROUP = @related, "),
            Relation::Slot { .. } => text.push_str("RELATED_CONVERSATION_GROUP = @slot, "),
        }
        if let Some(seconds) = self.lifetime_seconds {
            text.push_str(&format!("LIFETIME = {seconds}, "));
        }
        text.push_str(if self.encryption { "ENCRYPTION = ON;" } else { "ENCRYPTION = OFF;" });
        match self.relation {
            Relation::Slot { skips_finished, .. } => slots::find_or_begin(&text, skips_finished),
            _ => text,
        }
    }
}

/// `@to`: target service; `@instance`: broker instance, if any; `@related`: conversation or group, if any.
pub(super) fn bind_dialog<'a>(mut statement: Statement<'a>, spec: &'a DialogSpec) -> Statement<'a> {
    statement = statement.bind("@to", "nvarchar(256)", Argument::Text(spec.to.as_str()));
    if let Some(instance) = &spec.broker_instance {
        statement = statement.bind("@instance", "nvarchar(128)", Argument::Text(instance));
    }
    if let Relation::Conversation(id) | Relation::Group(id) | Relation::Slot { group: id, .. } = spec.relation
    {
        statement = statement.bind("@related", "uniqueidentifier", Argument::Value(SqlValue::Uuid(id)));
    }
    if let Relation::Slot { overflow, .. } = spec.relation {
        statement = statement.bind("@overflow", "uniqueidentifier", Argument::Value(overflow.into()));
    }
    statement
}

/// Begins a dialog and returns one row: `conversation_handle`.
pub(crate) fn begin_dialog(spec: &DialogSpec) -> Statement<'_> {
    let text = format!(
        "SET NOCOUNT ON; DECLARE @handle uniqueidentifier; {} SELECT @handle AS conversation_handle;",
        spec.begin_text()
    );
    bind_dialog(Statement::new(text), spec)
}

/// Sends one message. `@handle`; `@type`: message type; `@body`, left out when the body is empty.
pub(crate) fn send<'a>(handle: ConversationHandle, message: &'a OutgoingMessage) -> Statement<'a> {
    let text = if message.body.is_empty() {
        "SEND ON CONVERSATION @handle MESSAGE TYPE @type;"
    } else {
        "SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body);"
    };
    bind_message(Statement::new(text).bind_handle("@handle", handle), message)
}

/// Sends one message on several conversations at once. `@h0`, `@h1`, ...: handles; `@type`; `@body` unless
/// empty.
pub(crate) fn send_on<'a>(handles: &[ConversationHandle], message: &'a OutgoingMessage) -> Statement<'a> {
    let names: Vec<String> = (0..handles.len()).map(|at| format!("@h{at}")).collect();
    let body = if message.body.is_empty() { "" } else { " (@body)" };
    let text = format!("SEND ON CONVERSATION ({}) MESSAGE TYPE @type{body};", names.join(", "));
    let statement = names
        .into_iter()
        .zip(handles)
        .fold(Statement::new(text), |statement, (name, handle)| statement.bind_handle(name, *handle));
    bind_message(statement, message)
}

pub(super) fn bind_message<'a>(statement: Statement<'a>, message: &'a OutgoingMessage) -> Statement<'a> {
    let statement = statement.bind("@type", "nvarchar(128)", Argument::Text(message.message_type.as_str()));
    if message.body.is_empty() {
        return statement;
    }
    statement.bind("@body", "varbinary(max)", Argument::Bytes(message.body.as_bytes()))
}

/// The batch sizes that have a statement text. A request uses the smallest size that fits its messages. The largest
/// stays far below the limit of 2,100 parameters in a request.
pub(crate) const SEND_SIZES: [usize; 4] = [1, 5, 20, 100];

/// Whether a request brings its own transaction or works inside one that is already open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// Begin and commit within the request.
    Own,
    /// The session has a transaction open; leave it alone.
    Joined,
    /// Like `Joined`, but on the caller's connection. It first checks that a transaction is open and that the dialog
    /// can be sent on, and otherwise sends nothing. That check never dooms the transaction.
    Guest,
}

/// The `refused` value that a [`Scope::Guest`] request returns instead of sending when no transaction is open.
const NO_TRANSACTION: i32 = 1;
/// The `refused` value for a dialog that has ended or failed.
pub(crate) const DIALOG_OVER: i32 = 2;

/// The dialog a request sends on.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Opening<'a> {
    /// An existing conversation: parameter `@handle`.
    Existing(ConversationHandle),
    /// A new dialog, begun in the same request; see [`DialogSpec`] for its parameters.
    Begin(&'a DialogSpec),
}

/// How long a request waits if another transaction has locked its dialog. When it times out, it has sent nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LockWait {
    /// About as long as a commit takes, for messages that can use another dialog.
    Commit,
    /// Longer than a few commits take, so that a timeout means a slow transaction.
    SeveralCommits,
    /// Until the command timeout.
    Unlimited,
}

impl LockWait {
    pub(super) fn setting(self) -> &'static str {
        match self {
            Self::Commit => "SET LOCK_TIMEOUT 20; ",
            Self::SeveralCommits => "SET LOCK_TIMEOUT 100; ",
            Self::Unlimited => "",
        }
    }
}

/// Sends up to 100 messages in one request, each in its own TRY, so that one failure does not hide the
/// others.
///
/// Parameters: those of the opening, `@count` for the number of messages, and the type and body of each message as
/// `@t0`, `@b0`, and so on. A NULL body means no body. If all messages have the same type and a body, one `@type`
/// replaces the `@t` parameters. Returns one row (`position`, `error_number`, `error_message`, `transaction_state`) for
/// each message that failed, and a final row (`rolled_back`, `conversation_handle`).
///
/// If `wait` runs out, the request fails with error 1222, or its only message does.
pub(crate) fn send_batch<'a>(
    scope: Scope,
    (opening, wait): (Opening<'a>, LockWait),
    messages: &[&'a OutgoingMessage],
) -> Statement<'a> {
    if let (Scope::Own, Opening::Existing(handle), [message]) = (scope, opening, messages)
        && !message.body.is_empty()
    {
        return bind_message(
            Statement::new([wait.setting(), SEND_ALONE].concat()).bind_handle("@handle", handle),
            message,
        );
    }
    let slots = SEND_SIZES.iter().copied().find(|size| *size >= messages.len()).unwrap_or(messages.len());
    let mut text = String::with_capacity(slots * 420 + 800);
    text.extend([wait.setting(), "SET NOCOUNT ON; DECLARE @position int;"]);
    match scope {
        Scope::Own => text.push_str(" BEGIN TRANSACTION;"),
        Scope::Joined => {}
        Scope::Guest => push_guard(&mut text, opening),
    }
    if let Opening::Begin(spec) = opening {
        text.push_str(" DECLARE @handle uniqueidentifier;");
        push_precondition(&mut text, scope, &spec.begin_text());
    }
    // Otherwise the first messages could time out and later ones succeed.
    if wait != LockWait::Unlimited && messages.len() != 1 {
        push_precondition(&mut text, scope, slots::LOCK_GROUP);
        text.push_str(" SET LOCK_TIMEOUT -1;");
    }
    let are_alike = sending_alike::are_alike(messages);
    match are_alike {
        true => sending_alike::push_slots(&mut text, slots),
        false => (0..slots).for_each(|slot| push_slot(&mut text, slot)),
    }
    push_conclusion(&mut text, scope);
    let mut statement = Statement::new(text);
    statement = match opening {
        Opening::Existing(handle) => statement.bind_handle("@handle", handle),
        Opening::Begin(spec) => bind_dialog(statement, spec),
    };
    statement = statement.bind_int("@count", messages.len() as i32);
    match are_alike {
        true => sending_alike::bind_slots(statement, messages, slots),
        false => bind_slots(statement, messages, slots),
    }
}

/// Sends each message on its own conversation, and returns the same rows as [`send_batch`] does.
///
/// In a transaction of its own it serves unrelated callers, so it waits only 20 ms for a lock and volunteers as
/// the victim of a deadlock. After a lock timeout it skips the following messages for that conversation, which
/// keeps their order.
pub(crate) fn send_each(
    scope: Scope,
    sends: &[(ConversationHandle, &OutgoingMessage)],
) -> Statement<'static> {
    let begin = match scope {
        Scope::Own => "SET LOCK_TIMEOUT 20; SET DEADLOCK_PRIORITY LOW; BEGIN TRANSACTION;",
        Scope::Joined | Scope::Guest => "",
    };
    let mut text = format!(
        "SET NOCOUNT ON; {VARIABLES} DECLARE @locked uniqueidentifier, @state int = 1; {begin} WHILE @position < \
         @count AND @state = 1 BEGIN {READ_RUN} IF @handle = @locked BEGIN SELECT @position AS position, 1222 AS \
         error_number, N'The conversation is locked.' AS error_message; SELECT @at += 4 + CAST(SUBSTRING(@data, @at, \
         4) AS int), @position += 1; END ELSE BEGIN TRY WHILE @position < @run_end BEGIN {SEND_NEXT} END; END TRY \
         BEGIN CATCH SET @state = XACT_STATE(); IF ERROR_NUMBER() = 1222 SET @locked = @handle; SELECT @position - 1 \
         AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message; END CATCH; END;"
    );
    push_conclusion(&mut text, scope);
    Statement::new(text).bind_sends(sends)
}

/// The most frequent batch: one message with a body, on a dialog that exists, in a transaction of its own. Four
/// statements when all goes well. It returns the same rows as any batch, without the column `transaction_state`.
const SEND_ALONE: &str = "BEGIN TRY BEGIN TRANSACTION; SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body); \
     END TRY BEGIN CATCH SELECT 0 AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS \
     error_message; IF XACT_STATE() <> 1 BEGIN IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION; SELECT 1 AS \
     rolled_back, @handle AS conversation_handle; RETURN; END; END CATCH; COMMIT TRANSACTION; SELECT 0 AS \
     rolled_back, @handle AS conversation_handle;";

/// The state is read from the catalog without a lock, because two guests that each hold a dialog would wait for each
/// other. So an uncommitted END CONVERSATION of another session counts as ended, even though it may be rolled back.
/// SEND would have waited for that session.
pub(super) fn push_guard(text: &mut String, opening: Opening<'_>) {
    let pushed = write!(text, " IF @@TRANCOUNT = 0 BEGIN SELECT {NO_TRANSACTION} AS refused; RETURN; END;");
    debug_assert!(pushed.is_ok(), "writing to a string cannot fail");
    if let Opening::Existing(_) = opening {
        let pushed = write!(
            text,
            " IF NOT EXISTS (SELECT 1 FROM sys.conversation_endpoints WITH (NOLOCK) WHERE \
             conversation_handle = @handle AND state IN ('SO', 'CO')) BEGIN SELECT {DIALOG_OVER} AS refused; \
             RETURN; END;"
        );
        debug_assert!(pushed.is_ok(), "writing to a string cannot fail");
    }
}

/// An error of these statements fails the whole request, before any message is tried.
fn push_precondition(text: &mut String, scope: Scope, statements: &str) {
    let undo = match scope {
        Scope::Own => "IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION; ",
        Scope::Joined | Scope::Guest => "",
    };
    text.push_str(&format!(" BEGIN TRY {statements} END TRY BEGIN CATCH {undo}THROW; END CATCH;"));
}

fn push_slot(text: &mut String, slot: usize) {
    let pushed = write!(
        text,
        "\nSET @position = {slot}; IF @position < @count BEGIN TRY IF @b{slot} IS NULL BEGIN SET @position = \
         {slot}; SEND ON CONVERSATION @handle MESSAGE TYPE @t{slot}; END ELSE BEGIN SET @position = {slot}; \
         SEND ON CONVERSATION @handle MESSAGE TYPE @t{slot} (@b{slot}); END; END TRY BEGIN CATCH SELECT \
         @position AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message, \
         XACT_STATE() AS transaction_state; END CATCH;"
    );
    debug_assert!(pushed.is_ok(), "writing to a string cannot fail");
}

/// Appends the end of the request. A doomed transaction can only be rolled back, which the last row reports as
/// `rolled_back`.
fn push_conclusion(text: &mut String, scope: Scope) {
    text.push_str(match scope {
        Scope::Own => {
            "\nIF XACT_STATE() = 1 BEGIN COMMIT TRANSACTION; \
             SELECT 0 AS rolled_back, @handle AS conversation_handle; END \
             ELSE BEGIN IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION; \
             SELECT 1 AS rolled_back, @handle AS conversation_handle; END;"
        }
        Scope::Joined | Scope::Guest => {
            "\nIF XACT_STATE() = 1 SELECT 0 AS rolled_back, @handle AS conversation_handle; \
             ELSE SELECT 1 AS rolled_back, @handle AS conversation_handle;"
        }
    });
}

fn bind_slots<'a>(
    mut statement: Statement<'a>,
    messages: &[&'a OutgoingMessage],
    slots: usize,
) -> Statement<'a> {
    for slot in 0..slots {
        let (name, body) = match messages.get(slot) {
            Some(message) if message.body.is_empty() => (message.message_type.as_str(), Argument::NoBytes),
            Some(message) => (message.message_type.as_str(), Argument::Bytes(message.body.as_bytes())),
            None => ("", Argument::NoBytes),
        };
        statement = statement.bind(format!("@t{slot}"), "nvarchar(128)", Argument::Text(name)).bind(
            format!("@b{slot}"),
            "varbinary(max)",
            body,
        );
    }
    statement
}

/// Ends a conversation. `@handle`.
pub(crate) fn end_conversation(handle: ConversationHandle) -> Statement<'static> {
    Statement::new("END CONVERSATION @handle;").bind_handle("@handle", handle)
}

/// Ends a conversation with an error. `@handle`; `@code`: above 0; `@text`: at most 3,000 characters.
pub(crate) fn end_with_error(handle: ConversationHandle, code: i32, text: &str) -> Statement<'_> {
    Statement::new("END CONVERSATION @handle WITH ERROR = @code DESCRIPTION = @text;")
        .bind_handle("@handle", handle)
        .bind_int("@code", code)
        .bind("@text", "nvarchar(3000)", Argument::Text(text))
}

/// Starts or replaces the timer of a conversation. `@handle`; `@seconds`: at least 1.
pub(crate) fn conversation_timer(handle: ConversationHandle, seconds: i32) -> Statement<'static> {
    Statement::new("BEGIN CONVERSATION TIMER (@handle) TIMEOUT = @seconds;")
        .bind_handle("@handle", handle)
        .bind_int("@seconds", seconds)
}
