//! Converts between [`HandlerError`] and `anyhow::Error` without losing what the handler asked for.

use std::any::Any;
use std::error::Error as StdError;
use std::fmt;

use super::decision::FailureKind;
use super::handler_error::HandlerError;
use crate::client::error::Error;

/// A rejection or a deferral in the source chain of an `anyhow::Error`. It displays as the error that it wraps.
#[derive(Debug)]
struct Requested(HandlerError);

impl fmt::Display for Requested {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl StdError for Requested {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        self.0.cause().source()
    }
}

/// Lets `?` work on the methods of a delivery in a function that returns `anyhow::Result`. Feature `anyhow`.
impl From<HandlerError> for anyhow::Error {
    fn from(error: HandlerError) -> Self {
        // A boxed `anyhow::Error` hides the type of its outermost error, so the request goes below a context.
        match error.kind() {
            FailureKind::Error => match error.into_cause().downcast::<Error>() {
                Ok(error) => Self::new(*error),
                Err(other) => Self::from_boxed(other),
            },
            FailureKind::Refused => Self::new(Requested(error)).context("the message is rejected"),
            _ => Self::new(Requested(error)).context("the message is deferred"),
        }
    }
}

/// Returns the [`HandlerError`] inside a cause, if that cause wraps a rejection or a deferral.
pub(super) fn requested<'a>(cause: &'a (dyn StdError + 'static)) -> Option<&'a HandlerError> {
    cause.downcast_ref::<Requested>().map(|requested| &requested.0)
}

impl HandlerError {
    /// Like `into`, but also sees the type of the outermost error in an `anyhow::Error`.
    pub(crate) fn from_any<E: Into<Self> + 'static>(error: E) -> Self {
        let mut error = Some(error);
        match (&mut error as &mut dyn Any).downcast_mut::<Option<anyhow::Error>>().and_then(Option::take) {
            Some(error) => error.reallocate_into_boxed_dyn_error_without_backtrace().into(),
            None => error.expect("only an `anyhow::Error` is taken out").into(),
        }
    }
}
