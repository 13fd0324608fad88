//! Handlers that hang while messages wait are reported with their process id, and stopped if the configuration asks for
//! it.

use super::daemon::shell;
use super::site::{Site, cured, until, warning};
use crate::support::{quoted, quoted_program};
use ssbroker::activator::{ProcessRecord, Record};
use ssbroker_emulator::{Fault, Trigger};
use std::path::Path;
use std::time::Duration;
use tempfile::TempDir;

/// A script that does nothing when it is run first, and reads the queue `Orders` from then on.
fn hanging_once(state: &Path) -> String {
    let first = state.join("first");
    format!(
        "mkdir {} 2> /dev/null && exec sleep 300; exec {} digest-handler x Sales dbo Orders",
        quoted(first),
        quoted_program()
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_handler_that_does_nothing_while_messages_wait_is_named_with_its_process_id() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    let daemon = site.daemon(state.path(), &shell("Orders", "exec sleep 300", "hang = { after = \"1s\" }"));
    site.send("Orders", 2).await;
    let pid = daemon.launched(1).await[0];
    let told = warning(state.path(), "Orders", "handler-hangs").await;
    assert!(told.text.contains(&format!("process {pid} hangs")), "{told:?}");
    assert!(told.cure.contains(&format!("kill {pid}")), "{told:?}");
    assert!(
        daemon.records().iter().all(|record| !matches!(record, Record::Exited { .. })),
        "nobody asked to end it"
    );
    // Another reader takes the messages. The handler then counts as idle, not as hanging.
    site.run("RECEIVE conversation_handle FROM dbo.Orders; RECEIVE conversation_handle FROM dbo.Orders;")
        .await;
    cured(state.path(), "Orders", "handler-hangs").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_handler_that_hangs_is_ended_where_that_is_asked_for_and_the_next_one_reads() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    let keys =
        "pass_connection = true\nhang = { after = \"1s\", end = true }\nbackoff = { first = \"10ms\" }";
    let daemon = site.daemon(state.path(), &shell("Orders", &hanging_once(state.path()), keys));
    site.send("Orders", 2).await;
    site.drained("Orders").await;
    let unfit = |record: &Record| match record {
        Record::Process(ProcessRecord::Unfit { pid, reason, .. }) => Some((*pid, reason.clone())),
        _ => None,
    };
    let (pid, reason) = daemon.until(|records| records.iter().find_map(unfit)).await;
    assert!(reason.contains(&format!("process {pid} hangs")), "{reason}");
}

#[tokio::test(flavor = "multi_thread")]
async fn where_every_process_hangs_another_one_is_started_as_long_as_there_is_room() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    let keys = "pass_connection = true\nmax = 2\nhang = { after = \"1s\" }";
    let daemon = site.daemon(state.path(), &shell("Orders", &hanging_once(state.path()), keys));
    site.send("Orders", 2).await;
    site.drained("Orders").await;
    assert_eq!(daemon.launched(2).await.len(), 2);
    assert!(daemon.records().iter().all(|record| !matches!(record, Record::Process(_))), "none was ended");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_handler_that_writes_now_and_then_does_not_hang() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders", "Returns"]).await);
    let keys = "hang = { after = \"2s\" }";
    let busy = shell("Orders", "while :; do echo at work; sleep 0.2; done", keys);
    let silent = shell("Returns", "exec sleep 300", keys);
    let _daemon = site.daemon(state.path(), &(busy + &silent));
    site.send("Orders", 2).await;
    site.send("Returns", 2).await;
    warning(state.path(), "Returns", "handler-hangs").await;
    let warned = until(state.path(), "Orders", |app| {
        Some(app.warnings.iter().any(|warning| warning.id == "handler-hangs"))
    });
    assert!(!warned.await);
}

/// The pump checks for unread messages in this way.
#[tokio::test(flavor = "multi_thread")]
async fn a_receive_that_is_rolled_back_hides_no_hanging_handler() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    let daemon = site.daemon(state.path(), &shell("Orders", "exec sleep 300", "hang = { after = \"1s\" }"));
    site.send("Orders", 2).await;
    daemon.launched(1).await;

    crate::support::eventually(|| async {
        site.run("BEGIN TRANSACTION; SAVE TRANSACTION s; RECEIVE status FROM dbo.Orders; ROLLBACK TRANSACTION s; COMMIT;").await;
        let warnings = until(state.path(), "Orders", |app| Some(app.warnings.clone())).await;
        warnings.iter().any(|it| it.id == "handler-hangs").then_some(()).ok_or("no warning")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_time_of_a_slow_poll_does_not_count_as_a_hang() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    let census = Trigger::request().containing("AS first_ready");
    let slow = site.embedded.emulator.faults().plan(census, Fault::DelayAnswer(Duration::from_secs(4)));
    // The check for a stall would take a census too.
    let keys = "hang = { after = \"4s\", end = true }\n[alerts]\nstalled_after = \"0s\"";
    let daemon = site.daemon(state.path(), &shell("Orders", "exec sleep 300", keys));
    site.send("Orders", 1).await;

    // Each request for the status polls the queue. The message leaves while the response is delayed.
    tokio::join!(
        until(state.path(), "Orders", |app| (slow.struck() > 0 && app.depth == Some(0)).then_some(())),
        async {
            slow.strike().await;
            site.run("RECEIVE conversation_handle FROM dbo.Orders;").await;
        }
    );
    let records = daemon.records();
    assert!(records.iter().all(|record| !matches!(record, Record::Process(_))), "{records:#?}");
}
