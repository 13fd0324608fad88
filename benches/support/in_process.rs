//! An emulator on the benchmark's own thread and on virtual time, with a job queue named `mail`.

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use ssbroker::Broker;
use ssbroker::client::test_hooks::Connector;
use ssbroker_emulator::value::Timestamp;
use ssbroker_emulator::{Clock, Emulator};

pub(crate) type Outcome<T = ()> = Result<T, Box<dyn Error>>;

/// The scripts of this version.
pub(crate) const OWN_SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/sql");
/// The time between two requests of a busy caller.
pub(crate) const ROUND_TRIP: Duration = Duration::from_millis(1);

/// The clock starts at midnight on 1 January 2026.
const START: Duration = Duration::from_secs(1_767_225_600);
const SCRIPTS: [&str; 9] = [
    "05-dead-letters.sql",
    "07-sending.sql",
    "08-delayed-messages.sql",
    "10-retries.sql",
    "11-work-items.sql",
    "12-job-control.sql",
    "15-pump.sql",
    "16-send.sql",
    "17-schedules.sql",
];
const OBJECTS: &str = "CREATE QUEUE mail_client; CREATE SERVICE [//mail/client] ON QUEUE mail_client;
    CREATE QUEUE mail_queue; CREATE SERVICE [//mail/service] ON QUEUE mail_queue ([DEFAULT]);";

pub(crate) struct Server {
    pub(crate) emulator: Emulator,
    _connector: Connector,
}

impl Server {
    /// Starts an emulator and installs the scripts from this folder.
    pub(crate) async fn start(scripts: &Path) -> Outcome<Self> {
        let clock = Clock::tokio(Timestamp::from_unix_ticks(0).plus(START));
        let emulator = Emulator::builder().clock(clock).start().await?;
        let acceptor = emulator.acceptor();
        let connector = Connector::register(emulator.address(), move || Ok(acceptor.connect()));
        Broker::connect(&emulator.connection_string("master")).await?.batch("CREATE DATABASE Shop").await?;
        let server = Self { emulator, _connector: connector };

        let installer = server.connect("installer").await?;
        for path in SCRIPTS.map(|name| scripts.join(name)) {
            let failed = |error: &dyn Error| format!("cannot install {}: {error}", path.display());
            let script = std::fs::read_to_string(&path).map_err(|error| failed(&error))?;
            let lines: Vec<&str> = script.lines().collect();
            for batch in lines.split(|line| *line == "GO").filter(|batch| !batch.is_empty()) {
                installer.batch(&batch.join("\n")).await.map_err(|error| failed(&error))?;
            }
        }
        installer.batch(OBJECTS).await?;
        Ok(server)
    }

    pub(crate) async fn connect(&self, application: &str) -> Outcome<Broker> {
        let connection = self.emulator.connection_string("Shop");
        Ok(Broker::connect(&format!("{connection};Application Name={application}")).await?)
    }
}

/// A transaction that runs `body` with each `@n` from 1 to `count`.
pub(crate) fn in_one_transaction(count: u32, body: &str) -> String {
    format!(
        "DECLARE @n int = 0; BEGIN TRANSACTION; WHILE @n < {count} BEGIN SET @n += 1; {body}; END; COMMIT;"
    )
}
