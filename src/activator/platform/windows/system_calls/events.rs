//! Writes to the Windows event log.

use super::wide;
use crate::activator::platform::Severity;
use std::ptr::{null, null_mut};
use windows_sys::Win32::Foundation::HANDLE;
use windows_sys::Win32::System::EventLog::{
    EVENTLOG_ERROR_TYPE, EVENTLOG_WARNING_TYPE, RegisterEventSourceW, ReportEventW,
};

/// The maximum length of one string in an event, in characters.
const LONGEST_TEXT: usize = 31_839;

/// An event source handle, which stays open until this process exits.
#[derive(Debug)]
pub(in super::super) struct EventSource(HANDLE);

// SAFETY: Windows synchronizes concurrent calls that use the same handle.
unsafe impl Send for EventSource {}
// SAFETY: as above.
unsafe impl Sync for EventSource {}

impl EventSource {
    /// Returns `None` on failure, for example when the event log is disabled.
    pub(in super::super) fn open(name: &str) -> Option<Self> {
        // SAFETY: the name is null-terminated and lives until the call returns.
        let source = unsafe { RegisterEventSourceW(null(), wide(name).as_ptr()) };
        (!source.is_null()).then_some(Self(source))
    }

    /// Writes one event with this text. `number` is the event id in the source's message file. Write errors are
    /// ignored, and text that is too long is truncated.
    pub(in super::super) fn report(&self, severity: Severity, number: u32, text: &str) {
        let kind = match severity {
            Severity::Warning => EVENTLOG_WARNING_TYPE,
            Severity::Error => EVENTLOG_ERROR_TYPE,
        };
        let mut text = wide(text);
        if text.len() > LONGEST_TEXT {
            text.truncate(LONGEST_TEXT - 1);
            text.push(0);
        }
        let texts = [text.as_ptr()];
        // SAFETY: the handle is open. The single string is null-terminated and lives until the call returns.
        unsafe { ReportEventW(self.0, kind, 0, number, null_mut(), 1, 0, texts.as_ptr(), null()) };
    }
}
