//! The statements for poison messages: counting attempts, moving messages to the dead letters or to the retries
//! (`sql/05-dead-letters.sql`, `sql/10-retries.sql`).

use std::fmt::Write;
use std::time::Duration;

use super::{Argument, Statement};
use crate::client::values::{ConversationHandle, Message, SqlValue};

/// The object ids of the library's message tables, with NULL for a missing table. `jobs` is NULL unless
/// `ssbroker.work_items` has the columns for jobs.
pub(crate) const MESSAGE_TABLES: &str = "SELECT OBJECT_ID(N'ssbroker.attempts', N'U') AS attempts, \
     OBJECT_ID(N'ssbroker.dead_letters', N'U') AS dead_letters, OBJECT_ID(N'ssbroker.retries', N'U') AS \
     retries, OBJECT_ID(N'ssbroker.work_items', N'U') AS work_items, OBJECT_ID(N'ssbroker.handled_messages', \
     N'U') AS handled_messages, CAST(COL_LENGTH(N'ssbroker.work_items', N'lost_leases') AS int) AS jobs;";

/// The batch sizes for which [`open_ledger`] has a statement text. It uses the smallest size that fits the messages.
pub(crate) const LEDGER_SIZES: [usize; 4] = [1, 8, 40, 200];

/// A message that moves to one of the library's tables, with the failure details to store.
#[derive(Clone, Debug)]
pub(crate) struct Failed {
    pub(crate) message: Message,
    /// The queue, quoted.
    pub(crate) queue: String,
    pub(crate) attempts: u32,
    pub(crate) retries: u32,
    pub(crate) reason: String,
}

impl<'a> Statement<'a> {
    /// Binds `@handle` and `@sequence`, which identify a message.
    fn bind_message(self, message: &Message) -> Self {
        self.bind_handle("@handle", message.conversation).bind(
            "@sequence",
            "bigint",
            Argument::Value(SqlValue::I64(message.sequence_number)),
        )
    }

    fn bind_count(self, name: &'static str, count: u32) -> Self {
        self.bind_int(name, i32::try_from(count).unwrap_or(i32::MAX))
    }

    /// The parameters of a row that holds a whole message.
    fn bind_failed(self, failed: &'a Failed) -> Self {
        let message = &failed.message;
        let body = if message.body.is_empty() {
            Argument::NoBytes
        } else {
            Argument::Bytes(message.body.as_bytes())
        };
        self.bind_message(message)
            .bind("@queue", "nvarchar(300)", Argument::Text(&failed.queue))
            .bind("@service", "nvarchar(512)", Argument::Text(&message.service))
            .bind("@contract", "nvarchar(256)", Argument::Text(&message.contract))
            .bind("@type", "nvarchar(256)", Argument::Text(&message.message_type))
            .bind("@group", "uniqueidentifier", Argument::Value(SqlValue::Uuid(message.group.as_uuid())))
            .bind_count("@attempts", failed.attempts)
            .bind("@reason", "nvarchar(2000)", Argument::Text(&failed.reason))
            .bind("@body", "varbinary(max)", body)
    }
}

/// The row of the message that `@handle` and `@sequence` name.
const ROW: &str = "conversation_handle = @handle AND message_sequence_number = @sequence";
/// The columns that are read from that row. `elapsed` is in milliseconds.
const COUNTED: &str =
    "attempts, last_reason, DATEDIFF_BIG(millisecond, last_attempt, SYSUTCDATETIME()) AS elapsed";

/// Reads how often a message has failed, and how long ago. Returns one row, or none.
pub(crate) fn read_attempts(message: &Message) -> Statement<'static> {
    Statement::new(format!("SELECT {COUNTED} FROM [ssbroker].[attempts] WHERE {ROW};")).bind_message(message)
}

/// Reads how often each message of a conversation has failed. Returns one row for each failed message
/// (`sql/05-dead-letters.sql`).
pub(crate) fn attempts_on(conversation: ConversationHandle) -> Statement<'static> {
    Statement::new(
        "SELECT message_sequence_number, attempts, last_reason FROM [ssbroker].[attempts] WHERE \
         conversation_handle = @handle AND attempts > 0;",
    )
    .bind_handle("@handle", conversation)
}

/// The messages that have failed at least `least` times and are not yet dead letters, most recent first. Rows that
/// another transaction has locked are skipped.
pub(crate) fn recent_attempts(least: u32) -> Statement<'static> {
    Statement::look(
        "SELECT TOP (10000) conversation_handle, message_sequence_number, attempts FROM \
         [ssbroker].[attempts] WITH (READPAST, READCOMMITTEDLOCK) WHERE attempts >= @least ORDER BY \
         last_attempt DESC;",
    )
    .bind_count("@least", least)
}

/// Counts one more attempt.
pub(crate) fn count_attempt(message: &Message, reason: &str) -> Statement<'static> {
    count_attempt_once(message, reason, u32::MAX)
}

/// Counts the attempt with this number, unless another replica has done so.
pub(crate) fn count_attempt_once(message: &Message, reason: &str, number: u32) -> Statement<'static> {
    add_attempt(message, reason, number, true)
}

/// Counts an attempt before the handler runs. If the attempt fails, [`note_reason`] starts the retry delay.
pub(crate) fn count_in_advance(message: &Message) -> Statement<'static> {
    add_attempt(message, "the attempt did not finish", u32::MAX, false)
}

/// Records why a message waits without counting an attempt, so that `doctor` can name it.
pub(crate) fn note_uncounted(message: &Message, reason: &str) -> Statement<'static> {
    add_attempt(message, reason, 0, false)
}

/// Adds an attempt unless the message has `limit` already, and returns its row as [`read_attempts`] does.
///
/// Once an attempt is counted, `last_attempt` marks the start of the retry delay. Only a counted failure may update it.
/// Otherwise replicas that try the message early would keep it from ever becoming a dead letter.
///
/// A reader that counts after a rollback holds no lock on the message, so another reader may insert the row between the
/// UPDATE and the INSERT. A range lock would block readers that count other messages.
fn add_attempt(message: &Message, reason: &str, limit: u32, starts_delay: bool) -> Statement<'static> {
    let update = format!(
        "UPDATE [ssbroker].[attempts] SET attempts = attempts + CASE WHEN attempts < @limit THEN 1 ELSE 0 END, \
         last_reason = @reason, last_attempt = CASE WHEN @starts_delay = 1 OR attempts = 0 THEN SYSUTCDATETIME() ELSE \
         last_attempt END WHERE {ROW};"
    );
    Statement::new(format!(
        "{update} IF @@ROWCOUNT = 0 BEGIN TRY INSERT INTO [ssbroker].[attempts] (conversation_handle, \
         message_sequence_number, attempts, last_reason, last_attempt) VALUES (@handle, @sequence, SIGN(@limit), \
         @reason, SYSUTCDATETIME()); END TRY BEGIN CATCH IF ERROR_NUMBER() <> 2627 THROW; {update} END \
         CATCH; SELECT {COUNTED} FROM [ssbroker].[attempts] WHERE {ROW};"
    ))
    .bind_message(message)
    .bind_count("@limit", limit)
    .bind_count("@starts_delay", starts_delay.into())
    .bind("@reason", "nvarchar(2000)", Argument::Value(reason.into()))
}

/// Records why an attempt that was counted in advance has failed, and starts the retry delay.
pub(crate) fn note_reason(message: &Message, reason: &str) -> Statement<'static> {
    Statement::new(format!(
        "UPDATE [ssbroker].[attempts] SET last_reason = @reason, last_attempt = SYSUTCDATETIME() WHERE {ROW};"
    ))
    .bind_message(message)
    .bind("@reason", "nvarchar(2000)", Argument::Value(reason.into()))
}

/// Counts the first attempt of each message before the handler runs. If any of the messages was tried before, it counts
/// nothing and returns the rows of those messages (handle, sequence, attempts, last_reason). The number of messages
/// must not exceed the last of [`LEDGER_SIZES`].
pub(crate) fn open_ledger(messages: &[Message]) -> Statement<'static> {
    let size = LEDGER_SIZES.into_iter().find(|size| *size >= messages.len()).unwrap_or(LEDGER_SIZES[3]);
    let mut text = String::from(
        "DECLARE @taken TABLE (handle uniqueidentifier, sequence bigint); \
         INSERT INTO @taken (handle, sequence) SELECT DISTINCT v.handle, v.sequence FROM (VALUES ",
    );
    for at in 0..size {
        let separator = if at == 0 { "" } else { ", " };
        let _ = write!(text, "{separator}(@h{at}, @s{at})");
    }
    text.push_str(
        ") AS v (handle, sequence); IF EXISTS (SELECT 1 FROM [ssbroker].[attempts] AS a JOIN @taken AS t ON \
         a.conversation_handle = t.handle AND a.message_sequence_number = t.sequence) SELECT \
         a.conversation_handle, a.message_sequence_number, a.attempts, a.last_reason FROM \
         [ssbroker].[attempts] AS a JOIN @taken AS t ON a.conversation_handle = t.handle AND \
         a.message_sequence_number = t.sequence ELSE INSERT INTO [ssbroker].[attempts] (conversation_handle, \
         message_sequence_number, attempts, last_attempt) SELECT handle, sequence, 1, SYSUTCDATETIME() FROM \
         @taken;",
    );
    let last = messages.len() - 1;
    (0..size).fold(Statement::new(text), |statement, at| {
        let message = &messages[at.min(last)];
        statement.bind_handle(format!("@h{at}"), message.conversation).bind(
            format!("@s{at}"),
            "bigint",
            Argument::Value(SqlValue::I64(message.sequence_number)),
        )
    })
}

/// Undoes one attempt that was counted in advance.
pub(crate) fn uncount_attempt(message: &Message) -> Statement<'static> {
    Statement::new(
        "UPDATE [ssbroker].[attempts] SET attempts = attempts - 1 WHERE conversation_handle = @handle AND \
         message_sequence_number = @sequence; DELETE FROM [ssbroker].[attempts] WHERE conversation_handle = \
         @handle AND message_sequence_number = @sequence AND attempts <= 0;",
    )
    .bind_message(message)
}

/// Deletes the attempt count of a message that needs no further attempt.
pub(crate) fn forget_attempts(message: &Message) -> Statement<'static> {
    Statement::new(
        "DELETE FROM [ssbroker].[attempts] WHERE conversation_handle = @handle AND message_sequence_number = \
         @sequence;",
    )
    .bind_message(message)
}

/// Forgets the attempts of all messages of a conversation between two sequence numbers, both included.
pub(crate) fn forget_attempts_between(first: &Message, last: &Message) -> Statement<'static> {
    Statement::new(
        "DELETE FROM [ssbroker].[attempts] WHERE conversation_handle = @handle AND message_sequence_number \
         BETWEEN @sequence AND @last;",
    )
    .bind_message(first)
    .bind("@last", "bigint", Argument::Value(SqlValue::I64(last.sequence_number)))
}

/// Deletes a bounded number of old rows. Such rows are left when a consumer handles a message without knowing of its
/// earlier attempts.
pub(crate) fn prune_attempts(limit: u32, older_than: Duration) -> Statement<'static> {
    Statement::new(
        "DELETE TOP (@limit) FROM [ssbroker].[attempts] WHERE last_attempt < DATEADD(second, -@age, \
         SYSUTCDATETIME());",
    )
    .bind_count("@limit", limit)
    .bind_count("@age", u32::try_from(older_than.as_secs()).unwrap_or(u32::MAX))
}

const INSERT_DEAD_LETTER: &str = "INSERT INTO [ssbroker].[dead_letters] (parked, queue_name, service_name, \
     service_contract_name, message_type_name, conversation_handle, conversation_group_id, \
     message_sequence_number, attempts, cause, reason, message_body) VALUES (SYSUTCDATETIME(), @queue, @service, \
     @contract, @type, @handle, @group, @sequence, @attempts, @cause, @reason, @body);";

/// Moves a received message to the dead letters and forgets its attempts.
pub(crate) fn park<'a>(failed: &'a Failed, cause: &'static str) -> Statement<'a> {
    Statement::new(format!("{INSERT_DEAD_LETTER} {FORGET_IF_COUNTED}")).bind_failed(failed).bind(
        "@cause",
        "nvarchar(32)",
        Argument::Text(cause),
    )
}

/// Moves a received message to the dead letters if this login can. Returns one row: `kept`, 0 if it cannot.
pub(crate) fn park_if_possible<'a>(failed: &'a Failed, cause: &'static str) -> Statement<'a> {
    Statement::new(format!(
        "DECLARE @kept int = ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'INSERT'), 0); IF \
         @kept = 1 {INSERT_DEAD_LETTER} SELECT @kept AS kept;"
    ))
    .bind_failed(failed)
    .bind("@cause", "nvarchar(32)", Argument::Text(cause))
}

/// A policy that ends conversations can use the retry table without the table of attempts.
const FORGET_IF_COUNTED: &str = "IF OBJECT_ID(N'ssbroker.attempts', N'U') IS NOT NULL DELETE FROM \
     [ssbroker].[attempts] WHERE conversation_handle = @handle AND message_sequence_number = @sequence;";

/// Moves a received message to `ssbroker.retries`, due after `delay`. Its attempt count moves from `ssbroker.attempts`
/// into the new row.
pub(crate) fn schedule_retry(failed: &Failed, delay: Duration) -> Statement<'_> {
    Statement::new(format!(
        "INSERT INTO [ssbroker].[retries] (queue_name, due, attempts, retries, last_reason, \
         conversation_group_id, conversation_handle, message_sequence_number, service_name, \
         service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body) \
         VALUES (@queue, DATEADD(millisecond, @delay, SYSUTCDATETIME()), @attempts, @retries, @reason, \
         @group, @handle, @sequence, @service, @contract, @type, N'N', @enqueued, @priority, @body); \
         {FORGET_IF_COUNTED}"
    ))
    .bind_failed(failed)
    .bind_count("@retries", failed.retries)
    .bind_millis("@delay", delay)
    .bind("@enqueued", "datetime2(3)", Argument::Value(failed.message.enqueued_at.into()))
    .bind_int("@priority", failed.message.priority)
}

/// Sets the counts and the next due time of a message that stays in the retries.
pub(crate) fn defer_retry(
    message: &Message,
    (attempts, retries): (u32, u32),
    reason: &str,
    delay: Duration,
) -> Statement<'static> {
    Statement::new(
        "UPDATE [ssbroker].[retries] SET due = DATEADD(millisecond, @delay, SYSUTCDATETIME()), attempts = \
         @attempts, retries = @retries, last_reason = @reason WHERE conversation_handle = @handle AND \
         message_sequence_number = @sequence;",
    )
    .bind_message(message)
    .bind_count("@attempts", attempts)
    .bind_count("@retries", retries)
    .bind("@reason", "nvarchar(2000)", Argument::Value(reason.into()))
    .bind_millis("@delay", delay)
}

/// Sets the attempts and the next due time of a job that an ordered consumer has tried.
pub(crate) fn defer_left_job(
    message: &Message,
    attempts: u32,
    reason: &str,
    delay: Duration,
) -> Statement<'static> {
    Statement::new(format!(
        "UPDATE w SET due = DATEADD(millisecond, @delay, SYSUTCDATETIME()), attempts = @attempts, last_reason = @reason, \
         lease = NULL, leased_until = NULL FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, \
         FORCESEEK) WHERE {ROW};"
    ))
    .bind_message(message)
    .bind_count("@attempts", attempts)
    .bind("@reason", "nvarchar(2000)", Argument::Value(reason.into()))
    .bind_millis("@delay", delay)
}

/// Defers a requeued dead letter. The column `parked` holds the time at which such a row is due.
pub(crate) fn defer_requeued(message: &Message, delay: Duration) -> Statement<'static> {
    Statement::new(
        "UPDATE [ssbroker].[dead_letters] SET parked = DATEADD(millisecond, @delay, SYSUTCDATETIME()) WHERE \
         cause = N'requeued' AND conversation_handle = @handle AND message_sequence_number = @sequence;",
    )
    .bind_message(message)
    .bind_millis("@delay", delay)
}
