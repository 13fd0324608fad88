//! Errors of CHANGETABLE and related change tracking features.

use crate::error::SqlError;

/// 3735: dropping a primary key that change tracking needs.
pub(crate) fn key_of_tracked_table(constraint: &str, table: &str) -> SqlError {
    let text = format!(
        "the primary key '{constraint}' cannot be dropped: change tracking of table '{table}' needs it; \
         disable that first"
    );
    SqlError::new(3735, text)
}

/// 22101: a value that is not a valid SYS_CHANGE_COLUMNS mask.
pub(crate) fn invalid_column_mask() -> SqlError {
    SqlError::new(22101, "the second argument of CHANGE_TRACKING_IS_COLUMN_IN_MASK is no SYS_CHANGE_COLUMNS")
}

/// 22103: the number of values differs from the number of columns.
pub(crate) fn key_value_count(table: &str) -> SqlError {
    let text = format!("CHANGETABLE(VERSION {table}, ..) needs one value for each column it names");
    SqlError::new(22103, text)
}

/// 22104: CHANGETABLE without an alias.
pub(crate) fn changes_unnamed() -> SqlError {
    SqlError::new(22104, "CHANGETABLE needs an alias: CHANGETABLE(..) AS c")
}

/// 22105: a table that is not tracked.
pub(crate) fn changes_not_tracked(table: &str) -> SqlError {
    let text = format!(
        "change tracking is not enabled on table '{table}'; enable it with ALTER TABLE .. ENABLE \
         CHANGE_TRACKING"
    );
    SqlError::new(22105, text)
}

/// 22107: the object is not a user table.
pub(crate) fn changes_of_no_table(name: &str) -> SqlError {
    SqlError::new(22107, format!("'{name}' is not a user table, whose changes CHANGETABLE could show"))
}

/// 22109: an invalid CHANGE_TRACKING_CONTEXT.
pub(crate) fn invalid_change_context() -> SqlError {
    SqlError::new(22109, "CHANGE_TRACKING_CONTEXT takes binary or varbinary of at most 128 bytes")
}

/// 22110: some columns of the primary key are missing.
pub(crate) fn incomplete_key(table: &str) -> SqlError {
    let text = format!("CHANGETABLE(VERSION {table}, ..) needs every column of the primary key, each once");
    SqlError::new(22110, text)
}

/// 22111: a column that does not belong to the key.
pub(crate) fn not_in_key(column: &str, table: &str) -> SqlError {
    SqlError::new(22111, format!("column '{column}' does not belong to the primary key of table '{table}'"))
}
