//! The role of this activator in an active/standby pair.
//!
//! A standby neither polls nor launches, so nothing could end a warning of its active time. The board therefore discards
//! that time whenever a standby's status is read, and again when it takes over. Each part lists what it keeps, so that
//! neither a new warning nor the late report of a stopped task can outlast the role.

use super::listener::ListenerBoard;
use super::{Board, State};
use crate::activator::config::Config;
use crate::activator::monitoring::status::WarningId;
use crate::activator::monitoring::status::view::{ListenerState, PairRole, PairStatus};
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::tasks::clock;
use crate::activator::text::moments::rfc3339;
use std::time::SystemTime;

impl Board {
    /// Records this activator's role, the machine of the active activator, and any error in determining it. The caller
    /// logs that error.
    pub(crate) fn pair(&self, role: PairRole, active_on: &str, error: Option<String>) {
        let mut state = self.lock();
        let now = clock::time_of_day();
        state.forget_active_time_on_standby(now);
        state.apps.iter_mut().for_each(|app| app.is_standby = role == PairRole::Standby);
        drop(state.pair_warning.replace(error.as_deref().map(lease_unseen).into_iter().collect(), now));

        let since = state.pair.take().filter(|before| before.role == role).map(|before| before.since);
        let since = since.unwrap_or_else(|| rfc3339(now));
        state.pair = Some(PairStatus { role, since, active_on: active_on.to_owned(), error });
    }

    /// Marks every enabled notification service as on standby, because the active activator listens on it.
    pub(crate) fn stand_by(&self, config: &Config) {
        for (index, service) in config.notifications.iter().enumerate().filter(|(_, one)| one.enabled) {
            tracing::debug!(target: "activator", service = service.name, "handled by the active activator");
            self.listener(index, ListenerState::Standby, None);
        }
    }

    /// This activator's status in an active/standby pair.
    pub(crate) fn pair_status(&self) -> Option<PairStatus> {
        self.lock().pair.clone()
    }
}

impl State {
    pub(super) fn forget_active_time_on_standby(&mut self, now: SystemTime) {
        if self.pair.as_ref().is_none_or(|pair| pair.role == PairRole::Active) {
            return;
        }

        self.apps.iter_mut().for_each(|app| app.stand_by(now));
        for listener in &mut self.listeners {
            let state = match listener.state {
                ListenerState::Disabled => ListenerState::Disabled,
                _ => ListenerState::Standby,
            };
            *listener = ListenerBoard {
                state,
                since: if listener.state == state { listener.since } else { now },
                last_event: listener.last_event,
                ..ListenerBoard::new(&listener.service, &listener.server, true, now)
            };
        }
    }
}

fn lease_unseen(error: &str) -> NewWarning {
    NewWarning {
        id: WarningId::NotListening,
        text: format!("this activator launches nothing, and cannot tell whether its peer does: {error}"),
        cure: "check that the server of `pair.lease` is running, and that the login has SELECT, INSERT and UPDATE on \
               ssbroker.leases".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::activator::launch::LaunchId;
    use crate::activator::monitoring::readiness::judge;
    use crate::activator::monitoring::status::QueueStatus;
    use crate::activator::supervisor::testing::config;

    fn active_board() -> Board {
        let board = Board::new(&config(&[""]), &["x".to_owned()], SystemTime::now());
        board.pair(PairRole::Active, "here", None);
        board
    }

    /// Raises a warning in each place that has some.
    fn report_trouble(board: &Board) {
        let found = |id| vec![NewWarning { id, text: String::new(), cure: Default::default() }];
        board.listener(0, ListenerState::Failing, Some("no answer".to_owned()));
        board.record_service(0, None, found(WarningId::ScanFailing));
        board.record_inspection(0, "app0", None, QueueStatus::default(), found(WarningId::QueueDisabled));
        board.lock().with("app0", |app| {
            app.set_obstacle(Some("no program".to_owned()), SystemTime::now());
            app.totals().set_paused(LaunchId::from_u128(1), Some("an outage"));
        });
    }

    fn warnings(board: &Board) -> Vec<String> {
        let status = board.status();
        let all = [&status.warnings, &status.apps[0].warnings, &status.listeners[0].warnings];
        let ids = all.into_iter().flatten().map(|warning| warning.id.clone());
        ids.chain(status.listeners[0].error.clone()).collect()
    }

    #[test]
    fn a_standby_keeps_no_warning_of_its_active_time_even_if_it_is_reported_late() {
        let board = active_board();
        report_trouble(&board);
        assert_eq!(
            warnings(&board),
            ["cannot-launch", "consumer-paused", "queue-disabled", "scan-failing", "no answer"]
        );

        board.pair(PairRole::Standby, "there", None);
        board.set_standby_problems(Some(Vec::new()));
        assert_eq!(warnings(&board), [""; 0]);
        report_trouble(&board);
        assert_eq!(warnings(&board), [""; 0]);
        assert!(judge(&board.status(), &board.readiness_facts()).is_ok());

        report_trouble(&board);
        board.pair(PairRole::Active, "here", None);
        assert_eq!(warnings(&board), [""; 0]);
    }

    #[test]
    fn a_standby_warns_of_its_missing_program_and_of_a_lease_that_it_cannot_read() {
        let board = active_board();
        board.set_missing_program("app0", Some("no program".to_owned()));
        board.pair(PairRole::Standby, "", Some("no answer".to_owned()));
        assert_eq!(warnings(&board), ["not-listening", "cannot-launch"]);

        board.set_missing_program("app0", None);
        board.pair(PairRole::Standby, "there", None);
        assert_eq!(warnings(&board), [""; 0]);
    }
}
