//! INSERT, UPDATE, DELETE and MERGE.

use crate::engine::KeyDef;
use crate::error::SqlError;

/// 109 and 110: INSERT with a wrong number of values.
pub(crate) fn insert_count(more_columns: bool) -> SqlError {
    let (number, text) = match more_columns {
        true => {
            (109, "The INSERT names more columns than its VALUES list has values; the numbers must match.")
        }
        false => {
            (110, "The INSERT names fewer columns than its VALUES list has values; the numbers must match.")
        }
    };
    SqlError::with_severity(number, 15, text)
}

/// 120 and 121: INSERT ... SELECT with a wrong number of columns.
pub(crate) fn insert_select_count(too_few: bool) -> SqlError {
    let (number, word) = if too_few { (120, "fewer") } else { (121, "more") };
    SqlError::with_severity(
        number,
        15,
        format!("The select list of the INSERT has {word} items than the insert list."),
    )
}

/// 547: a statement violates a constraint of this kind. ORMs match these words.
pub(crate) fn constraint_violated(statement: &str, (kind, name): (&str, &str), place: &str) -> SqlError {
    let text = format!(
        "The {statement} statement conflicted with the {kind} constraint \"{name}\". The conflict occurred in {place}."
    );
    SqlError::new(547, text).state(0)
}

/// 8672: MERGE would change one row twice.
pub(crate) fn merge_matches_twice() -> SqlError {
    SqlError::new(
        8672,
        "MERGE would change the same row of the target twice: several rows of the source match it",
    )
}

/// 515: NULL for a column that forbids it.
pub(crate) fn null_not_allowed(column: &str, table: &str, statement: &str) -> SqlError {
    let text = format!(
        "Cannot insert the value NULL into column '{column}', table '{table}'; column does not allow nulls. \
         {statement} fails."
    );
    SqlError::new(515, text).state(2)
}

/// 544: a value for an identity column.
pub(crate) fn identity_value(table: &str) -> SqlError {
    SqlError::new(
        544,
        format!(
            "Cannot insert explicit value for identity column in table '{table}' when IDENTITY_INSERT is set \
             to OFF."
        ),
    )
}

/// 8101: a value for the identity column without naming it.
pub(crate) fn identity_value_unlisted(table: &str) -> SqlError {
    let text = format!(
        "a value for the identity column of table '{table}' needs a list of columns and IDENTITY_INSERT"
    );
    SqlError::new(8101, text)
}

/// 8115: an identity column that has reached the end of its type. Unlike other overflows it ends the batch.
pub(crate) fn identity_overflow(ty: &str) -> SqlError {
    SqlError::new(8115, format!("Arithmetic overflow error converting IDENTITY to data type {ty}."))
}

/// 5324: a clause of MERGE that can never be reached.
pub(crate) fn merge_clause_unreachable() -> SqlError {
    SqlError::new(5324, "a WHEN clause of MERGE with AND cannot follow one of its kind without AND")
}

/// 8102: UPDATE of an identity column.
pub(crate) fn identity_update(column: &str) -> SqlError {
    SqlError::new(8102, format!("Cannot update identity column '{column}'."))
}

/// 273: UPDATE or INSERT of a `rowversion` column.
pub(crate) fn rowversion_value() -> SqlError {
    SqlError::new(
        273,
        "Cannot write an explicit value into a timestamp column; name the other columns or use DEFAULT.",
    )
}

/// 264: a column named twice in a list of columns to set.
pub(crate) fn column_set_twice(column: &str) -> SqlError {
    SqlError::new(
        264,
        format!("The column name '{column}' is specified more than once in the SET clause or column list."),
    )
}

/// 2628: text or bytes too long for their column.
pub(crate) fn truncated(table: &str, column: &str, value: &str) -> SqlError {
    SqlError::new(
        2628,
        format!(
            "String or binary data would be truncated in table '{table}', column '{column}'. Truncated \
             value: '{value}'."
        ),
    )
}

/// 10709: rows of VALUES that differ in length.
pub(crate) fn uneven_values() -> SqlError {
    SqlError::new(10709, "all rows of VALUES must have the same number of values")
}

/// 416: a queue is changed by SEND and RECEIVE only (M022).
pub(crate) fn queue_is_not_written(name: &str) -> SqlError {
    SqlError::new(416, format!("The service queue \"{name}\" cannot be directly updated."))
}

/// The error number for an object that cannot be the target of a data change.
pub(crate) const NOT_UPDATABLE: i32 = 4406;

/// 8106, 4405 and the like: something that cannot be the target of a data change.
pub(crate) fn not_updatable(name: &str) -> SqlError {
    SqlError::new(
        NOT_UPDATABLE,
        format!(
            "Update or insert of view or function '{name}' failed because it contains a derived or constant \
             field or cannot be changed."
        ),
    )
}

/// 213: an INSERT without a column list whose values do not match the table.
pub(crate) fn insert_definition() -> SqlError {
    SqlError::new(213, "Column name or number of supplied values does not match table definition.")
}

/// 286: `inserted` or `deleted` as the target of a change.
pub(crate) fn trigger_table_changed() -> SqlError {
    SqlError::new(286, "The logical tables INSERTED and DELETED cannot be updated.")
}

/// 331: OUTPUT INTO a table with triggers.
pub(crate) fn output_into_triggers(table: &str) -> SqlError {
    SqlError::new(331, format!("the table '{table}' has enabled triggers, so OUTPUT cannot go INTO it"))
}

/// 334: OUTPUT to the client from a table with triggers.
pub(crate) fn output_beside_triggers(table: &str) -> SqlError {
    let text =
        format!("the table '{table}' has enabled triggers for this statement, so its OUTPUT needs an INTO");
    SqlError::new(334, text)
}

/// 2627, or 2601 for a unique index, in a table variable.
pub(crate) fn duplicate_variable_key(key: &KeyDef, value: &str) -> SqlError {
    let (number, what) = if key.constraint { (2627, "constraint") } else { (2601, "unique index") };
    let text = format!(
        "Cannot insert duplicate key in a table variable with {what} '{}'. The duplicate key value is \
         ({value}).",
        key.name
    );
    SqlError::with_severity(number, 14, text)
}

/// 271: a value for a computed column.
pub(crate) fn computed_column(column: &str) -> SqlError {
    SqlError::new(271, format!("The column \"{column}\" cannot be modified because it is a computed column."))
}

/// 16932: a column that FOR UPDATE OF of the cursor leaves out.
pub(crate) fn not_for_update() -> SqlError {
    SqlError::new(16932, "the cursor has FOR UPDATE OF, and the column is not in that list")
}

/// 16933: the cursor is over another table.
pub(crate) fn not_of_cursor() -> SqlError {
    SqlError::new(16933, "the cursor is not over the table that is changed")
}

/// 311
pub(crate) fn large_column_in_trigger() -> SqlError {
    SqlError::new(311, "Cannot use text, ntext, or image columns in the 'inserted' and 'deleted' tables.")
}

/// 272
pub(crate) fn rowversion_update() -> SqlError {
    SqlError::new(272, "Cannot update a timestamp column.")
}

/// 545
pub(crate) fn identity_value_missing(table: &str) -> SqlError {
    let text = format!(
        "Explicit value must be specified for identity column in table '{table}' when IDENTITY_INSERT is set to ON."
    );
    SqlError::new(545, text)
}

/// 10714
pub(crate) fn merge_action_twice(action: &str) -> SqlError {
    let text = format!(
        "An action of type '{action}' cannot appear more than once in a clause of a MERGE statement."
    );
    SqlError::with_severity(10714, 15, text)
}

/// 332
pub(crate) fn output_into_foreign_key(table: &str, key: &str) -> SqlError {
    SqlError::new(
        332,
        format!("the table '{table}' is part of the foreign key '{key}', so OUTPUT cannot go INTO it"),
    )
}

/// 333
pub(crate) fn output_into_check(table: &str, check: &str) -> SqlError {
    SqlError::new(
        333,
        format!("the table '{table}' has the CHECK constraint '{check}', so OUTPUT cannot go INTO it"),
    )
}
