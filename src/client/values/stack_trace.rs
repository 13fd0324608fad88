//! The stack trace that can follow a handler's error, after a line that begins with `Stack trace:`.

/// A stored format, which the statements that search and group errors know too.
const MARKER: &str = "\nStack trace:";

/// Splits a reason into the error and the stack trace, which is empty or begins with its marker.
pub(crate) fn split_stack_trace(reason: &str) -> (&str, &str) {
    reason.split_at(reason.find(MARKER).unwrap_or(reason.len()))
}

/// The part of a reason that is searched, grouped and reported.
#[cfg(feature = "json")]
pub(crate) fn without_stack_trace(reason: &str) -> &str {
    split_stack_trace(reason).0
}
