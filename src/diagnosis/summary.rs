//! Reduces a handler's error, which may be a whole stack trace, to one line.

use crate::client::without_stack_trace;

/// The line that says what went wrong: the first one, and the exception if a later line names one.
pub(crate) fn summary(reason: &str) -> String {
    let mut lines = without_stack_trace(reason).trim().lines();
    let first = lines.next().unwrap_or_default().trim();
    // The frames of a stack trace are indented.
    let mut later = lines.filter(|line| line.starts_with(|first: char| !first.is_whitespace()));
    if let Some((before, _)) = first.split_once("Traceback (most recent call last)") {
        let exception = later.clone().rfind(|line| names_exception(line)).or_else(|| later.next_back());
        return exception.map_or_else(|| first.to_owned(), |line| format!("{before}{}", line.trim_end()));
    }
    match later.rfind(|line| names_exception(line)) {
        Some(exception) => format!("{first} … {}", exception.trim_end()),
        None => first.to_owned(),
    }
}

fn names_exception(line: &str) -> bool {
    let name = line.trim_start_matches("Caused by: ").split([':', ' ']).next().unwrap_or_default();
    name.ends_with("Error") || name.ends_with("Exception")
}
