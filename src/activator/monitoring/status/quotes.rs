//! Decides what the pages without a login show of a warning. Pure.
//!
//! A rejection, a handler's output, the error of a statement and even the name of a schedule can repeat a message. So
//! these pages show the text of a warning only if the table marks it as public, and replace every other one by a fixed text.

use super::view::Warning;
use super::warning_table::{Property, WarningId};
use crate::activator::text::address::Address;
use crate::diagnosis::CHECKS;

/// Begins the description of a response, and is followed by its status.
pub(crate) const ENDPOINT_ANSWERED: &str = "the endpoint answered";
/// Begins the reason for a request that found no endpoint.
pub(crate) const CANNOT_CONNECT: &str = "cannot connect to the endpoint";

const HIDDEN_REASON: &str = "`ssbroker activator status` shows the reason";

/// Who reads a warning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    /// The control socket and the alerts.
    Operator,
    /// Anybody who can reach the metrics address.
    Public,
}

impl Audience {
    /// The part of the reason for a failure that this audience may read. The public gets one of our own phrases, and at
    /// most the three digits of a status.
    pub(super) fn reason(self, reason: &str, is_http: bool) -> &str {
        match self {
            Self::Operator => reason,
            Self::Public if is_http && reason.starts_with(CANNOT_CONNECT) => CANNOT_CONNECT,
            Self::Public => status_of_response(reason).filter(|_| is_http).unwrap_or(HIDDEN_REASON),
        }
    }

    /// The warning as this audience may read it, with commands that reach the activator at `address`.
    pub(super) fn warning(self, warning: Warning, address: &Address) -> Warning {
        let (text, cure) = match self {
            // This text may quote a message, which must stay as it is.
            Self::Operator => (warning.text, warning.cure),
            Self::Public => match public_substitute(&warning.id) {
                Some(text) => (address.complete(&text), String::new()),
                None => (address.complete(&warning.text), warning.cure),
            },
        };
        Warning { text, cure: address.complete(&cure), ..warning }
    }
}

/// The text that the public gets instead of that of the warning with this id, unless it may read the real one.
pub(super) fn public_substitute(id: &str) -> Option<String> {
    if WarningId::parse(id).is_some_and(|id| id.is(Property::Public)) {
        return None;
    }

    let summary = CHECKS.iter().find(|check| check.id == id).map(|check| check.summary);
    Some(format!(
        "{} ({id}); `ssbroker activator status` shows the details and the fix",
        summary.unwrap_or("A warning is active")
    ))
}

/// Finds a phrase such as "the endpoint answered 404".
fn status_of_response(reason: &str) -> Option<&str> {
    let start = reason.find(ENDPOINT_ANSWERED)?;
    let phrase = reason.get(start..start + ENDPOINT_ANSWERED.len() + " 404".len())?;
    let status = phrase.strip_prefix(ENDPOINT_ANSWERED)?.strip_prefix(' ')?;
    status.bytes().all(|digit| digit.is_ascii_digit()).then_some(phrase)
}
