//! Derives from the listeners and the polls whether an application's handlers cannot work, through no fault of theirs.

use super::State;
use super::app::AppBoard;
use super::listener::ListenerBoard;
use crate::activator::monitoring::status::view::ListenerState;
use crate::activator::monitoring::status::{Property, WarningId};
use std::time::{Instant, SystemTime};

impl State {
    /// Updates all applications, after a server has stopped or begun to answer.
    pub(super) fn follow_outages(&mut self) {
        self.apps.iter_mut().for_each(|app| follow(app, &self.listeners));
    }

    /// Updates one application.
    pub(super) fn follow_outage(&mut self, app: &str) {
        if let Some(app) = self.positions.get(app).and_then(|at| self.apps.get_mut(*at)) {
            follow(app, &self.listeners);
        }
    }
}

fn follow(app: &mut AppBoard, listeners: &[ListenerBoard]) {
    // A queue that has not been found yet may be on any server.
    let is_found = app.places.values().any(|place| place.target.is_some());
    let has_queue =
        |index: usize| !is_found || app.places.get(&index).is_some_and(|place| place.target.is_some());
    let is_unreachable =
        |listener: &ListenerBoard| listener.is_out_of_sight && listener.state != ListenerState::Disabled;
    let lacks_server = listeners.iter().enumerate().any(|(index, it)| is_unreachable(it) && has_queue(index));

    let mut warnings = app.places.values().flat_map(|place| place.warnings.list());
    let is_in_outage = lacks_server
        || warnings.any(|warning| WarningId::parse(&warning.id).is_some_and(|id| id.is(Property::Outage)));
    app.set_outage(is_in_outage, SystemTime::now(), Instant::now());
}
