//! The statements that store, list and resend unsent messages (`sql/07-sending.sql`).

use std::time::Duration;

use super::{Argument, Statement};
use crate::client::values::{Body, SqlValue};

/// Inserts a row from the variables `@handle`, `@sequence`, `@from`, `@to`, `@contract`, `@instance`, `@type`, `@code`,
/// `@reason` and `@body`.
///
/// The tables of earlier versions have no column for the instance, so only dynamic SQL can name it. The database's own
/// id is stored as `CURRENT DATABASE`, which is still right after a restore with NEW_BROKER.
pub(super) fn insert_unsent() -> String {
    let insert = |column: &str, value: &str| {
        format!(
            "INSERT INTO [ssbroker].[unsent] (noted, conversation_handle, message_sequence_number, from_service_name, \
             to_service_name, contract_name, message_type_name, error_code, reason, message_body{column}) VALUES \
             (SYSUTCDATETIME(), @handle, @sequence, @from, @to, @contract, @type, @code, @reason, @body{value});"
        )
    };
    format!(
        "IF @instance IS NULL OR COL_LENGTH(N'ssbroker.unsent', N'broker_instance') IS NULL {} ELSE BEGIN IF @instance = \
         (SELECT CAST(service_broker_guid AS nvarchar(128)) FROM sys.databases WITH (NOLOCK) WHERE name = DB_NAME()) SET \
         @instance = N'CURRENT DATABASE'; EXEC sp_executesql N'{}', N'@handle uniqueidentifier, @sequence bigint, @from \
         nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128), @type nvarchar(256), @code \
         int, @reason nvarchar(3000), @body varbinary(max)', @handle, @sequence, @from, @to, @contract, @instance, @type, \
         @code, @reason, @body; END;",
        insert("", ""),
        insert(", broker_instance", ", @instance")
    )
}

/// A page of unsent messages without their bodies, in the order in which they were recorded.
pub(crate) fn list_unsent(after: i64, limit: u32) -> Statement<'static> {
    Statement::look(
        "SELECT TOP (@limit) id, noted, conversation_handle, message_sequence_number, from_service_name, \
         to_service_name, contract_name, message_type_name, error_code, reason, DATALENGTH(message_body) AS \
         body_length FROM [ssbroker].[unsent] WITH (READPAST, READCOMMITTEDLOCK) WHERE id > @after ORDER BY \
         id;",
    )
    .bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
    .bind("@after", "bigint", Argument::Value(SqlValue::I64(after)))
}

/// One unsent message with its body: one row, or none. With `lock`, it stays locked to the end of the transaction.
/// The row has `broker_instance` only if the table has that column.
pub(crate) fn get_unsent(id: i64, lock: bool) -> Statement<'static> {
    let hint = if lock { " WITH (UPDLOCK, ROWLOCK)" } else { "" };
    Statement::new(format!(
        "SELECT *, DATALENGTH(message_body) AS body_length FROM [ssbroker].[unsent]{hint} WHERE id = @id;"
    ))
    .bind("@id", "bigint", Argument::Value(SqlValue::I64(id)))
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
