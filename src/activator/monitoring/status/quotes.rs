//! Decides what the pages without a login show of a warning. Pure.
//!
//! A rejection, a handler's output, the error of a statement and even the name of a schedule can repeat a message. So
//! these pages show the text of a warning only if its id is listed here, and replace every other one by a fixed text.

use super::view::Warning;
use crate::diagnosis::CHECKS;

/// Begins the description of a response, and is followed by its status.
pub(crate) const ENDPOINT_ANSWERED: &str = "the endpoint answered";
/// Begins the reason for a request that found no endpoint.
pub(crate) const CANNOT_CONNECT: &str = "cannot connect to the endpoint";

const HIDDEN_REASON: &str = "`ssbroker activator status` shows the reason";

/// The warnings whose text and fix hold only our own words, numbers, names of objects, and errors of connecting, of
/// reading the catalog or of the activator's own files.
const WITHOUT_QUOTES: &[&str] = &[
    // The activator and its handlers.
    "cannot-launch",
    "config-rejected",
    "crash-loop",
    "exits-with-error",
    "exits-without-receive",
    "given-up",
    "handler-hangs",
    "log-unwritable",
    "messages-left",
    "not-listening",
    // Feeds and endpoints. Their reasons have passed `Audience::reason`.
    "cannot-receive",
    "consumer-blocked",
    "consumer-failing",
    "consumer-paused",
    "dead-letters",
    "endpoint-gone",
    "html-response",
    "transaction-lost",
    // Messages that wait.
    "delayed-overdue",
    "delivery-stalled",
    "jobs-failing",
    "jobs-on-watch",
    "jobs-overdue",
    "jobs-paused",
    "jobs-postponed",
    "message-held",
    "messages-unsent",
    "reader-blocked",
    "receive-uncommitted",
    "session-blocked",
    // The server, the database and their objects.
    "broker-disabled",
    "certificate-expired",
    "certificate-expiring",
    "database-missing",
    "database-offline",
    "database-read-only",
    "database-secondary",
    "database-single-user",
    "index-unusable",
    "objects-outdated",
    "pump-stopped",
    "scan-failing",
    "server",
    "transport-certificate-expired",
    "transport-certificate-expiring",
    // The queue.
    "internal-activation",
    "queue-disabled",
    "queue-missing",
    "queue-off",
    "queue-reenabled",
    "queue-unseen",
    "queue-without-service",
    "reenable-given-up",
    "reenable-untold",
    "watch-queue-taken",
    // Its notifications.
    "contract-missing",
    "disabled-unheard",
    "notification-dead",
    "notification-elsewhere",
    "notification-lost",
    "notification-missing",
    "notification-queue-disabled",
    "notification-queue-shared",
    "notification-stray",
    "notifications-wait",
    "service-missing",
    "stuck-notified",
    // Permissions.
    "right-alter",
    "right-connect",
    "right-database-state",
    "right-end-conversation",
    "right-event-notifications",
    "right-receive",
    "right-select",
    "right-server-state",
    "right-view-definition",
];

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

    /// The warning as this audience may read it.
    pub(super) fn warning(self, warning: Warning) -> Warning {
        match public_substitute(&warning.id).filter(|_| self == Self::Public) {
            Some(text) => Warning { text, cure: String::new(), ..warning },
            None => warning,
        }
    }
}

/// The text that the public gets instead of that of the warning with this id, unless it may read the real one.
pub(super) fn public_substitute(id: &str) -> Option<String> {
    if WITHOUT_QUOTES.contains(&id) {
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
