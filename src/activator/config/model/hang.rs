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
    /// How long; `None`, written 0, is never. Default 10 min.
    pub after: Option<Duration>,
    /// Whether it is ended then, which counts as a failure. Default false: it is warned of.
    pub end: bool,
}

impl Default for Hang {
    fn default() -> Self {
        Self { after: Some(Duration::from_secs(10 * 60)), end: false }
    }
}
