//! HTTP delivery with `jobs = true`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ssbroker::client::Table;
use tokio_util::sync::CancellationToken;

use super::stage::{APP, Stage, stop};
use crate::activator::daemon::{Daemon, parse};
use crate::activator::endpoint::{Answer, Endpoint, ReservedPort};
use crate::activator::site::{cured, until, warning};

pub(super) async fn stage() -> Stage {
    let stage = Stage::new().await;
    stage.create_tables(&[Table::WorkItems]).await;
    stage
}

#[tokio::test]
async fn every_status_is_retried_and_holds_up_no_later_job() {
    let endpoint = Endpoint::start(|seen| Answer::status(seen.text().parse().unwrap_or(200)));
    let stage = stage().await;
    stage.send(&["400", "404", "500", "503", "429", "good"]).await;
    let daemon = stage.daemon(&endpoint.url(), "jobs = true\nmax = 4");
    stage.until_rows("ssbroker.work_items WHERE attempts > 1", 5).await;
    assert_eq!((stage.rows("ssbroker.work_items").await, stage.dead_letters().await.len()), (5, 0));
    assert_eq!(endpoint.texts().iter().filter(|text| *text == "good").count(), 1);
    daemon.stop().await;
}

#[tokio::test]
async fn a_retry_schedule_replaces_the_default_and_needs_no_table_of_retries() {
    let (stage, endpoint) = (stage().await, Endpoint::start(|_| Answer::status(500)));
    stage.send(&["bad"]).await;
    let daemon = stage.daemon(&endpoint.url(), "jobs = true\nhttp.retry_schedule = [\"10ms\", \"20ms\"]");
    stage.until_rows("ssbroker.dead_letters WHERE attempts = 3", 1).await;
    assert_eq!(endpoint.texts().len(), 3);
    daemon.stop().await;
}

#[tokio::test]
async fn an_unreachable_endpoint_is_reported_and_uses_up_no_explicit_attempts() {
    let (stage, port) = (stage().await, ReservedPort::new());
    stage.send(&["one", "two"]).await;
    let daemon = stage.daemon(&format!("http://{}/", port.address()), "jobs = true\nhttp.attempts = 1");
    let found = warning(&stage.state(), APP, "consumer-paused").await;
    assert!(found.text.contains("is down"), "{found:?}");
    stage.until_rows("ssbroker.work_items WHERE attempts = 0 AND last_reason IS NOT NULL", 2).await;
    daemon.stop().await;
    assert!(stage.dead_letters().await.is_empty());
}

#[tokio::test]
async fn every_tool_shows_a_job_that_keeps_failing() {
    let (stage, endpoint) = (stage().await, Endpoint::start(|_| Answer::status(500)));
    stage.send(&["bad"]).await;
    let (activator, pages) =
        stage.process_with_pages(&endpoint.url(), "jobs = true\nhttp.retry = \"1h\"").await;
    stage.until_rows("ssbroker.work_items WHERE attempts = 1", 1).await;
    let aged = "UPDATE ssbroker.work_items SET attempts = 12, postponements = 88, \
                first_failed = DATEADD(hour, -2, first_failed)";
    stage.site.owner.batch(aged).await.unwrap();
    warning(&stage.state(), APP, "jobs-failing").await;
    warning(&stage.state(), APP, "jobs-postponed").await;
    pages.until_sample(&format!("jobs_waiting{{app=\"{APP}\"}} 1")).await;
    for (command, expected) in [
        ("queues", "0 running, 1 waiting"),
        ("queues --json", "\"jobs_running\":0,\"jobs_waiting\":1"),
        ("top --rounds 1", "jobs of [dbo].[Hooks]: 0 running, 1 waiting"),
        ("jobs list", "answered 500"),
        ("jobs list --json --queue dbo.Hooks", "\"state\":\"waiting\""),
        ("doctor", "1 job has failed for more than an hour"),
    ] {
        let output = stage.command(command).await;
        assert!(output.contains(expected), "{command}: {output}");
    }
    stop(activator).await;
}

#[tokio::test]
async fn a_job_has_ten_minutes_by_default_and_a_silent_handshake_still_fails_as_a_connection() {
    let (stage, silent) = (stage().await, std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let url = format!("https://{}/", silent.local_addr().unwrap());
    let timeout = |keys| parse(&stage.text(&url, keys)).applications[0].kind.http().unwrap().timeout;
    let timeouts = ["", "jobs = true", "jobs = true\nhttp.timeout = \"1d\""].map(timeout);
    assert_eq!(timeouts, [15, 600, 86_400].map(Duration::from_secs));
    stage.send(&["one"]).await;
    // The machine may have no certificate authorities.
    std::fs::write(stage.path("ca.pem"), crate::support::some_certificate()).unwrap();
    let activator = stage.process(&url, "jobs = true\nhttp.timeout = '400ms'\nhttp.ca = 'ca.pem'");
    stage.until_rows("ssbroker.work_items WHERE last_reason LIKE 'cannot connect%'", 1).await;
    stop(activator).await;
}

#[tokio::test]
async fn a_reload_starts_new_jobs_at_once_within_max_and_lets_running_jobs_finish() {
    let (stage, release) = (stage().await, CancellationToken::new());
    let held = release.clone();
    let endpoint = Endpoint::start(move |seen| match seen.text() {
        "long" => Answer::status(200).when(&held),
        _ => Answer::status(200),
    });
    let path = stage.path("activator.toml");
    let configure = |keys: &str| {
        let text = stage.text(&endpoint.url(), &format!("jobs = true\nstop_grace = \"1ms\"\n{keys}"));
        std::fs::write(stage.path("new.toml"), text).unwrap();
        std::fs::rename(stage.path("new.toml"), &path).unwrap();
    };
    configure("max = 1");
    stage.send(&["long"]).await;
    let (daemon, reload) = Daemon::of_file(&path);
    endpoint.requests(1).await;

    configure("max = 1\nhttp.headers.release = \"2\"");
    reload.reload().await;
    stage.send(&["short"]).await;
    until(&stage.state(), APP, |app| app.oldest.filter(|seconds| *seconds >= 1)).await;
    assert_eq!(endpoint.texts(), ["long"], "the running job still counts towards max");

    configure("max = 2\nhttp.headers.release = \"3\"");
    reload.reload().await;
    assert_eq!(endpoint.requests(2).await[1].header("release"), "3");
    release.cancel();
    stage.until_rows("ssbroker.work_items", 0).await;
    daemon.stop().await;
    assert_eq!(endpoint.texts(), ["long", "short"]);
}

#[tokio::test]
async fn a_shutdown_gives_a_running_job_only_its_grace_period() {
    let (stage, endpoint) = (stage().await, Endpoint::start(|_| Answer::hang()));
    stage.send(&["long"]).await;
    let daemon = stage.daemon(&endpoint.url(), "jobs = true\nstop_grace = \"1ms\"");
    endpoint.requests(1).await;
    daemon.stop().await;
    assert_eq!(stage.rows("ssbroker.work_items WHERE lease IS NULL AND attempts = 0").await, 1);
}

#[tokio::test]
#[ignore = "slow"]
async fn an_endpoint_that_only_fails_raises_a_warning_and_one_that_postpones_raises_none() {
    let (failing, postponing, is_down) = (stage().await, stage().await, Arc::new(AtomicBool::new(true)));
    let seen_down = Arc::clone(&is_down);
    let endpoint = Endpoint::start(move |seen| match seen.text() {
        "later" => Answer::status(503).header("ssbroker-decision", "retry=1h"),
        _ => Answer::status(if seen_down.load(Ordering::SeqCst) { 401 } else { 200 }),
    });
    postponing.send(&["later"; 3]).await;
    let daemon = postponing.daemon(&endpoint.url(), "jobs = true");
    endpoint.requests(3).await;
    failing.send(&["mail"; 3]).await;
    let (activator, pages) = failing.process_with_pages(&endpoint.url(), "jobs = true").await;
    tokio::time::sleep(Duration::from_secs(60)).await;
    let log = || std::fs::read_to_string(failing.path("log")).unwrap();
    crate::support::until("the warning in the log", || log().contains("has handled no message")).await;
    assert!(warning(&failing.state(), APP, "consumer-failing").await.text.contains("answered 401"));
    assert!(pages.get("/readyz").await.contains(" 503 "));
    let warnings = until(&postponing.state(), APP, |app| Some(app.warnings.clone())).await;
    assert!(warnings.iter().all(|warning| warning.id != "consumer-failing"), "{warnings:?}");
    is_down.store(false, Ordering::SeqCst);
    failing.send(&["mail"]).await;
    cured(&failing.state(), APP, "consumer-failing").await;
    stop(activator).await;
    daemon.stop().await;
}
