//! The server's error log, which holds only what activated procedures have printed or raised.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use crate::value::Timestamp;

/// Older lines are dropped.
const MAX_LINES: usize = 1000;
/// A longer line is cut.
pub(crate) const MAX_LINE_LENGTH: u16 = 2000;

#[derive(Clone)]
pub(crate) struct LogLine {
    pub(crate) written: Timestamp,
    pub(crate) spid: i16,
    pub(crate) text: String,
}

#[derive(Default)]
pub(crate) struct ErrorLog(Mutex<VecDeque<LogLine>>);

impl ErrorLog {
    pub(crate) fn add(&self, written: Timestamp, spid: i16, text: &str) {
        let mut lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if lines.len() == MAX_LINES {
            lines.pop_front();
        }
        lines.push_back(LogLine { written, spid, text: text.chars().take(MAX_LINE_LENGTH.into()).collect() });
    }

    /// The oldest line comes first.
    pub(crate) fn lines(&self) -> Vec<LogLine> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned().collect()
    }
}
