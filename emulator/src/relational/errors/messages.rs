//! Errors in formatting messages with placeholders.

use crate::error::SqlError;

/// 2747: too many RAISERROR arguments.
pub(crate) fn too_many_substitutions() -> SqlError {
    SqlError::new(2747, "RAISERROR takes at most 20 substitution arguments")
}

/// 2748: an argument's type cannot be substituted.
pub(crate) fn substitution_type(position: usize) -> SqlError {
    let text = format!("RAISERROR argument {position} has a type that cannot be substituted into a message");
    SqlError::new(2748, text)
}

/// 2786: an argument does not match the type of its placeholder.
pub(crate) fn substitution_mismatch(position: usize) -> SqlError {
    let text = format!("RAISERROR argument {position} does not match the type of its placeholder");
    SqlError::new(2786, text)
}

/// 2787: an invalid format specification.
pub(crate) fn format_specification(specification: &str) -> SqlError {
    SqlError::new(2787, format!("the format specification '{specification}' is invalid"))
}
