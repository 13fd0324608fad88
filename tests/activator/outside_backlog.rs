//! Keys that wait in the pump, and requeued letters, in the status and in scaling.

use ssbroker::activator::status::AppStatus;
use ssbroker::activator::{ProcessRecord, Record};
use tempfile::TempDir;

use super::daemon::{pids, shell};
use super::site::{Site, login, until};
use super::stored_messages::{RETRIES, add_retry};
use crate::support::run_script;

#[tokio::test(flavor = "multi_thread")]
async fn keys_in_the_pump_count_in_the_depth_and_the_age_but_cause_no_warning() {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders", "Returns"]).await);
    site.owner.install().await.unwrap().into_result().unwrap();
    site.run(&"EXEC ssbroker.send N'//Returns', N'//Orders', @text = N'x', @key = N'k';".repeat(5)).await;
    let connection = login(&site).await;
    site.run("GRANT VIEW DEFINITION, VIEW DATABASE STATE TO ea; GRANT SELECT ON SCHEMA::dbo TO ea;").await;
    let apps =
        shell("Orders", "exec sleep 300", "scale = 'backlog'\nmax = 4") + &shell("Returns", "exit 0", "");
    let _daemon = site.daemon_as(state.path(), &connection, &apps);
    let has_all = |app: &AppStatus| (app.depth == Some(5) && app.running > 0).then(|| app.clone());
    let young = until(state.path(), "Orders", has_all).await;

    site.run("UPDATE ssbroker_internal.outgoing SET stored = DATEADD(hour, -1, stored);").await;
    let app = until(state.path(), "Orders", |app| (app.oldest >= Some(3_600)).then(|| app.clone())).await;
    let is_known = |id: &str| young.warnings.iter().any(|warning| warning.id == id);
    assert!(app.warnings.iter().all(|warning| is_known(&warning.id)), "{:?}", app.warnings);
    assert_eq!(until(state.path(), "Returns", |app| app.depth).await, 0);
}

/// Stores letters of six dialogs for a program that takes none, and then takes one itself. Returns the total of
/// processes that the activator asks for.
async fn processes_for_letters(scale: &str) -> u32 {
    let (state, site) = (TempDir::new().unwrap(), Site::new(&["Orders"]).await);
    run_script(&site.owner, RETRIES).await;
    for _ in 0..6 {
        add_retry(&site, "Orders", -1).await;
    }
    let daemon = site
        .daemon(state.path(), &shell("Orders", "exec sleep 300", &format!("scale = '{scale}'\nmax = 12")));
    daemon.launched(1).await;

    // Each status causes a poll. Letters that stay add no process.
    for _ in 0..3 {
        until(state.path(), "Orders", |app| {
            (app.depth == Some(6) && app.oldest >= Some(3_600)).then_some(())
        })
        .await;
    }
    assert_eq!(pids(&daemon.records()).len(), 1);

    site.run("DELETE TOP (1) FROM ssbroker.retries;").await;
    until(state.path(), "Orders", |app| (app.depth == Some(5)).then_some(())).await;
    let wanted = |record: &Record| match record {
        Record::Process(ProcessRecord::KeepingAlive { wanted, .. }) => Some(*wanted),
        _ => None,
    };
    daemon.until(|records| records.iter().find_map(wanted)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn requeued_letters_add_processes_as_scale_says_but_only_while_they_are_taken() {
    assert_eq!(
        tokio::join!(processes_for_letters("backlog"), processes_for_letters("notifications")),
        (5, 2)
    );
}
