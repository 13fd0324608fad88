//! The error that a handler may answer with, and what it asks for.

use std::error::Error as StdError;
use std::fmt;
use std::time::Duration;

use super::decision::FailureKind;
use crate::client::error::{Error, ErrorKind};

/// The failure of a handler. Any error becomes one by `?` or `into`, and then counts one attempt of its
/// message; but an [`Error`] of the kind [`BodyUnreadable`](ErrorKind::BodyUnreadable)
/// [refuses](HandlerError::refuse) the message, since another attempt would read the same bytes.
///
/// It is not itself an error type, so that every error can become one.
pub struct HandlerError {
    cause: Box<dyn StdError + Send + Sync>,
    kind: FailureKind,
}

impl HandlerError {
    /// The message is to be tried again after this time.
    ///
    /// By default it waits on the queue, ahead of the later messages of its conversation group, while other
    /// groups are handled. That needs no table and counts no attempt, so the message is never dead-lettered
    /// for it. With a [`RetrySchedule`](crate::client::RetrySchedule) it waits in the retry table instead:
    /// later messages overtake it, and the schedule's limits apply.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(is_reachable: bool) -> ssbroker::HandlerResult {
    /// use std::time::Duration;
    /// use ssbroker::HandlerError;
    ///
    /// if !is_reachable {
    ///     return Err(HandlerError::retry_after(Duration::from_secs(30), "the warehouse is unreachable"));
    /// }
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn retry_after(delay: Duration, cause: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        Self { cause: cause.into(), kind: FailureKind::RetryAfter(delay) }
    }

    /// Trying again is of no use: the message becomes a dead letter, or its conversation is ended, at once.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(quantity: i32) -> ssbroker::HandlerResult {
    /// if quantity < 1 {
    ///     return Err(ssbroker::HandlerError::refuse("the quantity must be at least 1"));
    /// }
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn refuse(cause: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        Self { cause: cause.into(), kind: FailureKind::Refused }
    }

    /// The message goes back to the queue for a moment, which counts nothing.
    pub(crate) fn not_now(cause: &'static str) -> Self {
        Self { cause: cause.into(), kind: FailureKind::NotNow }
    }

    /// What went wrong.
    #[must_use]
    pub fn cause(&self) -> &(dyn StdError + Send + Sync + 'static) {
        self.cause.as_ref()
    }

    pub(crate) fn kind(&self) -> FailureKind {
        self.kind
    }
}

impl<E: Into<Box<dyn StdError + Send + Sync>>> From<E> for HandlerError {
    fn from(cause: E) -> Self {
        let cause = cause.into();
        let error = cause.downcast_ref::<Error>();
        let unreadable = error.is_some_and(|error| error.kind() == ErrorKind::BodyUnreadable);
        Self { cause, kind: if unreadable { FailureKind::Refused } else { FailureKind::Error } }
    }
}

impl fmt::Debug for HandlerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HandlerError").field("cause", &self.cause).field("kind", &self.kind).finish()
    }
}

impl fmt::Display for HandlerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cause.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_and_errors_become_handler_errors_and_keep_what_they_say() {
        let of_text: HandlerError = "out of paper".into();
        let of_error: HandlerError = std::io::Error::other("disk full").into();
        assert_eq!((of_text.to_string(), of_text.kind()), ("out of paper".to_owned(), FailureKind::Error));
        assert_eq!(of_error.cause().to_string(), "disk full");
        let later = HandlerError::retry_after(Duration::from_secs(5), "busy");
        assert_eq!(later.kind(), FailureKind::RetryAfter(Duration::from_secs(5)));
        assert_eq!(HandlerError::refuse("no such customer").kind(), FailureKind::Refused);
        let unreadable: HandlerError = Error::unreadable("the body is not xml").into();
        assert_eq!(unreadable.kind(), FailureKind::Refused);
        let value: HandlerError = Error::value("the column holds NULL").into();
        assert_eq!(value.kind(), FailureKind::Error);
    }
}
