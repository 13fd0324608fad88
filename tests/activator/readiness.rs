//! `/readyz` says whether the activator could handle a message now, before any message has arrived.

use super::daemon::shell;
use super::process::Process;
use super::site::{Site, login, status};
use crate::support::run_script;
use std::os::unix::fs::PermissionsExt;

const PAIR: &str = "[pair]\nlease = \"//notify\"\n";

fn app(command: &str, argument: &str) -> String {
    format!(
        "[[app]]\nname = \"Orders\"\ncommand = {command:?}\nargs = [{argument:?}]\n\
         on = {{ database = \"Sales\", schema = \"dbo\", queue = \"Orders\" }}\n"
    )
}

/// A site on which another activator holds the lease for an hour.
async fn site_with_an_active_one() -> Site {
    let site = Site::new(&["Orders"]).await;
    run_script(&site.owner, include_str!("../../sql/14-leases.sql")).await;
    site.run("INSERT ssbroker.leases VALUES (N'//notify', NEWID(), N'other', 1, 3600000, SYSUTCDATETIME());")
        .await;
    site
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_is_not_ready_without_its_program_its_interpreter_or_its_script() {
    let site = site_with_an_active_one().await;
    let connection = site.embedded.emulator.connection_string("Sales");
    let standby = Process::started(&connection, &(app("/no/such/handler", "") + PAIR));
    let first = standby.page("/readyz", |_| true).await;
    assert!(
        first.starts_with("HTTP/1.1 503") && first.contains("/no/such/handler does not exist"),
        "{first}"
    );

    for (name, first_line) in [("direct", "#!/no/such/python"), ("by-env", "#!/usr/bin/env no-such-python")] {
        standby.replace(name, first_line);
        std::fs::set_permissions(standby.file(name), std::fs::Permissions::from_mode(0o755)).unwrap();
    }
    for (app, reason) in [
        (app("./direct", ""), "interpreter /no/such/python of"),
        (app("./by-env", ""), "interpreter no-such-python of"),
        (app("sh", "./missing.sh"), "missing.sh does not exist"),
    ] {
        standby.configure(&connection, &(app + PAIR));
        standby.not_ready(reason).await;
    }
    standby.configure(&connection, &(app("sh", "./%queue%.sh") + PAIR));
    standby.ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_is_not_ready_if_it_could_not_listen_or_receive_after_a_takeover() {
    let site = site_with_an_active_one().await;
    let connection = login(&site).await;
    site.run("GRANT SELECT, INSERT, UPDATE ON ssbroker.leases TO ea; GRANT VIEW DEFINITION TO ea;").await;
    let standby = Process::started(&connection, &(shell("Order", "exit 0", "") + PAIR));
    standby.not_ready("there is no queue dbo.Order").await;
    standby.configure(&connection, &(shell("Orders", "exit 0", "kind = \"feed\"") + PAIR));
    standby.not_ready("lacks RECEIVE on [Sales].[dbo].[Orders]").await;
    let orders = shell("Orders", "exit 0", "");
    let second =
        format!("[[notification]]\nname = \"//other\"\nconnection = '{}'\n", connection.replace("456", "7"));
    standby.configure(&connection, &format!("{orders}{second}{PAIR}"));
    standby.not_ready("//other: ").await;
    standby.configure(&connection, &(orders + PAIR));
    standby.ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_is_ready_while_one_server_has_the_queue() {
    let (site, other) = (site_with_an_active_one().await, Site::new(&["Returns"]).await);
    let connection = site.embedded.emulator.connection_string("Sales");
    let serving = |queue: &str| shell(queue, "exit 0", "") + &other.notification_table() + PAIR;
    let standby = Process::started(&connection, &serving("Missing"));
    standby.not_ready("there is no queue dbo.Missing").await;

    standby.configure(&connection, &serving("Orders"));
    standby.ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standby_needs_no_receive_permission_for_a_program_with_its_own_login() {
    let site = site_with_an_active_one().await;
    let connection = login(&site).await;
    site.run("GRANT SELECT, INSERT, UPDATE ON ssbroker.leases TO ea; GRANT VIEW DEFINITION TO ea;").await;
    site.run("CREATE ROLE ssbroker_consumer; ALTER ROLE ssbroker_consumer ADD MEMBER ea;").await;

    let standby = Process::started(&connection, &(shell("Orders", "exit 0", "") + PAIR));
    standby.ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_active_one_is_ready_while_its_programs_exist_and_any_of_its_queues_works() {
    let site = Site::new(&["Orders", "Returns"]).await;
    let connection = site.embedded.emulator.connection_string("Sales");
    site.run("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    let both = shell("Orders", "exit 0", "") + &shell("Missing", "exit 0", "");
    let active = Process::started(&connection, &both);
    active.not_ready("Missing: queue Sales.dbo.Missing was not found").await;
    active.not_ready("Orders: ").await;
    site.run("ALTER QUEUE dbo.Orders WITH STATUS = ON;").await;
    // Asking for the status polls the queues.
    status(active.state()).await;
    active.ready().await;
    active.configure(&connection, &(app("/no/such/handler", "") + &shell("Returns", "exit 0", "")));
    active.not_ready("/no/such/handler does not exist").await;
}
