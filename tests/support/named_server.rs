//! The server of `SSBROKER_TEST_SERVER`, and databases of the tests' own on it.
//!
//! The variable holds a connection string of a login that may create databases, logins and broker objects.

use std::future::Future;
use std::time::Duration;

use ssbroker::client::{Broker, BrokerOptions};
use ssbroker_emulator::ManualClock;
use uuid::Uuid;

use super::Backend;

/// How long to wait for the connections to a database to close before it is dropped.
const DEADLINE: Duration = Duration::from_secs(10);

/// `.ci/real-server` counts the tests that print this line.
const REACHED: &str = "this test uses the named server";

/// The server that `SSBROKER_TEST_SERVER` names, with the database of its connection string.
#[derive(Clone)]
pub(crate) struct NamedServer {
    connection_string: String,
}

impl NamedServer {
    /// A real server needs real time, so this resumes a paused clock if it returns one.
    pub(crate) fn from_environment() -> Option<Self> {
        let connection_string = std::env::var("SSBROKER_TEST_SERVER").ok()?;
        super::set_deadline();
        if super::is_paused() {
            tokio::time::resume();
        }
        Some(Self { connection_string })
    }

    /// The connection string with another database in it.
    fn in_database(&self, name: &str) -> String {
        let names_database = |pair: &&str| {
            let keyword = pair.split('=').next().unwrap_or_default().trim().to_lowercase();
            keyword == "database" || keyword == "initial catalog"
        };
        let others: Vec<&str> =
            self.connection_string.split(';').filter(|pair| !names_database(pair)).collect();
        format!("{};Database={name}", others.join(";").trim_end_matches(';'))
    }

    async fn master(&self) -> Broker {
        let options: BrokerOptions = self.in_database("master").parse().unwrap();
        Broker::with_options(options.with_command_timeout(None)).await.unwrap()
    }

    /// Drops a test's database, and the logins that are named after it.
    async fn drop_database(&self, name: &str) {
        // The test's runtime waits for this thread, so its tasks cannot close their connections.
        let drop = format!(
            "IF DB_ID(N'{name}') IS NOT NULL
                 EXEC (N'ALTER DATABASE [{name}] SET SINGLE_USER WITH ROLLBACK IMMEDIATE; DROP DATABASE [{name}];');
             DECLARE @sql nvarchar(max) = N'';
             SELECT @sql += N'DROP LOGIN ' + QUOTENAME(name) + N';' FROM sys.server_principals WHERE name LIKE N'{name}%';
             EXEC (@sql);"
        );
        let master = self.master().await;
        if let Err(error) = super::poll(DEADLINE, || master.batch(&drop)).await {
            println!("database {name} or its logins stay behind: {error}");
        }
    }
}

impl Backend for NamedServer {
    fn connection_string(&self) -> String {
        println!("{REACHED}");
        self.connection_string.clone()
    }

    fn manual_clock(&self) -> Option<&ManualClock> {
        None
    }

    fn describe(&self) -> String {
        "server of SSBROKER_TEST_SERVER".to_owned()
    }
}

/// A database for one test, dropped with it.
pub(crate) struct OwnDatabase {
    server: NamedServer,
    name: String,
}

impl OwnDatabase {
    pub(crate) async fn create(server: NamedServer) -> Self {
        let name = format!("ssbroker_test_{}", Uuid::new_v4().simple());
        let (master, mut attempts) = (server.master().await, 1);
        while let Err(error) = master.batch(&format!("CREATE DATABASE [{name}]")).await {
            // Error 1807 means that another CREATE DATABASE has locked `model`.
            let is_locked = error.server_number() == Some(1807);
            assert!(is_locked && attempts < 60, "{error}");
            attempts += 1;
            tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        }
        println!("{REACHED}");
        Self { server, name }
    }

    /// For tests without a runtime; `None` if no server is named.
    pub(crate) fn on_named_server() -> Option<Self> {
        let server = NamedServer::from_environment()?;
        Some(std::thread::spawn(|| wait_for(Self::create(server))).join().unwrap())
    }
}

impl Backend for OwnDatabase {
    fn connection_string(&self) -> String {
        self.server.in_database(&self.name)
    }

    fn manual_clock(&self) -> Option<&ManualClock> {
        None
    }

    fn describe(&self) -> String {
        format!("database {} on the {}", self.name, self.server.describe())
    }

    fn login_of(&self, user: &str) -> String {
        format!("{}_{user}", self.name)
    }
}

impl Drop for OwnDatabase {
    fn drop(&mut self) {
        let (server, name) = (self.server.clone(), self.name.clone());
        let dropping = std::thread::spawn(move || wait_for(server.drop_database(&name)));
        if dropping.join().is_err() {
            println!("{} stays behind", self.describe());
        }
    }
}

/// Runs `work` on a new runtime. Call it on a separate thread, because the test's runtime may have ended.
fn wait_for<T>(work: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(work)
}
