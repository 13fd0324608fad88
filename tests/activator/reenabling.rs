//! The activator re-enables a queue that the server disabled, if the application asks for that and within limits. It
//! never re-enables a queue that an operator disabled.

use super::daemon::{eventually, program, shell, signal, within};
use super::site::{Site, config_text, cured, login, order, until, warning};
use crate::support::{run_script, until_number};
use ssbroker::activator::Record;
use ssbroker::activator::control::Request;
use ssbroker::activator::status::Warning;
use ssbroker::client::Broker;
use std::path::Path;
use tempfile::TempDir;

/// A handler that leaves the poison message to the test.
const IDLE: &str = "exec sleep 300";

/// A queue with a message that the test will roll back, and an event notification for when the server disables the
/// queue.
async fn site() -> Site {
    let site = Site::new(&["Orders"]).await;
    site.run(
        "CREATE EVENT NOTIFICATION OrdersOff ON QUEUE dbo.Orders FOR BROKER_QUEUE_DISABLED TO SERVICE \
         '//notify', 'current database';",
    )
    .await;
    site.send("Orders", 1).await;
    site
}

/// Rolls back five times in a row.
async fn poison(site: &Site) {
    for _ in 0..5 {
        site.run("BEGIN TRANSACTION; RECEIVE * FROM dbo.Orders; ROLLBACK TRANSACTION;").await;
    }
}

async fn is_on(site: &Site) -> bool {
    let results =
        site.run("SELECT is_receive_enabled AS it FROM sys.service_queues WHERE name = N'Orders';").await;
    results.first_row().unwrap().get("it").unwrap()
}

async fn switched_on(site: &Site) {
    crate::support::eventually(|| async { is_on(site).await.then_some(()).ok_or("the queue is disabled") })
        .await;
}

fn app(reenable: &str) -> String {
    shell("Orders", IDLE, &format!("reenable = {reenable}"))
}

/// Pain 27.
#[tokio::test(flavor = "multi_thread")]
async fn a_queue_that_the_server_switches_off_is_switched_on_again_within_its_limit() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    let (file, log) = (state.path().join("activator.toml"), state.path().join("log"));
    let connection = site.embedded.emulator.connection_string("Sales");
    let apps = format!(
        "{}\n[log]\nfile = {:?}\nrotation = \"never\"\n",
        app("{ after = \"100ms\", at_most = 2 }"),
        log.display().to_string()
    );
    std::fs::write(&file, config_text(state.path(), &connection, &apps)).unwrap();
    let mut daemon = run(&file);
    until(state.path(), "Orders", |app| app.notification.clone()).await;
    for time in 1..=2 {
        poison(&site).await;
        switched_on(&site).await;
        let text = format!("re-enabled {time} of at most 2 times");
        let told = |app: &ssbroker::activator::status::AppStatus| {
            app.warnings
                .iter()
                .any(|one| one.id == "queue-reenabled" && one.text.contains(&text))
                .then_some(())
        };
        until(state.path(), "Orders", told).await;
        cured(state.path(), "Orders", "queue-disabled").await;
    }
    poison(&site).await;
    let told = warning(state.path(), "Orders", "reenable-given-up").await;
    assert!(told.text.contains("stays disabled") && !is_on(&site).await, "{told:?}");
    // Another thread writes the log, in order, so the earlier lines are there once the last one is.
    let given_up = "is disabled again: it stays disabled";
    let is_given_up = |line: &str| line.contains("ERROR") && line.contains(given_up);
    let lines = eventually("the error in the log", || {
        std::fs::read_to_string(&log).ok().filter(|lines| lines.lines().any(is_given_up))
    })
    .await;
    let count = |level: &str, text: &str| {
        lines.lines().filter(|line| line.contains(level) && line.contains(text)).count()
    };
    for time in ["1 of at most 2 times", "2 of at most 2 times"] {
        let switching = format!("which the server disabled after five rollbacks: {time}");
        assert_eq!(count("WARN", &switching), 1, "{lines}");
    }
    assert_eq!(count("ERROR", given_up), 1, "{lines}");
    // An operator can still enable the queue, which clears the warning.
    site.run("ALTER QUEUE dbo.Orders WITH STATUS = ON;").await;
    cured(state.path(), "Orders", "reenable-given-up").await;
    signal(&daemon.id().unwrap().to_string(), "TERM");
    let ended = within(daemon.wait()).await.unwrap();
    assert!(ended.success() || cfg!(windows), "only a signal asks it to end");
}

fn run(file: &Path) -> tokio::process::Child {
    let mut command = tokio::process::Command::new(program());
    command.args(["activator", "run", "--config"]).arg(file).kill_on_drop(true).spawn().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_that_a_person_switches_off_stays_off() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    let _daemon = site.daemon(state.path(), &app("{ after = \"0s\" }"));
    until(state.path(), "Orders", |app| app.notification.clone()).await;
    site.run("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    let told = warning(state.path(), "Orders", "reenable-untold").await;
    assert!(told.text.contains("an administrator may have disabled it") && !is_on(&site).await, "{told:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn without_being_asked_for_a_queue_stays_off() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    let daemon = site.daemon(state.path(), &shell("Orders", IDLE, ""));
    until(state.path(), "Orders", |app| app.notification.clone()).await;
    poison(&site).await;
    let told = |record: &Record| matches!(record, Record::QueueDisabled { .. });
    daemon.until(|records| records.iter().any(told).then_some(())).await;
    let told = warning(state.path(), "Orders", "queue-disabled").await;
    assert!(
        told.cure.contains("ALTER QUEUE [dbo].[Orders] WITH STATUS = ON;") && !is_on(&site).await,
        "{told:?}"
    );
}

/// The daemon records the server's event before it commits the notification.
#[tokio::test(flavor = "multi_thread")]
async fn what_the_server_said_before_the_daemon_died_is_acted_on_by_the_next() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    let first = site.daemon(state.path(), &app("{ after = \"1h\" }"));
    until(state.path(), "Orders", |app| app.notification.clone()).await;
    poison(&site).await;
    let told = |record: &Record| matches!(record, Record::QueueDisabled { .. });
    first.until(|records| records.iter().any(told).then_some(())).await;
    let records = first.crash().await;
    super::daemon::pids(&records).iter().for_each(|pid| signal(&format!("-{pid}"), "KILL"));
    assert!(!is_on(&site).await);
    let _second = site.daemon(state.path(), &app("{ after = \"0s\" }"));
    switched_on(&site).await;
    warning(state.path(), "Orders", "queue-reenabled").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_it_takes_is_named_and_granting_it_is_enough() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    site.run("DROP EVENT NOTIFICATION OrdersOff ON QUEUE dbo.Orders;").await;
    let connection = login(&site).await;
    site.run("GRANT VIEW DEFINITION TO ea;").await;
    let _daemon = site.daemon_as(state.path(), &connection, &app("{ after = \"0s\" }"));
    let told = warning(state.path(), "Orders", "disabled-unheard").await;
    assert!(told.text.ends_with("so the activator never enables it again"), "{told:?}");
    site.run(&told.cure).await;
    site.run("USE Sales;").await;
    cured(state.path(), "Orders", "disabled-unheard").await;
    poison(&site).await;
    let told = warning(state.path(), "Orders", "right-alter").await;
    assert!(!is_on(&site).await);
    site.run(&told.cure).await;
    site.run("USE Sales;").await;
    cured(state.path(), "Orders", "right-alter").await;
    switched_on(&site).await;
}

/// Waits until the text of `queue-disabled` says this about `reenable`.
async fn plans(state: &Path, plan: &str) {
    let says = |text: &str| text.contains(&format!("`reenable` will enable it {plan}"));
    until(state, "Orders", |app| app.warnings.iter().any(|warning| says(&warning.text)).then_some(())).await;
}

/// Waits until the activator has polled the disabled queue, and has found no event for it.
async fn leaves_disabled(site: &Site, state: &Path) {
    let lacks_event =
        |one: &Warning| one.id == "reenable-untold" || one.text.contains("if rollbacks were the cause");
    until(state, "Orders", |app| app.warnings.iter().any(lacks_event).then_some(())).await;
    assert!(!is_on(site).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_attempt_that_meets_a_lock_is_repeated_and_not_counted() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    site.send("Orders", 1).await;
    let other = Broker::connect(&site.embedded.emulator.connection_string("Sales")).await.unwrap();
    let mut reader = other.receive("dbo.Orders").open().await.unwrap();
    let batch = reader.next().await.unwrap();
    poison(&site).await;

    let _daemon = site.daemon(state.path(), &app("{ after = \"0s\", at_most = 1 }"));
    let told = warning(state.path(), "Orders", "reenable-failed").await;
    assert!(told.text.contains("1222"), "{told:?}");
    batch.commit().await.unwrap();
    let told = warning(state.path(), "Orders", "queue-reenabled").await;
    assert!(told.text.contains("1 of at most 1") && is_on(&site).await, "{told:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_event_that_the_session_of_a_lost_activator_holds_is_waited_for() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    site.run("DROP EVENT NOTIFICATION OrdersActivation ON QUEUE dbo.Orders;").await;
    site.run("RECEIVE status FROM dbo.Notifications; RECEIVE status FROM dbo.Notifications;").await;
    poison(&site).await;
    let mut lost = site.owner.receive("dbo.Notifications").open().await.unwrap();
    let held = lost.next().await.unwrap();

    let _daemon = site.daemon(state.path(), &app("{ after = \"0s\" }"));
    plans(state.path(), "if rollbacks were the cause; the notification queue has events").await;
    held.give_back().await.unwrap();
    switched_on(&site).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_keeps_the_event_until_resume() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    let _daemon = site.daemon(state.path(), &app("{ after = \"0s\" }"));
    until(state.path(), "Orders", |app| app.notification.clone()).await;
    order(state.path(), Request::Pause { app: None }).await;
    poison(&site).await;
    plans(state.path(), "after `ssbroker activator resume Orders --state ").await;
    assert!(!is_on(&site).await);
    order(state.path(), Request::Resume { app: None }).await;
    switched_on(&site).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_event_that_arrives_after_the_queue_was_seen_enabled_does_not_count() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    site.run("ALTER QUEUE dbo.Notifications WITH STATUS = OFF;").await;
    poison(&site).await;
    // The age of an event is known only to a tenth of a second.
    site.run("WAITFOR DELAY '00:00:00.500'; ALTER QUEUE dbo.Orders WITH STATUS = ON;").await;
    let daemon = site.daemon(state.path(), &app("{ after = \"0s\" }"));
    until(state.path(), "Orders", |app| app.notification.clone()).await;

    site.run("ALTER QUEUE dbo.Orders WITH STATUS = OFF; ALTER QUEUE dbo.Notifications WITH STATUS = ON;")
        .await;
    until_number(&site.owner, "SELECT COUNT(*) FROM sys.transmission_queue", |count| count == 0).await;
    site.drained("Notifications").await;
    leaves_disabled(&site, state.path()).await;
    assert!(!daemon.stop().await.iter().any(|record| matches!(record, Record::QueueDisabled { .. })));
}

/// The event goes to the test, which plays another active activator.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, portable"]
async fn another_activator_gets_the_time_to_act_on_its_event() {
    let (state, site) = (TempDir::new().unwrap(), site().await);
    poison(&site).await;
    site.run("RECEIVE * FROM dbo.Notifications; RECEIVE * FROM dbo.Notifications;").await;
    let _daemon = site.daemon(state.path(), &app("{ after = \"1h\" }"));
    plans(state.path(), "if rollbacks were the cause").await;
    tokio::time::sleep(std::time::Duration::from_secs(6)).await;
    plans(state.path(), "if rollbacks were the cause").await;
}

/// Starts one activator of a pair. Dropping it kills it.
fn paired(site: &Site, state: &Path, reenable: &str) -> tokio::process::Child {
    let (file, connection) =
        (state.join("activator.toml"), site.embedded.emulator.connection_string("Sales"));
    let rest = format!("{}\n[pair]\nlease = \"//notify\"\ntakeover = \"60s\"\n", app(reenable));
    std::fs::write(&file, config_text(state, &connection, &rest)).unwrap();
    run(&file)
}

/// Kills an activator, and releases its lease so that the test need not wait for it to expire.
async fn crash(site: &Site, mut activator: tokio::process::Child) {
    activator.kill().await.unwrap();
    site.run("UPDATE ssbroker.leases SET holder = NULL WHERE name = N'//notify';").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_successor_in_a_pair_acts_on_the_event_and_its_predecessor_then_does_not() {
    let (one, two, site) = (TempDir::new().unwrap(), TempDir::new().unwrap(), site().await);
    run_script(&site.owner, include_str!("../../sql/14-leases.sql")).await;
    let first = paired(&site, one.path(), "{ after = \"1h\" }");
    poison(&site).await;
    plans(one.path(), "at ").await;
    site.drained("Notifications").await;
    crash(&site, first).await;

    let second = paired(&site, two.path(), "{ after = \"0s\" }");
    switched_on(&site).await;
    let cleared =
        "SELECT COUNT(*) FROM ssbroker.leases WHERE host = N'Sales.dbo.Orders' AND milliseconds = 0";
    until_number(&site.owner, cleared, |count| count == 1).await;
    crash(&site, second).await;

    // The first one still has the event in its state folder.
    site.run("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    let _first = paired(&site, one.path(), "{ after = \"0s\" }");
    leaves_disabled(&site, one.path()).await;
}
