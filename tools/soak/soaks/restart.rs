//! Goal D6 across a restart under load: the stop of eight busy readers disables their queue, and with the files of `init`
//! no message waits for an operator.

use std::error::Error;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use ssbroker::client::Broker;
use ssbroker_emulator::Emulator;
use tempfile::TempDir;
use tokio::process::Command;

use super::limits::SEND;
use super::signal::Signal;
use super::{Answer, ensure};

const READERS: i32 = 8;
const MESSAGES: i32 = 40;
/// How long anything may take before the soak fails.
const PATIENCE: Duration = Duration::from_secs(60);

const OBJECTS: &str = "CREATE QUEUE dbo.Orders;
    CREATE SERVICE [//Orders] ON QUEUE dbo.Orders ([DEFAULT]);
    CREATE TABLE dbo.Handled (conversation uniqueidentifier PRIMARY KEY);
    CREATE TABLE dbo.Hold (id int);
    INSERT dbo.Hold VALUES (1);";

/// A reader that receives in a transaction, and keeps it open while `dbo.Hold` has a row.
const READER: &str = "DECLARE @conversation uniqueidentifier;
WHILE 1 = 1
BEGIN
    BEGIN TRANSACTION;
    RECEIVE TOP (1) @conversation = conversation_handle FROM dbo.Orders;
    IF @@ROWCOUNT = 0 BREAK;
    INSERT dbo.Handled VALUES (@conversation);
    WHILE EXISTS (SELECT 1 FROM dbo.Hold WITH (NOLOCK)) WAITFOR DELAY '00:00:00.200';
    COMMIT;
END;
COMMIT;
";

/// The rows of `dbo.Handled`, including those of open transactions.
const TAKEN: &str = "dbo.Handled WITH (NOLOCK)";

/// Restarts an activator once. `program` is the `ssbroker` binary for the daemon and its readers.
pub(super) async fn run(program: &Path) -> Answer {
    let (emulator, folder) = (Emulator::start().await?, TempDir::new()?);
    Broker::connect(&emulator.connection_string("master")).await?.batch("CREATE DATABASE Shop").await?;
    let connection = emulator.connection_string("Shop");
    let broker = Broker::connect(&connection).await?;
    let ssbroker = |words: &str| {
        let mut command = Command::new(program);
        command.args(words.split(' ')).current_dir(&folder).env("SSBROKER_CONNECTION", &connection);
        command.stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true);
        command
    };

    broker.batch(OBJECTS).await?;
    std::fs::write(folder.path().join("reader.sql"), READER)?;
    let mut init = ssbroker("init orders --queue dbo.Orders --kind launch --");
    init.arg(program).args(["setup", "run", "reader.sql"]);
    ensure(init.status().await?.success(), "init failed")?;
    ensure(ssbroker("setup run setup.sql").status().await?.success(), "the script of init failed")?;
    edit_configuration(&folder.path().join("activator.toml"))?;
    for _ in 0..MESSAGES {
        broker.batch(SEND).await?;
    }

    let mut first = ssbroker("activator run").spawn()?;
    until_count(&broker, TAKEN, READERS).await?;
    let pid = first.id().ok_or("the activator has exited")?;
    Signal::Terminate.send(pid)?;
    tokio::time::timeout(PATIENCE, first.wait()).await??;
    until_count(&broker, "sys.service_queues WHERE name = N'Orders' AND is_receive_enabled = 0", 1).await?;

    broker.batch("DELETE dbo.Hold").await?;
    let mut second = ssbroker("activator run").spawn()?;
    until_count(&broker, TAKEN, MESSAGES).await?;
    until_count(&broker, "dbo.Handled", MESSAGES).await?;
    second.kill().await?;
    Ok(format!("{MESSAGES} messages all read after a restart with {READERS} busy readers"))
}

/// Starts all readers at once, and shortens the waits.
fn edit_configuration(path: &Path) -> std::io::Result<()> {
    let readers = format!("stop_grace = \"1s\"\nmin = {READERS}\nmax = {READERS}");
    let text = std::fs::read_to_string(path)?;
    std::fs::write(path, text.replace("max = 4", &readers).replace("after = \"30s\"", "after = \"1s\""))
}

async fn until_count(broker: &Broker, rows: &str, expected: i32) -> Result<(), Box<dyn Error>> {
    let end = Instant::now() + PATIENCE;
    loop {
        let results = broker.batch(&format!("SELECT COUNT(*) AS n FROM {rows}")).await?;
        let count = results.first_row().ok_or("no count")?.get::<i32>("n")?;
        if count == expected {
            return Ok(());
        }
        ensure(Instant::now() < end, format!("{count} rows instead of {expected} in {rows}"))?;
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}
