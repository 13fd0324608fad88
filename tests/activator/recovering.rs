//! The backoff ends with its cause, and a legacy handler's exit code starts none.

use super::daemon::{NO_RELAUNCH, shell};
use super::site::{Site, login, until, warning};
use crate::support::Link;
use tempfile::TempDir;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_failed_handler_is_launched_when_the_server_is_back() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    let link = Link::to(&site.embedded.emulator).await;
    let connection = link.route(&site.embedded.emulator.connection_string("Sales"));
    let daemon = site.daemon_as(state.path(), &connection, &shell("Orders", "exit 1", NO_RELAUNCH));
    site.send("Orders", 1).await;
    until(state.path(), "Orders", |app| app.depth.filter(|_| app.failures == 1)).await;

    link.cut();
    until(state.path(), "Orders", |app| app.depth.is_none().then_some(())).await;
    link.restore();
    daemon.launched(2).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_failed_handler_is_launched_when_its_queue_is_enabled() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    let daemon = site.daemon(state.path(), &shell("Orders", "exit 1", NO_RELAUNCH));
    site.send("Orders", 1).await;
    daemon.outcomes(1).await;

    site.run("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    warning(state.path(), "Orders", "queue-disabled").await;
    site.run("ALTER QUEUE dbo.Orders WITH STATUS = ON;").await;
    daemon.launched(2).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_legacy_handler_that_receives_nothing_is_launched_again_and_reported() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders", "Returns"]).await);
    site.run("DROP EVENT NOTIFICATION ReturnsActivation ON QUEUE dbo.Returns;").await;
    let apps =
        ["Orders", "Returns"].map(|queue| shell(queue, "exit 1", "legacy = true\nbackoff.give_up_after = 1"));
    let _daemon = site.daemon(state.path(), &apps.concat());

    for (queue, id) in [("Orders", "exits-without-receive"), ("Returns", "messages-left")] {
        site.send(queue, 1).await;
        warning(state.path(), queue, id).await;
        assert_eq!(until(state.path(), queue, |app| (app.launches > 1).then_some(app.failures)).await, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_legacy_handler_is_launched_again_if_the_login_cannot_see_its_queue() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    let daemon =
        site.daemon_as(state.path(), &login(&site).await, &shell("Orders", "exit 1", "legacy = true"));
    site.send("Orders", 1).await;
    daemon.launched(2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_only_database_is_not_taken_for_a_lost_notification() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    site.send("Orders", 1).await;
    site.run("ALTER DATABASE Sales SET READ_ONLY WITH ROLLBACK IMMEDIATE;").await;
    let daemon = site.daemon(state.path(), &shell("Orders", "exec sleep 300", ""));
    daemon.launched(1).await;

    warning(state.path(), "Orders", "database-read-only").await;
    let warnings = until(state.path(), "Orders", |app| Some(app.warnings.clone())).await;
    assert!(warnings.iter().all(|it| it.id != "notification-lost"), "{warnings:?}");
}
