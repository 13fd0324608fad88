//! The test kit: servers, a faulty link, virtual time and waiting.
//!
//! The server is the emulator, or the one that `SSBROKER_TEST_SERVER` names for tests that take any [`Backend`]. The
//! kit follows the test's runtime. Under `#[tokio::test(start_paused = true)]`, the emulator runs on virtual time and
//! connection strings lead to it in memory. Otherwise it uses the machine's clock and TCP.

#![allow(dead_code, unused_imports, reason = "each of the two test programs uses a part")]

mod any_server;
mod link;
mod log;
mod named_server;
#[cfg(feature = "cli")]
mod program;
pub(crate) mod recording;
mod released;
pub(crate) mod rerun;
mod result_types;
mod seeded;
mod servers;
#[cfg(unix)]
pub(crate) mod signals;
mod time;
mod tools;
pub(crate) mod twofold;
#[cfg(all(unix, feature = "cli"))]
mod unprivileged;
mod wait;
mod watchdog;

use std::borrow::Borrow;
use std::sync::{Arc, Once};
use std::time::Duration;

use ssbroker::{Broker, Table};
use ssbroker_emulator::value::Timestamp;
use ssbroker_emulator::{
    Clock, Emulator, EmulatorBuilder, Fault, Faults, ManualClock, PlannedFault, Trigger,
};

pub(crate) use any_server::AnyServer;
pub(crate) use link::{Link, Loss, Transfer};
pub(crate) use log::Log;
pub(crate) use named_server::{NamedServer, OwnDatabase};
#[cfg(all(unix, feature = "cli"))]
pub(crate) use program::folder_for_socket;
#[cfg(feature = "cli")]
pub(crate) use program::{
    Ended, PROGRAM, blocking_command, own_copy, path_with_program, quoted, quoted_program, with_small_stack,
    without_server,
};
pub(crate) use released::{recorded, written_by};
pub(crate) use result_types::ResultTypes;
pub(crate) use seeded::seeded_world;
pub(crate) use servers::linked_servers;
pub(crate) use time::{in_real_time, is_paused};
pub(crate) use tools::{is_installed, require, skip};
#[cfg(all(unix, feature = "cli"))]
pub(crate) use unprivileged::Unprivileged;
pub(crate) use wait::{DEADLINE, eventually, poll, until, until_number, within};
pub(crate) use watchdog::set_deadline;

/// The tables for senders, workers and a single activator, in a database that has no pump.
pub(crate) const TABLES_WITHOUT_PUMP: [Table; 8] = [
    Table::DeadLetters,
    Table::Sending,
    Table::DelayedMessages,
    Table::Waiters,
    Table::Retries,
    Table::WorkItems,
    Table::HandledMessages,
    Table::Runs,
];

/// A server under test.
pub(crate) trait Backend: Send + Sync {
    /// A connection string for the test's database, with a login that may create objects.
    fn connection_string(&self) -> String;

    /// The clock that drives the server's timers, if the test can advance it.
    fn manual_clock(&self) -> Option<&ManualClock>;

    /// A description of the server for test output.
    fn describe(&self) -> String;

    /// The name for the login of a user. Tests that share a server need different ones.
    fn login_of(&self, user: &str) -> String {
        user.to_owned()
    }

    /// The statements that create a user with its login.
    fn create_user(&self, user: &str, password: &str) -> String {
        let login = self.login_of(user);
        format!("CREATE LOGIN {login} WITH PASSWORD = N'{password}'; CREATE USER {user} FOR LOGIN {login};")
    }

    /// The connection string of such a user.
    fn connection_of(&self, user: &str, password: &str) -> String {
        format!("{};User ID={};Password={password}", self.connection_string(), self.login_of(user))
    }
}

/// The emulator, in this process.
pub(crate) struct Embedded {
    pub(crate) emulator: Emulator,
    clock: Option<ManualClock>,
    _in_memory: Option<Link>,
}

impl Embedded {
    /// With the clock of the test's runtime.
    pub(crate) async fn start() -> Self {
        Self::with(builder()).await
    }

    /// With these settings.
    pub(crate) async fn with(builder: EmulatorBuilder) -> Self {
        Self::of(builder.start().await.unwrap())
    }

    /// Takes an emulator that has started.
    pub(crate) fn of(emulator: Emulator) -> Self {
        Self { _in_memory: is_paused().then(|| Link::in_front_of(&emulator)), emulator, clock: None }
    }

    /// Creates a database and connects to it.
    pub(crate) async fn create_database(&self, name: &str) -> Broker {
        let connect =
            async |database| Broker::connect(&self.emulator.connection_string(database)).await.unwrap();
        connect("master")
            .await
            .batch(&format!("CREATE DATABASE [{}]", name.replace(']', "]]")))
            .await
            .unwrap();
        connect(name).await
    }

    /// With a clock that only the test moves.
    pub(crate) async fn with_manual_clock() -> Self {
        // A whole second, so that times the server rounds to milliseconds stay exact.
        let second = 10_000_000;
        let start = Timestamp(Clock::real().now().0 / second * second);
        let (clock, manual) = Clock::manual(start);
        Self { clock: Some(manual), ..Self::with(builder().clock(clock)).await }
    }
}

impl Borrow<Emulator> for Embedded {
    fn borrow(&self) -> &Emulator {
        &self.emulator
    }
}

impl Backend for Embedded {
    fn connection_string(&self) -> String {
        with_keywords(self.emulator.connection_string("msdb"))
    }

    fn manual_clock(&self) -> Option<&ManualClock> {
        self.clock.as_ref()
    }

    fn describe(&self) -> String {
        "embedded broker".to_owned()
    }
}

/// An emulator as seen from one database of its own.
pub(crate) struct InDatabase {
    pub(crate) embedded: Embedded,
    pub(crate) name: &'static str,
}

impl InDatabase {
    /// Makes the database on that broker.
    pub(crate) async fn create(embedded: Embedded, name: &'static str) -> Arc<Self> {
        let broker = Broker::connect(&embedded.connection_string()).await.unwrap();
        broker.batch(&format!("CREATE DATABASE [{name}]")).await.unwrap();
        Arc::new(Self { embedded, name })
    }
}

impl Backend for InDatabase {
    fn connection_string(&self) -> String {
        with_keywords(self.embedded.emulator.connection_string(self.name))
    }

    fn manual_clock(&self) -> Option<&ManualClock> {
        self.embedded.manual_clock()
    }

    fn describe(&self) -> String {
        format!("database {} of the embedded broker", self.name)
    }
}

/// An emulator on the clock of the test's runtime. Its databases have the collation in `SSBROKER_TEST_COLLATION`, if
/// that is set.
pub(crate) fn builder() -> EmulatorBuilder {
    set_deadline();
    let clock = if is_paused() { Clock::tokio(Clock::real().now()) } else { Clock::real() };
    let builder = Emulator::builder().clock(clock);
    match std::env::var("SSBROKER_TEST_COLLATION") {
        Ok(collation) => builder.database_collation(collation),
        Err(_) => builder,
    }
}

/// Appends the keywords in `SSBROKER_TEST_KEYWORDS`, such as `Direct Requests=false`.
fn with_keywords(connection: String) -> String {
    match std::env::var("SSBROKER_TEST_KEYWORDS") {
        Ok(keywords) => format!("{connection};{keywords}"),
        Err(_) => connection,
    }
}

/// A server with nothing else in its database: the named one if there is one, else the emulator.
pub(crate) async fn start() -> Arc<dyn Backend> {
    match NamedServer::from_environment() {
        Some(server) => Arc::new(OwnDatabase::create(server).await),
        None => Arc::new(Embedded::start().await),
    }
}

/// Every backend there is: the emulator with a manual clock, and the named server if there is one.
pub(crate) async fn all_backends() -> Vec<Arc<dyn Backend>> {
    static REPORTED: Once = Once::new();
    let mut backends: Vec<Arc<dyn Backend>> = vec![Arc::new(Embedded::with_manual_clock().await)];
    match NamedServer::from_environment() {
        Some(server) => backends.push(Arc::new(server)),
        None => REPORTED.call_once(|| skip("no server, since SSBROKER_TEST_SERVER is not set")),
    }
    backends
}

/// Runs the batches of a script on one session, as sqlcmd does.
pub(crate) async fn run_script(broker: &Broker, script: &str) {
    ssbroker::client::test_hooks::run_script(broker, script).await.unwrap();
}

/// A certificate that no server has, as PEM text.
pub(crate) fn some_certificate() -> String {
    rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap().cert.pem()
}

/// Counts the statements that contain this text.
pub(crate) fn count_statements(faults: &Faults, text: &str) -> PlannedFault {
    faults.plan(Trigger::statement().containing(text).always(), Fault::Delay(Duration::ZERO))
}

/// The same broker, whose messages to these services share dialogs.
pub(crate) fn sharing(broker: Broker, services: &[&str]) -> Broker {
    for service in services {
        broker.share_dialogs(service);
    }
    broker
}
