//! The error that a handler returns, and the outcome that it requests.

use std::error::Error as StdError;
use std::fmt;
use std::time::Duration;

use super::decision::FailureKind;
use crate::client::error::{Error, ErrorKind, ServerError};

/// The error that a handler returns. Any error converts to it with `?` or `into`, and then counts as one failed
/// attempt. The exception is an [`Error`] of kind [`BodyUnreadable`](ErrorKind::BodyUnreadable), which rejects the
/// message as [`HandlerError::refuse`] does, because another attempt would read the same bytes. For a
/// [job](crate::Worker::jobs), valid JSON of another shape is an ordinary failure, because a newer replica may read it.
///
/// It does not implement `std::error::Error` itself, so that every error type can convert to it.
pub struct HandlerError {
    cause: Box<dyn StdError + Send + Sync>,
    kind: FailureKind,
    /// Whether it is a rejection only because the body is JSON of another shape.
    pub(super) is_other_shape: bool,
}

impl HandlerError {
    /// The message is to be tried again after this time.
    ///
    /// By default it waits on the queue, ahead of the later messages of its conversation group, while other groups
    /// are handled. That needs no table and counts no attempt, so the message is never dead-lettered for it. With a
    /// [`RetrySchedule`](crate::client::RetrySchedule) it waits in the retry table instead. Later messages then
    /// overtake it, and each wait counts as an attempt and uses up one of the schedule's retries.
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
    #[doc(alias("postpone", "defer"))]
    pub fn retry_after(delay: Duration, cause: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        Self::new(cause, FailureKind::RetryAfter(delay))
    }

    /// Rejects the message without further attempts. It becomes a dead letter at once, or its conversation is ended,
    /// as the policy says.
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
    #[doc(alias("reject", "dead letter"))]
    pub fn refuse(cause: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        Self::new(cause, FailureKind::Refused)
    }

    /// Returns the message to the queue briefly, without counting an attempt.
    pub(crate) fn not_now(cause: &'static str) -> Self {
        Self::new(cause, FailureKind::NotNow)
    }

    fn new(cause: impl Into<Box<dyn StdError + Send + Sync>>, kind: FailureKind) -> Self {
        Self { cause: cause.into(), kind, is_other_shape: false }
    }

    /// The underlying error.
    #[must_use]
    pub fn cause(&self) -> &(dyn StdError + Send + Sync + 'static) {
        self.cause.as_ref()
    }

    /// Adds a description of what the handler was doing. The log and the dead letter show `context` before the cause.
    /// This does not change how the message is treated.
    ///
    /// # Examples
    /// ```
    /// let error = ssbroker::HandlerError::from("no such customer").context("storing order 7");
    /// assert_eq!(error.to_string(), "storing order 7");
    /// assert_eq!(error.cause().source().map(ToString::to_string).as_deref(), Some("no such customer"));
    /// ```
    #[must_use]
    pub fn context(self, context: impl fmt::Display) -> Self {
        Self { cause: Box::new(InContext { context: context.to_string(), cause: self.cause }), ..self }
    }

    /// The library's error among the causes, if there is one.
    #[must_use]
    pub fn client_error(&self) -> Option<&Error> {
        self.causes().find_map(|cause| cause.downcast_ref())
    }

    /// The server's error number, if the server reported the failure. Compare it with the constants of
    /// [`server_codes`](crate::client::server_codes).
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(delivery: ssbroker::Delivery) -> ssbroker::HandlerResult {
    /// match delivery.execute("INSERT INTO dbo.Orders (number) VALUES (7)", &[]).await {
    ///     Err(error) if error.server_number() == Some(2627) => println!("the order exists already"),
    ///     other => _ = other?,
    /// }
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn server_number(&self) -> Option<u32> {
        self.causes().find_map(|cause| match cause.downcast_ref::<Error>() {
            Some(error) => error.server_number(),
            None => cause.downcast_ref::<ServerError>().map(|error| error.number),
        })
    }

    fn causes(&self) -> impl Iterator<Item = &(dyn StdError + 'static)> {
        let first: &(dyn StdError + 'static) = self.cause.as_ref();
        std::iter::successors(Some(first), |cause| {
            #[cfg(feature = "anyhow")]
            if let Some(error) = super::anyhow_errors::requested(*cause) {
                return Some(error.cause() as &(dyn StdError + 'static));
            }
            StdError::source(*cause)
        })
    }

    #[cfg(feature = "anyhow")]
    pub(super) fn into_cause(self) -> Box<dyn StdError + Send + Sync> {
        self.cause
    }

    #[cfg(not(feature = "anyhow"))]
    pub(crate) fn from_any(error: impl Into<Self>) -> Self {
        error.into()
    }

    pub(crate) fn kind(&self) -> FailureKind {
        self.kind
    }
}

impl<E: Into<Box<dyn StdError + Send + Sync>>> From<E> for HandlerError {
    fn from(cause: E) -> Self {
        let error = Self::new(cause, FailureKind::Error);
        let unreadable = error.client_error().filter(|error| error.kind() == ErrorKind::BodyUnreadable);
        let asked = unreadable.map(|error| (FailureKind::Refused, error.is_other_shape()));
        #[cfg(feature = "anyhow")]
        let asked = error
            .causes()
            .find_map(super::anyhow_errors::requested)
            .map(|it| (it.kind, it.is_other_shape))
            .or(asked);
        let (kind, is_other_shape) = asked.unwrap_or_default();
        Self { kind, is_other_shape, ..error }
    }
}

/// Adds context to the errors of a [`Delivery`](crate::Delivery), as `anyhow::Context` does for other errors.
/// Both traits can be in scope together.
///
/// # Examples
/// ```no_run
/// # async fn example(delivery: ssbroker::Delivery) -> ssbroker::HandlerResult {
/// use ssbroker::HandlerContext;
///
/// delivery.reply("//shop/confirmed", "yours").await.context("confirming the order")?;
/// # Ok(()) }
/// ```
pub trait HandlerContext<T>: Sized {
    /// Applies [`HandlerError::context`] to the error.
    ///
    /// # Errors
    /// The same error, with the context.
    fn context(self, context: impl fmt::Display) -> Result<T, HandlerError> {
        self.with_context(|| context)
    }

    /// Like [`context`](Self::context), but builds the text only if there is an error.
    ///
    /// # Errors
    /// The same error, with the context.
    fn with_context<C: fmt::Display>(self, context: impl FnOnce() -> C) -> Result<T, HandlerError>;
}

impl<T> HandlerContext<T> for Result<T, HandlerError> {
    fn with_context<C: fmt::Display>(self, context: impl FnOnce() -> C) -> Result<T, HandlerError> {
        self.map_err(|error| error.context(context()))
    }
}

/// An error with a description of what the handler was doing.
#[derive(Debug)]
struct InContext {
    context: String,
    cause: Box<dyn StdError + Send + Sync>,
}

impl fmt::Display for InContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.context)
    }
}

impl StdError for InContext {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        Some(self.cause.as_ref())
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
