//! The errors of enabling and disabling change tracking: one function per number, with our own wording.

use crate::error::SqlError;

/// 1718: change tracking is not enabled for the table's database.
pub(super) fn database_not_tracked(database: &str, table: &str) -> SqlError {
    let text = format!(
        "change tracking cannot be enabled on table '{table}': enable it for database '{database}' first, \
         with ALTER DATABASE .. SET CHANGE_TRACKING = ON"
    );
    SqlError::new(1718, text)
}

/// 4996: the table is tracked already.
pub(super) fn tracked_already(table: &str) -> SqlError {
    SqlError::new(4996, format!("change tracking is already enabled for table '{table}'"))
}

/// 4997: a table without a primary key.
pub(super) fn no_key_to_track(table: &str) -> SqlError {
    let text = format!("change tracking cannot be enabled on table '{table}': it needs a primary key");
    SqlError::new(4997, text)
}

/// 4998: the table is not tracked.
pub(super) fn not_tracked(table: &str) -> SqlError {
    SqlError::new(4998, format!("change tracking is not enabled on table '{table}'"))
}

/// 5088: the database is tracked already.
pub(super) fn database_tracked_already(database: &str) -> SqlError {
    SqlError::new(5088, format!("change tracking is already enabled for database '{database}'"))
}

/// 5089: change tracking is not enabled, so it cannot be disabled or changed.
pub(super) fn database_tracks_nothing(database: &str, state: u8) -> SqlError {
    SqlError::new(5089, format!("change tracking is not enabled for database '{database}'")).state(state)
}

/// 5090: a system database.
pub(super) fn system_database(database: &str) -> SqlError {
    SqlError::new(5090, format!("database '{database}' is a system database, whose changes are not tracked"))
}

/// 22115: a table is still tracked.
pub(super) fn tables_still_tracked(database: &str) -> SqlError {
    let text = format!(
        "change tracking of database '{database}' cannot be disabled while tables have it; disable it on \
         them first (sys.change_tracking_tables lists them)"
    );
    SqlError::new(22115, text)
}
