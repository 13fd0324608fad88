//! Tests that the reports of feeds reach the status and the metrics, and outlive their processes.

use super::Board;
use crate::activator::launch::{LaunchId, Outcome};
use crate::activator::monitoring::metrics::{Form, exposition};
use crate::activator::monitoring::status::{FeedProgress, QueueStatus};
use crate::activator::supervisor::Record;
use crate::activator::supervisor::testing::config;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

const APPS: [&str; 2] = ["kind = \"feed\"", ""];

fn board() -> Board {
    Board::new(&config(&APPS), &["x".to_owned()], SystemTime::now())
}

fn start(board: &Board, launch: u128) -> Arc<FeedProgress> {
    let feed = Arc::new(FeedProgress::default());
    board.follow("app0", LaunchId::from_u128(launch), Arc::clone(&feed));
    feed
}

fn exit(board: &Board, launch: u128) {
    exit_with(board, launch, Outcome::Code(0));
}

fn exit_with(board: &Board, launch: u128, outcome: Outcome) {
    board.record(&Record::Exited {
        launch: LaunchId::from_u128(launch),
        app: "app0".to_owned(),
        pid: None,
        outcome,
        worker: None,
        asked: false,
        lasted: None,
        running: 0,
    });
}

fn warnings(board: &Board) -> Vec<String> {
    board.status().apps[0].warnings.iter().map(|warning| warning.id.clone()).collect()
}

#[test]
fn unreadable_dead_letters_suggest_the_role() {
    let board = board();
    start(&board, 1).dead_lettered(1, "no customer");
    assert!(board.status().apps[0].warnings[0].cure.ends_with("the role ssbroker_consumer"));
}

#[test]
fn an_adopted_process_whose_exit_code_is_unknown_has_not_failed() {
    let board = board();
    board.record(&Record::Adopted { launch: LaunchId::from_u128(1), app: "app0".to_owned(), pid: 7 });
    exit_with(&board, 1, Outcome::Unknown);
    assert_eq!(board.counts().0[0].failed_exits, 0);
}

#[test]
fn a_handler_that_is_stopped_for_a_cancelled_job_has_not_failed() {
    let board = board();
    start(&board, 1).lose_job();
    start(&board, 2);
    for (launch, failures) in [(1, 0), (2, 1)] {
        exit_with(&board, launch, Outcome::Signal(15));
        assert_eq!(board.counts().0[0].failed_exits, failures);
    }
}

#[test]
fn totals_add_up_over_processes_and_reloads() {
    let board = board();
    for launch in 1..=2 {
        let feed = start(&board, launch);
        feed.handled(5);
        feed.retried();
        feed.dead_lettered(2, "a bug");
        feed.handler_took(Duration::from_millis(250) * launch as u32);
        exit(&board, launch);
        board.configure(&config(&APPS), &["x".to_owned()]);
    }
    for form in [Form::Prometheus, Form::OpenMetrics] {
        let page = exposition(form, &board.status(), &board.counts().0, 0, 0, 0);
        for sample in [
            "messages_handled_total{app=\"app0\"} 10",
            "messages_retried_total{app=\"app0\"} 2",
            "messages_dead_lettered_total{app=\"app0\"} 4",
            "handler_duration_seconds_sum{app=\"app0\"} 0.75",
            "handler_duration_seconds_count{app=\"app0\"} 2",
        ] {
            assert!(page.contains(&format!("ssbroker_activator_{sample}\n")), "{sample}\n{page}");
        }
        let bucket = page.lines().find(|line| line.contains("le=\"0.25\"")).unwrap();
        assert!(bucket.contains("app=\"app0\"") && bucket.ends_with(" 1"), "{bucket}");
        assert!(!page.contains("messages_handled_total{app=\"app1\"}"), "it has no feed: {page}");
    }
}

#[test]
fn a_pause_is_reported_until_that_feed_resumes() {
    let board = board();
    let (first, second) = (start(&board, 1), start(&board, 2));
    first.set_paused(Some("no \u{1b}[2Jdatabase".to_owned()));
    second.handled(1);
    second.set_paused(None);
    assert_eq!(warnings(&board), ["consumer-paused"]);
    let text = board.status().apps[0].warnings[0].text.clone();
    assert!(text.contains("database") && !text.contains('\u{1b}'), "{text}");
    first.set_paused(None);
    assert!(warnings(&board).is_empty());
}

#[test]
fn the_pause_of_an_ended_feed_is_reported_until_a_success_or_an_empty_queue() {
    let board = board();
    let empty = QueueStatus { depth: Some(0), ..QueueStatus::default() };
    let endings: [&dyn Fn(); 2] = [&|| start(&board, 2).handled(1), &|| {
        board.record_inspection(0, "app0", None, empty.clone(), Vec::new())
    }];
    for end in endings {
        start(&board, 1).set_paused(Some("no database".to_owned()));
        exit(&board, 1);
        assert_eq!(warnings(&board), ["consumer-paused"]);
        end();
        assert!(warnings(&board).is_empty());
    }
}

#[test]
fn the_table_decides_about_the_dead_letter_warning_where_it_can_be_read() {
    let board = board();
    board.record_inspection(0, "app0", None, QueueStatus::default(), Vec::new());
    let texts = || board.status().apps[0].warnings.iter().map(|one| one.text.clone()).collect::<Vec<_>>();
    start(&board, 1).dead_lettered(2, "a bug");
    assert!(matches!(&texts()[..], [text] if text.ends_with("a bug")), "{:?}", texts());
    board.set_dead_letters(0, "app0", Some(7));
    board.lose_sight(0);
    assert!(matches!(&texts()[..], [text] if text.contains("7 dead letters")), "{:?}", texts());
    assert_eq!(board.counts().0[0].dead_letters, None, "a stale number is not a sample");
    board.set_dead_letters(0, "app0", Some(0));
    assert!(texts().is_empty());
}

#[test]
fn without_a_table_the_dead_letter_warning_lasts_for_an_hour() {
    let (mut totals, now) = (super::FeedTotals::default(), std::time::Instant::now());
    totals.add_dead_letters(1, "a bug", now);
    let (app, audience) = (&config(&APPS).applications[0], super::Audience::Operator);
    let stands =
        |seconds| totals.recent_dead_letters(app, now + Duration::from_secs(seconds), audience).is_some();
    assert!(stands(3599) && !stands(3600));
}
