//! The emulator, database objects and connections of one run.

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use ssbroker::client::{Broker, Results, Row, Table};
use ssbroker_emulator::Emulator;
use tempfile::TempDir;

use super::ledger::Ledger;
use super::logins::{as_user, create_user, run_printed_grants};
use super::scenario::{Mode, ProducerKind, Queue, Scenario, Tables};
use crate::activator::daemon::program;
use crate::support::{Embedded, Link, TABLES_WITHOUT_PUMP, run_script, sharing};

pub(super) const DATABASE: &str = "Sales";
/// The `Application Name` of the code under test. Planned faults hit only its connections.
pub(super) const APPLICATION: &str = "simulation";
pub(super) const TARGET: &str = "orders";
/// Where `ssbroker.send` keeps a message until its pump has sent it.
pub(super) const PUMP_LOG: &str = "ssbroker_internal.outgoing";
pub(super) const ORDER: &str = "order";
pub(super) const REPLY: &str = "reply";
pub(super) const CONTRACT: &str = "current";
pub(super) const REJECTED_CONTRACT: &str = "retired";

/// The user of the consumers that [`Scenario::restricts_consumers`] describes.
const RESTRICTED: &str = "consumer";

const OBJECTS: &str = "
    CREATE MESSAGE TYPE [order] VALIDATION = WELL_FORMED_XML;
    CREATE MESSAGE TYPE [reply];
    CREATE CONTRACT [current] ([order] SENT BY INITIATOR, [reply] SENT BY TARGET);
    CREATE CONTRACT [retired] ([order] SENT BY INITIATOR, [reply] SENT BY TARGET);
    CREATE QUEUE dbo.Orders;
    CREATE QUEUE dbo.Replies;
    CREATE TABLE dbo.stored (id int IDENTITY PRIMARY KEY, message_body varbinary(200) NOT NULL,
        conversation_handle uniqueidentifier NOT NULL, consumer nvarchar(20) NOT NULL);";
const TARGET_SERVICE: &str = "CREATE SERVICE [orders] ON QUEUE dbo.Orders ([current]);";
/// What the producers' server and the target's server need to reach each other.
const TO_TARGET: &str = "CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Key-pass-123';
    CREATE ROUTE there WITH SERVICE_NAME = 'orders', ADDRESS = 'TCP://db2:4022';";
const TO_PRODUCERS: &str =
    "GRANT SEND ON SERVICE::orders TO public; CREATE ROUTE back WITH ADDRESS = 'TCP://db1:4022';";

pub(super) struct World {
    pub(super) scenario: Scenario,
    /// The producers' server, and the target's if that is another one.
    sites: Vec<Site>,
    /// In virtual time, the code under test connects to the producers' server through this link. The observer does not.
    pub(super) link: Link,
    /// Producers and workers share this broker, as the parts of one application do.
    pub(super) application: Broker,
    ledger: Mutex<Ledger>,
    folder: TempDir,
}

/// One server with its database.
pub(super) struct Site {
    server: Embedded,
    /// The broker of the workers on this server.
    application: Broker,
    /// Replaces it for the consumers of orders, if they have only the documented grants.
    restricted: Option<Broker>,
    observer: Broker,
}

impl Site {
    async fn create(scenario: &Scenario, server: Embedded, services: &str, application: &str) -> Self {
        let (emulator, mode) = (&server.emulator, scenario.mode);
        emulator.record_errors();
        let master = Broker::connect(&direct(emulator, "master", mode)).await.unwrap();
        master.batch(&format!("CREATE DATABASE {DATABASE}")).await.unwrap();
        let observer = Broker::connect(&direct(emulator, DATABASE, mode)).await.unwrap();
        observer.batch(&format!("{OBJECTS}{services}")).await.unwrap();
        let tables: &[Table] = match scenario.tables {
            Tables::None => &[],
            Tables::DeadLetters => &[Table::DeadLetters],
            Tables::All => &TABLES_WITHOUT_PUMP,
        };
        if !tables.is_empty() {
            observer.ensure_tables(tables).await.unwrap().into_result().unwrap();
        }
        if scenario.has_producer(ProducerKind::Procedure) {
            observer.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
            observer.execute("EXEC ssbroker.set_target @P1, N'shared'", &[TARGET.into()]).await.unwrap();
        }

        let mut restricted = None;
        if scenario.restricts_consumers() && services.contains(TARGET_SERVICE) {
            grant_to_consumer(&observer, scenario).await;
            restricted = Some(Broker::connect(&as_user(application, RESTRICTED)).await.unwrap());
        }
        let application = sharing(Broker::connect(application).await.unwrap(), &[TARGET]);
        Self { application, restricted, server, observer }
    }

    pub(super) fn emulator(&self) -> &Emulator {
        &self.server.emulator
    }

    /// Runs an idempotent statement of the test itself. Retries, because faults also cut the observer's connections.
    pub(super) async fn query(&self, sql: &str) -> Results {
        let mut failures = 0;
        loop {
            match self.observer.execute(sql, &[]).await {
                Ok(results) => return results,
                Err(error) => assert!(failures < 10, "{sql}: {error:?}"),
            }
            failures += 1;
        }
    }

    /// Counts the rows of queues, tables and subqueries without waiting for locks.
    pub(super) async fn count(&self, places: &[&str]) -> i32 {
        let count = |place: &&str| {
            let hint = if place.starts_with('(') { "" } else { " WITH (NOLOCK)" };
            format!(" + (SELECT COUNT(*) FROM {place}{hint})")
        };
        let counts: String = places.iter().map(count).collect();
        self.query(&format!("SELECT 0{counts}")).await.first_row().unwrap().get(0).unwrap()
    }
}

impl World {
    /// `remote` is the target's server, if that is another one.
    pub(super) async fn create(scenario: Scenario, server: Embedded, remote: Option<Embedded>) -> Self {
        let link = Link::to(&server.emulator).await;
        link.delay(scenario.max_delay.min(1)..=scenario.max_delay, scenario.seed);
        link.record();
        let mut services = if remote.is_some() { TO_TARGET } else { TARGET_SERVICE }.to_owned();
        for (index, producer) in scenario.producers.iter().enumerate() {
            services +=
                &format!("CREATE SERVICE [{}] ON QUEUE {};", service(index), queue_name(producer.queue));
        }
        let connection = connection_string(&server.emulator, &link, scenario.mode);
        let mut sites = vec![Site::create(&scenario, server, &services, &connection).await];
        if let Some(remote) = remote {
            let connection = direct(&remote.emulator, DATABASE, scenario.mode);
            let connection = format!("{connection};Application Name={APPLICATION}");
            sites.push(
                Site::create(&scenario, remote, &format!("{TARGET_SERVICE}{TO_PRODUCERS}"), &connection)
                    .await,
            );
        }
        let (application, folder) = (sites[0].application.clone(), TempDir::new().unwrap());
        let world = Self { scenario, sites, link, application, ledger: Mutex::default(), folder };
        world.delay_servers();
        world
    }

    /// Gives the link between the servers the delay of the scenario.
    pub(super) fn delay_servers(&self) {
        let delay = Duration::from_millis(self.scenario.server_delay.unwrap_or(0));
        self.emulator().faults().delay_server_links(delay);
    }

    pub(super) fn sites(&self) -> &[Site] {
        &self.sites
    }

    /// The server on which messages arrive in this queue.
    pub(super) fn site_of(&self, queue: Queue) -> &Site {
        &self.sites[if queue == Queue::Orders { self.sites.len() - 1 } else { 0 }]
    }

    /// The broker of the workers that read this queue.
    pub(super) fn consumer_of(&self, queue: Queue) -> &Broker {
        let site = self.site_of(queue);
        site.restricted.as_ref().filter(|_| queue == Queue::Orders).unwrap_or(&site.application)
    }

    pub(super) fn connection_string(&self) -> String {
        connection_string(self.emulator(), &self.link, self.scenario.mode)
    }

    /// The producers' server.
    pub(super) fn emulator(&self) -> &Emulator {
        self.sites[0].emulator()
    }

    pub(super) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap()
    }

    /// A path in the run's temporary directory.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// The files of the temporary directory whose names start with `prefix`.
    pub(super) fn files(&self, prefix: &str) -> Vec<PathBuf> {
        let entries = std::fs::read_dir(self.folder.path()).unwrap().map(Result::unwrap);
        let matching = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix));
        matching.map(|entry| entry.path()).collect()
    }

    /// The `ssbroker` program, connected to this emulator.
    pub(super) fn command(&self) -> tokio::process::Command {
        let mut command = tokio::process::Command::new(program());
        command.env("SSBROKER_CONNECTION", self.connection_string()).kill_on_drop(true);
        command
    }

    /// The same with the login of this queue's consumers.
    pub(super) fn command_for(&self, queue: Queue) -> tokio::process::Command {
        let mut command = self.command();
        if queue == Queue::Orders && self.scenario.restricts_consumers() {
            command.env("SSBROKER_CONNECTION", as_user(&self.connection_string(), RESTRICTED));
        }
        command
    }

    /// Runs a statement of the test itself on the producers' server.
    pub(super) async fn query(&self, sql: &str) -> Results {
        self.sites[0].query(sql).await
    }

    /// Runs it on all servers, and returns their rows.
    pub(super) async fn query_all(&self, sql: &str) -> Vec<Row> {
        let mut rows = Vec::new();
        for site in &self.sites {
            rows.extend(site.query(sql).await.into_rows());
        }
        rows
    }

    /// Counts rows on the producers' server.
    pub(super) async fn count(&self, places: &[&str]) -> i32 {
        self.sites[0].count(places).await
    }

    /// Counts rows on all servers.
    pub(super) async fn count_all(&self, places: &[&str]) -> i32 {
        let mut count = 0;
        for site in &self.sites {
            count += site.count(places).await;
        }
        count
    }
}

async fn grant_to_consumer(owner: &Broker, scenario: &Scenario) {
    // Without the pump, `ensure_tables` creates no procedure, and it never creates the roles.
    for script in [include_str!("../../sql/07-sending.sql"), include_str!("../../sql/18-roles.sql")] {
        run_script(owner, script).await;
    }

    owner.batch(&create_user(RESTRICTED)).await.unwrap();
    let side = if scenario.is_remote() { "--side to" } else { "" };
    let sender = format!("--from {} --from-queue {}", service(0), queue_name(Queue::Replies));
    let receiver = format!("--to {TARGET} --to-queue {} --to-user {RESTRICTED}", queue_name(Queue::Orders));
    run_printed_grants(owner, &format!("{sender} {receiver} {side}")).await;
    owner.batch(&format!("GRANT INSERT ON dbo.stored TO [{RESTRICTED}];")).await.unwrap();
    // A change of owner drops the permissions on a service.
    if scenario.is_remote() {
        owner.batch(&format!("GRANT SEND ON SERVICE::[{TARGET}] TO public;")).await.unwrap();
    }
}

/// TLS would make the bytes of two runs differ.
fn direct(emulator: &Emulator, database: &str, mode: Mode) -> String {
    let encryption = if mode == Mode::Virtual { ";Encrypt=danger_plaintext" } else { "" };
    emulator.connection_string(database) + encryption
}

fn connection_string(emulator: &Emulator, link: &Link, mode: Mode) -> String {
    let direct = format!("{};Application Name={APPLICATION}", direct(emulator, DATABASE, mode));
    if mode == Mode::Virtual { link.route(&direct) } else { direct }
}

/// Each producer has its own service, so an endpoint shows which producer began it.
pub(super) fn service(producer: usize) -> String {
    format!("producer-{producer}")
}

pub(super) fn queue_name(queue: Queue) -> &'static str {
    match queue {
        Queue::Orders => "dbo.Orders",
        Queue::Replies => "dbo.Replies",
    }
}

/// Polls until `done` returns true or `limit` has passed.
pub(super) async fn poll(limit: Duration, done: impl AsyncFn() -> bool) {
    let _ = crate::support::poll(limit, || async { done().await.then_some(()).ok_or(()) }).await;
}
