//! The activator's polling: it suffices without event notifications, survives an unreadable database, and runs
//! the checks of `doctor`.

use super::daemon::parse;
use super::site::{Site, config_text, cured, reader, status, warning};
use crate::conformance::session::Session;
use crate::conformance::sql::Sql;
use crate::support::Embedded;
use ssbroker::activator::check_live;
use ssbroker::diagnosis::{Focus, judge};
use std::time::Duration;
use tempfile::TempDir;

const ORDERS: &str = "CREATE QUEUE dbo.Orders; CREATE SERVICE [//Orders] ON QUEUE dbo.Orders ([DEFAULT]);";

/// A Managed Instance may reject CREATE EVENT NOTIFICATION.
#[tokio::test(flavor = "multi_thread")]
async fn a_handler_is_launched_when_no_event_notification_was_ever_created() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&[]).await);
    site.run(ORDERS).await;
    let _daemon = site.daemon(state.path(), &reader("Orders", ""));
    warning(state.path(), "Orders", "notification-missing").await;
    site.send("Orders", 3).await;
    site.drained("Orders").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backlog_adds_a_handler_without_an_event_notification() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&[]).await);
    site.run(ORDERS).await;
    site.send("Orders", 2).await;
    let daemon = site.daemon(state.path(), &super::daemon::shell("Orders", "exec sleep 300", "max = 2"));
    daemon.launched(2).await;
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread")]
async fn a_feed_works_when_no_event_notification_was_ever_created() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&[]).await);
    site.run(ORDERS).await;
    crate::support::run_script(&site.owner, include_str!("../../sql/05-dead-letters.sql")).await;
    let script = r#"read hello; n=0; while read line; do n=$((n+1)); echo "{\"id\":$n,\"done\":true}"; done"#;
    let _daemon = site.daemon(state.path(), &super::daemon::shell("Orders", script, "kind = \"feed\""));
    warning(state.path(), "Orders", "notification-missing").await;
    site.send("Orders", 3).await;
    site.drained("Orders").await;
    let dead = site.run("SELECT id FROM ssbroker.dead_letters").await;
    assert!(dead.first_row().is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unreadable_replica_of_one_database_does_not_stop_the_polling_of_others() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&[]).await);
    site.run(ORDERS).await;
    site.run("CREATE DATABASE Billing;").await;
    site.run("USE Billing; CREATE QUEUE dbo.Bills;").await;
    let apps = reader("Bills", "").replace("Sales", "Billing") + &reader("Orders", "");
    let _daemon = site.daemon(state.path(), &apps);
    warning(state.path(), "Bills", "notification-missing").await;

    let faults = site.embedded.emulator.faults();
    faults.set_unreadable("Billing", true).unwrap();
    site.send("Orders", 1).await;
    site.drained("Orders").await;
    assert!(warning(state.path(), "Bills", "queue-unseen").await.text.contains("976"));
    assert_eq!(status(state.path()).await.unwrap().listeners[0].warnings, []);

    let connection = site.embedded.emulator.connection_string("Sales");
    let live = check_live(&parse(&config_text(state.path(), &connection, &apps))).await;
    let has = |subject: &str, id: &str| live.iter().any(|it| it.subject == subject && it.id == id);
    assert!(has("Bills", "queue-unseen") && has("Orders", "notification-missing"), "{live:#?}");
    faults.set_unreadable("Billing", false).unwrap();
    cured(state.path(), "Bills", "queue-unseen").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn status_check_and_doctor_give_the_same_explanation_and_fix() {
    let (state, site) = (TempDir::new().unwrap(), Site::on(Embedded::with_manual_clock().await, &[]).await);
    site.run(ORDERS).await;
    site.send("Orders", 1).await;
    let connection = site.embedded.emulator.connection_string("Sales");
    let lost = Session::open(&connection, None, "").await;
    let session: i32 = lost.value("SELECT CAST(@@SPID AS int)", &[]).await;
    lost.run("BEGIN TRANSACTION; RECEIVE message_body FROM dbo.Orders", &[]).await;
    crate::support::Backend::manual_clock(&site.embedded).unwrap().advance(Duration::from_secs(25));
    site.embedded.emulator.faults().disable_queue("Sales", "Orders").unwrap();

    let apps = reader("Orders", "");
    let _daemon = site.daemon(state.path(), &apps);
    let doctor = judge(&site.owner.snapshot(None).await.unwrap(), &Focus::default()).findings;
    let live = check_live(&parse(&config_text(state.path(), &connection, &apps))).await;
    for (id, released_id) in [("queue-off", "queue-disabled"), ("receive-uncommitted", "receive-uncommitted")]
    {
        let finding = doctor.iter().find(|it| it.id == id).unwrap();
        let standing = warning(state.path(), "Orders", released_id).await;
        let checked = live.iter().find(|it| it.id == released_id).unwrap();
        assert!(
            standing.text.ends_with(&finding.seen) && checked.text == standing.text,
            "{standing:?} {checked:?}"
        );

        // Only the running activator adds its state folder to the commands.
        let pieces = standing.cure.split('`').map(|piece| piece.split(" --state ").next().unwrap());
        let without_folder = Vec::from_iter(pieces).join("`");
        assert_eq!((&without_folder, &checked.cure), (&finding.cure, &finding.cure));
    }
    let standing = warning(state.path(), "Orders", "receive-uncommitted").await;
    assert!(standing.text.contains(&format!("session {session} ")), "{standing:?}");
    site.run(&standing.cure).await;
    cured(state.path(), "Orders", "receive-uncommitted").await;
}

/// Unlike the status, the metrics do not ask for a poll. The next full one is due after a minute.
#[cfg(unix)]
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_queue_that_is_created_again_is_noticed_before_the_next_full_poll() {
    const DEPTH: &str = "queue_depth{app=\"Orders\"}";
    const DROP: &str = "DROP SERVICE [//Orders]; DROP QUEUE dbo.Orders;";
    let site = Site::new(&[]).await;
    site.run(ORDERS).await;
    let connection = site.embedded.emulator.connection_string("Sales");
    let started = std::time::Instant::now();
    let activator = super::process::Process::started(&connection, &reader("Orders", ""));
    activator.page("/metrics", |page| page.contains(DEPTH)).await;

    site.run(DROP).await;
    activator.page("/metrics", |page| page.contains("queue-missing")).await;
    site.run(ORDERS).await;
    activator.page("/metrics", |page| page.contains(DEPTH) && !page.contains("queue-missing")).await;

    // No poll fails if the queue is replaced in one step.
    site.notify_of("Orders").await;
    status(activator.state()).await;
    activator.page("/metrics", |page| !page.contains("notification-missing")).await;
    site.run(&format!("BEGIN TRANSACTION; {DROP} {ORDERS} COMMIT;")).await;
    activator.page("/metrics", |page| page.contains("notification-missing")).await;
    assert!(started.elapsed().as_secs() < 60, "{}", activator.log());
}
