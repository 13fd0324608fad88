//! Errors of table hints that depend on the catalog. The parser finds the others.

use crate::error::SqlError;

/// Whether an error says that the indexes of a table do not fit a hint.
pub(crate) fn is_about_indexes(number: i32) -> bool {
    matches!(number, 308 | 315 | 362 | 8622)
}

/// 308
pub(crate) fn hinted_index_missing(index: &str, table: &str) -> SqlError {
    SqlError::new(308, format!("a hint names the index '{index}' on table '{table}', which does not exist"))
}

/// 315
pub(crate) fn hinted_index_disabled(index: &str, table: &str) -> SqlError {
    SqlError::new(315, format!("a hint names the index '{index}' on table '{table}', which is disabled"))
}

/// 362
pub(crate) fn not_a_seek_column(column: &str, index: &str) -> SqlError {
    SqlError::new(362, format!("'{column}' in FORCESEEK is not the next key column of the index '{index}'"))
}

/// 4138
pub(crate) fn hint_conflicts_with_view(table: &str) -> SqlError {
    SqlError::new(4138, format!("a locking hint on a view conflicts with the view's own hint for '{table}'"))
}

/// 8622. Like SQL Server's, the text names no table.
pub(crate) fn no_plan_for_hints() -> SqlError {
    SqlError::new(8622, "no query plan satisfies the hints of this query: no index can serve its FORCESEEK")
}
