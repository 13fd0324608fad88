//! Two servers on which the commands of the manual run, as its reader runs them.

use std::collections::BTreeMap;
use std::process::Output;
use std::time::Duration;

use ssbroker::Broker;
use ssbroker::diagnosis::{Finding, Focus, Severity, judge};
use ssbroker_emulator::value::Timestamp;
use ssbroker_emulator::{Clock, Emulator, ManualClock};
use tempfile::TempDir;
use tokio::process::Command;

use super::pending;
use crate::support::{Embedded, eventually};

const MANUAL: &str = include_str!("../../docs/operations/permissions.md");
/// 1 January 2030. The manual's renewal is for a set-up of that year.
const START: Duration = Duration::from_secs(1_893_456_000);
pub(super) const WEST: usize = 0;
pub(super) const EAST: usize = 1;

/// One `setup print` command, and the server that runs its script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) server: usize,
    pub(super) command: String,
}

impl Step {
    pub(super) fn topic(&self) -> &str {
        self.command.split(' ').next().unwrap()
    }

    /// The server and topic of the step that prints this one's `OtherCertificate`.
    pub(super) fn source(&self) -> Option<(usize, String)> {
        self.topic().strip_suffix("-trust").map(|kind| (1 - self.server, format!("{kind}-security")))
    }
}

/// The commands of the first session under a heading of the manual.
pub(super) fn steps_under(heading: &str) -> Vec<Step> {
    let section = MANUAL.split_once(&format!("# {heading}\n")).unwrap().1;
    let session = section.split("```console\n").nth(1).unwrap().split("```").next().unwrap();
    let step = |line: &str| {
        let (command, remark) =
            line.strip_prefix("$ ssbroker setup print ").unwrap().split_once("# db").unwrap();
        Step { server: if remark.starts_with('1') { WEST } else { EAST }, command: command.trim().to_owned() }
    };
    session.lines().map(step).collect()
}

pub(super) struct Servers {
    servers: Vec<Embedded>,
    /// The databases of the two services.
    pub(super) databases: Vec<Broker>,
    clock: ManualClock,
    folder: TempDir,
    /// What each server has last printed for each topic.
    pub(super) certificates: BTreeMap<(usize, String), String>,
}

impl Servers {
    /// The servers with the services of the manual's `shop.toml`, and nothing that connects them.
    pub(super) async fn start() -> Self {
        let (clock, manual) = Clock::manual(Timestamp::from_unix_ticks(0).plus(START));
        let emulators = Emulator::builder().clock(clock).start_servers(&["db1", "db2"]).await.unwrap();
        let servers: Vec<Embedded> = emulators.into_iter().map(Embedded::of).collect();
        let folder = TempDir::new().unwrap();
        let topology = MANUAL.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
        std::fs::write(folder.path().join("shop.toml"), topology).unwrap();
        let mut this =
            Self { servers, databases: Vec::new(), clock: manual, folder, certificates: BTreeMap::new() };
        for (server, database, login, side) in
            [(WEST, "Shop", "shopweb", "from"), (EAST, "Stock", "orderdesk", "to")]
        {
            let broker = this.servers[server].create_database(database).await;
            broker.batch(&format!("CREATE LOGIN {login} WITH PASSWORD = 'Secret-123'")).await.unwrap();
            this.databases.push(broker);
            this.run(&Step { server, command: format!("objects --topology shop.toml --side {side}") }).await;
        }
        this
    }

    /// The same, set up as the manual says.
    pub(super) async fn connected() -> Self {
        let mut servers = Self::start().await;
        for step in steps_under("Two servers") {
            servers.run(&step).await;
        }
        servers
    }

    pub(super) fn write(&self, file: &str, text: &str) {
        std::fs::write(self.folder.path().join(file), text).unwrap();
    }

    /// Runs a step that must succeed, and returns its output.
    pub(super) async fn run(&mut self, step: &Step) -> String {
        let output = self.try_run(step).await;
        assert!(output.status.success(), "{step:?}: {}", String::from_utf8_lossy(&output.stderr));
        let text = String::from_utf8(output.stdout).unwrap();
        if let Some(certificate) = text.lines().find(|line| line.starts_with("0x")) {
            self.certificates.insert((step.server, step.topic().to_owned()), certificate.to_owned());
        }
        text
    }

    pub(super) async fn try_run(&self, step: &Step) -> Output {
        let program = || {
            let mut command = Command::new(env!("CARGO_BIN_EXE_ssbroker"));
            command.current_dir(self.folder.path()).kill_on_drop(true).arg("setup");
            command
        };
        let printed = program().arg("print").args(step.command.split(' ')).output().await.unwrap();
        assert!(printed.status.success(), "{step:?}: {printed:?}");
        self.write("step.sql", &String::from_utf8(printed.stdout).unwrap());
        program()
            .args(["run", "step.sql"])
            .env("SSBROKER_CONNECTION", self.servers[step.server].emulator.connection_string("master"))
            .env("MasterKeyPassword", "Key-pass-123")
            .envs(step.source().map(|source| ("OtherCertificate", &self.certificates[&source])))
            .output()
            .await
            .unwrap()
    }

    /// Sends an order on a new dialog.
    pub(super) async fn order(&self, body: &str) {
        let sql = format!(
            "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//shop/web] TO SERVICE '//shop/orders'
             ON CONTRACT [//shop/ordering]; SEND ON CONVERSATION @h MESSAGE TYPE [//shop/order] (N'{body}');"
        );
        self.databases[WEST].batch(&sql).await.unwrap();
    }

    pub(super) fn pass(&self, time: Duration) {
        self.clock.advance(time);
    }

    /// Waits until nothing is pending. The clock stands still, so a message that needs a retry fails this.
    pub(super) async fn await_acknowledgements(&self) {
        eventually(|| async {
            let statuses = pending(&self.databases[WEST]).await;
            statuses.is_empty().then_some(()).ok_or_else(|| format!("pending: {statuses:?}"))
        })
        .await;
    }

    /// Lets the backoff pass until nothing is pending.
    pub(super) async fn await_retries(&self) {
        eventually(|| async {
            self.pass(Duration::from_secs(64));
            let statuses = pending(&self.databases[WEST]).await;
            statuses.is_empty().then_some(()).ok_or_else(|| format!("pending: {statuses:?}"))
        })
        .await;
    }

    /// The errors and warnings of `doctor` in the database of a server's service.
    pub(super) async fn problems(&self, server: usize) -> Vec<Finding> {
        let findings =
            judge(&self.databases[server].snapshot(None).await.unwrap(), &Focus::default()).findings;
        findings.into_iter().filter(|finding| finding.severity != Severity::Info).collect()
    }
}
