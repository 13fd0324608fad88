//! The statements for handled messages (`sql/12-handled-messages.sql`). A message is recorded in the transaction that
//! handles it, and old rows are pruned.

use std::time::Duration;

use uuid::Uuid;

use super::{Argument, Statement};
use crate::client::values::SqlValue;

/// Records a message as handled in the open transaction. Returns one row: `noted`, which is 0 if it was already
/// recorded. If two sessions record it at the same time, the second waits for the first.
pub(crate) fn note_handled(queue: &str, id: Uuid) -> Statement<'_> {
    Statement::new(
        "SET XACT_ABORT OFF; DECLARE @noted int = 1; BEGIN TRY INSERT INTO [ssbroker].[handled_messages] \
         (queue_name, message_id, handled) VALUES (@queue, @id, SYSUTCDATETIME()); END TRY BEGIN CATCH IF \
         ERROR_NUMBER() NOT IN (2601, 2627) OR XACT_STATE() <> 1 THROW; SET @noted = 0; END CATCH; SELECT \
         @noted AS noted;",
    )
    .bind("@queue", "nvarchar(300)", Argument::Text(queue))
    .bind("@id", "uniqueidentifier", Argument::Value(SqlValue::Uuid(id)))
}

/// Deletes up to `most` records of a queue's messages that were handled more than `older_than` ago.
pub(crate) fn forget_handled(queue: &str, older_than: Duration, most: u32) -> Statement<'_> {
    Statement::new(
        "DELETE TOP (@most) FROM [ssbroker].[handled_messages] WHERE queue_name = @queue AND handled < \
         DATEADD(second, -@seconds, SYSUTCDATETIME());",
    )
    .bind("@queue", "nvarchar(300)", Argument::Text(queue))
    .bind_int("@seconds", i32::try_from(older_than.as_secs()).unwrap_or(i32::MAX))
    .bind_int("@most", i32::try_from(most).unwrap_or(i32::MAX))
}
