//! Formats counts for messages that people read.

use std::fmt::Display;

/// A number with its noun: "1 message", "2 messages".
pub(crate) fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}
