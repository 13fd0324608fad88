//! The lines of the journal: one JSON object each.
//!
//! The format outlives a version of the program: fields are only added, and unknown fields are ignored.

use crate::activator::launch::{Fingerprint, LaunchId, Outcome, Process, Target};
use serde::{Deserialize, Serialize};

/// One line of the journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "entry", rename_all = "snake_case")]
pub enum Entry {
    /// A process is about to be started. Clears the application's pending notification, if there is one.
    Intent {
        /// The launch.
        launch: LaunchId,
        /// Name of the application.
        app: String,
        /// Name of the notification service whose connection the handler gets.
        service: String,
        /// The queue.
        target: Target,
        /// The configuration that the process gets. Versions up to 0.14.0 have none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        fingerprint: Option<Fingerprint>,
    },
    /// The process runs.
    Started {
        /// The launch.
        launch: LaunchId,
        /// Its process.
        #[serde(flatten)]
        process: Process,
    },
    /// The process could not be started. The [`Entry::Kept`] for its notification precedes it.
    Failed {
        /// The launch.
        launch: LaunchId,
        /// Why the start failed.
        reason: String,
    },
    /// The process has ended.
    Ended {
        /// The launch.
        launch: LaunchId,
        /// How it ended.
        outcome: Outcome,
    },
    /// A notification was consumed but has not been acted on yet.
    Kept {
        /// Name of the application.
        app: String,
        /// Name of the notification service that received it.
        service: String,
        /// The queue.
        target: Target,
    },
    /// The application's pending notification is dropped, because the application was removed or now uses another
    /// queue.
    Forgotten {
        /// Name of the application.
        app: String,
    },
}

impl Entry {
    /// The line with its newline.
    pub(super) fn to_line(&self) -> String {
        let mut line =
            serde_json::to_string(self).expect("an entry has string keys only, so it is always JSON");
        line.push('\n');
        line
    }
}
