//! Whatever the HTTP status is, the other requests show whether the message or the endpoint caused the failure.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::stage::{APP, Stage};
use crate::activator::endpoint::{Answer, Endpoint};
use crate::activator::site::{cured, until, warning};
use crate::support;

/// Answers with the status that a message names.
fn as_named() -> Endpoint {
    Endpoint::start(|seen| Answer::status(seen.text().parse().unwrap_or(200)))
}

#[tokio::test]
async fn a_status_that_looks_like_an_outage_dead_letters_its_message_while_others_succeed() {
    let (stage, endpoint) = (Stage::new().await, as_named());
    let daemon = stage.daemon(&endpoint.url(), "max = 4\nhttp.attempts = 2\nhttp.retry = \"1ms\"");
    for status in ["307", "404", "405", "502"] {
        stage.send(&[status, "behind it"]).await;
    }
    endpoint.requests(4).await;
    stage.send(&["good"]).await;
    stage.until_rows("dbo.Hooks", 0).await;
    stage.until_rows("ssbroker.dead_letters WHERE cause = 'attempts' AND attempts = 2", 4).await;
    cured(&stage.state(), APP, "consumer-paused").await;
    daemon.stop().await;
}

#[tokio::test]
async fn an_endpoint_that_rejects_everything_costs_four_dead_letters_and_keeps_the_order_of_the_rest() {
    let (stage, is_broken) = (Stage::new().await, Arc::new(AtomicBool::new(true)));
    let broken = Arc::clone(&is_broken);
    let endpoint =
        Endpoint::start(move |_| Answer::status(if broken.load(Ordering::SeqCst) { 400 } else { 200 }));
    stage.send(&["1", "2", "3", "4", "5", "6", "7"]).await;
    let daemon = stage.daemon(&endpoint.url(), "http.retry = \"1ms\"");
    warning(&stage.state(), APP, "consumer-paused").await;
    endpoint.requests(7).await;
    is_broken.store(false, Ordering::SeqCst);
    stage.until_rows("dbo.Hooks", 0).await;
    daemon.stop().await;
    let mut texts = endpoint.texts();
    texts.dedup();
    assert_eq!((texts.concat(), stage.dead_letters().await.len()), ("1234567".to_owned(), 4));
}

#[tokio::test]
async fn retry_after_makes_any_status_wait() {
    let stage = Stage::new().await;
    let endpoint = Endpoint::start(|_| Answer::status(500).header("retry-after", "3600"));
    let daemon = stage.daemon(&endpoint.url(), "http.attempts = 1");
    stage.send(&["order"]).await;
    until(&stage.state(), APP, |app| app.retry_after.clone()).await;
    daemon.stop().await;
    assert_eq!((endpoint.seen().len(), stage.rows("dbo.Hooks").await), (1, 1));
}

#[tokio::test]
async fn a_message_that_always_gets_retry_after_leaves_turns_to_the_others() {
    let stage = Stage::new().await;
    let endpoint = Endpoint::start(|seen| match seen.text() == "limited" {
        true => Answer::status(429).header("retry-after", "1"),
        false => Answer::status(200),
    });
    stage.send(&["limited"]).await;
    stage.send(&["good"]).await;
    let daemon = stage.daemon(&endpoint.url(), "");
    support::until("the good message", || endpoint.texts().contains(&"good".to_owned())).await;
    daemon.stop().await;
    let texts = endpoint.texts();
    assert!(texts.iter().position(|text| text == "good").is_some_and(|position| position <= 2), "{texts:?}");
}

#[tokio::test]
async fn the_status_names_the_message_that_holds_a_conversation_and_one_command_removes_it() {
    let (stage, endpoint) = (Stage::new().await, as_named());
    let daemon = stage.daemon(&endpoint.url(), "http.retry = \"1h\"");
    stage.send(&["first", "500", "behind it"]).await;
    let held = until(&stage.state(), APP, |app| app.blocking.first().cloned()).await;
    assert!((held.sequence, held.attempts) == (1, 1) && held.error.contains("answered 500"), "{held:?}");
    stage.command(&format!("dlq add dbo.Hooks {} 1", held.conversation)).await;
    support::until("the last message", || endpoint.texts() == ["first", "500", "behind it"]).await;
    until(&stage.state(), APP, |app| app.blocking.is_empty().then_some(())).await;
    stage.until_rows("ssbroker.dead_letters WHERE attempts = 1 AND reason LIKE '%answered 500%'", 1).await;
    daemon.stop().await;
}

#[tokio::test]
async fn a_run_of_bad_messages_is_not_called_an_outage_and_one_command_removes_the_failing_ones() {
    let (stage, endpoint) = (Stage::new().await, as_named());
    for _ in 0..6 {
        stage.send(&["500", "500", "good"]).await;
    }
    let daemon = stage.daemon(&endpoint.url(), "http.retry = \"1h\"");
    until(&stage.state(), APP, |app| (app.blocking.len() == 6).then_some(())).await;
    let paused = warning(&stage.state(), APP, "consumer-paused").await;
    let said = ["6 conversations", "or these messages are bad", "answered 500"];
    assert!(said.iter().all(|it| paused.text.contains(it)) && !paused.text.contains("down"), "{paused:?}");
    assert!(paused.cure.contains("--failing") && paused.cure.contains("jobs = true"), "{paused:?}");

    let listed = stage.command("dlq add dbo.Hooks --failing").await;
    assert_eq!(
        (listed.matches("answered 500").count(), stage.dead_letters().await.len()),
        (6, 0),
        "{listed}"
    );
    // On a slow machine, the command can end before the next message has failed.
    support::eventually(|| async {
        let left = 12 - stage.dead_letters().await.len();
        stage.command(&format!("dlq add dbo.Hooks --failing --yes --max {left}")).await;
        (stage.dead_letters().await.len() == 12).then_some(()).ok_or("bad messages are left")
    })
    .await;
    stage.until_rows("dbo.Hooks", 0).await;
    cured(&stage.state(), APP, "consumer-paused").await;
    until(&stage.state(), APP, |app| app.blocking.is_empty().then_some(())).await;
    daemon.stop().await;
    assert_eq!(endpoint.texts().iter().filter(|text| *text == "good").count(), 6);
}

#[tokio::test]
async fn a_caller_gets_an_error_for_a_dead_letter_only_if_its_dialog_carried_nothing_else() {
    let (stage, endpoint) = (Stage::new().await, as_named());
    for texts in [&["422", "behind it"][..], &["first", "422"], &["422"]] {
        stage.send(texts).await;
    }
    let daemon = stage.daemon(&endpoint.url(), "http.notify_sender = true");
    stage.until_rows("ssbroker.dead_letters", 3).await;
    stage.until_rows("dbo.Hooks", 0).await;
    daemon.stop().await;
    let error = "dbo.Replies WHERE CAST(message_body AS nvarchar(max)) LIKE '%answered 422%'";
    assert_eq!((stage.rows(error).await, stage.rows("dbo.Replies").await, endpoint.seen().len()), (1, 1, 5));
}
