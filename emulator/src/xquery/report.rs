//! Errors in expressions. Each message names the method that the expression was passed to.
//!
//! Numbers: "Database Engine events and errors", 2000 to 2999 and 9000 to 9999; which expression raises which error was
//! measured by others on SQL Server 2025.

use std::fmt::Display;

use super::shape::Shape;
use crate::error::SqlError;

/// Makes errors for one method.
#[derive(Debug, Clone, Copy)]
pub(super) struct Report(pub(super) &'static str);

impl Report {
    /// An error with this number and text.
    pub(super) fn error(self, number: i32, text: impl Display) -> SqlError {
        SqlError::new(number, format!("XQuery [{}()]: {text}", self.0))
    }

    /// 2209
    pub(super) fn syntax(self, near: &str) -> SqlError {
        self.error(2209, format_args!("Syntax error near '{near}'"))
    }

    /// 9303
    pub(super) fn expected(self, near: &str, what: &str) -> SqlError {
        self.error(9303, format_args!("Syntax error near '{near}', expected '{what}'."))
    }

    /// 9335: syntax that SQL Server recognises but rejects.
    pub(super) fn not_there(self, syntax: &str) -> SqlError {
        self.error(9335, format_args!("The XQuery syntax '{syntax}' is not supported."))
    }

    /// 2229
    pub(super) fn no_namespace(self, prefix: &str) -> SqlError {
        self.error(2229, format_args!("The name \"{prefix}\" does not denote a namespace."))
    }

    /// 2389
    pub(super) fn several(self, construct: &str, shape: Shape) -> SqlError {
        let text = format!(
            "'{construct}' requires a singleton (or empty sequence), found '{shape}'; write (path)[1]"
        );
        self.error(2389, text)
    }

    /// 2373
    pub(super) fn constructed(self, operation: &str) -> SqlError {
        self.error(2373, format_args!("{operation} is not supported with constructed XML"))
    }

    /// 40510: a feature that SQL Server has and the emulator lacks.
    pub(super) fn unsupported(self, construct: impl Display) -> SqlError {
        SqlError::unsupported(format_args!("XQuery {construct} in {}()", self.0))
    }
}

/// 6307: an attribute in a position where it cannot belong to an element.
pub(super) fn misplaced_attribute() -> SqlError {
    SqlError::new(6307, "XML well-formedness check: an attribute is outside the start tag of an element")
}

/// 6308: an element would have two attributes of one name.
pub(super) fn duplicate_attribute(name: &str) -> SqlError {
    SqlError::new(6308, format!("XML well-formedness check: duplicate attribute '{name}'"))
}
