//! The statements with which the activator re-enables a queue, and shares a BROKER_QUEUE_DISABLED event with its peer.
//!
//! An event is a row of `ssbroker.leases` that never has a holder. `sql/14-leases.sql` explains its columns.

use std::time::Duration;

use crate::client::statements::{self, Argument, Statement};
use crate::client::values::{QueueLocation, SqlValue};

/// ALTER QUEUE waits for every open RECEIVE on the queue, and the activator polls no other queue meanwhile.
const ENABLE_LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// Enables a queue, unless another session keeps it locked.
pub(crate) fn enable(queue: &QueueLocation) -> Statement<'static> {
    Statement::new(statements::enable_queue(queue)).with_lock_timeout(ENABLE_LOCK_TIMEOUT)
}

/// The milliseconds since an event's `PostTime`. Returns one row: `if_local` and `if_utc`, by the time zone in which
/// the time is read. Both are NULL if it is not valid.
pub(crate) fn event_age(post_time: &str) -> Statement<'_> {
    Statement::look(
        "SELECT DATEDIFF_BIG(millisecond, TRY_CAST(@posted AS datetime2(3)), SYSDATETIME()) AS if_local, \
         DATEDIFF_BIG(millisecond, TRY_CAST(@posted AS datetime2(3)), SYSUTCDATETIME()) AS if_utc;",
    )
    .bind("@posted", "nvarchar(max)", Argument::Text(post_time))
}

/// Creates the row of a queue's event, or replaces the event that it holds.
pub(crate) fn record_event<'a>(name: &'a str, queue: &'a str, stage: i32) -> Statement<'a> {
    Statement::look(
        "UPDATE [ssbroker].[leases] SET beat = beat + 1, milliseconds = @stage, since = SYSUTCDATETIME() WHERE name = \
         @name; IF @@ROWCOUNT = 0 INSERT INTO [ssbroker].[leases] (name, holder, host, beat, milliseconds, since) \
         VALUES (@name, NULL, LEFT(@queue, 256), 1, @stage, SYSUTCDATETIME());",
    )
    .bind("@name", "nvarchar(256)", Argument::Text(name))
    .bind("@queue", "nvarchar(max)", Argument::Text(queue))
    .bind_int("@stage", stage)
}

/// Returns at most one row: `beat`, `stage`, and the `age` of its last change in milliseconds.
pub(crate) fn read_event(name: &str) -> Statement<'_> {
    Statement::look(
        "SELECT beat, milliseconds AS stage, DATEDIFF_BIG(millisecond, since, SYSUTCDATETIME()) AS age FROM \
         [ssbroker].[leases] WITH (NOLOCK) WHERE name = @name;",
    )
    .bind("@name", "nvarchar(256)", Argument::Text(name))
}

/// Sets the stage of an event, unless a later event has replaced it.
pub(crate) fn mark_event(name: &str, beat: i64, stage: i32) -> Statement<'_> {
    Statement::look(
        "UPDATE [ssbroker].[leases] SET milliseconds = @stage, since = SYSUTCDATETIME() WHERE name = @name AND beat = \
         @beat;",
    )
    .bind("@name", "nvarchar(256)", Argument::Text(name))
    .bind("@beat", "bigint", Argument::Value(SqlValue::I64(beat)))
    .bind_int("@stage", stage)
}
