//! Decides what the pages without a login show of a warning. Pure.
//!
//! A rejection, a handler's output, the error of a statement and even the name of a schedule can repeat a message. So
//! these pages show the text of a warning only if the table marks it as public, and replace every other one by a fixed text.

use super::endpoint_reasons::{CANNOT_CONNECT, is_unreachable, status_of_response};
use super::view::Warning;
use super::warning_table::{Property, WarningId};
use crate::activator::text::address::Address;
use crate::diagnosis::CHECKS;
use crate::diagnosis::fix::{Fix, Prose, commands, prose};

/// Who reads a warning.
#[derive(Debug, Clone, Copy)]
pub(super) enum Audience<'a> {
    /// The control socket and the alerts.
    Operator,
    /// Anybody who can reach the metrics address. It is referred to the activator at this address for the details.
    Public(&'a Address),
}

impl Audience<'_> {
    /// The part of the reason for a failure that this audience may read. The public gets one of our own phrases, and at
    /// most the three digits of a status.
    pub(super) fn reason(self, reason: &str, is_http: bool) -> String {
        match self {
            Self::Operator => reason.to_owned(),
            Self::Public(_) if is_http && is_unreachable(reason) => CANNOT_CONNECT.to_owned(),
            Self::Public(address) => match status_of_response(reason).filter(|_| is_http) {
                Some(status) => status.to_owned(),
                None => format!("`{}` shows the reason", address.line(commands::status())),
            },
        }
    }

    /// The warning as this audience may read it, with commands that reach the activator at `address`.
    pub(super) fn warning(self, warning: Warning, address: &Address) -> Warning {
        let substitute = public_substitute(&warning.id).filter(|_| matches!(self, Self::Public(_)));
        let (text, fix) = match substitute {
            Some(text) => (address.complete(text.into()).to_string(), Fix::default()),
            None => (warning.text, address.complete(warning.fix)),
        };
        Warning::new(warning.id, warning.since, text, fix)
    }
}

/// The text that the public gets instead of that of the warning with this id, unless it may read the real one.
pub(super) fn public_substitute(id: &str) -> Option<Prose> {
    if WarningId::parse(id).is_some_and(|id| id.is(Property::Public)) {
        return None;
    }

    let summary = CHECKS.iter().find(|check| check.id == id).map(|check| check.summary);
    let summary = summary.unwrap_or("A warning is active");
    Some(prose![format!("{summary} ({id}); "), commands::status(), " shows the details and the fix"])
}
