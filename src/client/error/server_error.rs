//! An error as the server reported it, and its kind.

use std::error::Error as StdError;
use std::fmt;

use super::kind::ErrorKind;
use super::server_codes;

/// The severity of syntax errors.
const SYNTAX_CLASS: u8 = 15;

/// Errors about syntax or a name that can arrive with another severity.
const ABOUT_SYNTAX_OR_NAMES: &[u32] = &[
    server_codes::SYNTAX_ERROR,
    server_codes::SYNTAX_ERROR_NEAR_KEYWORD,
    server_codes::PREFIX_UNKNOWN,
    server_codes::VARIABLE_NOT_DECLARED,
    server_codes::FUNCTION_UNKNOWN,
    server_codes::PARAMETER_MISSING,
    server_codes::COLUMN_UNKNOWN,
    server_codes::COLUMN_AMBIGUOUS,
    server_codes::NO_SYSTEM_TYPE,
    server_codes::COLLATION_UNKNOWN,
    server_codes::DATABASE_NOT_FOUND,
    server_codes::TABLE_VARIABLE_UNKNOWN,
    server_codes::COLUMN_UNKNOWN_IN_KEY,
    server_codes::OBJECT_EXISTS,
    server_codes::TYPE_UNKNOWN,
    server_codes::SCHEMA_UNKNOWN,
    server_codes::PROCEDURE_UNKNOWN,
    server_codes::DROP_TARGET_UNKNOWN,
    server_codes::IDENTIFIER_UNBOUND,
    server_codes::FUNCTION_OR_COLUMN_UNKNOWN,
    server_codes::TRUNCATE_TARGET_UNKNOWN,
    server_codes::ALTER_TARGET_UNKNOWN,
    server_codes::COLUMN_TO_ALTER_UNKNOWN,
    server_codes::PARAMETER_UNKNOWN,
    server_codes::QUERY_PARAMETER_MISSING,
    server_codes::OBJECT_NOT_FOUND_OR_DENIED,
];

/// An error as the server reported it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServerError {
    /// The error number.
    pub number: u32,
    /// The state, which distinguishes the causes that raise the same number.
    pub state: u8,
    /// The severity. From 20 on the server closes the connection.
    pub class: u8,
    /// The text.
    pub message: String,
    /// The name of the server, empty when unknown.
    pub server: String,
    /// The procedure in which it was raised, empty when none.
    pub procedure: String,
    /// The line in the batch or procedure, from 1; 0 when unknown.
    pub line: u32,
    /// Whether this is the source of an error that has shown the text and the number already.
    pub(crate) is_shown: bool,
}

impl ServerError {
    /// Creates an error from only a number and a text, such as `ERROR_NUMBER()` and `ERROR_MESSAGE()` return.
    #[must_use]
    pub fn new(number: u32, message: impl Into<String>) -> Self {
        Self {
            number,
            state: 1,
            class: 16,
            message: message.into(),
            server: String::new(),
            procedure: String::new(),
            line: 0,
            is_shown: false,
        }
    }

    /// Whether the server closes the connection after such an error.
    #[must_use]
    pub fn ends_connection(&self) -> bool {
        self.class >= 20
    }
}

/// The alternate form, `{:#}`, omits the number, for use after an [`Error`](super::Error) that has shown it.
impl fmt::Display for ServerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_shown {
            return self.write_origin(f);
        }
        write!(f, "{} (", one_line(&self.message))?;
        if !f.alternate() {
            write!(f, "server error {}, ", self.number)?;
        }
        self.write_origin(f)?;
        f.write_str(")")
    }
}

impl StdError for ServerError {}

impl ServerError {
    fn write_origin(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "class {}, state {}", self.class, self.state)?;
        if !self.procedure.is_empty() {
            write!(f, ", procedure {}", self.procedure)?;
        }
        if self.line > 0 {
            write!(f, ", line {}", self.line)?;
        }
        Ok(())
    }

    /// Whether THROW or RAISERROR has raised it.
    pub(super) fn is_user_defined(&self) -> bool {
        self.number >= server_codes::USER_ERROR
    }

    /// Whether its text is a user's own, or is about syntax or a name. Other texts can quote a row, which does not
    /// belong in a log.
    pub(super) fn has_printable_text(&self) -> bool {
        self.is_user_defined()
            || self.class == SYNTAX_CLASS
            || self.kind() == ErrorKind::ObjectMissing
            || ABOUT_SYNTAX_OR_NAMES.contains(&self.number)
    }

    /// A copy that displays only where the error was raised.
    pub(super) fn as_shown(&self) -> Self {
        Self { is_shown: true, ..self.clone() }
    }

    /// The `ErrorKind` that this server error maps to.
    pub(super) fn kind(&self) -> ErrorKind {
        match server_codes::lookup(self.number) {
            Some(code) => code.kind,
            None if self.ends_connection() => ErrorKind::ConnectionLost,
            None => ErrorKind::Statement,
        }
    }

    /// Whether Azure SQL is moving the database to another node. These errors can interrupt a request at any
    /// point, so they are assumed to follow a commit that was already durable.
    pub(super) fn is_reconfiguration(&self) -> bool {
        use server_codes::{
            SERVICE_ERROR_CONNECTING, SERVICE_ERROR_PROCESSING, SERVICE_ERROR_REQUEST, SERVICE_IN_TRANSITION,
            SERVICE_RECONFIGURING,
        };
        matches!(
            self.number,
            SERVICE_IN_TRANSITION
                | SERVICE_ERROR_CONNECTING
                | SERVICE_RECONFIGURING
                | SERVICE_ERROR_PROCESSING
                | SERVICE_ERROR_REQUEST
        )
    }
}

/// Server texts may hold line breaks; a log line must not.
pub(super) fn one_line(text: &str) -> String {
    text.split(['\r', '\n']).map(str::trim).filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}
