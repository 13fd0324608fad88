//! Warnings and errors of a service, for Event Viewer.
//!
//! Event Viewer takes the text of an event from the message file that its source names. The messages in the file of
//! `eventcreate` consist only of the reported text.

use super::service::system_error;
use super::system_calls::EventSource;
use crate::activator::platform::Severity;
use std::io;
use std::sync::OnceLock;
use windows_registry::LOCAL_MACHINE;

const SOURCES: &str = r"SYSTEM\CurrentControlSet\Services\EventLog\Application";
const MESSAGES: &str = r"%SystemRoot%\System32\EventCreate.exe";
/// The bit mask for error, warning and information events.
const ALL_KINDS: u32 = 7;

/// The event source of this process. Set only when it runs as a service.
static SOURCE: OnceLock<EventSource> = OnceLock::new();

/// Registers an event source with Windows.
pub(super) fn register(source: &str) -> io::Result<()> {
    let key = LOCAL_MACHINE.create(format!(r"{SOURCES}\{source}")).map_err(system_error)?;
    key.set_expand_string("EventMessageFile", MESSAGES).map_err(system_error)?;
    key.set_u32("TypesSupported", ALL_KINDS).map_err(system_error)
}

/// The reverse of [`register`]. Existing events stay in the log.
pub(super) fn forget(source: &str) -> io::Result<()> {
    match LOCAL_MACHINE.remove_tree(format!(r"{SOURCES}\{source}")).map_err(system_error) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        outcome => outcome,
    }
}

/// Opens the event source, so that [`log_event`] writes to the log from now on.
pub(super) fn open(source: &str) {
    if let Some(opened) = EventSource::open(source) {
        let _ = SOURCE.set(opened);
    }
}

/// Whether this process is a service with an open event log. A service has no other place to show messages.
pub(crate) fn has_event_log() -> bool {
    SOURCE.get().is_some()
}

/// Writes to the event log, if this process is a service.
pub(crate) fn log_event(severity: Severity, text: &str) {
    let Some(source) = SOURCE.get() else { return };
    let number = match severity {
        Severity::Error => 1,
        Severity::Warning => 2,
    };
    source.report(severity, number, &without_places(text));
}

/// Event Viewer treats a percent sign before a digit as a placeholder. A space between them prevents that.
fn without_places(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars().filter(|c| *c != '\0') {
        if c.is_ascii_digit() && safe.ends_with('%') {
            safe.push(' ');
        }
        safe.push(c);
    }
    safe
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_percent_sign_names_no_other_text() {
        assert_eq!(super::without_places("fe80::1%4 is 100% full\0"), "fe80::1% 4 is 100% full");
    }
}
