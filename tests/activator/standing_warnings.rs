//! Warnings that stay until their cause is gone: a rejected configuration, and a message that a lost session holds.

use super::daemon::shell;
use super::operation::cli;
use super::process::{FINISH_ALL, Process};
use super::site::{Site, cured, status, until, warning};
use ssbroker::client::QueueName;

#[tokio::test(flavor = "multi_thread")]
async fn a_rejected_configuration_is_a_warning_until_it_is_fixed() {
    const SAMPLE: &str = "ssbroker_activator_daemon_warning{id=\"config-rejected\"} 1";
    let site = Site::new(&["Orders"]).await;
    let connection = site.embedded.emulator.connection_string("Sales");
    let activator = Process::started(&connection, &shell("Orders", "exit 0", ""));
    assert!(!activator.page("/metrics", |_| true).await.contains(SAMPLE));
    activator.configure(&connection, &shell("Orders", "exit 0", "maxx = 5"));
    cli(activator.state(), &["reload"]).await;
    activator.page("/metrics", |page| page.contains(SAMPLE)).await;
    assert!(activator.page("/", |_| true).await.contains("maxx"));
    let shown = String::from_utf8(cli(activator.state(), &["status"]).await.stdout).unwrap();
    assert!(shown.contains("maxx") && shown.contains("[config-rejected, since"), "{shown}");
    activator.ready().await;

    // The file is the same as the one in effect again, so nothing is applied.
    activator.configure(&connection, &shell("Orders", "exit 0", ""));
    activator.page("/metrics", |page| !page.contains(SAMPLE)).await;
    assert_eq!(status(activator.state()).await.unwrap().warnings, []);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_that_a_lost_session_holds_has_a_warning_and_an_age_and_a_retained_one_has_neither() {
    let site = Site::new(&["Orders", "Retained"]).await;
    site.run("ALTER QUEUE dbo.Retained WITH RETENTION = ON;").await;
    site.send("Retained", 1).await;
    site.run("RECEIVE conversation_handle FROM dbo.Retained;").await;
    site.send("Orders", 1).await;
    let mut lost = site.owner.receive(QueueName::new("dbo.Orders").unwrap()).open().await.unwrap();
    let held = lost.next().await.unwrap();

    let keys = "kind = \"feed\"\nhang = { after = \"1s\" }";
    let apps = shell("Retained", FINISH_ALL, keys) + &shell("Orders", FINISH_ALL, keys);
    let activator = Process::started(&site.embedded.emulator.connection_string("Sales"), &apps);
    // Unlike the status, the metrics do not ask for a poll.
    let metrics =
        activator.page("/metrics", |page| page.contains("app=\"Orders\",id=\"message-held\"")).await;
    let age = |app: &str| -> u64 {
        let name = format!("ssbroker_activator_queue_oldest_held_seconds{{app=\"{app}\"}} ");
        metrics.lines().find_map(|line| line.strip_prefix(&name)).unwrap().parse().unwrap()
    };
    assert!(age("Orders") >= 1 && age("Retained") == 0, "{metrics}");
    assert!(!metrics.contains("app=\"Retained\",id=\"message-held\""), "{metrics}");
    let found = warning(activator.state(), "Orders", "message-held").await;
    assert!(found.text.contains("has held 1 message of Sales.dbo.Orders"), "{found:?}");

    held.give_back().await.unwrap();
    activator.page("/metrics", |page| page.contains("messages_handled_total{app=\"Orders\"} 1")).await;
    cured(activator.state(), "Orders", "message-held").await;
    until(activator.state(), "Orders", |app| (app.held == Some(0) && app.depth == Some(0)).then_some(()))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_that_cannot_see_sessions_gets_no_advice_to_kill() {
    let site = Site::new(&["Orders"]).await;
    let connection = super::site::login(&site).await;
    site.run(
        "GRANT SELECT ON dbo.Orders TO ea; GRANT VIEW DEFINITION TO ea; GRANT VIEW DATABASE STATE TO ea;",
    )
    .await;
    site.send("Orders", 1).await;
    let mut reader = site.owner.receive(QueueName::new("dbo.Orders").unwrap()).open().await.unwrap();
    let _held = reader.next().await.unwrap();

    let keys = "kind = \"resident\"\nhang = { after = \"1s\" }";
    let mut activator = Process::started(&connection, &shell("Orders", "exec sleep 300", keys));
    let found = warning(activator.state(), "Orders", "message-held").await;
    assert!(found.cure.starts_with("find the session with `ssbroker doctor`"), "{found:?}");
    assert!(
        found.cure.contains("VIEW SERVER STATE") && !found.cure.to_lowercase().contains("kill"),
        "{found:?}"
    );
    activator.terminate().await;
}
