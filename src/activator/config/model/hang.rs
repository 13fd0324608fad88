//! When a process counts as hanging, and how the activator reacts.
//!
//! Plain values.

use std::time::Duration;

/// `hang` in `activator.toml`. A process counts as hung if messages are waiting and, for the configured time,
/// it has written no output and no RECEIVE has run on its queue. A feed-mode handler counts as hung if it has
/// not answered its message in flight for that time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Hang {
    /// The time without activity. `None`, written as 0, disables the check. Default 10 min.
    pub after: Option<Duration>,
    /// Whether a hung process is stopped, which counts as a failure. Default false: it only raises a warning.
    pub end: bool,
}

impl Default for Hang {
    fn default() -> Self {
        Self { after: Some(Duration::from_secs(10 * 60)), end: false }
    }
}
