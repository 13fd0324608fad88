//! One queue's trouble causes no requests about the others, and launches cause no new statements.

use super::daemon::{Daemon, shell};
use super::site::{Site, until};
use crate::support::{Link, Loss};
use tempfile::TempDir;

const QUEUES: usize = 40;

/// Starts an activator behind a link, and waits for the first inspection of every queue.
async fn start(state: &TempDir, script: &str) -> (Site, Link, Daemon) {
    let names: Vec<String> = (0..QUEUES).map(|number| format!("q{number}")).collect();
    let site = Site::new(&names.iter().map(String::as_str).collect::<Vec<_>>()).await;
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
