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

use super::{output_of, pending};
use crate::support::{Embedded, eventually, without_server};

const MANUAL: &str = concat!(
    include_str!("../../docs/operations/permissions.md"),
    include_str!("../../docs/operations/two-servers.md")
);
/// 1 January 2030. The manual's renewal is for a set-up of that year.
const START: Duration = Duration::from_secs(1_893_456_000);
const DATABASES: [&str; 2] = ["Shop", "Stock"];
const PASSWORD: &str = "Secret-123";
pub(super) const WEST: usize = 0;
pub(super) const EAST: usize = 1;

/// One command and its server. For `run`, the command is what follows `setup print`.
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

/// The first code block in this language under a heading of the manual.
pub(super) fn block_under(heading: &str, language: &str) -> &'static str {
    let section = MANUAL.split_once(&format!("# {heading}\n")).unwrap().1;
    section.split(&format!("```{language}\n")).nth(1).unwrap().split("```").next().unwrap()
}

/// The commands of the first session under a heading of the manual, without the program's name.
pub(super) fn commands_under(heading: &str) -> Vec<Step> {
    let step = |line: &str| {
        let (command, remark) = line.strip_prefix("$ ssbroker ").unwrap().split_once("# db").unwrap();
        Step { server: if remark.starts_with('1') { WEST } else { EAST }, command: command.trim().to_owned() }
    };
    block_under(heading, "console").lines().map(step).collect()
}

/// Like `commands_under`, for a session in which every command is `setup print`.
pub(super) fn steps_under(heading: &str) -> Vec<Step> {
    let step = |it: Step| Step { command: it.command.strip_prefix("setup print ").unwrap().to_owned(), ..it };
    commands_under(heading).into_iter().map(step).collect()
}

pub(super) struct Servers {
    /// The last one is spare, until it replaces the target.
    servers: Vec<Embedded>,
    /// The databases of the two services.
    pub(super) databases: Vec<Broker>,
    clock: Option<ManualClock>,
    folder: TempDir,
    /// What each server has last printed for each topic.
    pub(super) certificates: BTreeMap<(usize, String), String>,
}

impl Servers {
    /// The servers with the services of the manual's `shop.toml`, and nothing that connects them.
    pub(super) async fn start() -> Self {
        let (clock, manual) = Clock::manual(Timestamp::from_unix_ticks(0).plus(START));
        Self::with(block_under("Describe the services once", "toml"), clock, Some(manual)).await
    }

    /// The same with other services, on the machine's clock.
    pub(super) async fn in_real_time(topology: &str) -> Self {
        Self::with(topology, Clock::real(), None).await
    }

    async fn with(topology: &str, clock: Clock, manual: Option<ManualClock>) -> Self {
        let emulators = Emulator::builder().clock(clock).start_servers(&["db1", "db2", "db3"]).await.unwrap();
        let servers: Vec<Embedded> = emulators.into_iter().map(Embedded::of).collect();
        let folder = TempDir::new().unwrap();
        let mut this =
            Self { servers, databases: Vec::new(), clock: manual, folder, certificates: BTreeMap::new() };
        this.write("shop.toml", topology);
        this.add_database(WEST).await;
        this.add_database(EAST).await;
        this
    }

    async fn add_database(&mut self, server: usize) {
        let broker = self.servers[server].create_database(DATABASES[server]).await;
        for login in ["shopweb", "orderdesk", "ea"] {
            broker.batch(&format!("CREATE LOGIN {login} WITH PASSWORD = '{PASSWORD}'")).await.unwrap();
        }
        self.databases.push(broker);
        self.set_up(server, &format!("objects --topology shop.toml --side {}", ["from", "to"][server])).await;
    }

    /// Makes db3 the server `EAST`, with its own database and service.
    pub(super) async fn replace_target(&mut self) {
        self.servers.swap(EAST, 2);
        self.databases.pop();
        self.add_database(EAST).await;
    }

    /// The servers of `start`, set up as the manual says.
    pub(super) async fn connected() -> Self {
        let mut servers = Self::start().await;
        servers.connect().await;
        servers
    }

    pub(super) async fn connect(&mut self) {
        for step in steps_under("Two servers") {
            self.run(&step).await;
        }
    }

    pub(super) fn cut_links(&self, server: usize) {
        self.servers[server].emulator.faults().cut_server_links();
    }

    pub(super) fn connection_to(&self, server: usize, database: &str) -> String {
        self.servers[server].emulator.connection_string(database)
    }

    /// The connection string of a restricted login, for the database of a server's service.
    pub(super) fn connection_of(&self, server: usize, login: &str) -> String {
        format!("{};User ID={login};Password={PASSWORD}", self.connection_to(server, DATABASES[server]))
    }

    /// The program, connected to the database of a server's service.
    pub(super) fn command(&self, server: usize, words: &str) -> Command {
        let mut command = without_server(&[]);
        command.current_dir(self.folder.path()).kill_on_drop(true).args(words.split(' '));
        command.env("SSBROKER_CONNECTION", self.connection_to(server, DATABASES[server]));
        command
    }

    pub(super) async fn attempt(&self, server: usize, words: &str) -> (bool, String) {
        output_of(self.command(server, words).output().await.unwrap())
    }

    pub(super) async fn succeed(&self, server: usize, words: &str) -> String {
        let (is_success, said) = self.attempt(server, words).await;
        assert!(is_success, "{words}: {said}");
        said
    }

    /// Runs the script of `setup print` with these words.
    pub(super) async fn set_up(&mut self, server: usize, words: &str) -> String {
        self.run(&Step { server, command: words.to_owned() }).await
    }

    pub(super) fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.folder.path().join(file)).unwrap()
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
        let script = self.succeed(step.server, &format!("setup print {}", step.command)).await;
        self.write("step.sql", &script);
        self.command(step.server, "setup run step.sql")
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
        self.clock.as_ref().unwrap().advance(time);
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

    /// The findings of `doctor` in the database of a server's service.
    pub(super) async fn findings(&self, server: usize) -> Vec<Finding> {
        judge(&self.databases[server].snapshot(None).await.unwrap(), &Focus::default()).findings
    }

    /// Its errors and warnings.
    pub(super) async fn problems(&self, server: usize) -> Vec<Finding> {
        self.findings(server).await.into_iter().filter(|finding| finding.severity != Severity::Info).collect()
    }
}
