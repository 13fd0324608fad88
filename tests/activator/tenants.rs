//! Several notification services on one server: only one polls and checks an application.

use std::path::Path;

use ssbroker::activator::check_live;
use ssbroker::activator::config::Config;
use tempfile::TempDir;

use super::daemon::{Daemon, parse, shell};
use super::site::{CONTRACT, Site, config_text, login, status, until, warning};
use crate::support::count_statements;

/// Adds a database with the same objects as `Sales`, and returns its connection string.
async fn add_tenant(site: &Site, name: &str) -> String {
    let objects = format!(
        "CREATE QUEUE dbo.Notifications; CREATE SERVICE [//notify] ON QUEUE dbo.Notifications ([{CONTRACT}]);
         CREATE QUEUE dbo.Orders; CREATE SERVICE [//Orders] ON QUEUE dbo.Orders ([DEFAULT]);
         CREATE EVENT NOTIFICATION OrdersActivation ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION
             TO SERVICE '//notify', 'current database';"
    );
    site.embedded.create_database(name).await.batch(&objects).await.unwrap();
    site.embedded.emulator.connection_string(name)
}

/// Two services named `//notify`, the application `Orders` of `Sales`, and `more`.
fn config(state: &Path, first: &str, second: &str, more: &str) -> Config {
    let app = shell("Orders", "exec sleep 300", "");
    let rest = format!("[[notification]]\nname = \"//notify\"\nconnection = '''{second}'''\n{app}{more}");
    parse(&config_text(state, first, &rest))
}

async fn ids(config: &Config) -> Vec<&'static str> {
    check_live(config).await.iter().map(|found| found.id).filter(|id| *id != "disabled-unheard").collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn tenants_with_the_same_names_are_healthy_and_each_queue_is_checked_once() {
    let state = TempDir::new().unwrap();
    let site = Site::new(&["Orders"]).await;
    let north = add_tenant(&site, "North").await;
    let app = shell("Orders", "exit 0", "").replace("Sales", "North").replacen("Orders", "north", 1);
    let config = config(state.path(), &north, &site.embedded.emulator.connection_string("Sales"), &app);
    let reads = count_statements(&site.embedded.emulator.faults(), "[North].sys.event_notifications");
    assert_eq!(ids(&config).await, [""; 0]);
    assert_eq!(reads.struck(), 1);

    let _daemon = Daemon::start(config);
    for app in ["north", "Orders"] {
        until(state.path(), app, |app| app.depth.filter(|_| app.warnings.is_empty())).await;
    }
    site.run("DROP EVENT NOTIFICATION OrdersActivation ON QUEUE dbo.Orders;").await;
    let fix = warning(state.path(), "Orders", "notification-missing").await.cure;
    let sales = site.owner.inspect_database(None).await.unwrap().unwrap().broker_id;
    assert!(fix.contains(&sales.to_string().to_uppercase()), "{fix}");
    let apps = status(state.path()).await.unwrap().apps;
    assert_eq!(apps.iter().map(|app| app.warnings.len()).collect::<Vec<_>>(), [1, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_notification_to_a_service_that_does_not_poll_the_queue_counts_and_is_checked() {
    let state = TempDir::new().unwrap();
    let site = Site::new(&["Orders"]).await;
    let north = add_tenant(&site, "North").await;
    let broker = site.owner.inspect_database(Some("North")).await.unwrap().unwrap().broker_id;
    site.run(&format!(
        "DROP EVENT NOTIFICATION OrdersActivation ON QUEUE dbo.Orders;
         CREATE EVENT NOTIFICATION Central ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO SERVICE '//notify', '{broker}';"
    ))
    .await;
    let config = config(state.path(), &north, &site.embedded.emulator.connection_string("Sales"), "");
    assert_eq!(ids(&config).await, ["notification-held"]);
    site.run("ALTER DATABASE Sales SET TRUSTWORTHY ON;").await;
    assert_eq!(ids(&config).await, [""; 0]);

    let _daemon = Daemon::start(config);
    site.send("Orders", 1).await;
    until(state.path(), "Orders", |app| (app.notifications > 0 && app.running == 1).then_some(())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_service_polls_while_the_preferred_one_lacks_access_or_cannot_log_in() {
    let site = Site::new(&["Orders"]).await;
    let north = add_tenant(&site, "North").await;
    let restricted = login(&site).await;
    site.run("DROP EVENT NOTIFICATION OrdersActivation ON QUEUE dbo.Orders;").await;
    site.send("Orders", 1).await;
    for preferred in [restricted.replace("Secret", "Wrong"), restricted] {
        let state = TempDir::new().unwrap();
        Daemon::start(config(state.path(), &preferred, &north, "")).launched(1).await;
    }
}
