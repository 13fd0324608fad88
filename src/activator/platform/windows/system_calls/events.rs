//! Writes to the Windows event log.

use super::wide;
use crate::activator::platform::Severity;
use std::ptr::{null, null_mut};
use windows_sys::Win32::Foundation::HANDLE;
use windows_sys::Win32::System::EventLog::{
    EVENTLOG_ERROR_TYPE, EVENTLOG_WARNING_TYPE, RegisterEventSourceW, ReportEventW,
};

/// The most characters that the log takes of one text.
const LONGEST_TEXT: usize = 31_839;

/// A name under which this process writes to the event log, open until its end.
#[derive(Debug)]
pub(in super::super) struct EventSource(HANDLE);

// SAFETY: the system itself keeps the calls with one handle apart.
unsafe impl Send for EventSource {}
// SAFETY: as above.
unsafe impl Sync for EventSource {}

impl EventSource {
    /// Returns `None` on failure, for example when the event log is disabled.
    pub(in super::super) fn open(name: &str) -> Option<Self> {
        // SAFETY: the name has its zero and lives until the call returns.
        let source = unsafe { RegisterEventSourceW(null(), wide(name).as_ptr()) };
        (!source.is_null()).then_some(Self(source))
    }

    /// Writes one event, whose text is `text`; `number` names its kind in the message file of the source. What the
    /// log does not take is lost.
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
        // SAFETY: the handle is open; the one text has its zero and lives until the call returns.
        unsafe { ReportEventW(self.0, kind, 0, number, null_mut(), 1, 0, texts.as_ptr(), null()) };
    }
}
