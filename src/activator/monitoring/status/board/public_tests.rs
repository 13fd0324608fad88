//! Puts a marked text into each source of warnings, and tests that only the operator gets it.

use super::Board;
use crate::activator::launch::{LaunchId, Outcome};
use crate::activator::monitoring::readiness::Problem;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{FeedProgress, QueueStatus, Status, WarningId};
use crate::activator::supervisor::Record;
use crate::activator::supervisor::testing::config;
use crate::client::inspect::Snapshot;
use crate::client::inspect::snapshot::read::DELIVERY;
use crate::diagnosis::watching::Watcher;
use serde_json::json;
use std::sync::Arc;
use std::time::SystemTime;

const MARK: &str = "ann@example.com";
const FEED: &str = "kind = \"feed\"";
const HTTP: &str = "kind = \"http\"\nhttp.url = \"https://example.com/orders\"";

fn board(keys: &str) -> Board {
    Board::new(&config(&[keys]), &["x".to_owned()], SystemTime::now())
}

fn marks(status: &Status) -> usize {
    serde_json::to_string(status).unwrap().matches(MARK).count()
}

/// The public gets the same warnings as the operator, without any of the marks.
#[track_caller]
fn assert_hidden(board: &Board, expected_marks: usize) {
    let ids = |status: &Status| {
        let all = [&status.warnings, &status.apps[0].warnings, &status.listeners[0].warnings];
        all.into_iter().flatten().map(|warning| warning.id.clone()).collect::<Vec<_>>()
    };
    let (full, public) = (board.status(), board.public_status());

    assert!(marks(&full) >= expected_marks, "{full:#?}");
    assert_eq!(marks(&public), 0, "{public:#?}");
    assert_eq!(ids(&public), ids(&full));
}

#[test]
fn a_warning_that_may_quote_is_hidden_wherever_it_is_raised() {
    let found = || NewWarning { id: WarningId::MessagesRejected, text: MARK.to_owned(), cure: MARK.into() };
    let board = board("");
    board.record_inspection(0, "app0", None, QueueStatus::default(), vec![found()]);
    board.set_delivery_warnings(0, "app0", vec![found()]);
    board.record_service(0, None, vec![found()]);
    board.set_shared_queue(0, Some(found()));
    board.set_config_warning(Some(found()));
    assert_hidden(&board, 10);

    let problem =
        Problem { subject: "app0".to_owned(), id: "of-another-version".to_owned(), text: found().text };
    board.set_standby_problems(Some(vec![problem]));
    assert!(!board.readiness_facts().standby_problems.unwrap()[0].text.contains(MARK));
}

#[test]
fn the_errors_that_the_database_has_stored_are_hidden() {
    let schedule = |seconds: i64, skipped: i64, error: Option<&str>| json!({ "name": MARK, "seconds": seconds, "skipped": skipped, "error": error });
    let snapshot = json!({
        "rejections": [{ "service": "orders", "count": 1, "reason": MARK }],
        "schedules": [schedule(0, 0, Some(MARK)), schedule(600, 0, None), schedule(0, 9, None)],
        "outgoing": [{ "service": "orders", "count": 1, "seconds": 600, "reason": MARK }],
        "overdue": [{ "service": "orders", "count": 1, "seconds": 600, "reason": MARK }],
        "held": [{ "to_service": "orders", "count": 1, "status": MARK }],
        "unread": [{ "part": DELIVERY, "reason": MARK }],
        "watches": [{ "name": "Orders", "error": MARK, "failing_seconds": 600, "stale_reason": MARK }],
    });
    let snapshot: Snapshot = serde_json::from_value(snapshot).unwrap();
    let findings = Watcher::default().check_application(&snapshot).into_iter();
    let found: Vec<NewWarning> = findings.filter_map(NewWarning::of_finding).collect();
    for id in [
        "messages-rejected",
        "schedule-failing",
        "schedule-overdue",
        "schedule-skipped",
        "pump-late",
        "pump-unseen",
    ] {
        assert!(
            found.iter().any(|found| found.id.as_str() == id && found.text.contains(MARK)),
            "{id}: {found:#?}"
        );
    }

    let board = board("");
    board.record_inspection(0, "app0", None, QueueStatus::default(), found);
    assert_hidden(&board, 6);
}

#[test]
fn the_reasons_of_feeds_and_endpoints_are_hidden() {
    let answer = format!("{MARK}: the endpoint answered 500 {MARK}: {MARK}");
    for keys in [FEED, HTTP] {
        for reason in [MARK, &answer] {
            let board = board(keys);
            let feed = Arc::new(FeedProgress::default());
            board.follow("app0", LaunchId::from_u128(1), Arc::clone(&feed));

            feed.dead_lettered(1, reason);
            feed.set_paused(Some(reason.to_owned()));
            feed.set_gone(Some(reason.to_owned()));
            feed.set_feed_error(Some(reason.to_owned()));
            assert_hidden(&board, 3);

            feed.set_unreadable(Some(reason.to_owned()));
            assert_hidden(&board, 3);
        }
    }
}

#[test]
fn the_output_of_a_handler_is_hidden() {
    let (board, launch) = (board("legacy = true"), LaunchId::from_u128(1));
    for _ in 0..5 {
        board.keep_tail("app0", launch, MARK.to_owned());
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
    assert_hidden(&board, 1);
}
