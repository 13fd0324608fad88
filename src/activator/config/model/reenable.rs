//! When the activator re-enables a queue that the server has disabled.
//!
//! Plain values.

use std::time::Duration;

/// `reenable` in `activator.toml`. It applies only when the server reports, with the event
/// BROKER_QUEUE_DISABLED, that it has disabled the queue. A queue that an administrator disables stays
/// disabled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reenable {
    /// How long the queue stays disabled. Default 30 s.
    pub after: Duration,
    /// The maximum number of re-enables per hour, at least 1. Default 3. If the queue is disabled again after that, it
    /// stays disabled until an administrator enables it.
    pub at_most: u32,
}

impl Default for Reenable {
    fn default() -> Self {
        Self { after: Duration::from_secs(30), at_most: 3 }
    }
}
