//! The statements about rows of `ssbroker.work_items` (`sql/11-work-items.sql`), for jobs and the long worker.
//!
//! A lease is a random identifier with an expiry time. Every statement of the holder includes that identifier, so a
//! holder whose lease was taken over can no longer change anything. The row of a job has a value in `lost_leases`, and
//! is due when its lease ends. The statements of a long worker use none of the columns that were added for jobs.
//!
//! The statements are in the folder `sql`. The Rust files fill their placeholders and bind their parameters.

mod completion;
mod control;
mod exchange;
#[cfg(feature = "json")]
pub(crate) mod overview;

use std::time::Duration;

use uuid::Uuid;

use super::receiving::{HEADER_COLUMNS, LOCKING, RECEIVED_TABLE, REQUEUED, RETRIES, insert_received};
use super::template::{Template, template};
use super::{Argument, ReceiveSpec, Statement};
use crate::client::values::{ConversationHandle, MessageTypeName, QueueName, SqlValue};

pub(crate) use completion::{Completion, DIALOG_IS_SHARED, LEASE_IS_LOST};
pub(super) use control::clear_consumer;
pub(crate) use control::note_idle_consumers;
pub(crate) use control::{JobSchema, MAX_REMOVED, note_consumer};
pub(crate) use exchange::{
    ALONE_AFTER, Change, Claim, ItemOrder, MAX_TAKEN_BYTES, Release, Rows, SUSPECT_AFTER, SuspectRule, Take,
    exchange, missed_changes,
};

/// A row and the lease on it.
pub(crate) type LeaseKey = (i64, Uuid);

/// The columns that say who runs a job, with their values in a take.
const HOLDER: [(&str, &str); 3] = [("started", "@now"), ("host", "HOST_NAME()"), ("process_id", "@process")];

/// The lock timeout of takes. It is set for the session, so that it also covers the compilation of a RECEIVE.
pub(crate) const SET_LOCK_TIMEOUT: &str = "SET LOCK_TIMEOUT 2000;";

/// The most rows that one request moves from the retries or the dead letters.
pub(crate) const MAX_ADOPTED: u32 = 200;

/// The fragments that let the id of a job find its dead letter.
pub(crate) static KEEP_JOB_ID: &Template = template!("sql/keep_job_id.sql");
pub(crate) static FORGET_JOB_IDS: &Template = template!("sql/forget_job_ids.sql");

impl Statement<'_> {
    /// Binds a duration in milliseconds, capped at about 24 days.
    fn bind_millis(self, name: &'static str, span: Duration) -> Self {
        self.bind_int(name, millis(span))
    }

    /// Binds a delay of any usual length as `@seconds` and `@milliseconds`.
    pub(super) fn bind_delay(self, delay: Duration) -> Self {
        let [seconds, milliseconds] = split_delay(delay);
        self.bind_int("@seconds", seconds).bind_int("@milliseconds", milliseconds)
    }

    pub(super) fn bind_lease(self, id: i64, lease: Uuid) -> Self {
        self.bind("@id", "bigint", Argument::Value(SqlValue::I64(id))).bind_uuid("@lease", lease)
    }

    fn bind_uuid(self, name: &'static str, value: Uuid) -> Self {
        self.bind(name, "uniqueidentifier", Argument::Value(SqlValue::Uuid(value)))
    }

    fn bind_queue(self, queue: &QueueName) -> Self {
        self.bind("@queue", "nvarchar(300)", Argument::Value(SqlValue::Text(queue.quoted())))
    }
}

fn bit(is_set: bool) -> &'static str {
    if is_set { "1" } else { "0" }
}

fn millis(span: Duration) -> i32 {
    i32::try_from(span.as_millis()).unwrap_or(i32::MAX)
}

/// The whole seconds, capped at 68 years, and the remaining milliseconds. DATEADD takes no `bigint`.
fn split_delay(delay: Duration) -> [i32; 2] {
    [i32::try_from(delay.as_secs()).unwrap_or(i32::MAX), delay.subsec_millis().cast_signed()]
}

/// The types of the messages that end a conversation, as a list for IN.
pub(crate) fn last_types() -> String {
    format!(
        "N'{}', N'{}', N'{}'",
        MessageTypeName::END_DIALOG,
        MessageTypeName::ERROR,
        crate::client::values::END_OF_STREAM
    )
}

/// An expression that is 1 if the row `row` ends a conversation whose other rows have to go first, and otherwise 0.
pub(crate) fn waits_for_conversation(row: &str) -> String {
    template!("sql/waits_for_conversation.sql").fill(&[("row", row), ("last_types", &last_types())])
}

/// Returns a row if the conversation has a job that was stored before the job `id`. The messages that end a
/// conversation do not count, because they wait for that job.
pub(crate) fn earlier_job(conversation: ConversationHandle, id: i64) -> Statement<'static> {
    Statement::look(format!(
        "SELECT TOP (1) id FROM [ssbroker].[work_items] WITH (NOLOCK) \
         WHERE conversation_handle = @handle AND id < @id AND message_type_name NOT IN ({});",
        last_types()
    ))
    .bind_handle("@handle", conversation)
    .bind("@id", "bigint", Argument::Value(SqlValue::I64(id)))
}

/// The batch that prepares a connection for taking leases. Returns one row: `job_schema` and `has_finish_job`.
pub(crate) fn prepare_for_takes() -> String {
    let query = template!("sql/prepare_for_takes.sql", job_schema = template!("sql/job_schema.sql"));
    format!("{SET_LOCK_TIMEOUT} {query}")
}

/// Waits until the queue has a message, without receiving it. The last row has `is_ready`, `wait` and `job_schema`.
///
/// If no message comes, it runs the `checks`, which then wait for no lock, and returns the rows of those that succeed.
pub(crate) fn wait_for_messages(
    queue: &QueueName,
    schema: JobSchema,
    wait: Duration,
    horizon: Duration,
    checks: Vec<Statement<'static>>,
) -> Statement<'static> {
    let mut statement = Statement::new("").bind_queue(queue).bind_millis("@horizon", horizon);
    let mut calls = Vec::new();
    for (number, check) in checks.into_iter().enumerate() {
        calls.push(try_check(&mut statement, check, number));
    }

    let text = template!("sql/wait_for_messages.sql").fill(&[
        ("queue", &queue.quoted()),
        ("milliseconds", &millis(wait).to_string()),
        ("checks", &calls.join("\n")),
        ("job_schema", exchange::check_schema(Rows::Jobs(schema))),
    ]);
    Statement { text: text.into(), ..statement }
}

/// Lets a check travel in front of another statement. It returns no row if it meets a lock.
pub(crate) fn with_check(mut statement: Statement<'static>, check: Statement<'static>) -> Statement<'static> {
    let call = try_check(&mut statement, check, 0);
    let text = format!("{call}\n{}", statement.text);
    Statement { text: text.into(), ..statement }
}

fn try_check(statement: &mut Statement<'static>, check: Statement<'static>, number: usize) -> String {
    let call = statement.call(&check.with_lock_timeout(Duration::ZERO), &format!("check{number}"));
    template!("sql/try_check.sql").fill(&[("call", &call)])
}

/// Releases the rows that were leased by a request whose response was lost.
pub(crate) fn release_unanswered(queue: &QueueName, lease: Uuid, rows: Rows) -> Statement<'static> {
    Statement::new(template!("sql/release_unanswered.sql").text())
        .bind_queue(queue)
        .bind_uuid("@lease", lease)
        .bind_int("@uncounted", i32::from(rows == Rows::Items))
}

/// Releases an item of a long worker after a failure, to be claimed again after `delay`. Claiming it counted an
/// attempt, which is undone unless `counts` is set.
pub(crate) fn release_work_item(
    (id, lease): LeaseKey,
    delay: Duration,
    reason: &str,
    counts: bool,
) -> Statement<'static> {
    Statement::new(template!("sql/release_item.sql").text())
        .bind_lease(id, lease)
        .bind_delay(delay)
        .bind_int("@uncounted", i32::from(!counts))
        .bind("@reason", "nvarchar(2000)", Argument::Value(reason.into()))
}

/// Returns one row if the queue has a work item that is not currently being completed.
pub(crate) fn any_work_item(queue: &QueueName) -> Statement<'static> {
    Statement::new(
        "SELECT TOP (1) id FROM [ssbroker].[work_items] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK, FORCESEEK) WHERE \
         queue_name = @queue;",
    )
    .bind_queue(queue)
}

/// Turns due rows of `ssbroker.retries`, or else requeued dead letters, into jobs. Returns one row: `moved`.
pub(crate) fn adopt_waiting_rows(spec: &ReceiveSpec, from_retries: bool) -> Statement<'static> {
    let (table, due) = if from_retries { (RETRIES, "due") } else { (REQUEUED, "parked") };
    Statement::new(template!("sql/adopt_waiting_rows.sql").fill(&[
        ("received_table", RECEIVED_TABLE.text()),
        ("most", &MAX_ADOPTED.to_string()),
        ("waiting_rows", &spec.waiting_rows(table, LOCKING)),
        ("due", due),
        ("deleted_columns", &super::receiving::deleted_columns_of(table)),
        ("header_columns", HEADER_COLUMNS),
        ("insert_received", &insert_received("@queue", "SYSUTCDATETIME()", &[("lost_leases", "0")])),
    ]))
    .bind_queue(&spec.queue)
}

/// Leases the next message of a conversation as a job. Returns its `id` and its message, or no row.
#[cfg(feature = "emulator")]
pub(crate) fn lease_conversation(
    queue: &QueueName,
    conversation: crate::client::values::ConversationHandle,
    lease: Uuid,
    span: Duration,
) -> Statement<'static> {
    Statement::new(template!("sql/lease_conversation.sql").fill(&[
        ("received_table", RECEIVED_TABLE.text()),
        ("header_columns", HEADER_COLUMNS),
        ("queue", &queue.quoted()),
        ("insert_received", &insert_leased(&[])),
    ]))
    .bind_queue(queue)
    .bind_handle("@handle", conversation)
    .bind_uuid("@lease", lease)
    .bind_millis("@span", span)
}

/// Copies `@received` to the table as jobs of `@queue`, leased under `@lease` until `@until`. `more` holds further
/// columns with their values.
fn insert_leased(more: &[(&str, &str)]) -> String {
    let lease = [("lease", "@lease"), ("leased_until", "@until"), ("lost_leases", "0")];
    insert_received("@queue", "@until", &[&lease, more].concat())
}
