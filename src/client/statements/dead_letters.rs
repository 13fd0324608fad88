//! The statements that list and requeue dead letters (`sql/05-dead-letters.sql`).

use std::time::Duration;

use super::{Argument, Statement};
use crate::client::values::{Body, SqlValue};

/// A page of dead letters without their bodies, oldest first. `@queue` NULL means every queue.
pub(crate) fn list_dead_letters(queue: Option<&str>, after: i64, limit: u32) -> Statement<'_> {
    Statement::look(
        "SELECT TOP (@limit) id, parked, queue_name, service_name, service_contract_name, message_type_name, \
         conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, \
         DATALENGTH(message_body) AS body_length FROM [ssbroker].[dead_letters] WITH (READPAST, \
         READCOMMITTEDLOCK) WHERE id > @after AND (@queue IS NULL OR queue_name = @queue) ORDER BY id;",
    )
    .bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
    .bind("@after", "bigint", Argument::Value(SqlValue::I64(after)))
    .bind("@queue", "nvarchar(300)", queue.map_or(Argument::Value(SqlValue::Null), Argument::Text))
}

/// One dead letter with its body: one row, or none. With `lock`, it stays locked to the end of the transaction.
pub(crate) fn get_dead_letter(id: i64, lock: bool) -> Statement<'static> {
    let hint = if lock { " WITH (UPDLOCK, ROWLOCK)" } else { "" };
    Statement::new(format!(
        "SELECT id, parked, queue_name, service_name, service_contract_name, message_type_name, \
         conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, \
         DATALENGTH(message_body) AS body_length, message_body FROM [ssbroker].[dead_letters]{hint} WHERE id = @id;",
    ))
    .bind("@id", "bigint", Argument::Value(SqlValue::I64(id)))
}

/// Replaces the body of a dead letter.
pub(crate) fn replace_dead_letter_body(id: i64, body: &Body) -> Statement<'_> {
    let body = if body.is_empty() { Argument::NoBytes } else { Argument::Bytes(body.as_bytes()) };
    Statement::new("UPDATE [ssbroker].[dead_letters] SET message_body = @body WHERE id = @id;")
        .bind("@id", "bigint", Argument::Value(SqlValue::I64(id)))
        .bind("@body", "varbinary(max)", body)
}

/// Deletes one dead letter without sending it again. With `spares_requeued`, a requeued one stays for its consumer.
pub(crate) fn discard_dead_letter(id: i64, spares_requeued: bool) -> Statement<'static> {
    let condition = if spares_requeued { " AND cause <> N'requeued'" } else { "" };
    Statement::new(discard(
        &format!("@id, {}", u8::from(spares_requeued)),
        &format!("DELETE FROM [ssbroker].[dead_letters] WHERE id = @id{condition};"),
    ))
    .bind("@id", "bigint", Argument::Value(SqlValue::I64(id)))
}

/// A watch must become stale when one of its events is deleted. So a procedure of `sql/17-watches.sql` takes the place of
/// `delete` where it exists, and reports the same row count. A login that may not delete gets the server's own error.
fn discard(arguments: &str, delete: &str) -> String {
    format!(
        "IF HAS_PERMS_BY_NAME(N'ssbroker_internal.delete_dead_letters', N'OBJECT', N'EXECUTE') = 1 AND \
         HAS_PERMS_BY_NAME(N'ssbroker.dead_letters', N'OBJECT', N'DELETE') = 1 BEGIN SET NOCOUNT ON; EXEC \
         [ssbroker_internal].[delete_dead_letters] {arguments}; END ELSE {delete}"
    )
}

/// Deletes one dead letter that has been sent again.
pub(crate) fn delete_dead_letter(id: i64) -> Statement<'static> {
    Statement::new("DELETE FROM [ssbroker].[dead_letters] WHERE id = @id;").bind(
        "@id",
        "bigint",
        Argument::Value(SqlValue::I64(id)),
    )
}

/// Moves one dead letter to `ssbroker.retries`, due immediately and with its attempts reset. Without that table, the
/// row stays in the dead letters and is marked as requeued.
pub(crate) fn hand_back_dead_letter(id: i64) -> Statement<'static> {
    hand_back_where("id = @id", id)
}

/// Like `hand_back_dead_letter`, with a custom condition that selects the row by `@id`.
pub(super) fn hand_back_where(row: &str, id: i64) -> Statement<'static> {
    Statement::new(format!(
        "IF OBJECT_ID(N'ssbroker.retries', N'U') IS NULL UPDATE [ssbroker].[dead_letters] SET cause = \
         N'requeued', parked = SYSUTCDATETIME() WHERE {row}; ELSE \
         DELETE FROM [ssbroker].[dead_letters] OUTPUT deleted.queue_name, SYSUTCDATETIME(), 0, 0, \
         deleted.reason, deleted.conversation_group_id, deleted.conversation_handle, \
         deleted.message_sequence_number, deleted.service_name, deleted.service_contract_name, \
         deleted.message_type_name, N'N', 5, deleted.message_body INTO [ssbroker].[retries] (queue_name, \
         due, attempts, retries, last_reason, conversation_group_id, conversation_handle, \
         message_sequence_number, service_name, service_contract_name, message_type_name, validation, \
         priority, message_body) WHERE {row};",
    ))
    .bind("@id", "bigint", Argument::Value(SqlValue::I64(id)))
}

/// Deletes a bounded number of dead letters that are older than `older_than`. A requeued one waits for its consumer.
pub(crate) fn purge_dead_letters(queue: Option<&str>, older_than: Duration, limit: u32) -> Statement<'_> {
    Statement::new(discard(
        "@queue = @queue, @age = @age, @limit = @limit",
        "DELETE TOP (@limit) FROM [ssbroker].[dead_letters] WHERE parked <= DATEADD(second, -@age, \
         SYSUTCDATETIME()) AND (@queue IS NULL OR queue_name = @queue) AND cause <> N'requeued';",
    ))
    .bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
    .bind_int("@age", i32::try_from(older_than.as_secs()).unwrap_or(i32::MAX))
    .bind("@queue", "nvarchar(300)", queue.map_or(Argument::Value(SqlValue::Null), Argument::Text))
}
