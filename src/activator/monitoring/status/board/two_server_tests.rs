//! Tests an application that has its queue on two servers, of which one is in trouble.

use super::Board;
use crate::activator::config::Config;
use crate::activator::launch::{LaunchId, Outcome, Target};
use crate::activator::monitoring::readiness::judge;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{ListenerState, QueueStatus, WarningId};
use crate::activator::supervisor::Record;
use crate::activator::supervisor::testing::{config, notice};
use std::time::SystemTime;

fn board() -> Board {
    let mut config = Config::clone(&config(&["legacy = true"]));
    config.notifications = vec![config.notifications[0].clone(); 2];
    let board = Board::new(&config, &["a", "b"].map(str::to_owned), SystemTime::now());
    for listener in 0..2 {
        board.listener(listener, ListenerState::Listening, None);
        poll(&board, listener, &[]);
    }
    board
}

fn poll(board: &Board, listener: usize, ids: &[WarningId]) {
    let found =
        ids.iter().map(|&id| NewWarning { id, text: String::new(), cure: Default::default() }).collect();
    board.record_inspection(
        listener,
        "app0",
        Some(Target::from(&notice("S", "q0"))),
        QueueStatus::default(),
        found,
    );
}

/// Whether five crashes of processes for this listener's server raise a warning.
fn reports_crashes(board: &Board, listener: usize) -> bool {
    for launch in (0..5).map(LaunchId::from_u128) {
        board.launched_for("app0", launch, listener);
        let (app, outcome) = ("app0".to_owned(), Outcome::Code(1));
        board.record(&Record::Exited {
            launch,
            app,
            pid: None,
            outcome,
            worker: None,
            asked: false,
            lasted: None,
            running: 0,
        });
    }
    board.status().apps[0].warnings.iter().any(|warning| warning.id == WarningId::ExitsWithError)
}

#[test]
fn a_dropped_notification_stays_with_its_service_when_a_reload_removes_another() {
    let board = board();
    board.lose_notification(1);
    board.configure(&config(&["legacy = true"]), &["b".to_owned()]);
    poll(&board, 0, &[WarningId::RightSelect]);

    let warnings = &board.status().apps[0].warnings;
    assert!(warnings.iter().any(|warning| warning.id == WarningId::NotificationMissing), "{warnings:?}");
}

#[test]
fn an_outage_explains_only_the_failures_of_its_own_queue() {
    let (unreachable, disabled) = (board(), board());
    unreachable.lose_sight(1);
    poll(&disabled, 1, &[WarningId::QueueDisabled]);

    for board in [unreachable, disabled] {
        assert!(!reports_crashes(&board, 1));
        assert!(reports_crashes(&board, 0));
    }
}

#[test]
fn a_single_user_or_secondary_database_blocks_an_application_that_has_no_other_queue() {
    let is_ready = |board: &Board| judge(&board.public_status(), &board.readiness_facts()).is_ok();
    for id in [WarningId::DatabaseSingleUser, WarningId::DatabaseSecondary] {
        let board = board();
        poll(&board, 0, &[id]);
        assert!(is_ready(&board));

        poll(&board, 1, &[WarningId::DatabaseSecondary]);
        assert!(!is_ready(&board));
        board.lacks_database(1, "app0");
        assert!(!is_ready(&board));

        poll(&board, 0, &[]);
        assert!(is_ready(&board));
    }
}
