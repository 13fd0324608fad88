//! One attempt to handle a message: calling the handler, and describing its failure.

use std::any::Any;
use std::error::Error as StdError;
use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt;

use super::super::time_limit::TimeLimit;
use super::decision::FailureKind;
use super::handler_error::HandlerError;
use crate::client::error::{Error, ErrorKind};
use crate::client::runtime::Instant;
use crate::client::values::{DeadLetterCause, split_stack_trace, truncate_utf16};

/// The UTF-16 units that the reason columns hold.
const MAX_REASON: usize = 2_000;

/// Why an attempt failed.
#[derive(Debug)]
pub(crate) struct FailedAttempt {
    pub(crate) kind: FailureKind,
    /// The description, truncated to fit the reason columns of the tables.
    pub(crate) reason: String,
    /// Kept apart from the reason, which also reaches alerts, the sender and a table that all consumers share.
    pub(crate) stack_trace: Box<str>,
    pub(crate) likely_cause: LikelyCause,
    pub(crate) deployment_sign: Option<DeploymentSign>,
    /// Whether the cause was a deadlock, a lost connection or another transient error of the database.
    pub(crate) is_transient: bool,
    /// Whether the deferred replies and ends of the message are carried out if it gets no further attempt.
    pub(crate) keeps_replies: bool,
    pub(crate) is_other_shape: bool,
    /// Whether it counts like a crash, although a shutdown has cancelled it.
    pub(crate) is_overdue: bool,
}

/// Whether a failure points to the message or to a dependency. It is used only while there is no better evidence
/// (`outage.rs`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LikelyCause {
    /// The failure suggests nothing beyond its [`FailureKind`].
    None,
    /// No attempt will succeed with this message, as HTTP status 400 suggests.
    InvalidMessage,
    /// The dependency is down, as HTTP status 503 suggests. The message waits this long, and no attempt is counted.
    Outage(Duration),
}

/// Why a failure may be due to a deployment. It matters only for jobs with limited attempts (`job_facts.rs`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DeploymentSign {
    /// This replica has no handler for the job, as HTTP status 501 says. Other jobs can succeed meanwhile.
    NoHandler,
    /// The application may be restarting, as HTTP status 502 or 503 suggests. A success of another job refutes that.
    Restarting,
}

impl FailedAttempt {
    pub(crate) fn new(kind: FailureKind, reason: impl AsRef<str>) -> Self {
        let (reason, stack_trace) = split_stack_trace(reason.as_ref());
        Self {
            kind,
            reason: shortened(reason),
            stack_trace: shortened(stack_trace).into(),
            likely_cause: LikelyCause::None,
            deployment_sign: None,
            is_transient: false,
            keeps_replies: false,
            is_other_shape: false,
            is_overdue: false,
        }
    }

    /// The reason with its stack trace, for the row of the message. If both are long, each gets half of the column.
    pub(crate) fn stored_reason(&self) -> String {
        let reserved = self.stack_trace.encode_utf16().count().min(MAX_REASON / 2);
        let reason = truncate_utf16(&self.reason, MAX_REASON - reserved);
        shortened(&format!("{reason}{}", self.stack_trace))
    }

    /// Whether it shows by itself that the dependency of the handler is down or overloaded.
    pub(super) fn shows_outage(&self) -> bool {
        matches!((self.kind, self.likely_cause), (FailureKind::RetryAfter(_), LikelyCause::Outage(_)))
    }

    /// Whether the handler itself has asked for a later attempt, which is no failure of a job.
    pub(crate) fn is_postponement(&self) -> bool {
        matches!(self.kind, FailureKind::RetryAfter(_)) && !self.shows_outage()
    }

    /// For a handler that returned success although the server had ended its transaction.
    pub(crate) fn hidden_rollback(ended: &Error) -> Self {
        Self::new(FailureKind::Error, reason_of(ended))
    }

    /// For a call that has made the activator stop its process.
    pub(crate) fn overdue() -> Self {
        let reason = "the handler was cancelled, because the activator stopped its process for `timeout` or `hang.end`";
        Self { is_overdue: true, ..Self::new(FailureKind::NotNow, reason) }
    }

    /// For a message that has had all its attempts and is still in the queue.
    pub(crate) fn interrupted(last_reason: Option<&str>) -> Self {
        let kind = FailureKind::Exhausted(DeadLetterCause::Interrupted);
        Self::new(kind, last_reason.unwrap_or("none of its attempts finished"))
    }
}

impl From<HandlerError> for FailedAttempt {
    fn from(error: HandlerError) -> Self {
        let is_transient = error.client_error().is_some_and(is_transient);
        Self {
            is_transient,
            is_other_shape: error.is_other_shape,
            ..Self::new(error.kind(), reason_of(error.cause()))
        }
    }
}

impl From<Error> for FailedAttempt {
    fn from(error: Error) -> Self {
        HandlerError::from(error).into()
    }
}

/// Whether a database error is unrelated to the message. A timeout may be caused by the message, so it is not included.
pub(crate) fn is_transient(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Transient | ErrorKind::ConnectionLost | ErrorKind::Failover)
}

/// Calls a handler with an optional time limit. An error, a panic or a timeout is returned as the failure.
pub(crate) async fn call_handler<T>(
    limit: Option<TimeLimit>,
    handler: impl Future<Output = Result<T, HandlerError>>,
) -> Result<T, FailedAttempt> {
    let handled = AssertUnwindSafe(handler).catch_unwind();
    let handled = match limit {
        Some(limit) => tokio::select! {
            biased;
            handled = handled => handled,
            () = limit.reached(Instant::now()) => {
                let reason = format!("the handler took longer than {:?} and was cancelled", limit.length);
                return Err(FailedAttempt::new(FailureKind::TimedOut, reason));
            }
        },
        None => handled.await,
    };
    match handled {
        Ok(answer) => answer.map_err(FailedAttempt::from),
        Err(panic) => Err(FailedAttempt::new(FailureKind::Error, panic_reason(panic.as_ref()))),
    }
}

/// An error and its causes on one line.
fn reason_of(error: &(dyn StdError + 'static)) -> String {
    let mut reason = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        reason.push_str(": ");
        reason.push_str(&error.to_string());
        cause = error.source();
    }
    shortened(&reason)
}

/// Describes a panic, including its message.
fn panic_reason(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    let text = text.or_else(|| panic.downcast_ref::<String>().cloned());
    shortened(&format!("the handler panicked: {}", text.as_deref().unwrap_or("without a text")))
}

/// Truncates a reason to fit the reason columns.
pub(crate) fn shortened(reason: &str) -> String {
    truncate_utf16(reason, MAX_REASON).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_the_whole_chain_and_fits_its_column() {
        let error = Error::handler(std::io::Error::other("disk full"));
        assert_eq!(reason_of(&error), "the handler failed: disk full");
        assert_eq!(shortened(&"😀".repeat(3000)).encode_utf16().count(), 2000);
    }

    #[test]
    fn a_panic_says_its_text() {
        let panic = std::panic::catch_unwind(|| panic!("order {} is odd", 7)).unwrap_err();
        assert_eq!(panic_reason(panic.as_ref()), "the handler panicked: order 7 is odd");
    }
}
