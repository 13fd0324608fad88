//! Why a check did not pass. Pure.

use std::fmt::{Debug, Display};

use crate::cli::exit::CliError;
use crate::cli::terminal::chain;
use crate::client::Error;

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
    /// The connection broke without an error of the server, which says nothing about the product.
    Disconnected(String),
}

#[derive(Clone, Debug)]
pub(super) struct Failure {
    pub(super) expected: String,
    pub(super) seen: String,
    /// The statement or the command, unless the library has written it.
    pub(super) sql: Option<String>,
    /// The number of the server's error.
    pub(super) number: Option<u32>,
}

impl Problem {
    pub(super) fn failed(expected: impl Display, seen: impl Display) -> Self {
        Self::Failed(Failure {
            expected: expected.to_string(),
            seen: seen.to_string(),
            sql: None,
            number: None,
        })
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
            Self::Failed(it) if it.number.is_some_and(|number| numbers.contains(&number)) => {
                Self::Skipped(format!("{reason}: {}", it.seen))
            }
            _ => self,
        }
    }

    pub(super) fn number(&self) -> Option<u32> {
        match self {
            Self::Failed(failure) => failure.number,
            Self::Skipped(_) | Self::Absent(_) | Self::Disconnected(_) => None,
        }
    }
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        match error.server() {
            Some(it) if it.number == MISSING_FEATURE => {
                Self::Skipped(format!("a feature is missing: {} (error {})", it.message, it.number))
            }
            None if error.is_connection_lost() => Self::Disconnected(chain(&error)),
            _ => Self::Failed(Failure {
                expected: "no error".to_owned(),
                seen: chain(&error),
                sql: None,
                number: error.server_number(),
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
