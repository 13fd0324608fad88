//! Tests that the exit codes of a legacy handler reach the metrics and the warnings.

use super::Board;
use crate::activator::launch::{LaunchId, Outcome};
use crate::activator::monitoring::readiness::judge;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{ListenerState, QueueStatus, Warning, WarningId};
use crate::activator::supervisor::Record;
use crate::activator::supervisor::testing::config;
use std::time::SystemTime;

fn board(keys: &str) -> Board {
    let board = Board::new(&config(&[keys]), &["x".to_owned()], SystemTime::now());
    board.listener(0, ListenerState::Listening, None);
    board
}

/// Records exits with this code, and returns the warnings after them.
fn exit(board: &Board, times: usize, code: i32, asked: bool) -> Vec<Warning> {
    for _ in 0..times {
        board.record(&Record::Exited {
            launch: LaunchId::from_u128(1),
            app: "app0".to_owned(),
            pid: None,
            outcome: Outcome::Code(code),
            worker: None,
            asked,
            lasted: None,
            running: 0,
        });
    }
    board.public_status().apps.remove(0).warnings
}

#[test]
fn five_exit_codes_in_a_row_raise_a_warning_until_an_exit_with_0() {
    let board = board("legacy = true");
    assert_eq!(exit(&board, 4, 1, false), []);
    assert_eq!(exit(&board, 1, 0, false), []);
    assert_eq!(exit(&board, 4, 1, false), []);

    let warnings = exit(&board, 1, 7, false);
    assert!(matches!(&warnings[..], [only] if only.id == "exits-with-error"), "{warnings:?}");
    assert!(
        warnings[0].text.contains("5 times") && warnings[0].text.contains(&Outcome::Code(7).to_string()),
        "{warnings:?}"
    );
    assert_eq!(board.counts().0[0].failed_exits, 9);
    assert_eq!(judge(&board.public_status(), &board.readiness_facts()), Ok("ready".to_owned()));

    assert_eq!(exit(&board, 1, 0, false), []);
}

#[test]
fn a_stop_raises_no_such_warning() {
    assert_eq!(exit(&board("legacy = true"), 8, 143, true), []);
}

#[test]
fn exit_codes_count_only_while_the_server_answers_and_the_queue_is_enabled() {
    let board = board("legacy = true");
    let warns = || exit(&board, 5, 1, false).iter().any(|warning| warning.id == "exits-with-error");
    board.lose_sight(0);
    assert!(!warns());

    board.begin_full_poll(0);
    let disabled = NewWarning { id: WarningId::QueueDisabled, text: String::new(), cure: Default::default() };
    board.record_inspection(0, "app0", None, QueueStatus::default(), vec![disabled]);
    assert!(!warns());

    board.record_inspection(0, "app0", None, QueueStatus::default(), Vec::new());
    assert!(warns());
}
