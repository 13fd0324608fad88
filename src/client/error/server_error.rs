//! An error as the server reported it, and its kind.

use std::error::Error as StdError;
use std::fmt;

use super::kind::ErrorKind;
use super::server_codes;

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
        write!(f, "{} (", one_line(&self.message))?;
        if !f.alternate() {
            write!(f, "server error {}, ", self.number)?;
        }
        write!(f, "class {}, state {}", self.class, self.state)?;
        if !self.procedure.is_empty() {
            write!(f, ", procedure {}", self.procedure)?;
        }
        if self.line > 0 {
            write!(f, ", line {}", self.line)?;
        }
        f.write_str(")")
    }
}

impl StdError for ServerError {}

impl ServerError {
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
