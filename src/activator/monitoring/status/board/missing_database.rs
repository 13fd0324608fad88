//! Warns of an application whose database is on no server.
//!
//! One server that lacks the database proves nothing, because a configuration may name several servers.

use super::app::QueueOnServer;
use super::polls::log_app_warnings;
use super::{Board, State};
use crate::activator::config::Application;
use crate::activator::monitoring::status::WarningId;
use crate::activator::monitoring::status::view::ListenerState;
use crate::activator::monitoring::status::warnings::{Changes, NewWarning};
use crate::activator::tasks::clock;

impl Board {
    /// Records that a listener's server does not have the database of an application. Returns whether no server has it.
    pub(crate) fn lacks_database(&self, listener: usize, app: &str) -> bool {
        let mut state = self.lock();
        let Some(board) = state.app(app) else { return false };
        let mut place = QueueOnServer::default();
        place.lacks_database = true;
        place.inspected = Some(clock::now());
        let before = board.places.insert(listener, place);

        let mut changes = state.update_database_warning(app);
        state.follow_outage(app);
        changes.went.extend(before.iter().flat_map(|place| place.warnings.list()).cloned());
        let is_missing = state.app(app).is_some_and(|board| !board.database_warning.list().is_empty());
        drop(state);
        log_app_warnings(self.own_address(), app, changes);
        is_missing
    }
}

impl State {
    /// Raises the warning if every server has answered that it lacks the database, and ends it otherwise.
    pub(super) fn update_database_warning(&mut self, app: &str) -> Changes {
        let Some(board) = self.positions.get(app).and_then(|at| self.apps.get_mut(*at)) else {
            return Changes::default();
        };

        // One of the notification services of a server polls for all of them.
        let pollers = || board.places.keys().filter_map(|index| self.listeners.get(*index));
        let mut enabled = self.listeners.iter().filter(|it| it.state != ListenerState::Disabled);
        let is_missing = board.places.values().all(|place| place.lacks_database)
            && enabled.all(|it| pollers().any(|poller| poller.server.eq_ignore_ascii_case(&it.server)));

        let found = is_missing.then(|| missing(&board.app));
        board.database_warning.replace(found.into_iter().collect(), clock::time_of_day())
    }
}

fn missing(app: &Application) -> NewWarning {
    let required_server = app.on.server.as_ref().filter(|_| app.strict_server);
    let (named, keys) = match required_server {
        Some(server) => (format!(" named {server}"), "`on.server` or `on.database`"),
        None => (String::new(), "`on.database`"),
    };
    NewWarning {
        id: WarningId::DatabaseMissing,
        text: format!("no server{named} has a database {} that the login can see", app.on.database),
        cure: format!("correct {keys}, restore the database, or add the notification service of its server")
            .into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::activator::config::Config;
    use crate::activator::monitoring::status::QueueStatus;
    use crate::activator::supervisor::testing::config;
    use std::time::SystemTime;

    #[test]
    fn a_database_is_missing_once_every_server_has_said_so_and_until_one_has_it() {
        let mut config = Config::clone(&config(&[""]));
        config.notifications = vec![config.notifications[0].clone(); 3];
        let board = Board::new(&config, &["a", "A", "b"].map(str::to_owned), SystemTime::now());
        let warnings = || Vec::from_iter(board.status().apps.remove(0).warnings.into_iter().map(|it| it.id));

        assert!(!board.lacks_database(0, "app0"), "the second server has not answered");
        assert_eq!(warnings(), [""; 0]);
        assert!(board.lacks_database(2, "app0"));
        assert_eq!(warnings(), ["database-missing"]);

        board.record_inspection(2, "app0", None, QueueStatus::default(), Vec::new());
        assert!(!board.lacks_database(0, "app0"));
        assert_eq!(warnings(), [""; 0]);
    }
}
