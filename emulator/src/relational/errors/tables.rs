//! Definitions of tables and indexes.

use crate::error::SqlError;

/// 1505: existing rows have duplicate keys for a new unique index.
pub(crate) fn index_has_duplicates(index: &str, table: &str) -> SqlError {
    let text =
        format!("the unique index '{index}' cannot be made: table '{table}' has rows with the same key");
    SqlError::new(1505, text)
}

/// 1913: an index of that name exists.
pub(crate) fn index_exists(index: &str, table: &str) -> SqlError {
    SqlError::new(1913, format!("table '{table}' has an index or statistics with the name '{index}' already"))
}

/// 3701: no such index.
pub(crate) fn no_index(index: &str, table: &str) -> SqlError {
    let text = format!(
        "cannot drop the index '{table}.{index}', because it does not exist or permission is missing"
    );
    SqlError::with_severity(3701, 11, text).state(7)
}

/// 3723: an index that belongs to a constraint.
pub(crate) fn index_of_constraint(index: &str) -> SqlError {
    SqlError::new(3723, format!("the index '{index}' enforces a constraint; drop the constraint instead"))
        .state(4)
}

/// 3728: no such constraint.
pub(crate) fn no_constraint(constraint: &str) -> SqlError {
    SqlError::new(3728, format!("'{constraint}' is not a constraint"))
}

/// 4901: a new column for which existing rows would have no value.
pub(crate) fn new_column_needs_value(column: &str, table: &str) -> SqlError {
    let text = format!(
        "column '{column}' cannot be added to table '{table}', which has rows: it must allow NULL or have a \
         DEFAULT"
    );
    SqlError::new(4901, text)
}

/// 4924: no such column to alter or drop.
pub(crate) fn no_column_to_alter(column: &str, table: &str) -> SqlError {
    SqlError::new(4924, format!("column '{column}' does not exist in table '{table}'"))
}

/// 2727: ALTER INDEX names an index that the table does not have.
pub(crate) fn no_index_to_alter(index: &str, table: &str) -> SqlError {
    SqlError::with_severity(2727, 11, format!("cannot find index '{index}' on table '{table}'"))
}

/// 5074: something depends on a column.
pub(crate) fn depends_on_column(object: &str, column: &str) -> SqlError {
    SqlError::new(5074, format!("'{object}' depends on column '{column}'"))
}

/// 8147: an identity column that may be NULL.
pub(crate) fn nullable_identity(column: &str, table: &str) -> SqlError {
    SqlError::new(8147, format!("the identity column '{column}' of table '{table}' cannot allow NULL"))
}

/// 2752 and 2753: a seed or an increment that its column cannot hold, or that is 0.
pub(crate) fn identity_numbers(seed: bool, column: &str) -> SqlError {
    let (number, what) = if seed { (2752, "seed") } else { (2753, "increment") };
    SqlError::new(number, format!("the identity column '{column}' has an invalid {what}")).state(2)
}

/// 1754: a default on an identity column.
pub(crate) fn default_on_identity(column: &str, table: &str) -> SqlError {
    SqlError::new(
        1754,
        format!("column '{column}' of table '{table}' has an identity and can have no default"),
    )
}

/// 1781: a second default.
pub(crate) fn second_default() -> SqlError {
    SqlError::new(1781, "the column has a DEFAULT already")
}

/// 1779: a second primary key for a table that has one.
pub(crate) fn has_primary_key(table: &str) -> SqlError {
    SqlError::new(1779, format!("table '{table}' has a primary key already")).state(0)
}

/// 8111: a primary key over a column that allows NULL.
pub(crate) fn nullable_key_column(table: &str) -> SqlError {
    SqlError::new(8111, format!("a PRIMARY KEY of table '{table}' cannot be over a column that allows NULL"))
}

/// 1038: a column of a new table without a name.
pub(crate) fn empty_column_name(table: &str, position: usize) -> SqlError {
    SqlError::with_severity(1038, 15, format!("column {position} of the new table '{table}' has no name"))
}

/// 1914: CREATE INDEX on an object that is not a table.
pub(crate) fn not_indexable(name: &str, real: &str) -> SqlError {
    SqlError::new(1914, format!("an index cannot be created on '{name}', because it is a {real}"))
}

/// 4920: a trigger that ALTER TABLE names and the table does not have.
pub(crate) fn no_trigger_of_table(trigger: &str, table: &str) -> SqlError {
    SqlError::new(4920, format!("the table '{table}' has no trigger '{trigger}'")).state(0)
}

/// 1911: a key over a column the table does not have.
pub(crate) fn unknown_key_column(column: &str, table: &str) -> SqlError {
    SqlError::new(
        1911,
        format!("Column name '{column}' does not exist in the target table or view '{table}'."),
    )
}

/// 2705: a column name used twice in a table.
pub(crate) fn column_twice(column: &str, table: &str) -> SqlError {
    SqlError::new(
        2705,
        format!(
            "Column names in each table must be unique. Column name '{column}' in table '{table}' is \
             specified more than once."
        ),
    )
}

/// 2744: a second identity column.
pub(crate) fn second_identity(table: &str) -> SqlError {
    SqlError::new(
        2744,
        format!(
            "Multiple identity columns specified for table '{table}'. Only one identity column per table is \
             allowed."
        ),
    )
}

/// 2749: an identity column that is not of an integer type, or has no increment.
pub(crate) fn invalid_identity(column: &str) -> SqlError {
    SqlError::new(
        2749,
        format!(
            "Identity column '{column}' must be of a whole-number type and have a seed \
     and an increment that fit it."
        ),
    )
    .state(2)
}

/// 8110: a second primary key.
pub(crate) fn second_primary_key(table: &str) -> SqlError {
    SqlError::new(8110, format!("Cannot add multiple PRIMARY KEY constraints to table '{table}'."))
}

/// 1902: a table has one clustered index at most.
pub(crate) fn second_clustered_index(table: &str, existing: &str) -> SqlError {
    let text =
        format!("table '{table}' cannot have a second clustered index; drop the index '{existing}' first");
    SqlError::new(1902, text).state(3)
}

/// 10611: the filter of an index would have to convert its column.
pub(crate) fn filter_converts_column(index: &str, column: &str) -> SqlError {
    SqlError::new(
        10611,
        format!("the filter of index '{index}' compares '{column}' with a constant of another type"),
    )
}

/// 10735: the filter of an index is not a conjunction of comparisons with constants.
pub(crate) fn invalid_index_filter(index: &str, table: &str) -> SqlError {
    SqlError::with_severity(
        10735,
        15,
        format!("Incorrect WHERE clause for filtered index '{index}' on table '{table}'."),
    )
}

/// 1761: SET NULL for a column that does not allow NULL.
pub(crate) fn reference_not_nullable(constraint: &str) -> SqlError {
    SqlError::new(1761, format!("SET NULL of the foreign key '{constraint}' needs columns that may be NULL"))
}

/// 1763: a foreign key into another database.
pub(crate) fn reference_to_database(table: &str) -> SqlError {
    SqlError::new(1763, format!("a foreign key may not refer to '{table}' in another database"))
}

/// 1767: a foreign key that refers to an object that is not a table.
pub(crate) fn no_referenced_table(table: &str) -> SqlError {
    SqlError::new(1767, format!("the foreign key refers to '{table}', which is no table"))
}

/// 1769: a foreign key over a column that its table lacks.
pub(crate) fn unknown_referencing_column(column: &str) -> SqlError {
    SqlError::new(1769, format!("the foreign key names a column '{column}' that its table does not have"))
}

/// 1770: a foreign key to a column that does not exist.
pub(crate) fn unknown_referenced_column(column: &str) -> SqlError {
    SqlError::new(1770, format!("the foreign key refers to a column '{column}' that is not there"))
}

/// 1773: no primary key to refer to.
pub(crate) fn no_primary_key_to_reference(constraint: &str) -> SqlError {
    let text =
        format!("the foreign key '{constraint}' names no columns, and the other table has no primary key");
    SqlError::new(1773, text)
}

/// 1776: the referenced columns are not a key.
pub(crate) fn no_referenced_key(constraint: &str) -> SqlError {
    SqlError::new(1776, format!("the foreign key '{constraint}' refers to columns that are no key"))
}

/// 1778: columns of different types.
pub(crate) fn reference_type(column: &str, constraint: &str) -> SqlError {
    let text = format!("the column '{column}' has another type than the one that '{constraint}' refers to");
    SqlError::new(1778, text)
}

/// 1785: multiple cascade paths to a table.
pub(crate) fn several_cascade_paths(constraint: &str) -> SqlError {
    let text = format!(
        "the foreign key '{constraint}' may cause cycles or several ways of cascading; use ON DELETE and ON UPDATE NO ACTION"
    );
    SqlError::new(1785, text)
}

/// 3725: a key that a foreign key needs.
pub(crate) fn key_is_referenced(key: &str, constraint: &str) -> SqlError {
    SqlError::new(3725, format!("the key '{key}' is needed by the foreign key '{constraint}'"))
}

/// 4936: a persisted computed column that is not deterministic.
pub(crate) fn not_deterministic(column: &str, table: &str) -> SqlError {
    let text = format!(
        "the column '{column}' of '{table}' cannot be PERSISTED: its expression is not deterministic"
    );
    SqlError::new(4936, text)
}

/// 8139: different numbers of columns.
pub(crate) fn reference_width(constraint: &str) -> SqlError {
    SqlError::new(
        8139,
        format!("the foreign key '{constraint}' refers to another number of columns than it has"),
    )
}

/// 4917: the constraint to enable or disable does not exist.
pub(crate) fn no_constraint_to_switch(constraint: &str, table: &str) -> SqlError {
    SqlError::new(4917, format!("the table '{table}' has no constraint '{constraint}'"))
}
