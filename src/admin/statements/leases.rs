//! The statements that read, take, renew and release leases (`sql/14-leases.sql`). Each operation is one statement.

use uuid::Uuid;

use crate::admin::leases::NewHolder;
use crate::client::SqlValue;
use crate::client::statements::{Argument, Statement};

/// Reads a lease. If it does not exist, creates it without a holder.
pub(crate) fn see_lease(name: &str) -> Statement<'_> {
    Statement::new(
        "SET NOCOUNT ON; INSERT INTO [ssbroker].[leases] (name, holder, host, beat, milliseconds, since) \
         SELECT @name, NULL, N'', 0, 0, SYSUTCDATETIME() WHERE NOT EXISTS (SELECT 1 FROM [ssbroker].[leases] \
         WHERE name = @name); SELECT holder, host, beat, milliseconds FROM [ssbroker].[leases] WHERE name = \
         @name;",
    )
    .bind("@name", "nvarchar(256)", Argument::Text(name))
}

/// Takes a lease if it has not been renewed or taken since it was read.
pub(crate) fn take_lease<'a>(name: &'a str, seen_beat: i64, new: &'a NewHolder) -> Statement<'a> {
    let milliseconds = i32::try_from(new.lasts.as_millis()).unwrap_or(i32::MAX);
    Statement::new(
        "UPDATE [ssbroker].[leases] SET holder = @holder, host = @host, beat = beat + 1, milliseconds = \
         @milliseconds, since = SYSUTCDATETIME() WHERE name = @name AND beat = @beat;",
    )
    .bind("@name", "nvarchar(256)", Argument::Text(name))
    .bind("@beat", "bigint", Argument::Value(SqlValue::I64(seen_beat)))
    .bind("@holder", "uniqueidentifier", Argument::Value(SqlValue::Uuid(new.id)))
    .bind("@host", "nvarchar(256)", Argument::Text(&new.host))
    .bind_int("@milliseconds", milliseconds)
}

/// Renews a lease that is still held.
pub(crate) fn renew_lease(name: &str, holder: Uuid) -> Statement<'_> {
    Statement::new("UPDATE [ssbroker].[leases] SET beat = beat + 1 WHERE name = @name AND holder = @holder;")
        .bind("@name", "nvarchar(256)", Argument::Text(name))
        .bind("@holder", "uniqueidentifier", Argument::Value(SqlValue::Uuid(holder)))
}

/// Releases a lease that is still held.
pub(crate) fn release_lease(name: &str, holder: Uuid) -> Statement<'_> {
    Statement::new(
        "UPDATE [ssbroker].[leases] SET holder = NULL, beat = beat + 1 WHERE name = @name AND holder = \
         @holder;",
    )
    .bind("@name", "nvarchar(256)", Argument::Text(name))
    .bind("@holder", "uniqueidentifier", Argument::Value(SqlValue::Uuid(holder)))
}
