//! One activator of an active/standby pair, as operators and monitoring see it. The test plays the other activator. The
//! soak test `d9-pair` covers crashes.

use super::daemon::{eventually, program, shell};
use super::operation::{cli, get};
use super::site::{Site, config_text};
use crate::activator::endpoint::ReservedPort;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;
use uuid::Uuid;

const LEASES: &str = include_str!("../../sql/14-leases.sql");

/// An activator in a separate process, so that its guard can terminate it without terminating the test.
struct Activator(Child);

impl Activator {
    fn start(folder: &Path) -> Self {
        let mut command = Command::new(program());
        command.args(["activator", "run", "--config"]).arg(folder.join("activator.toml"));
        let log = std::fs::File::create(folder.join("log")).unwrap();
        Self(command.stderr(Stdio::from(log)).spawn().unwrap())
    }
}

impl Drop for Activator {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

/// Waits until a page contains `what`, and returns the page.
async fn says(port: u16, path: &str, what: &str) -> String {
    let look = async {
        loop {
            let page = get(port, path).await;
            if page.contains(what) {
                return page;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), look)
        .await
        .unwrap_or_else(|_| panic!("{path} does not say {what:?}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn one_that_stands_by_says_so_everywhere_starts_nothing_and_takes_over_what_is_handed_to_it() {
    let folder = TempDir::new().unwrap();
    let site = Site::new(&["Orders"]).await;
    let reserved = ReservedPort::new();
    let port = reserved.address().port();
    let text = |apps: &str| {
        let connection = site.embedded.emulator.connection_string("Sales");
        let head = format!(
            "[metrics]\nlisten = \"127.0.0.1:{port}\"\n[pair]\nlease = \"//notify\"\ntakeover = \"12s\"\n"
        );
        std::fs::write(
            folder.path().join("activator.toml"),
            head + &config_text(folder.path(), &connection, apps),
        )
        .unwrap();
    };
    let orders = shell("Orders", "exec sleep 300", "");
    text(&orders);
    site.send("Orders", 1).await;
    let _activator = Activator::start(folder.path());

    // The lease table does not exist yet.
    assert!(says(port, "/readyz", "ssbroker.leases").await.starts_with("HTTP/1.1 503"));
    let log = || std::fs::read_to_string(folder.path().join("log")).unwrap_or_default();
    eventually("the log names the script", || log().contains("sql/14-leases.sql").then_some(())).await;

    // The other activator takes the lease first.
    let other = Uuid::new_v4();
    let table = LEASES.split("\nGO\n").nth(1).unwrap();
    site.run("CREATE SCHEMA ssbroker;").await;
    site.run(&format!(
        "BEGIN TRANSACTION; {table}; INSERT ssbroker.leases VALUES (N'//notify', '{other}', N'the-other', 7, 60000, \
         SYSUTCDATETIME()); COMMIT;"
    ))
    .await;
    let ready = says(port, "/readyz", "standing by; active on the-other").await;
    assert!(ready.starts_with("HTTP/1.1 200"), "{ready}");
    let metrics = get(port, "/metrics").await;
    assert!(metrics.contains("ssbroker_activator_pair_active 0"), "{metrics}");
    assert!(!metrics.contains("listener_up{"), "nobody is to be woken because of it: {metrics}");
    assert!(get(port, "/").await.contains("the active one is on the-other"));
    let said = async |arguments: &[&str]| {
        let output = cli(folder.path(), arguments).await;
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    };
    assert!(said(&["status"]).await.contains("standby since"));
    let refused = said(&["kick", "Orders"]).await;
    assert!(refused.contains("kick Orders on the active one: the-other"), "{refused}");
    text(&(orders.clone() + &shell("Returns", "exec sleep 300", "")));
    let reloaded = said(&["reload"]).await;
    assert!(reloaded.contains("in effect") || reloaded.contains("is unchanged"), "{reloaded}");
    assert!(said(&["status"]).await.contains("Returns"));
    assert_eq!(site.waiting("Orders").await, 1);
    assert!(!log().contains("starting"), "{}", log());

    // The other activator releases the lease.
    site.owner.batch("UPDATE ssbroker.leases SET holder = NULL, beat = beat + 1;").await.unwrap();
    says(port, "/metrics", "ssbroker_activator_pair_active 1").await;
    says(port, "/metrics", "ssbroker_activator_handlers{app=\"Orders\"} 1").await;
    says(port, "/readyz", "ready").await;
    assert!(said(&["status"]).await.contains("active since"));
    assert!(said(&["pause", "Returns"]).await.contains("a takeover ends the pause"));

    // Another holder takes the lease while this activator still believes it is active.
    site.run("UPDATE ssbroker.leases SET holder = NEWID(), beat = beat + 1;").await;
    says(port, "/metrics", "ssbroker_activator_handlers{app=\"Orders\"} 0").await;
    eventually("the log names the takeover", || log().contains("the standby has taken over").then_some(()))
        .await;
}
