//! One queue's trouble causes no requests about the others, and launches cause no new statements.

use super::daemon::{Daemon, shell};
use super::site::{Site, status, until};
use super::stored_messages::{DEAD_LETTERS, RETRIES, add_retry};
use crate::support::{Link, Loss, run_script};
use ssbroker_emulator::{Fault, Trigger};
use std::time::Duration;
use tempfile::TempDir;

const QUEUES: usize = 40;

/// Starts an activator behind a link, and waits for the first inspection of every queue.
async fn start(state: &TempDir, script: &str) -> (Site, Link, Daemon) {
    start_with_faults(state, script, []).await
}

async fn start_with_faults(
    state: &TempDir,
    script: &str,
    faults: impl IntoIterator<Item = (Trigger, Fault)>,
) -> (Site, Link, Daemon) {
    let names: Vec<String> = (0..QUEUES).map(|number| format!("q{number}")).collect();
    let site = Site::new(&names.iter().map(String::as_str).collect::<Vec<_>>()).await;
    for (trigger, fault) in faults {
        site.embedded.emulator.faults().plan(trigger, fault);
    }

    let link = Link::to(&site.embedded.emulator).await;
    let connection = link.route(&site.embedded.emulator.connection_string("Sales")) + ";Encrypt=false";
    let apps: String = names.iter().map(|name| shell(name, script, "")).collect();
    let daemon = site.daemon_as(state.path(), &connection, &apps);

    until(state.path(), &names[QUEUES - 1], |app| app.depth).await;
    (site, link, daemon)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_failing_handler_and_a_dropped_queue_cause_no_full_polls() {
    let state = TempDir::new().unwrap();
    let (site, link, daemon) = start(&state, "exit 0").await;
    site.send("q0", 1).await;
    daemon.launched(2).await;

    link.record();
    site.run("DROP SERVICE [//q1]; DROP QUEUE dbo.q1;").await;
    daemon.launched(5).await;

    // A full poll takes about ten requests for each queue, and a regular one may fall into this time.
    let requests = link.take_recording().iter().filter(|transfer| transfer.is_request).count();
    assert!(requests < 2 * 10 * QUEUES, "{requests}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_sweep_keeps_its_text_while_a_handler_runs() {
    let state = TempDir::new().unwrap();
    let (site, link, daemon) = start(&state, "exec sleep 300").await;
    site.send("q0", 1).await;
    daemon.launched(1).await;

    // Only a statement that still has the busy queue gives the next one this position.
    link.cut_at("SELECT 1 AS position WHERE EXISTS (SELECT 1 FROM [Sales].[dbo].[q1]", Loss::RequestAndLink);
    crate::support::until("the statement for all queues", || link.is_down()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_due_retry_launches_its_handler_during_a_full_poll() {
    let state = TempDir::new().unwrap();
    let (site, _link, daemon) = start(&state, "exec sleep 300").await;
    run_script(&site.owner, DEAD_LETTERS).await;
    run_script(&site.owner, RETRIES).await;

    let inspection = Trigger::request().containing("AS can_select").always();
    let slowed = site.embedded.emulator.faults().plan(inspection, Fault::Delay(Duration::from_secs(2)));
    status(state.path()).await;
    add_retry(&site, "q0", 0).await;

    daemon.launched(1).await;
    assert!((1..QUEUES).contains(&(slowed.struck() as usize)), "the full poll has ended or never began");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_count_that_keeps_failing_lets_the_full_poll_reach_the_last_queue() {
    let state = TempDir::new().unwrap();
    // The depths become due after five seconds, before these inspections can finish.
    let inspection = Trigger::request().containing("AS can_select").always();
    let depths = Trigger::request().containing("GROUP BY t.parent_object_id").always();
    let faults = [(inspection, Fault::Delay(Duration::from_millis(200))), (depths, Fault::CutBefore)];

    let (site, _link, daemon) = start_with_faults(&state, "exec sleep 300", faults).await;

    site.send(&format!("q{}", QUEUES - 1), 1).await;
    daemon.launched(1).await;
}
