//! HTTP delivery with `jobs = true`.

use ssbroker::client::Table;

use super::stage::{APP, Stage, stop};
use crate::activator::endpoint::{Answer, Endpoint, ReservedPort};
use crate::activator::site::warning;

async fn stage() -> Stage {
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
    let aged = "UPDATE ssbroker.work_items SET attempts = 12, first_failed = DATEADD(hour, -2, first_failed)";
    stage.site.owner.batch(aged).await.unwrap();
    warning(&stage.state(), APP, "jobs-failing").await;
    pages.until_sample(&format!("jobs_waiting{{app=\"{APP}\"}} 1")).await;
    for (command, expected) in [
        ("queues", "0 running, 1 waiting"),
        ("queues --json", "\"jobs_running\":0,\"jobs_waiting\":1"),
        ("top --rounds 1", "jobs of [dbo].[Hooks]: 0 running, 1 waiting"),
        ("retries", "answered 500"),
        ("retries --json --queue dbo.Hooks", "\"job\":true"),
        ("doctor", "1 job has failed for more than an hour"),
    ] {
        let output = stage.command(command).await;
        assert!(output.contains(expected), "{command}: {output}");
    }
    stop(activator).await;
}
