//! The status of the notification services and their listeners.

use super::super::quotes::Audience;
use super::super::view::{ListenerState, ListenerStatus, Warning};
use super::super::warnings::{Changes, NewWarning, Warnings};
use super::Board;
use crate::activator::monitoring::status::WarningId;
use crate::activator::tasks::clock;
use crate::activator::text::address::Address;
use crate::activator::text::moments::rfc3339;
use std::time::{Duration, SystemTime};

/// How long a listener may take to receive the notifications that have waited for it.
const CATCHING_UP: Duration = Duration::from_secs(30);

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

    /// Whether old messages in its queue are to be expected. Those of a shared queue are not notifications, and a
    /// listener that cannot receive reports its own error.
    fn explains_old_messages(&self) -> bool {
        let has_caught_up = self.state == ListenerState::Listening
            && clock::time_of_day().duration_since(self.since).is_ok_and(|time| time >= CATCHING_UP);
        !has_caught_up || !self.shared_queue.list().is_empty()
    }

    pub(super) fn status(&self, audience: Audience<'_>, address: &Address) -> ListenerStatus {
        let warnings = self.warnings.list().iter().chain(self.shared_queue.list());
        ListenerStatus {
            service: self.service.clone(),
            server: self.server.clone(),
            state: self.state,
            since: rfc3339(self.since),
            last_event: self.last_event.map(rfc3339),
            error: self.error.clone(),
            depth: self.depth,
            warnings: warnings.map(|warning| audience.warning(warning.clone(), address)).collect(),
        }
    }
}

impl Board {
    /// Records the warnings about a notification service itself, and the depth of its queue.
    pub(crate) fn record_service(&self, listener: usize, depth: Option<u64>, mut found: Vec<NewWarning>) {
        let mut state = self.lock();
        let Some(board) = state.listeners.get_mut(listener) else { return };
        board.depth = depth;
        if board.explains_old_messages() {
            found.retain(|found| found.id != WarningId::NotificationsWait);
        }
        let changes = board.warnings.replace(found, clock::time_of_day());
        let service = board.service.clone();
        drop(state);
        log_service_warnings(self.own_address(), &service, changes);
    }

    /// Raises or clears the warning that a listener's queue holds messages for another reader.
    pub(crate) fn set_shared_queue(&self, listener: usize, found: Option<NewWarning>) {
        let mut state = self.lock();
        let Some(board) = state.listeners.get_mut(listener) else { return };
        let changes = board.shared_queue.replace(found.into_iter().collect(), clock::time_of_day());
        let service = board.service.clone();
        drop(state);
        log_service_warnings(self.own_address(), &service, changes);
    }

    /// The names of all configured notification services.
    pub(crate) fn service_names(&self) -> Vec<String> {
        self.lock().listeners.iter().map(|listener| listener.service.clone()).collect()
    }

    /// Records the state of a listener. While it is reconnecting, the values from its server are hidden. If it is
    /// disabled or on standby, they are forgotten.
    pub(crate) fn listener(&self, index: usize, state: ListenerState, error: Option<String>) {
        let mut board = self.lock();
        match state {
            ListenerState::Disabled | ListenerState::Standby => {
                board.apps.iter_mut().for_each(|app| drop(app.places.remove(&index)))
            }
            ListenerState::Reconnecting => board.lose_sight(index),
            ListenerState::Connecting | ListenerState::Listening | ListenerState::Failing => {}
        }
        let Some(listener) = board.listeners.get_mut(index) else { return };
        listener.error = error;
        if matches!(state, ListenerState::Disabled | ListenerState::Standby) {
            listener.shared_queue = Warnings::default();
        }
        if listener.state == state {
            return;
        }
        listener.state = state;
        listener.since = clock::time_of_day();
        drop(board);
        if state == ListenerState::Listening {
            self.wake();
        }
    }

    /// Records that the server of this listener does not respond to polls.
    pub(crate) fn lose_sight(&self, index: usize) {
        self.lock().lose_sight(index);
    }

    /// Records that a full poll has reached this listener's server. Returns whether that was unreachable at any time since
    /// the previous one began.
    pub(crate) fn begin_full_poll(&self, index: usize) -> bool {
        let mut state = self.lock();
        let listener = state.listeners.get_mut(index);
        let was_unreachable = listener.is_some_and(|listener| std::mem::take(&mut listener.is_out_of_sight));
        if was_unreachable {
            state.follow_outages();
        }
        was_unreachable
    }

    /// Whether the server of this listener needs an early poll, because it was unreachable and the listener is not
    /// reconnecting.
    pub(crate) fn wants_full_poll(&self, index: usize) -> bool {
        let state = self.lock();
        let listener = state.listeners.get(index);
        listener.is_some_and(|one| one.is_out_of_sight && one.state != ListenerState::Reconnecting)
    }

    /// The address of a listener's server, as it is shown.
    pub(crate) fn server_of(&self, index: usize) -> String {
        self.lock().listeners.get(index).map(|listener| listener.server.clone()).unwrap_or_default()
    }

    /// Records that the server has dropped one of the event notifications that report to a listener.
    pub(crate) fn lose_notification(&self, index: usize) {
        for app in &mut self.lock().apps {
            app.dropped_notifications.insert(index);
            app.warn(clock::time_of_day());
        }
    }

    /// Records that a listener has received a message.
    pub(crate) fn heard(&self, index: usize) {
        if let Some(listener) = self.lock().listeners.get_mut(index) {
            listener.last_event = Some(clock::time_of_day());
        }
    }
}

fn log_service_warnings(address: &Address, service: &str, changes: Changes) {
    for warning in changes.came {
        let cure = address.complete(warning.fix.clone());
        let Warning { id, text, .. } = warning;
        tracing::warn!(target: "activator", service, warning = id, "{text}; to fix it: {cure}");
    }
    for Warning { id, text, .. } in changes.went {
        tracing::info!(target: "activator", service, warning = id, "resolved: {text}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::activator::supervisor::testing::config;

    #[test]
    fn old_notifications_raise_a_warning_only_after_the_listener_had_time_to_receive_them() {
        let board = Board::new(&config(&[""]), &["x".to_owned()], SystemTime::now() - CATCHING_UP);
        let warns = || {
            let found = NewWarning {
                id: WarningId::NotificationsWait,
                text: String::new(),
                cure: Default::default(),
            };
            board.record_service(0, Some(1), vec![found]);
            !board.lock().listeners[0].warnings.list().is_empty()
        };

        assert!(!warns());
        board.listener(0, ListenerState::Listening, None);
        assert!(!warns());
        board.lock().listeners[0].since -= CATCHING_UP;
        assert!(warns());
    }
}
