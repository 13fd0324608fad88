//! Errors for unknown or ambiguous names of variables, columns, tables and functions.

use crate::error::SqlError;

/// The engine's error for a table, queue or view that does not exist.
pub(crate) const NO_OBJECT: i32 = 208;

/// 102: syntax that the parser accepted but that is not valid here.
pub(crate) fn incorrect_syntax(near: &str) -> SqlError {
    SqlError::with_severity(102, 15, format!("Incorrect syntax near '{near}'."))
}

/// 107: `alias.*` without such an alias.
pub(crate) fn unknown_prefix(prefix: &str) -> SqlError {
    SqlError::with_severity(107, 15, format!("The prefix '{prefix}' names no table or alias of this query."))
}

/// 137: an undeclared variable.
pub(crate) fn undeclared_variable(name: &str) -> SqlError {
    SqlError::with_severity(137, 15, format!("Must declare the scalar variable \"{name}\"."))
}

/// 1087: an undeclared table variable.
pub(crate) fn undeclared_table_variable(name: &str) -> SqlError {
    SqlError::with_severity(1087, 15, format!("Must declare the table variable \"{name}\"."))
}

/// 195: not a built-in function.
pub(crate) fn unknown_function(name: &str) -> SqlError {
    SqlError::with_severity(195, 15, format!("'{name}' is not a recognized built-in function name."))
}

/// 4121: a schema-qualified function that does not exist.
pub(crate) fn unknown_user_function(name: &str) -> SqlError {
    SqlError::new(
        4121,
        format!(
            "Cannot find either column or user-defined function or aggregate \"{name}\", or the name is \
             ambiguous."
        ),
    )
}

/// 207: no such column.
pub(crate) fn unknown_column(name: &str) -> SqlError {
    SqlError::new(207, format!("Invalid column name '{name}'."))
}

/// 209: a column name found in several sources.
pub(crate) fn ambiguous_column(name: &str) -> SqlError {
    SqlError::new(209, format!("Ambiguous column name '{name}'."))
}

/// 4104: a qualified column that no source has.
pub(crate) fn unbound_identifier(name: &str) -> SqlError {
    SqlError::new(4104, format!("The multi-part identifier \"{name}\" could not be bound."))
}

/// 1011: an alias used twice in one FROM.
pub(crate) fn duplicate_alias(alias: &str) -> SqlError {
    SqlError::with_severity(
        1011,
        15,
        format!("The correlation name '{alias}' is specified multiple times in a FROM clause."),
    )
}

/// 208: an object that cannot be used as a row source.
pub(crate) fn not_a_row_source(name: &str) -> SqlError {
    SqlError::new(NO_OBJECT, format!("Invalid object name '{name}'."))
}

/// 911: no such database.
pub(crate) fn unknown_database(name: &str) -> SqlError {
    SqlError::new(
        911,
        format!("Database '{name}' does not exist. Make sure that the name is entered correctly."),
    )
}
