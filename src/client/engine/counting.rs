//! When the attempts of a message are counted. Pure.
//!
//! Only an attempt that is counted in advance, before the handler runs, survives a crash of the process.

use std::time::Duration;

/// How a consumer counts attempts. The three launched kinds are for the ordered messages of a worker from `Launch`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Counting {
    /// An attempt counts once it has failed.
    AfterFailure,
    /// The policy asks to count in advance.
    InAdvance,
    /// A launched worker whose own policy does not ask for that. It still counts in advance if its login can, but only to
    /// limit crashes. The policy's attempts are meant for failures of the handler, so a kill must not take the only one.
    LaunchedForCrashes,
    /// A launched worker whose own policy asks to count in advance.
    LaunchedInAdvance,
    /// The default policy of a launched worker. It counts in advance, and gives an outage time to show
    /// (`failure/young_failures.rs`).
    LaunchedDefault {
        /// The shortest and the longest wait of a young message.
        outage_waits: (Duration, Duration),
    },
}

impl Counting {
    /// Whether the policy asks to count in advance, so that the consumer cannot work without the table.
    pub(super) fn requires_ledger(self) -> bool {
        matches!(self, Self::InAdvance | Self::LaunchedInAdvance | Self::LaunchedDefault { .. })
    }

    /// Whether it belongs to a launched worker, which discards no message because of a crash.
    pub(super) fn is_launched(self) -> bool {
        matches!(self, Self::LaunchedForCrashes | Self::LaunchedInAdvance | Self::LaunchedDefault { .. })
    }

    pub(super) fn outage_waits(self) -> Option<(Duration, Duration)> {
        match self {
            Self::LaunchedDefault { outage_waits } => Some(outage_waits),
            _ => None,
        }
    }
}
