//! `samples/dotnet`: a handler for Microsoft's External Activator, compiled as is and started by the activator.
//!
//! No package registry has a .NET SDK. `.ci/install clients` installs the .NET runtime and System.Data.SqlClient, and
//! Mono's compiler builds the program for them. Microsoft.Data.SqlClient has the same classes under another name.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use ssbroker::client::Broker;
use tempfile::TempDir;

use crate::samples::database::Database;
use crate::support::{Embedded, blocking_command, run_script};

use crate::support::signals::{self, Signal};

/// Runtime, driver and the OpenSSL that this runtime asks for.
pub(super) struct DotNet {
    pub(super) runtime: PathBuf,
    driver: PathBuf,
    pub(super) openssl: PathBuf,
}

impl DotNet {
    /// Returns `None`, and prints a `skipped:` line, if .NET or the compiler is not installed.
    pub(super) fn installed() -> Option<Self> {
        let folder = super::installed()?.join("sqlclient");
        let libraries = fs::read_dir(folder.join("venv/lib")).into_iter().flatten().flatten();
        let mut runtimes = libraries.map(|python| python.path().join("site-packages/dotnetcore2/bin"));
        let runtime = runtimes.find(|runtime| runtime.join("dotnet").exists());
        let compiler = Command::new("mcs").arg("--version").stdout(Stdio::null()).status();
        match (runtime, compiler) {
            (Some(runtime), Ok(_)) => Some(Self {
                runtime,
                driver: folder.join("lib/System.Data.SqlClient.dll"),
                openssl: folder.join("openssl"),
            }),
            _ => {
                let required = std::env::var_os("REQUIRE_FOREIGN_CLIENTS").is_some();
                assert!(
                    !required,
                    "the client sqlclient and Debian's mono-mcs are required, but not installed"
                );
                crate::support::skip("the client sqlclient or the compiler mcs is not installed");
                None
            }
        }
    }

    /// Runs a C# program with a connection string as its argument, and returns the lines that it prints.
    pub(super) async fn run(&self, source: &str, embedded: &Embedded, database: &str) -> Vec<String> {
        let folder = TempDir::new().unwrap();
        self.compile(folder.path(), "Program", source);
        let address = format!("{},{}", embedded.emulator.address().ip(), embedded.emulator.address().port());
        let password = embedded.emulator.password();
        let output = tokio::process::Command::new(self.runtime.join("dotnet"))
            .arg(folder.path().join("Program.dll"))
            .arg(format!("server=tcp:{address};database={database};user id=sa;password={password}"))
            .env("LD_LIBRARY_PATH", &self.openssl)
            .stdin(Stdio::null())
            .output()
            .await
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
    }

    /// Compiles `NAME.dll` into a folder, with the files that `dotnet` needs beside it.
    pub(super) fn compile(&self, folder: &Path, name: &str, source: &str) {
        let source = source.replace("using Microsoft.Data.SqlClient;", "using System.Data.SqlClient;");
        fs::write(folder.join("Program.cs"), source).unwrap();
        fs::copy(&self.driver, folder.join("System.Data.SqlClient.dll")).unwrap();
        let settings = r#"{"runtimeOptions": {"tfm": "netcoreapp3.1",
            "framework": {"name": "Microsoft.NETCore.App", "version": "3.1.0"},
            "configProperties": {"System.Globalization.Invariant": true}}}"#;
        fs::write(folder.join(format!("{name}.runtimeconfig.json")), settings).unwrap();
        let frameworks = fs::read_dir(self.runtime.join("shared/Microsoft.NETCore.App")).unwrap();
        let framework = frameworks.flatten().next().unwrap().path();
        let libraries = fs::read_dir(framework).unwrap().flatten().map(|library| library.path());
        let managed = libraries.filter(|library| {
            let name = library.file_name().unwrap().to_string_lossy().into_owned();
            name.starts_with("System") && name.ends_with(".dll")
        });
        let mut compiler = Command::new("mcs");
        compiler.current_dir(folder).args(["-nostdlib", "-noconfig", "Program.cs"]);
        compiler.arg(format!("-out:{name}.dll"));
        for library in managed.chain([self.driver.clone()]) {
            compiler.arg(format!("-r:{}", library.display()));
        }
        let output = compiler.output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}

/// An `ssbroker activator run` process. Dropping it stops the process.
struct Activator(Child);

impl Drop for Activator {
    fn drop(&mut self) {
        let _ = signals::try_send(self.0.id().cast_signed(), Signal::SIGTERM);
        let _ = self.0.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_dotnet_sample_answers_an_order() {
    let Some(dotnet) = DotNet::installed() else { return };
    let folder = TempDir::new().unwrap();
    dotnet.compile(folder.path(), "OrderHandler", include_str!("../../samples/dotnet/Program.cs"));
    let embedded = Embedded::start().await;
    let master = Broker::connect(&embedded.emulator.connection_string("master")).await.unwrap();
    master.batch("CREATE DATABASE Orders; CREATE LOGIN orders WITH PASSWORD = 'Handler-1';").await.unwrap();
    let broker = Broker::connect(&embedded.emulator.connection_string("Orders")).await.unwrap();
    run_script(&broker, include_str!("../../samples/activated/objects.sql")).await;
    broker.batch("CREATE USER orders; GRANT RECEIVE ON dbo.OrderQueue TO orders;").await.unwrap();
    run_script(&broker, include_str!("../../samples/activated/send.sql")).await;

    let address = format!("{},{}", embedded.emulator.address().ip(), embedded.emulator.address().port());
    let path = std::env::var("PATH").unwrap();
    let log = folder.path().join("log");
    let mut activator = blocking_command(&["activator", "run", "--config"]);
    activator
        .arg(configuration(folder.path(), &address))
        .env("PATH", format!("{}:{path}", dotnet.runtime.display()))
        .env("LD_LIBRARY_PATH", &dotnet.openssl)
        .env("EA_PASSWORD", embedded.emulator.password())
        .env("ORDERS_CONNECTION", format!("server=tcp:{address};user id=orders;password=Handler-1"))
        .stderr(fs::File::create(&log).unwrap());
    let activator = Activator(activator.spawn().unwrap());

    let receive =
        "WAITFOR (RECEIVE CAST(message_body AS nvarchar(max)) AS body FROM ReceiptQueue), TIMEOUT 30000;";
    let received = broker.execute(receive, &[]).await.unwrap();
    drop(activator);
    let said = fs::read_to_string(&log).unwrap();
    let receipt: Option<String> = received.first_row().and_then(|row| row.get("body").unwrap());
    assert_eq!(receipt.as_deref(), Some("TEN CHAIRS"), "{said}");
    assert!(said.contains("a receipt for ten chairs") && !said.contains("Handler-1"), "{said}");
}

/// Runs the sample once after `scenario`, as a login that owns the service and is a member of db_owner or not. In the
/// scenario, `@h` is the sender's handle of a dialog that has carried 50 orders, and `@target` is the handler's.
/// Returns the number of orders that the sample handled.
async fn handle_orders(dotnet: &DotNet, is_db_owner: bool, scenario: &str) -> (Database, usize) {
    let folder = TempDir::new().unwrap();
    let source = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("samples/dotnet/Program.cs"));
    dotnet.compile(folder.path(), "OrderHandler", &source.unwrap().replace("TIMEOUT 5000", "TIMEOUT 200"));
    let database = Database::with_script("samples/activated/objects.sql").await;
    let role = if is_db_owner { "ALTER ROLE db_owner ADD MEMBER orders;" } else { "" };
    let set_up = format!(
        "CREATE LOGIN orders WITH PASSWORD = 'Handler-1'; CREATE USER orders; {role}
        GRANT RECEIVE ON dbo.OrderQueue TO orders; ALTER AUTHORIZATION ON SERVICE::[//orders/Orders] TO orders;
        DECLARE @h uniqueidentifier, @target uniqueidentifier, @n int = 0;
        BEGIN DIALOG @h FROM SERVICE [//orders/Shop] TO SERVICE '//orders/Orders' ON CONTRACT [//orders/Contract]
            WITH ENCRYPTION = OFF;
        WHILE @n < 50 BEGIN SEND ON CONVERSATION @h MESSAGE TYPE [//orders/Order] (N'a chair'); SET @n += 1; END;
        SELECT @target = conversation_handle FROM dbo.OrderQueue; {scenario}"
    );
    database.run(&set_up).await;
    let address = database.server.embedded.emulator.address();
    let login = format!("server=tcp:{},{};user id=orders;password=Handler-1", address.ip(), address.port());
    let mut handler = tokio::process::Command::new(dotnet.runtime.join("dotnet"));
    handler.arg(folder.path().join("OrderHandler.dll")).args([
        "server",
        database.server.name,
        "dbo",
        "OrderQueue",
    ]);
    handler.env("LD_LIBRARY_PATH", &dotnet.openssl).env("ORDERS_CONNECTION", login);
    let output = handler.output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    (database, String::from_utf8_lossy(&output.stdout).matches("a receipt for a chair").count())
}

const OPEN_AT_TARGET: &str =
    "sys.conversation_endpoints WHERE far_service = '//orders/Shop' AND state <> 'CD'";
const FAIL: &str = "END CONVERSATION @h WITH ERROR = 1 DESCRIPTION = 'cancelled';";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_dotnet_sample_handles_the_whole_backlog_of_a_dialog_that_is_over() {
    let Some(dotnet) = DotNet::installed() else { return };
    for scenario in [FAIL, "END CONVERSATION @h;"] {
        let (database, handled) = handle_orders(&dotnet, false, scenario).await;
        assert_eq!((handled, database.count(OPEN_AT_TARGET).await), (50, 0), "{scenario}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_dotnet_sample_keeps_the_pending_replies_of_a_failed_dialog() {
    let Some(dotnet) = DotNet::installed() else { return };
    let scenario = "ALTER QUEUE dbo.ReceiptQueue WITH STATUS = OFF;
        WHILE @n < 60 BEGIN SEND ON CONVERSATION @target MESSAGE TYPE [//orders/Receipt]; SET @n += 1; END;
        END CONVERSATION @h WITH CLEANUP; ALTER QUEUE dbo.ReceiptQueue WITH STATUS = ON;
        WHILE NOT EXISTS (SELECT 1 FROM sys.conversation_endpoints WHERE state = 'ER') WAITFOR DELAY '00:00:00.010';";
    for is_db_owner in [false, true] {
        let (database, handled) = handle_orders(&dotnet, is_db_owner, scenario).await;
        let pending =
            database.count("sys.transmission_queue WHERE message_type_name = '//orders/Receipt'").await;
        assert_eq!((handled, pending), (50, 10), "db_owner: {is_db_owner}");
    }
}

/// Adapts the sample's `EAService.config` to this folder and server. It is converted to `activator.toml`, because the
/// old format has no setting for the state folder.
fn configuration(folder: &Path, address: &str) -> PathBuf {
    let place = folder.to_str().unwrap();
    let old = include_str!("../../samples/dotnet/EAService.config")
        .replace("/opt/orders", place)
        .replace("tcp:db1,1433", &format!("tcp:{address}"))
        .replace("user id=ea", "user id=sa")
        .replace("encrypt=true", "encrypt=false");
    let (file, converted) = (folder.join("EAService.config"), folder.join("activator.toml"));
    fs::write(&file, old).unwrap();
    let output = blocking_command(&["activator", "convert"]).arg(file).output().unwrap();
    let state = format!("[state]\ndir = \"{place}/state\"\n");
    fs::write(&converted, state + &String::from_utf8(output.stdout).unwrap()).unwrap();
    converted
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_sample_keeps_a_copy_through_a_reload() {
    let Some(dotnet) = DotNet::installed() else { return };
    let server = crate::support::InDatabase::create(Embedded::start().await, "Shop").await;
    let stage = crate::pump::stage::Stage::empty(server.clone()).await;
    stage.sql("CREATE TABLE dbo.Orders (id int PRIMARY KEY, n int); CREATE TABLE dbo.OrdersCopy (id int PRIMARY KEY, json nvarchar(max));").await;
    stage
        .sql("INSERT INTO dbo.Orders VALUES (1, 0), (2, 0); INSERT INTO dbo.OrdersCopy VALUES (9, N'{}');")
        .await;
    stage.succeed(&["watch", "add", "dbo.Orders", "--capture", "tracking", "--yes"]).await;
    stage.sql("EXEC ssbroker.set_target N'//ssbroker/watch/Orders', N'shared';").await;
    stage.succeed(&["watch", "reload", "Orders", "--yes"]).await;
    stage.sql("UPDATE dbo.Orders SET n = 5 WHERE id = 1; DELETE FROM dbo.Orders WHERE id = 2;").await;
    stage.has(5, "ssbroker_watch.Orders").await;
    dotnet.run(include_str!("../../samples/copy/KeepCopy.cs"), &server.embedded, "Shop").await;
    let rows = stage.sql("SELECT json FROM dbo.OrdersCopy;").await;
    assert_eq!(rows.iter().map(|row| row.get(0).unwrap()).collect::<Vec<String>>(), [r#"{"id":1,"n":5}"#]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_sample_compares_keys_as_the_table_does() {
    let Some(dotnet) = DotNet::installed() else { return };
    let server = crate::support::InDatabase::create(Embedded::start().await, "Shop").await;
    let stage = crate::pump::stage::Stage::empty(server.clone()).await;
    let id = "id varchar(9) COLLATE Latin1_General_CI_AS PRIMARY KEY";
    stage
        .sql(&format!(
            "CREATE TABLE dbo.Orders ({id}); CREATE TABLE dbo.OrdersCopy ({id}, json nvarchar(max));"
        ))
        .await;
    stage.succeed(&["watch", "add", "dbo.Orders", "--capture", "tracking", "--yes"]).await;
    stage.sql("EXEC ssbroker.set_target N'//ssbroker/watch/Orders', N'shared';").await;
    stage.sql("INSERT INTO dbo.Orders VALUES ('Ann ');").await;
    stage.has(1, "ssbroker_watch.Orders").await;
    stage.sql("UPDATE dbo.Orders SET id = 'ann';").await;
    stage.has(2, "ssbroker_watch.Orders").await;
    dotnet.run(include_str!("../../samples/copy/KeepCopy.cs"), &server.embedded, "Shop").await;
    let rows = stage.sql("SELECT json FROM dbo.OrdersCopy;").await;
    assert_eq!(rows.iter().map(|row| row.get(0).unwrap()).collect::<Vec<String>>(), [r#"{"id":"ann"}"#]);
}
