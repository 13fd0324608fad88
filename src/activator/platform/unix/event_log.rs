//! The system's event log. Unix needs none, because service managers keep a service's stderr.

use crate::activator::platform::Severity;

/// Always false on Unix.
pub(crate) fn has_event_log() -> bool {
    false
}

/// Writes nothing.
pub(crate) fn log_event(_severity: Severity, _text: &str) {}
