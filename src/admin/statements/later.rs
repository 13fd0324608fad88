//! The query that lists delayed messages.

use crate::client::statements::{Argument, Statement};
use crate::client::values::SqlValue;

/// The first delayed messages, or those for the services of a queue: one result set for those of the library and one for those
/// of `ssbroker.send`. It skips a table that is missing or that this login may not read.
pub(crate) fn delayed_messages(queue: Option<i32>, limit: u32) -> Statement<'static> {
    let select = |table| {
        format!(
            "IF HAS_PERMS_BY_NAME(N'{table}', N'OBJECT', N'SELECT') = 1 SELECT TOP (@limit) due, from_service_name, \
             to_service_name, message_type_name FROM {table} WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) WHERE @queue IS NULL OR \
             to_service_name COLLATE Latin1_General_BIN IN (SELECT name FROM sys.services WITH (NOLOCK) WHERE \
             service_queue_id = @queue) ORDER BY due;"
        )
    };
    Statement::look(
        ["[ssbroker].[delayed_messages]", "[ssbroker_internal].[scheduled]"].map(select).join(" "),
    )
    .bind_int("@limit", i32::try_from(limit).unwrap_or(i32::MAX))
    .bind("@queue", "int", Argument::Value(queue.map_or(SqlValue::Null, SqlValue::I32)))
}
