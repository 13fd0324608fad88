//! Errors of the JSON functions and FOR JSON.

use crate::error::SqlError;

/// 13623: JSON_VALUE of an array or object in strict mode.
pub(crate) fn no_json_scalar() -> SqlError {
    SqlError::new(13623, "Scalar value cannot be found in the specified JSON path.").state(2)
}

/// 13624: in strict mode, an array or object is missing where required, or present where not allowed.
pub(crate) fn no_json_container() -> SqlError {
    SqlError::new(13624, "Object or array cannot be found in the specified JSON path.")
}

/// 13625: JSON_VALUE of a long string in strict mode.
pub(crate) fn json_value_too_long() -> SqlError {
    SqlError::new(13625, "String value in the specified JSON path would be truncated.")
}

/// 13611: OPENJSON of a strict path to a single value.
pub(crate) fn no_json_rows() -> SqlError {
    SqlError::new(13611, "the JSON path of OPENJSON leads to a single value, not to an array or object")
}

/// 13618: AS JSON for a column that cannot hold it.
pub(crate) fn as_json_type() -> SqlError {
    SqlError::new(13618, "AS JSON in WITH of OPENJSON needs a column of type nvarchar(max)")
}

/// 13638: JSON_OBJECT with NULL as a name.
pub(crate) fn null_json_name() -> SqlError {
    SqlError::new(13638, "a name in JSON_OBJECT is NULL")
}

/// 13600: FOR JSON AUTO without a table.
pub(crate) fn json_auto_without_table() -> SqlError {
    SqlError::new(13600, "FOR JSON AUTO needs at least one table in FROM")
}

/// 13601: a duplicate property.
pub(crate) fn json_name_taken(name: &str) -> SqlError {
    SqlError::new(
        13601,
        format!("FOR JSON: '{name}' collides with another column or opens an object again that was left"),
    )
}

/// 13605: a column without a name.
pub(crate) fn json_without_name() -> SqlError {
    SqlError::new(13605, "a column without a name cannot be a property in FOR JSON: give it an alias")
}

/// 13620: ROOT without the array.
pub(crate) fn json_root_without_array() -> SqlError {
    SqlError::new(13620, "FOR JSON: ROOT and WITHOUT_ARRAY_WRAPPER exclude each other")
}
