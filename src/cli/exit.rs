//! The exit codes of all commands, and the error type that carries one.

use std::error::Error as StdError;
use std::fmt;
use std::io;
use std::process::ExitCode;

use crate::client::{Error, ErrorKind};

/// How a command ended; the numbers are fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ExitStatus {
    /// 0: done.
    Done,
    /// 1: the command found a failure, such as a failed check or a demo that did not verify.
    NotWell,
    /// 2: wrong usage, or input that cannot be read.
    Usage,
    /// 3: the server cannot be reached or was lost, its certificate cannot be verified, or it rejects the login.
    Unreachable,
    /// 4: a permission is missing.
    Refused,
    /// 5: interrupted.
    Interrupted,
    /// 127: a handler could not be started; seen by the activator only.
    HandlerNotStarted,
}

impl ExitStatus {
    pub(super) fn number(self) -> u8 {
        match self {
            Self::Done => 0,
            Self::NotWell => 1,
            Self::Usage => 2,
            Self::Unreachable => 3,
            Self::Refused => 4,
            Self::Interrupted => 5,
            Self::HandlerNotStarted => 127,
        }
    }
}

impl From<ExitStatus> for ExitCode {
    fn from(status: ExitStatus) -> ExitCode {
        ExitCode::from(status.number())
    }
}

/// An error that ends a command, with the exit status it means.
#[derive(Debug)]
pub struct CliError {
    status: ExitStatus,
    text: String,
    cause: Option<Box<dyn StdError + Send + Sync>>,
}

impl CliError {
    /// Wrong usage, or input that cannot be read.
    pub(super) fn usage(text: impl Into<String>) -> Self {
        Self { status: ExitStatus::Usage, text: text.into(), cause: None }
    }

    /// An operation or a check failed.
    pub(super) fn failed(text: impl Into<String>) -> Self {
        Self { status: ExitStatus::NotWell, text: text.into(), cause: None }
    }

    /// A server or the activator cannot be reached.
    pub(super) fn unreachable(text: impl Into<String>) -> Self {
        Self { status: ExitStatus::Unreachable, text: text.into(), cause: None }
    }

    /// The login lacks a permission.
    pub(super) fn refused(text: impl Into<String>) -> Self {
        Self { status: ExitStatus::Refused, text: text.into(), cause: None }
    }

    /// A signal interrupted the command.
    pub(super) fn interrupted() -> Self {
        Self { status: ExitStatus::Interrupted, text: "interrupted".to_owned(), cause: None }
    }

    /// The same error with its cause.
    pub(super) fn because(mut self, cause: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        self.cause = Some(cause.into());
        self
    }

    /// The same error with `context` before its text.
    pub(super) fn after(mut self, context: impl fmt::Display) -> Self {
        self.text = format!("{context}: {}", self.text);
        self
    }

    /// Marks the error as a denied permission if one of its causes is the operating system's "permission denied".
    pub(super) fn or_refused(mut self) -> Self {
        let mut cause = StdError::source(&self);
        while let Some(error) = cause {
            let system = error.downcast_ref::<io::Error>();
            if system.is_some_and(|error| error.kind() == io::ErrorKind::PermissionDenied) {
                self.status = ExitStatus::Refused;
                return self;
            }
            cause = error.source();
        }
        self
    }

    /// The same error with another exit status.
    pub(super) fn with_status(self, status: ExitStatus) -> Self {
        Self { status, ..self }
    }

    /// The exit status for this error.
    #[must_use]
    pub fn status(&self) -> ExitStatus {
        self.status
    }
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        let status = match error.kind() {
            ErrorKind::Config => ExitStatus::Usage,
            ErrorKind::PermissionDenied => ExitStatus::Refused,
            _ if error.is_unreachable() => ExitStatus::Unreachable,
            _ => ExitStatus::NotWell,
        };
        let text = error.to_string();
        // The text says what is missing and where. The source would add only a line of ssbroker's own statement.
        let cause = StdError::source(&error)
            .filter(|_| error.database().is_none())
            .map(|cause| format!("{cause:#}").into());
        Self { status, text, cause }
    }
}

impl fmt::Display for CliError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl StdError for CliError {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        self.cause.as_deref().map(|cause| cause as &(dyn StdError + 'static))
    }
}
