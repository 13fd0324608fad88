//! The status of one notification service.

use super::super::view::{ListenerState, ListenerStatus};
use super::super::warnings::Warnings;
use crate::activator::text::moments::rfc3339;
use std::time::SystemTime;

/// One notification service.
#[derive(Debug)]
pub(super) struct ListenerBoard {
    pub(super) service: String,
    pub(super) server: String,
    pub(super) state: ListenerState,
    pub(super) since: SystemTime,
    pub(super) last_event: Option<SystemTime>,
    pub(super) error: Option<String>,
    pub(super) depth: Option<u64>,
    /// Whether the values from its server are hidden because the server does not respond.
    pub(super) is_out_of_sight: bool,
    pub(super) warnings: Warnings,
    /// The listener's own warning that its queue holds messages for another reader.
    pub(super) shared_queue: Warnings,
}

impl ListenerBoard {
    pub(super) fn new(service: &str, server: &str, enabled: bool, now: SystemTime) -> Self {
        Self {
            service: service.to_owned(),
            server: server.to_owned(),
            state: if enabled { ListenerState::Connecting } else { ListenerState::Disabled },
            since: now,
            last_event: None,
            error: None,
            depth: None,
            is_out_of_sight: false,
            warnings: Warnings::default(),
            shared_queue: Warnings::default(),
        }
    }

    pub(super) fn status(&self) -> ListenerStatus {
        ListenerStatus {
            service: self.service.clone(),
            server: self.server.clone(),
            state: self.state,
            since: rfc3339(self.since),
            last_event: self.last_event.map(rfc3339),
            error: self.error.clone(),
            depth: self.depth,
            warnings: [self.warnings.list(), self.shared_queue.list()].concat(),
        }
    }
}
