//! What each kind of failure does to a message.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use ssbroker::activator::control::Request;
use ssbroker::client::Table;

use super::stage::{APP, Stage, stop};
use crate::activator::endpoint::{Answer, Endpoint};
use crate::activator::site::{cured, order, until, warning};
use crate::support;

/// One failed attempt makes a dead letter, so a failure that is counted by mistake shows at once.
const ONE_ATTEMPT: &str = "http.attempts = 1";

#[tokio::test]
async fn each_status_dead_letters_at_once_or_after_the_attempts() {
    let stage = Stage::new().await;
    let endpoint = Endpoint::start(|seen| Answer::status(seen.text().parse().unwrap()).body("no\nway"));
    let daemon = stage.daemon(&endpoint.url(), "http.attempts = 2\nhttp.retry = \"1ms\"");
    stage.send(&["400", "413", "415", "422", "202", "500", "409", "200"]).await;
    endpoint.requests(10).await;
    let expected = ["400", "413", "415", "422", "202", "500", "500", "409", "409", "200"];
    assert_eq!(endpoint.texts(), expected);
    let letters = stage.dead_letters().await;
    let causes: Vec<_> = letters.iter().map(|[_, cause, _]| cause.as_str()).collect();
    assert_eq!(causes, [["refused"; 4].as_slice(), &["attempts"; 2]].concat());
    assert_eq!(letters[0][2], "the endpoint answered 400 Bad Request: no\nway");
    daemon.stop().await;
}

#[tokio::test]
async fn an_outage_of_any_kind_counts_no_attempt() {
    let outages = ["401", "403", "404", "408", "429", "502", "503", "504", "close", "hang"];
    let (stage, is_down) = (Stage::new().await, Arc::new(AtomicBool::new(true)));
    let down = Arc::clone(&is_down);
    let endpoint = Endpoint::start(move |seen| match seen.text() {
        _ if !down.load(Ordering::SeqCst) => Answer::status(200),
        "close" => Answer::close(),
        "hang" => Answer::hang(),
        status => Answer::status(status.parse().unwrap()),
    });
    for outage in outages {
        stage.send(&[outage]).await;
    }
    let daemon = stage.daemon(&endpoint.url(), &format!("max = 10\n{ONE_ATTEMPT}\nhttp.timeout = \"1s\""));
    support::until("every outage", || {
        outages.iter().all(|it| endpoint.texts().iter().any(|text| text == it))
    })
    .await;
    warning(&stage.state(), APP, "consumer-paused").await;
    // The request that hangs has timed out.
    until(&stage.state(), APP, |app| (app.running == 0).then_some(())).await;
    daemon.stop().await;
    assert_eq!((stage.rows("dbo.Hooks").await, stage.dead_letters().await), (10, vec![]));

    is_down.store(false, Ordering::SeqCst);
    let (before, daemon) = (endpoint.seen().len(), stage.daemon(&endpoint.url(), ONE_ATTEMPT));
    let again = endpoint.requests(before + 10).await.split_off(before);
    assert!(again.iter().all(|seen| seen.header("ssbroker-attempt") != "1"), "{again:?}");
    daemon.stop().await;
}

#[tokio::test]
async fn without_tables_messages_wait_for_an_unreachable_endpoint_and_keep_their_order() {
    let (stage, mut endpoint) = (Stage::without_tables().await, Endpoint::start(|_| Answer::status(200)));
    endpoint.go_down().await;
    let daemon = stage.daemon(&endpoint.url(), ONE_ATTEMPT);
    stage.send(&["one", "two", "three"]).await;
    let down = warning(&stage.state(), APP, "consumer-paused").await;
    assert!(
        down.text.contains("is down") && down.text.contains("cannot connect to the endpoint"),
        "{down:?}"
    );
    assert!(!down.cure.contains("dlq add"), "{down:?}");
    endpoint.come_up();
    endpoint.requests(3).await;
    assert_eq!(endpoint.texts(), ["one", "two", "three"]);
    cured(&stage.state(), APP, "consumer-paused").await;
    daemon.stop().await;
}

#[tokio::test]
async fn retry_after_holds_back_every_conversation() {
    let (stage, calls) = (Stage::new().await, AtomicUsize::new(0));
    let endpoint = Endpoint::start(move |_| match calls.fetch_add(1, Ordering::SeqCst) {
        0 => Answer::status(429).header("retry-after", "1"),
        _ => Answer::status(200),
    });
    let daemon = stage.daemon(&endpoint.url(), "max = 2");
    stage.send(&["limited"]).await;
    endpoint.requests(1).await;
    until(&stage.state(), APP, |app| (app.running == 0).then_some(())).await;
    stage.send(&["another"]).await;
    let seen = endpoint.requests(3).await;
    assert!(seen[1].at - seen[0].at >= Duration::from_secs(1), "{seen:?}");
    daemon.stop().await;
}

#[tokio::test]
async fn a_message_without_a_response_becomes_a_dead_letter_while_others_succeed() {
    for (poison, cause) in [("hang", "timed out"), ("close", "no response")] {
        let stage = Stage::new().await;
        let endpoint = Endpoint::start(|seen| match seen.text() {
            "hang" => Answer::hang(),
            "close" => Answer::close(),
            _ => Answer::status(200),
        });
        stage.send(&[poison, "behind it"]).await;
        let daemon = stage
            .daemon(&endpoint.url(), "http.attempts = 2\nhttp.retry = \"1ms\"\nhttp.timeout = \"300ms\"");
        endpoint.requests(1).await;
        // On a busy machine, a good message can time out too.
        while !endpoint.texts().iter().any(|text| text == "behind it") {
            let (count, _dialog) = (endpoint.seen().len(), stage.send(&["good"]).await);
            endpoint.requests(count + 1).await;
        }
        let letters = stage.dead_letters().await;
        let [_, kind, reason] = letters.iter().find(|[text, ..]| text == poison).unwrap();
        assert!(kind == "timed_out" && reason.contains(cause), "{letters:?}");
        daemon.stop().await;
    }
}

#[tokio::test]
async fn the_id_is_the_same_in_every_attempt_and_after_a_requeue() {
    for tables in [&[Table::DeadLetters][..], &[Table::DeadLetters, Table::Retries]] {
        let (stage, calls) = (Stage::without_tables().await, AtomicUsize::new(0));
        stage.create_tables(tables).await;
        let endpoint =
            Endpoint::start(move |_| Answer::status([500, 400, 200][calls.fetch_add(1, Ordering::SeqCst)]));
        let daemon = stage.daemon(&endpoint.url(), "http.retry = \"1ms\"");
        stage.send(&["order"]).await;
        stage.until_rows("ssbroker.dead_letters", 1).await;
        warning(&stage.state(), APP, "dead-letters").await;
        // A reader that starts looks for requeued messages at once.
        daemon.stop().await;
        stage.command("dlq requeue 1").await;
        let daemon = stage.daemon(&endpoint.url(), "");
        let seen = endpoint.requests(3).await;
        assert!(seen.iter().all(|it| it.header("webhook-id") == seen[0].header("webhook-id")), "{seen:?}");
        assert_eq!([0, 1].map(|at| seen[at].header("ssbroker-attempt")), ["1", "2"]);
        daemon.stop().await;
        assert_eq!(stage.rows("ssbroker.dead_letters").await, 0);
    }
}

#[tokio::test]
async fn a_rejected_message_stays_in_the_queue_until_there_is_a_dead_letter_table() {
    let stage = Stage::without_tables().await;
    let endpoint = Endpoint::start(|seen| Answer::status(if seen.text() == "bad" { 400 } else { 200 }));
    stage.send(&["first", "bad", "last"]).await;
    let daemon = stage.daemon(&endpoint.url(), "");
    warning(&stage.state(), APP, "consumer-blocked").await;
    assert!(!endpoint.texts().contains(&"last".to_owned()));
    stage.create_tables(&[Table::DeadLetters]).await;
    support::until("the last message", || endpoint.texts().contains(&"last".to_owned())).await;
    assert_eq!(stage.dead_letters().await[0][0], "bad");
    cured(&stage.state(), APP, "consumer-blocked").await;
    daemon.stop().await;
}

#[tokio::test]
async fn gone_pauses_the_application_until_it_is_resumed() {
    let (stage, calls) = (Stage::new().await, AtomicUsize::new(0));
    let endpoint = Endpoint::start(move |_| {
        Answer::status(if calls.fetch_add(1, Ordering::SeqCst) == 0 { 410 } else { 200 })
    });
    stage.send(&["one", "two"]).await;
    let daemon = stage.daemon(&endpoint.url(), ONE_ATTEMPT);
    warning(&stage.state(), APP, "endpoint-gone").await;
    until(&stage.state(), APP, |app| (app.paused && app.running == 0).then_some(())).await;
    assert_eq!(endpoint.texts(), ["one"]);
    order(&stage.state(), Request::Resume { app: None }).await;
    endpoint.requests(3).await;
    assert_eq!(endpoint.texts(), ["one", "one", "two"]);
    cured(&stage.state(), APP, "endpoint-gone").await;
    daemon.stop().await;
}

#[tokio::test]
async fn secrets_do_not_print_even_if_the_endpoint_repeats_them() {
    let stage = Stage::new().await;
    let echo =
        |seen: &crate::activator::endpoint::Seen| format!("{} {}", seen.target, seen.header("authorization"));
    let mut endpoint = Endpoint::start(move |seen| Answer::status(400).body(echo(seen)));
    endpoint.go_down().await;
    std::fs::write(stage.path("token"), "header-s3cret\n").unwrap();
    let keys = "http.headers.authorization = \"Bearer ${file:token}\"\n[log]\nlevel = \"trace\"";
    let activator = stage.process(&format!("{}?key=url-s3cret", endpoint.url()), keys);
    stage.send(&["order"]).await;
    let down = warning(&stage.state(), APP, "consumer-paused").await;
    endpoint.come_up();
    assert_eq!(endpoint.requests(1).await[0].header("authorization"), "Bearer header-s3cret");
    stage.until_rows("ssbroker.dead_letters", 1).await;
    stop(activator).await;
    let log = std::fs::read_to_string(stage.path("log")).unwrap();
    let printed = format!("{down:?} {:?} {log}", stage.dead_letters().await);
    assert!(printed.contains("POST (hidden) Bearer (hidden)") && !printed.contains("s3cret"), "{printed}");
}
