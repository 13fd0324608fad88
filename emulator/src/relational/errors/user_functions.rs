//! Errors of user-defined functions.

use crate::error::SqlError;

/// 178: RETURN with a value in a table-valued function.
pub(crate) fn return_with_value() -> SqlError {
    SqlError::with_severity(178, 15, "RETURN of a function with rows takes no value")
}

/// 313: too few arguments.
pub(crate) fn too_few_arguments(function: &str) -> SqlError {
    SqlError::new(313, format!("the function {function} has more parameters than the call has arguments"))
}

/// 443: a side effect in a function.
pub(crate) fn side_effect_in_function(what: &str) -> SqlError {
    SqlError::new(443, format!("a function may not have effects outside of it, as {what} has"))
}

/// 444: a SELECT in a function returns rows to the client.
pub(crate) fn select_in_function() -> SqlError {
    SqlError::new(444, "SELECT in a function must assign to variables; it may not return rows to the client")
}

/// 455: a body that may end without RETURN.
pub(crate) fn function_without_return() -> SqlError {
    SqlError::new(455, "the last statement of a function must be RETURN")
}

/// 1075: RETURN without a value.
pub(crate) fn return_without_value() -> SqlError {
    SqlError::with_severity(1075, 15, "RETURN of a function needs a value")
}

/// 8144: too many arguments.
pub(crate) fn too_many_arguments(function: &str) -> SqlError {
    SqlError::new(8144, format!("the function {function} has fewer parameters than the call has arguments"))
}
