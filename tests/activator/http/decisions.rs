//! The response header `ssbroker-decision`, and responses that are too large, in both modes.

use ssbroker::client::Table;

use super::stage::Stage;
use crate::activator::endpoint::{Answer, Endpoint};

const MODES: [&str; 2] = ["jobs = false", "jobs = true"];

async fn stage() -> Stage {
    let stage = Stage::new().await;
    stage.create_tables(&[Table::WorkItems]).await;
    stage
}

/// Answers a message `STATUS DECISION` with these and a wait of an hour, and any other message with 200.
fn deciding() -> Endpoint {
    Endpoint::start(|seen| match seen.text().split_once(' ') {
        Some((status, decision)) => Answer::status(status.parse().unwrap())
            .header("ssbroker-decision", decision)
            .header("retry-after", "3600")
            .body("no such customer"),
        None => Answer::status(200),
    })
}

#[tokio::test]
async fn dead_rejects_each_message_at_once_whatever_its_status() {
    let texts = [200, 302, 400, 401, 410, 422, 429, 500, 503].map(|status| format!("{status} dead"));
    for mode in MODES {
        let (stage, endpoint) = (stage().await, deciding());
        stage.send(&texts.each_ref().map(String::as_str)).await;
        let daemon = stage.daemon(&endpoint.url(), &format!("{mode}\nhttp.reply = \"DEFAULT\""));
        stage.until_rows("ssbroker.dead_letters WHERE cause = 'refused' AND attempts = 1", 9).await;
        daemon.stop().await;
        let letters = stage.dead_letters().await;
        assert!(letters.iter().all(|[_, _, reason]| reason.ends_with(": no such customer")), "{letters:?}");
        assert_eq!((endpoint.seen().len(), stage.rows("dbo.Replies").await), (9, 0), "{mode}");
    }
}

#[tokio::test]
async fn retry_postpones_only_its_own_message_and_uses_up_no_attempt() {
    for mode in MODES {
        let (stage, endpoint) = (stage().await, deciding());
        stage.send(&["200 retry=1h"]).await;
        stage.send(&["410 retry=20ms"]).await;
        let daemon = stage.daemon(&endpoint.url(), &format!("{mode}\nhttp.attempts = 1"));
        let posted = |text: &str| endpoint.texts().iter().filter(|it| *it == text).count();
        crate::support::until("three attempts", || posted("410 retry=20ms") >= 3).await;
        stage.send(&["good"]).await;
        crate::support::until("the good message", || posted("good") == 1).await;
        daemon.stop().await;
        let kept = stage.rows("dbo.Hooks").await + stage.rows("ssbroker.work_items").await;
        assert_eq!((posted("200 retry=1h"), kept, stage.dead_letters().await.len()), (1, 2, 0), "{mode}");
    }
}

#[tokio::test]
async fn an_invalid_decision_is_a_failed_attempt() {
    for mode in MODES {
        let (stage, endpoint) = (stage().await, deciding());
        stage.send(&["200 done", "200 ", "410 retry=30", "422 retry=400d"]).await;
        let daemon =
            stage.daemon(&endpoint.url(), &format!("{mode}\nhttp.attempts = 2\nhttp.retry = \"1ms\""));
        let explained = "attempts = 2 AND reason LIKE '%invalid header ssbroker-decision%'";
        stage.until_rows(&format!("ssbroker.dead_letters WHERE {explained}"), 4).await;
        daemon.stop().await;
    }
}

#[tokio::test]
async fn a_message_with_too_large_a_response_is_posted_once_even_if_all_are() {
    for mode in MODES {
        let (stage, endpoint) = (stage().await, Endpoint::start(|_| Answer::status(200).body(vec![0; 2000])));
        stage.send(&["invoice"; 8]).await;
        let keys = format!("{mode}\nhttp.reply = \"DEFAULT\"\nhttp.max_response = \"1KiB\"");
        let daemon = stage.daemon(&endpoint.url(), &keys);
        stage.until_rows("ssbroker.dead_letters WHERE reason LIKE '%http.max_response%'", 8).await;
        daemon.stop().await;
        assert_eq!(endpoint.seen().len(), 8, "{mode}");
    }
}

#[tokio::test]
async fn a_stack_trace_is_stored_without_secrets_and_does_not_reach_the_sender() {
    let frames = "\r\n  at send(secret-token)".repeat(200);
    for mode in MODES {
        let stage = stage().await;
        let body = format!("KeyError: 'name'\r\nin line 2\r\nStack trace:{frames}");
        let endpoint = Endpoint::start(move |_| Answer::status(500).body(body.clone()));
        stage.send(&["ann"]).await;
        let settings = "http.attempts = 1\nhttp.notify_sender = true\nhttp.headers.x-key = \"secret-token\"";
        let daemon = stage.daemon(&endpoint.url(), &format!("{mode}\n{settings}"));
        let error = "dbo.Replies WHERE CAST(message_body AS nvarchar(max)) LIKE";
        stage.until_rows(&format!("{error} '%KeyError%'"), 1).await;
        daemon.stop().await;
        assert_eq!(stage.rows(&format!("{error} '%Stack trace%'")).await, 0, "{mode}");
        let [_, _, reason] = stage.dead_letters().await.remove(0);
        assert!(
            reason.contains(": KeyError: 'name'\nin line 2\nStack trace:\n  at send((hidden))\n"),
            "{reason}"
        );
        assert_eq!(reason.len(), 2_000);
    }
}
