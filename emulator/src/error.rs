//! One server error or notice as a client sees it: number, severity, state, text, location.
//!
//! Every part of the emulator returns its errors as this type. The message texts are beside the code that raises them
//! (`engine/errors.rs`, `relational/errors`, ...).

use std::fmt;

/// Number of the error for what the emulator does not support.
const UNSUPPORTED: i32 = 40510;

/// An error of the server, as it goes into an ERROR token (MS-TDS 2.2.7.10).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SqlError {
    /// Message number, as in `sys.messages`; 50000 and above for user errors.
    pub number: i32,
    /// Severity ("class" on the wire), 11 to 25 for errors, 0 to 10 for notices.
    pub severity: u8,
    /// State, 1 where the server's is not known.
    pub state: u8,
    /// The whole text, one sentence or two.
    pub message: String,
    /// Line of the batch or procedure, 1-based; 0 until the interpreter has filled it in.
    pub line: u32,
    /// Procedure in which it happened; empty in a plain batch.
    pub procedure: String,
}

impl SqlError {
    /// An error of severity 16 and state 1, by far the most frequent kind.
    pub fn new(number: i32, message: impl Into<String>) -> SqlError {
        SqlError::with_severity(number, 16, message)
    }

    /// An error with the given severity.
    pub fn with_severity(number: i32, severity: u8, message: impl Into<String>) -> SqlError {
        SqlError { number, severity, state: 1, message: message.into(), line: 0, procedure: String::new() }
    }

    /// The error for every unsupported construct: 40510, naming the construct.
    pub fn unsupported(construct: impl fmt::Display) -> SqlError {
        SqlError::new(UNSUPPORTED, format!("not supported by the emulator: {construct}"))
    }

    /// Whether this is [`SqlError::unsupported`].
    pub(crate) fn is_unsupported(&self) -> bool {
        self.number == UNSUPPORTED
    }

    /// The same error with another state.
    pub fn state(mut self, state: u8) -> SqlError {
        self.state = state;
        self
    }

    /// Marks the error as raised by the call of a procedure, so it is reported at line 0 of that procedure.
    pub fn at_beginning_of(mut self, procedure: &str) -> SqlError {
        self.procedure = procedure.to_owned();
        self
    }

    /// Sets the line, unless the error already has a line or a procedure.
    pub fn at_line(mut self, line: u32) -> SqlError {
        if self.line == 0 && self.procedure.is_empty() {
            self.line = line;
        }
        self
    }
}

impl fmt::Display for SqlError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Msg {}, Level {}, State {}, Line {}: {}",
            self.number, self.severity, self.state, self.line, self.message
        )
    }
}

impl std::error::Error for SqlError {}
