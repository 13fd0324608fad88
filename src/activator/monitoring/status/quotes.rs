//! Removes text from handlers and endpoints from the pages that have no login, because it can repeat a message. Pure.

/// Begins the description of a response. Only the status follows before the first colon, and a quote after it.
pub(crate) const ENDPOINT_ANSWERED: &str = "the endpoint answered";
/// Begins the reason for a request that found no endpoint.
pub(crate) const CANNOT_CONNECT: &str = "cannot connect to the endpoint";

/// Who reads a warning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    /// The control socket and the alerts.
    Operator,
    /// Anybody who can reach the metrics address.
    Public,
}

impl Audience {
    /// The part of the reason for a failure that this audience may read.
    pub(super) fn reason(self, reason: &str, is_http: bool) -> &str {
        match self {
            Self::Operator => reason,
            Self::Public if is_http => {
                let quote = reason.find(ENDPOINT_ANSWERED).and_then(|at| Some(at + reason[at..].find(':')?));
                &reason[..quote.unwrap_or(reason.len())]
            }
            Self::Public => "`ssbroker activator status` shows the reason",
        }
    }
}
