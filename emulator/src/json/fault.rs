//! Errors in a JSON text or path, with SQL Server's error numbers.

use crate::error::SqlError;

/// An error in a JSON text or path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct JsonFault {
    /// The error number.
    pub(crate) number: i32,
    /// The full error message.
    pub(crate) message: String,
}

impl JsonFault {
    /// 13609: the text is not valid JSON.
    pub(super) fn text(units: &[u16], at: usize) -> JsonFault {
        JsonFault {
            number: 13609,
            message: format!("JSON text is not properly formatted. {}", place(units, at)),
        }
    }

    /// 13607: the path is not valid.
    pub(super) fn path(units: &[u16], at: usize) -> JsonFault {
        JsonFault {
            number: 13607,
            message: format!("JSON path is not properly formatted. {}", place(units, at)),
        }
    }

    /// 13606: too many levels of nesting.
    pub(super) fn too_deep(levels: usize) -> JsonFault {
        let message = format!("JSON text/path that has more than {levels} nesting levels cannot be parsed.");
        JsonFault { number: 13606, message }
    }

    /// 13608: the target of a strict path does not exist.
    pub(crate) fn missing() -> JsonFault {
        JsonFault {
            number: 13608,
            message: "Property cannot be found on the specified JSON path.".to_owned(),
        }
    }

    /// 13613: the target of an append is not an array.
    pub(super) fn no_array() -> JsonFault {
        JsonFault { number: 13613, message: "Array cannot be found in the specified JSON path.".to_owned() }
    }
}

/// Describes a position for an error message. The end of the text is reported as the character `.`.
fn place(units: &[u16], at: usize) -> String {
    let character = char::decode_utf16(units.iter().skip(at).copied()).next();
    let character = character.map_or('.', |found| found.unwrap_or(char::REPLACEMENT_CHARACTER));
    format!("Unexpected character '{character}' is found at position {}.", at.min(units.len()))
}

impl From<JsonFault> for SqlError {
    fn from(fault: JsonFault) -> SqlError {
        SqlError::new(fault.number, fault.message)
    }
}
