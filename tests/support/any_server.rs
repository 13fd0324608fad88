//! The server of a fixture that some tests use with the named server, and others with the emulator.

use std::ops::Deref;

use ssbroker::Broker;
use ssbroker_emulator::ManualClock;

use super::{Backend, Embedded, InDatabase, NamedServer, OwnDatabase};

/// An empty database for one test.
pub(crate) enum AnyServer {
    Emulated(Box<InDatabase>),
    Named(OwnDatabase),
}

impl AnyServer {
    /// On the server that `SSBROKER_TEST_SERVER` names, or else as [`Self::emulated`].
    pub(crate) async fn start(name: &'static str) -> Self {
        match NamedServer::from_environment() {
            Some(server) => Self::Named(OwnDatabase::create(server).await),
            None => Self::emulated(name).await,
        }
    }

    /// A database with this name on a new emulator.
    pub(crate) async fn emulated(name: &'static str) -> Self {
        let embedded = Embedded::start().await;
        embedded.create_database(name).await;
        Self::Emulated(Box::new(InDatabase { embedded, name }))
    }

    pub(crate) async fn connect(&self) -> Broker {
        Broker::connect(&self.connection_string()).await.unwrap()
    }

    fn backend(&self) -> &dyn Backend {
        match self {
            Self::Emulated(database) => &**database,
            Self::Named(database) => database,
        }
    }
}

/// The controls of the emulator, for a test that has asked for one.
impl Deref for AnyServer {
    type Target = Embedded;

    fn deref(&self) -> &Embedded {
        match self {
            Self::Emulated(database) => &database.embedded,
            Self::Named(_) => panic!("this test controls the emulator, so it cannot start on any server"),
        }
    }
}

impl Backend for AnyServer {
    fn connection_string(&self) -> String {
        self.backend().connection_string()
    }

    fn manual_clock(&self) -> Option<&ManualClock> {
        self.backend().manual_clock()
    }

    fn describe(&self) -> String {
        self.backend().describe()
    }

    fn login_of(&self, user: &str) -> String {
        self.backend().login_of(user)
    }
}
