//! An emulator with a login for a managed identity, and its certificate in a file.

use std::path::PathBuf;
use std::time::Duration;

use ssbroker::client::Broker;
use ssbroker_emulator::{Emulator, EmulatorBuilder};
use tempfile::TempDir;

/// The login that the tests' tokens stand for.
pub(super) const LOGIN: &str = "orders-identity";
pub(super) const HOUR: Duration = Duration::from_secs(3600);

pub(super) struct Server {
    pub(super) emulator: Emulator,
    /// Connected as `sa`.
    pub(super) owner: Broker,
    folder: TempDir,
}

impl Server {
    pub(super) async fn start() -> Self {
        Self::start_with(Emulator::builder()).await
    }

    pub(super) async fn start_with(builder: EmulatorBuilder) -> Self {
        let emulator = builder.start().await.unwrap();
        let owner = Broker::connect(&emulator.connection_string("msdb")).await.unwrap();
        let set_up = format!(
            "CREATE LOGIN [{LOGIN}] FROM EXTERNAL PROVIDER; ALTER SERVER ROLE sysadmin ADD MEMBER [{LOGIN}];"
        );
        owner.batch(&set_up).await.unwrap();
        let server = Self { emulator, owner, folder: tempfile::tempdir().unwrap() };
        std::fs::write(server.file("server.pem"), server.emulator.certificate_pem()).unwrap();
        server
    }

    /// A path in the test's own folder.
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// A connection string with default settings and these keywords for the login.
    pub(super) fn connection(&self, login: &str) -> String {
        let (port, certificate) = (self.emulator.address().port(), self.file("server.pem"));
        format!("Server=127.0.0.1,{port};Database=msdb;ServerCertificate={};{login}", certificate.display())
    }
}

/// The name of the login that `broker` is connected as.
pub(super) async fn login_of(broker: &Broker) -> String {
    broker.batch("SELECT SUSER_SNAME() AS name").await.unwrap().first_row().unwrap().get("name").unwrap()
}
