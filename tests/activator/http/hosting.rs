//! An endpoint inside an ordinary web application, with fallback pages, proxies and deployments.

use ssbroker_emulator::{Fault, Trigger};
use tokio_util::sync::CancellationToken;

use super::jobs::stage;
use super::stage::{APP, stop};
use crate::activator::endpoint::{Answer, Endpoint};
use crate::activator::site::{cured, until, warning};
use crate::support::eventually;

const ONE_ATTEMPT: &str = "jobs = true\nmax = 4\nhttp.attempts = 1\nhttp.retry = '10ms'";

fn html(body: &str) -> Answer {
    Answer::status(200).header("content-type", "Text/HTML; charset=utf-8").body(body.to_owned())
}

#[tokio::test]
async fn only_a_listed_status_finishes_a_message() {
    for mode in ["jobs = true", "jobs = false"] {
        let stage = stage().await;
        let endpoint = Endpoint::start(|seen| match seen.header("ssbroker-attempt") {
            "1" => html("<p>Welcome</p>"),
            "2" => Answer::status(202),
            _ => Answer::status(204),
        });
        stage.send(&["mail"]).await;
        let daemon =
            stage.daemon(&endpoint.url(), &format!("{mode}\nhttp.success = [204]\nhttp.retry = '10ms'"));
        until(&stage.state(), APP, |app| app.last_success.clone()).await;
        daemon.stop().await;
        assert_eq!(endpoint.texts(), ["mail"; 3], "{mode}");
    }
}

#[tokio::test]
async fn a_web_page_finishes_no_message() {
    let document = "\u{feff}<!-- offline -->\n<!DOCTYPE html><p>Back soon";
    tokio::join!(
        expect_second_request("jobs = true", "<h1>Back soon</h1>"),
        expect_second_request("", document),
        expect_second_request("http.reply = 'DEFAULT'", document),
    );
}

async fn expect_second_request(keys: &str, page: &'static str) {
    let stage = stage().await;
    let endpoint = Endpoint::start(move |seen| match seen.header("ssbroker-attempt") {
        "1" => html(page),
        _ => Answer::status(204),
    });
    stage.send(&["mail"]).await;
    let activator = stage.process(&endpoint.url(), &format!("{keys}\nhttp.retry = '10ms'"));
    until(&stage.state(), APP, |app| app.last_success.clone()).await;
    stop(activator).await;

    assert_eq!(endpoint.texts(), ["mail"; 2], "{keys}");
    let log = std::fs::read_to_string(stage.path("log")).unwrap();
    assert!(log.contains("with an HTML page") && log.contains("http.success = [200]"), "{log}");
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_message_whose_commit_is_always_cut_raises_a_warning_until_it_is_committed() {
    let stage = stage().await;
    stage.site.run("ALTER QUEUE dbo.Hooks WITH POISON_MESSAGE_HANDLING (STATUS = OFF);").await;
    let endpoint = Endpoint::start(|_| Answer::status(204));
    stage.send(&["slow"]).await;
    let cuts = stage.site.embedded.emulator.faults().plan(Trigger::commit().always(), Fault::CutBefore);
    let daemon = stage.daemon(&endpoint.url(), "");

    let cure = warning(&stage.state(), APP, "transaction-lost").await.cure;
    assert!(cure.contains("idle limit") && cure.contains("jobs = true"), "{cure}");
    assert!(endpoint.texts().len() >= 3);
    cuts.end();
    cured(&stage.state(), APP, "transaction-lost").await;
    daemon.stop().await;
    assert_eq!((stage.rows("dbo.Hooks").await, stage.dead_letters().await.len()), (0, 0));
}

#[tokio::test]
async fn plain_text_a_reply_in_xml_and_a_page_with_a_chosen_status_are_successes() {
    for (body, keys) in [
        ("ok", "jobs = true"),
        ("<html>", "jobs = true\nhttp.success = [200]"),
        ("<quote>5</quote>", "http.reply = 'DEFAULT'"),
    ] {
        let stage = stage().await;
        let endpoint = Endpoint::start(|seen| html(seen.text()));
        stage.send(&[body]).await;
        let daemon = stage.daemon(&endpoint.url(), keys);
        until(&stage.state(), APP, |app| app.last_success.clone()).await;
        daemon.stop().await;
        assert_eq!(endpoint.texts(), [body], "{keys}");
    }
}

#[tokio::test]
async fn the_error_for_an_unlisted_status_says_whether_the_handler_has_probably_run() {
    let stage = stage().await;
    let endpoint = Endpoint::start(|seen| html(seen.text()));
    stage.send(&["[204]", "<html>"]).await;
    let activator = stage.process(&endpoint.url(), "jobs = true\nhttp.success = [204]");
    for reason in [
        "the handler has probably run, so let it answer 204, or add 200 to http.success: [204]",
        "so check that http.url leads to the handler: <html>",
    ] {
        let log = || std::fs::read_to_string(stage.path("log")).unwrap_or_default();
        crate::support::until(reason, || log().contains(reason)).await;
    }
    stop(activator).await;
}

/// Answers with the status that the message names.
fn echo_status() -> Endpoint {
    Endpoint::start(|seen| match seen.text().split_once(' ') {
        Some((status, decision)) => {
            Answer::status(status.parse().unwrap()).header("ssbroker-decision", decision)
        }
        None => Answer::status(seen.text().parse().unwrap()),
    })
}

/// Waits until the outcome of a request that begins from now on has led to another one.
async fn until_retried(endpoint: &Endpoint, text: &str) {
    let count = || endpoint.texts().iter().filter(|seen| *seen == text).count();
    let before = count();
    crate::support::until("two more requests", || count() >= before + 2).await;
}

#[tokio::test]
async fn a_deployment_costs_no_attempt_for_fifteen_minutes_even_if_the_activator_restarts() {
    let stage = stage().await;
    let endpoint = echo_status();
    stage.send(&["501", "502", "503", "404", "500", "504", "503 dead", "501 invalid"]).await;
    let daemon = stage.daemon(&endpoint.url(), ONE_ATTEMPT);
    stage.until_rows("ssbroker.dead_letters", 5).await;
    for status in ["501", "502", "503"] {
        until_retried(&endpoint, status).await;
    }
    daemon.stop().await;
    assert_eq!(stage.rows("ssbroker.work_items WHERE attempts = 0 AND postponements = 0").await, 3);

    stage.site.run("UPDATE ssbroker.work_items SET first_failed = DATEADD(minute, -15, first_failed)").await;
    let daemon = stage.daemon(&endpoint.url(), ONE_ATTEMPT);
    stage.until_rows("ssbroker.dead_letters WHERE attempts = 1", 8).await;
    daemon.stop().await;
}

#[tokio::test]
async fn while_other_jobs_succeed_only_a_missing_handler_is_excused() {
    let stage = stage().await;
    let endpoint = echo_status();
    stage.send(&["501", "502", "503"]).await;
    let daemon = stage.daemon(&endpoint.url(), ONE_ATTEMPT);
    eventually(|| async {
        stage.send(&["204"]).await;
        (stage.dead_letters().await.len() >= 2).then_some(()).ok_or("502 and 503 are still excused")
    })
    .await;
    until_retried(&endpoint, "501").await;
    daemon.stop().await;
}

#[tokio::test]
async fn a_job_that_finishes_during_a_restart_does_not_end_the_excuse() {
    let stage = stage().await;
    let release = CancellationToken::new();
    let held = release.clone();
    let endpoint = Endpoint::start(move |seen| match seen.text() {
        "long" => Answer::status(204).when(&held),
        _ => Answer::status(503),
    });
    stage.send(&["long"]).await;
    let daemon = stage.daemon(&endpoint.url(), ONE_ATTEMPT);
    endpoint.requests(1).await;
    stage.send(&["late"]).await;
    until_retried(&endpoint, "late").await;
    release.cancel();
    until(&stage.state(), APP, |app| app.last_success.clone()).await;
    until_retried(&endpoint, "late").await;
    daemon.stop().await;
}

#[tokio::test]
async fn an_ordered_message_has_no_excuse() {
    let stage = stage().await;
    let endpoint = echo_status();
    stage.send(&["501"]).await;
    let daemon = stage.daemon(&endpoint.url(), "http.attempts = 1");
    stage.until_rows("ssbroker.dead_letters", 1).await;
    daemon.stop().await;
    assert_eq!(endpoint.texts(), ["501"]);
}
