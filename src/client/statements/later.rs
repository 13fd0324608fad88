//! The queries that list remembered requests and scheduled retries (`sql/09-waiters.sql`, `sql/10-retries.sql`).

use super::{Argument, Statement};
use crate::client::values::SqlValue;

/// A page of messages that will be tried again, without their bodies. `@queue` NULL means every queue.
pub(crate) fn retries(queue: Option<&str>, after: i64, limit: u32) -> Statement<'_> {
    Statement::look(
        "SELECT TOP (@limit) id, queue_name, due, attempts, retries, last_reason, service_name, \
         message_type_name, conversation_handle, message_sequence_number, DATALENGTH(message_body) AS \
         body_length FROM [ssbroker].[retries] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) WHERE id > @after AND \
         (@queue IS NULL OR queue_name = @queue) ORDER BY id;",
    )
    .bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
    .bind("@after", "bigint", Argument::Value(SqlValue::I64(after)))
    .bind("@queue", "nvarchar(300)", queue.map_or(Argument::Value(SqlValue::Null), Argument::Text))
}

/// Returns a row if this table of the library has one for a queue that was named without its schema, such as `[mail]`.
pub(crate) fn has_rows_of<'a>(table: &'static str, queue: &'a str) -> Statement<'a> {
    Statement::look(format!(
        "SELECT TOP (1) 1 AS found FROM [ssbroker].[{table}] WITH (NOLOCK) \
         WHERE queue_name IN (@queue, N'[dbo].' + @queue, QUOTENAME(SCHEMA_NAME()) + N'.' + @queue);"
    ))
    .bind("@queue", "nvarchar(300)", Argument::Text(queue))
}

/// Requests of all requesters that are not settled, the oldest first.
pub(crate) fn remembered_requests(limit: u32) -> Statement<'static> {
    Statement::look(
        "SELECT TOP (@limit) conversation_handle, requester, note, created, deadline, CASE WHEN \
         message_sequence_number IS NULL AND is_ended = 0 THEN 0 ELSE 1 END AS is_answered FROM \
         [ssbroker].[waiters] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) ORDER BY created;",
    )
    .bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
}
