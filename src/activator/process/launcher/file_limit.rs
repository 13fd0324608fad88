//! Raises the activator's soft limit on open files if its handlers could exceed it.
//!
//! Handlers keep the original limit, because a program that uses `select` fails with higher descriptors. That takes the
//! trampoline for each launch, so the limit is not raised without need.

use crate::activator::config::{Application, Config};
use crate::activator::platform;

/// For the journal, the log, the monitoring and a launch in progress.
const RESERVED: u64 = 64;
/// The connections of a notification service.
const PER_SERVICE: u64 = 4;
/// A pipe and two descriptors of the file for each output stream, and one descriptor each for the process and its report.
const PER_HANDLER: u64 = 8;
/// A feed also has connections of its own.
const PER_FEED: u64 = 10;

/// The limit of this process.
#[derive(Debug)]
pub(crate) struct FileLimit {
    /// The soft limit at the start; `None` if there is no limit.
    original: Option<u64>,
    is_raised: bool,
}

impl FileLimit {
    pub(crate) fn fitted_to(config: &Config) -> Self {
        let mut limit = Self { original: platform::open_file_limit(), is_raised: false };
        limit.fit(config);
        limit
    }

    /// Never lowers the limit, because the handlers of an earlier configuration may still run.
    pub(super) fn fit(&mut self, config: &Config) {
        let needed = needed_for(config);
        if platform::open_file_limit().is_none_or(|limit| limit >= needed) {
            return;
        }

        // The children of a handler can keep its pipes open after it has exited.
        platform::raise_open_file_limit(needed.saturating_mul(2));
        let limit = platform::open_file_limit();
        self.is_raised = limit != self.original;
        if let Some(limit) = limit.filter(|limit| *limit < needed) {
            tracing::warn!(
                target: "activator",
                "the configured handlers can need {needed} open files, but the limit is {limit}, so launches may fail; \
                 raise the hard limit (`LimitNOFILE` or `ulimit -Hn`), or lower `max`"
            );
        }
    }

    /// The soft limit that a handler must get instead of inheriting this process's.
    pub(super) fn to_restore(&self) -> Option<u64> {
        self.original.filter(|_| self.is_raised)
    }
}

fn needed_for(config: &Config) -> u64 {
    let per_process = |app: &Application| if app.kind.feed().is_some() { PER_FEED } else { PER_HANDLER };
    let enabled = config.applications.iter().filter(|app| app.enabled);
    let handlers: u64 = enabled.map(|app| u64::from(app.max) * per_process(app)).sum();
    RESERVED + PER_SERVICE * config.notifications.len() as u64 + handlers
}
