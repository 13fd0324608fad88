//! Errors in an XML text, with SQL Server's error numbers.

use crate::error::SqlError;

/// An error in an XML text. The numbers 9400 to 9465 are those of the server's parser ("Database Engine events and
/// errors", 9000 to 9999).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct XmlFault {
    /// The error number.
    pub(crate) number: i32,
    /// The full error message.
    pub(crate) message: String,
}

impl XmlFault {
    /// A parser error at a line and character, both counted from 1.
    pub(crate) fn at(number: i32, line: u32, character: u32, what: &str) -> XmlFault {
        XmlFault { number, message: format!("XML parsing: line {line}, character {character}, {what}") }
    }

    /// 6335: more levels of elements than a value may have.
    pub(super) fn too_deep(levels: usize) -> XmlFault {
        let message = format!("the xml value has more than {levels} levels of nested elements");
        XmlFault { number: 6335, message }
    }
}

impl From<XmlFault> for SqlError {
    fn from(fault: XmlFault) -> SqlError {
        SqlError::new(fault.number, fault.message)
    }
}
