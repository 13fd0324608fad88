//! Why no token was issued, and whether to retry or fall back to another identity. No I/O.

use std::time::Duration;

use azure_core::Value;

use crate::client::error::{Error, ErrorKind};

/// The most characters of an endpoint's explanation that are repeated.
const LONGEST_EXPLANATION: usize = 400;

/// A failed attempt to get a token.
#[derive(Clone, Debug)]
pub(super) struct Failure {
    pub(super) cause: Cause,
    /// Contains no secret.
    pub(super) text: String,
    /// How long the endpoint asked us to wait before retrying.
    pub(super) retry_after: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// No connection to the endpoint was made.
    Unreachable,
    /// The endpoint is busy or broken, or a file is being replaced.
    Temporary,
    /// The identity or its credentials are not accepted.
    Rejected,
}

impl Cause {
    fn of_status(status: u16, is_managed_identity: bool) -> Self {
        match status {
            408 | 429 | 500.. => Self::Temporary,
            // The metadata service answers like this while it is being updated.
            404 | 410 if is_managed_identity => Self::Temporary,
            _ => Self::Rejected,
        }
    }

    /// Whether another identity may be tried. A managed identity that is only busy must not be replaced by a
    /// developer's account.
    pub(super) fn allows_fallback(self) -> bool {
        self != Self::Temporary
    }
}

impl Failure {
    pub(super) fn new(cause: Cause, text: impl Into<String>) -> Self {
        Self { cause, text: text.into(), retry_after: None }
    }

    /// The failure that an HTTP error represents. Only the explanation is kept from the body, without `secrets`.
    pub(super) fn of_response(
        status: u16,
        body: &[u8],
        secrets: &[String],
        is_managed_identity: bool,
    ) -> Self {
        let document: Value = azure_core::json::from_json(body).unwrap_or_default();
        let fields = ["/error_description", "/message", "/Message", "/error/message", "/error"];
        let text = match fields.iter().find_map(|field| document.pointer(field)?.as_str()) {
            Some(explanation) => format!("HTTP {status}: {}", summary(explanation, secrets)),
            None => format!("HTTP {status}"),
        };
        Self::new(Cause::of_status(status, is_managed_identity), text)
    }

    pub(super) fn to_error(&self) -> Error {
        let kind = if self.cause == Cause::Rejected { ErrorKind::LoginFailed } else { ErrorKind::Connect };
        Error::new(kind, format!("cannot get an access token from Microsoft Entra ID: {}", self.text))
    }
}

/// Another program's text as one short line, without `secrets`.
pub(super) fn summary(text: &str, secrets: &[String]) -> String {
    let secrets = secrets.iter().filter(|secret| !secret.is_empty());
    let masked = secrets.fold(text.to_owned(), |text, secret| text.replace(secret, "***"));
    let line = masked.split_whitespace().collect::<Vec<_>>().join(" ");
    line.chars().filter(|character| !character.is_control()).take(LONGEST_EXPLANATION).collect()
}
