//! Errors of user-defined types, table-valued parameters and typed xml.

use crate::error::SqlError;

/// 206: a table where a scalar is expected, a scalar where a table is expected, or a table of the wrong type.
pub(crate) fn table_type_clash(given: &str, wanted: &str) -> SqlError {
    SqlError::new(206, format!("Operand type clash: {given} is incompatible with {wanted}")).state(2)
}

/// 219: the name belongs to a system type.
pub(crate) fn name_of_system_type(name: &str) -> SqlError {
    SqlError::new(219, format!("'{name}' is a type of the system; choose another name"))
}

/// 222: an invalid base type for an alias type.
pub(crate) fn invalid_base_type(name: &str) -> SqlError {
    SqlError::new(222, format!("'{name}' cannot be the base of an alias type"))
}

/// 243: CAST to a user-defined type.
pub(crate) fn no_system_type(name: &str) -> SqlError {
    SqlError::new(243, format!("{name} is no type of the system; CAST and CONVERT take only those"))
}

/// 346: READONLY on a scalar parameter.
pub(crate) fn read_only_value(parameter: &str) -> SqlError {
    SqlError::with_severity(346, 15, format!("{parameter} is no table, so it cannot be READONLY"))
}

/// 350: a table type for a column or result.
pub(crate) fn table_type_as_value(name: &str) -> SqlError {
    SqlError::new(350, format!("{name} is a table type, which only variables and parameters may have"))
}

/// 352: a table-valued parameter that is not READONLY.
pub(crate) fn table_parameter_not_read_only(parameter: &str) -> SqlError {
    let text = format!("the table-valued parameter {parameter} must be READONLY, and not OUTPUT");
    SqlError::with_severity(352, 15, text)
}

/// 500: a client's table does not have the columns of its type.
pub(crate) fn table_parameter_width(given: usize, ty: &str, wanted: usize) -> SqlError {
    SqlError::new(500, format!("the table-valued parameter has {given} columns, its type {ty} has {wanted}"))
}

/// 6314: an XML schema collection that does not exist.
pub(crate) fn unknown_collection(name: &str) -> SqlError {
    SqlError::new(6314, format!("there is no XML schema collection '{name}' in this database"))
}

/// 10700: a change of a table-valued parameter.
pub(crate) fn table_parameter_changed(parameter: &str) -> SqlError {
    SqlError::new(
        10700,
        format!("{parameter} is READONLY; copy its rows into a table variable to change them"),
    )
}
