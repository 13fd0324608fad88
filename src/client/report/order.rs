//! What the activator tells the workers of a process. Pure.
//!
//! An order is a short text behind the first [`SIZE`](super::format::SIZE) bytes of the report's file, where the worker
//! never writes. A new order replaces the previous one.

use std::time::Duration;

/// No order has more bytes than this.
pub(super) const LONGEST: u64 = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// Finish the messages in flight, however long that takes, and stop.
    Finish,
    /// The next request to exit is due to this time limit, so a call that has taken as long is to blame.
    Overdue(Duration),
}

impl Order {
    #[cfg(any(feature = "activator", test))]
    pub(crate) fn encode(self) -> String {
        match self {
            Self::Finish => "finish".to_owned(),
            Self::Overdue(limit) => format!("overdue {}", limit.as_millis()),
        }
    }

    /// Returns `None` for an empty text, and for the order of a later version.
    pub(super) fn decode(text: &str) -> Option<Self> {
        match text {
            "finish" => Some(Self::Finish),
            _ => {
                let milliseconds = text.strip_prefix("overdue ")?.parse().ok()?;
                Some(Self::Overdue(Duration::from_millis(milliseconds)))
            }
        }
    }
}
