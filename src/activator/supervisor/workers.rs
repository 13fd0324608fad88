//! The rules for workers from `Launch`, which report their calls and successes.
//!
//! Part of the supervisor's machine, and as pure as the rest of it. If a process reports, its report decides whether it
//! has worked, and not its exit code.

use super::Supervisor;
use crate::activator::launch::LaunchId;
use std::time::{Duration, Instant};

/// A worker is still busy if it reports a success this long after its first call. That is a little less than the time
/// between two polls of its report.
const STILL_BUSY_AFTER: Duration = Duration::from_millis(400);

/// What is new in the report of a worker. The first news of a worker is passed on even if both are false.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    pub(crate) has_called: bool,
    pub(crate) has_handled: bool,
}

/// What one worker has reported so far.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Reported {
    /// When it first reported the call of a handler. From then on, a message may be to blame for its failure.
    pub(super) first_call: Option<Instant>,
    /// Whether it has reported a success. The queue cannot show that: a reader without a transaction removes the messages
    /// that it crashes on, and another machine may read too.
    pub(super) has_handled: bool,
}

impl Supervisor {
    pub(super) fn reported(&mut self, id: LaunchId, progress: Progress, now: Instant) {
        let Some(launch) = self.launches.get_mut(&id) else { return };
        let index = launch.app;
        let reported = launch.reported.get_or_insert_default();
        if progress.has_called {
            reported.first_call.get_or_insert(now);
        }
        if !progress.has_handled {
            return;
        }

        let policy = &mut self.apps[index].policy;
        if reported.has_handled {
            policy.handled_again();
        } else {
            reported.has_handled = true;
            policy.succeeded();
        }

        if reported.first_call.is_some_and(|at| now >= at + STILL_BUSY_AFTER) {
            self.count_after_cold_start(index);
        }
    }
}

#[cfg(test)]
#[path = "worker_tests.rs"]
mod tests;
