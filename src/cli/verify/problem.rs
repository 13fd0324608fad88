//! Why a check did not pass. Pure.

use std::fmt::{Debug, Display};

use super::refusal::Refusal;
use crate::cli::exit::CliError;
use crate::cli::terminal::chain;
use crate::client::{Error, ErrorKind};

/// The emulator or Azure lacks a feature. Any other error fails a check, unless the check expects it.
const MISSING_FEATURE: u32 = 40510;
/// The login lacks a server permission.
pub(super) const MISSING_PERMISSION: [u32; 4] = [297, 300, 2754, 2778];

pub(super) type Outcome<T = ()> = Result<T, Problem>;

#[derive(Clone, Debug)]
pub(super) enum Problem {
    Failed(Failure),
    /// The check could not run, for this reason.
    Skipped(String),
    /// The server does not have the check's subject, so nothing on it can depend on that.
    Absent(String),
    /// The check is skipped, because a shortened wait has timed out.
    CutShort(String),
}

#[derive(Clone, Debug)]
pub(super) struct Failure {
    pub(super) expected: String,
    pub(super) seen: String,
    /// The statement or the command, unless the library has written it.
    pub(super) sql: Option<String>,
    /// The server's error.
    pub(super) error: Option<Box<Refusal>>,
    /// Whether the check has waited without success.
    pub(super) is_timeout: bool,
}

impl Failure {
    fn new(expected: impl Display, seen: impl Display) -> Self {
        Self {
            expected: expected.to_string(),
            seen: seen.to_string(),
            sql: None,
            error: None,
            is_timeout: false,
        }
    }
}

impl Problem {
    pub(super) fn failed(expected: impl Display, seen: impl Display) -> Self {
        Self::Failed(Failure::new(expected, seen))
    }

    pub(super) fn timed_out(expected: impl Display, seen: impl Display) -> Self {
        Self::Failed(Failure { is_timeout: true, ..Failure::new(expected, seen) })
    }

    /// An error that is known only by its text, as from a script or a command.
    pub(super) fn from_text(text: &str) -> Self {
        if text.contains(&format!("server error {MISSING_FEATURE})")) {
            return Self::Skipped(text.to_owned());
        }
        Self::failed("no error", text)
    }

    pub(super) fn with_sql(mut self, sql: &str) -> Self {
        if let Self::Failed(failure) = &mut self {
            failure.sql.get_or_insert_with(|| sql.to_owned());
        }
        self
    }

    /// Makes a failure with one of these errors a skip, because the server or the login lacks something.
    pub(super) fn skip_on(self, numbers: &[u32], reason: &str) -> Self {
        match &self {
            Self::Failed(it) if self.number().is_some_and(|number| numbers.contains(&number)) => {
                Self::Skipped(format!("{reason}: {}", it.seen))
            }
            _ => self,
        }
    }

    pub(super) fn number(&self) -> Option<u32> {
        self.error()?.number
    }

    pub(super) fn error(&self) -> Option<&Refusal> {
        match self {
            Self::Failed(failure) => failure.error.as_deref(),
            Self::Skipped(_) | Self::Absent(_) | Self::CutShort(_) => None,
        }
    }
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        match error.server() {
            Some(it) if it.number == MISSING_FEATURE => {
                Self::Skipped(format!("a feature is missing: {} (error {})", it.message, it.number))
            }
            cause => Self::Failed(Failure {
                error: cause.map(|cause| Box::new(Refusal::new(cause, ""))),
                is_timeout: cause.is_none()
                    && matches!(error.kind(), ErrorKind::Timeout | ErrorKind::ReplyTimeout),
                ..Failure::new("no error", chain(&error))
            }),
        }
    }
}

impl From<CliError> for Problem {
    fn from(error: CliError) -> Self {
        Self::from_text(&chain(&error))
    }
}

/// Fails unless both values are equal. `what` names them.
pub(super) fn same<T: PartialEq<U> + Debug, U: Debug>(what: &str, seen: &T, expected: &U) -> Outcome {
    if seen == expected {
        return Ok(());
    }
    Err(Problem::failed(format!("{what}: {expected:?}"), format!("{seen:?}")))
}
