//! The statements that store, list and resend unsent messages (`sql/07-sending.sql`).

use std::time::Duration;

use super::template::{Template, template};
use super::{Argument, Statement};
use crate::client::values::{Body, ConversationHandle, SqlValue};

pub(super) static INSERT_UNSENT: &Template = template!("sql/insert_unsent.sql");
pub(super) static READ_LAST_UNSENT: &Template = template!("sql/read_last_unsent.sql");

/// Starts the reason of a message whose dialog required encryption. It is a stored format, which the pump writes too
/// (`sql/pump/02-tables.sql`).
pub(crate) const ENCRYPTION_MARK: &str = "[encryption required] ";

/// A page of unsent messages without their bodies, in the order in which they were recorded.
pub(crate) fn list_unsent(after: i64, limit: u32) -> Statement<'static> {
    Statement::look(template!("sql/list_unsent.sql"))
        .bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
        .bind("@after", "bigint", Argument::Value(SqlValue::I64(after)))
}

/// One unsent message with its body: one row, or none. With `lock`, it stays locked to the end of the transaction.
pub(crate) fn get_unsent(id: i64, lock: bool) -> Statement<'static> {
    let hint = if lock { " WITH (UPDLOCK, ROWLOCK)" } else { "" };
    Statement::new(format!(
        "SELECT id, noted, conversation_handle, message_sequence_number, from_service_name, to_service_name, \
         contract_name, broker_instance, message_type_name, error_code, reason, message_body, \
         DATALENGTH(message_body) AS body_length FROM [ssbroker].[unsent]{hint} WHERE id = @id;"
    ))
    .bind("@id", "bigint", Argument::Value(SqlValue::I64(id)))
}

/// One row: `last_unsent`, the last id in the table, or NULL.
pub(crate) fn last_unsent() -> Statement<'static> {
    Statement::look(format!("{READ_LAST_UNSENT}\nSELECT @last_unsent AS last_unsent;"))
}

/// Counts the unsent messages of each of these dialogs. `sql/count_unsent.sql` describes the rows.
pub(crate) fn count_unsent(dialogs: &[ConversationHandle]) -> Statement<'static> {
    let handles = dialogs.iter().flat_map(|dialog| dialog.as_uuid().to_bytes_le());
    Statement::look(template!("sql/count_unsent.sql")).bind_binary("@handles", handles.collect())
}

/// Replaces the body of an unsent message.
pub(crate) fn replace_unsent_body(id: i64, body: &Body) -> Statement<'_> {
    let body = if body.is_empty() { Argument::NoBytes } else { Argument::Bytes(body.as_bytes()) };
    Statement::new("UPDATE [ssbroker].[unsent] SET message_body = @body WHERE id = @id;")
        .bind("@id", "bigint", Argument::Value(SqlValue::I64(id)))
        .bind("@body", "varbinary(max)", body)
}

/// Deletes one unsent message.
pub(crate) fn delete_unsent(id: i64) -> Statement<'static> {
    let id = Argument::Value(SqlValue::I64(id));
    Statement::new("DELETE FROM [ssbroker].[unsent] WHERE id = @id;").bind("@id", "bigint", id)
}

/// Deletes a bounded number of unsent messages that were recorded more than `older_than` ago.
pub(crate) fn purge_unsent(older_than: Duration, limit: u32) -> Statement<'static> {
    Statement::new(
        "DELETE TOP (@limit) FROM [ssbroker].[unsent] WHERE noted <= DATEADD(second, -@age, \
         SYSUTCDATETIME());",
    )
    .bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
    .bind_int("@age", i32::try_from(older_than.as_secs()).unwrap_or(i32::MAX))
}
