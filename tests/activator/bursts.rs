//! `scale = "backlog"` with a server. The tests send the notifications, because the server's come five seconds apart.

use super::daemon::{Daemon, pids, shell};
use super::site::{Site, login, warning};
use crate::conformance::session::Session;
use crate::conformance::sql::Sql;
use crate::support::{Embedded, Log, until};
use ssbroker::activator::{ProcessRecord, Record};
use ssbroker_emulator::{Fault, Trigger};
use std::time::Duration;
use tempfile::TempDir;

/// A server whose clock stands still, so that it notifies only once.
async fn site_with(dialogs: usize, messages_each: usize) -> Site {
    let site = Site::on(Embedded::with_manual_clock().await, &["Orders"]).await;
    let dialog = format!(
        "DECLARE @h uniqueidentifier, @sent int = 0;
         BEGIN DIALOG @h FROM SERVICE [//Orders] TO SERVICE '//Orders' WITH ENCRYPTION = OFF;
         WHILE @sent < {messages_each} BEGIN SEND ON CONVERSATION @h (0x01); SET @sent += 1; END;"
    );
    for _ in 0..dialogs {
        site.run(&dialog).await;
    }
    site
}

/// Starts an activator with a restricted login, and waits for its first three processes.
async fn start(site: &Site, state: &TempDir) -> Daemon {
    let connection = login(site).await;
    site.run("GRANT SELECT ON dbo.Orders TO ea;").await;
    let app = shell("Orders", "exec sleep 300", "scale = 'backlog'\nmin = 3\nmax = 12");
    let daemon = site.daemon_as(state.path(), &connection, &app);
    daemon.launched(3).await;
    daemon
}

/// Sends a notification, and returns the total of processes that a count has asked for.
async fn notify_and_count(daemon: &Daemon) -> u32 {
    let wanted = |record: &Record| match record {
        Record::Process(ProcessRecord::KeepingAlive { wanted, .. }) => Some(*wanted),
        _ => None,
    };
    daemon.notify("Orders").await.unwrap();
    daemon.until(|records| records.iter().find_map(wanted)).await
}

fn the_count() -> Trigger {
    Trigger::request().containing("AS first_messages").always()
}

#[tokio::test]
async fn each_dialog_whose_first_message_waits_adds_a_process() {
    let (site, state) = (site_with(8, 3).await, TempDir::new().unwrap());
    let daemon = start(&site, &state).await;
    let reader = Session::open(&site.embedded.emulator.connection_string("Sales"), None, "").await;
    reader.run("BEGIN TRANSACTION; RECEIVE TOP (1) message_body FROM dbo.Orders", &[]).await;

    assert_eq!(notify_and_count(&daemon).await, 3 + 7);
    daemon.launched(10).await;
}

#[tokio::test]
async fn a_dialog_that_fills_the_sample_doubles_the_processes() {
    let (site, state) = (site_with(1, 1_000).await, TempDir::new().unwrap());
    assert_eq!(notify_and_count(&start(&site, &state).await).await, 6);
}

#[tokio::test]
async fn a_failed_count_adds_nothing_and_the_next_one_works() {
    let (site, state, log) = (site_with(6, 1).await, TempDir::new().unwrap(), Log::capture());
    let fault = site.embedded.emulator.faults().plan(the_count(), Fault::error(229));
    let daemon = start(&site, &state).await;

    daemon.notify("Orders").await.unwrap();
    until("the warning", || !log.lines_with("cannot count the backlog").is_empty()).await;

    fault.end();
    assert_eq!(notify_and_count(&daemon).await, 4 + 6);
}

#[tokio::test]
async fn a_slow_count_delays_no_notification_poll_or_stop() {
    let (site, state) = (site_with(20, 1).await, TempDir::new().unwrap());
    let fault = site.embedded.emulator.faults().plan(the_count(), Fault::Delay(Duration::from_secs(600)));
    let daemon = start(&site, &state).await;
    daemon.notify("Orders").await.unwrap();
    until("the count", || fault.struck() > 0).await;

    let before = pids(&daemon.records()).len();
    for _ in 0..3 {
        daemon.notify("Orders").await.unwrap();
    }
    site.run("ALTER QUEUE dbo.Orders WITH STATUS = OFF; GRANT VIEW DEFINITION TO ea;").await;
    warning(state.path(), "Orders", "queue-disabled").await;
    assert_eq!(pids(&daemon.stop().await).len(), before + 3);
}
