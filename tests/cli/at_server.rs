//! Test fixture for commands that connect to a server: runs the program against an emulator, as users run it.

use std::process::Stdio;

use ssbroker::client::Broker;
use ssbroker::client::sql::Results;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use crate::support::{AnyServer, Backend, Ended, without_server};

/// A database, which on the emulator is called `Sales`.
pub(super) struct AtServer {
    pub(super) backend: AnyServer,
    pub(super) owner: Broker,
}

impl AtServer {
    pub(super) async fn start(set_up: &str) -> Self {
        Self::on(AnyServer::emulated("Sales").await, set_up).await
    }

    /// On the server that `SSBROKER_TEST_SERVER` names, or else on the emulator.
    pub(super) async fn on_any_server(set_up: &str) -> Self {
        Self::on(AnyServer::start("Sales").await, set_up).await
    }

    async fn on(backend: AnyServer, set_up: &str) -> Self {
        let owner = backend.connect().await;
        crate::support::run_script(&owner, set_up).await;
        Self { backend, owner }
    }

    /// The program with these arguments, connected by SSBROKER_CONNECTION.
    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = without_server(arguments);
        command.env("SSBROKER_CONNECTION", self.backend.connection_string());
        command
    }

    /// Like `command`, but connects with sqlcmd-style options.
    pub(super) fn sqlcmd_style(&self, arguments: &[&str], login: &str, password: &str) -> Command {
        let address = self.backend.emulator.address().to_string().replace(':', ",");
        let mut command = without_server(arguments);
        command.args(["-S", &address, "-d", "Sales", "-U", login, "-C"]).env("SQLCMDPASSWORD", password);
        command
    }

    pub(super) fn emulator(&self) -> &ssbroker_emulator::Emulator {
        &self.backend.emulator
    }

    pub(super) fn password(&self) -> &str {
        self.backend.emulator.password()
    }

    /// Runs a batch in its database, as the owner.
    pub(super) async fn batch(&self, sql: &str) -> Results {
        self.owner.batch(sql).await.unwrap()
    }

    /// The connection string for a login that the test has created.
    pub(super) fn connection_of(&self, login: &str, password: &str) -> String {
        let address = self.backend.emulator.address().to_string().replace(':', ",");
        format!(
            "Server={address};Database=Sales;User ID={login};Password={password};TrustServerCertificate=true"
        )
    }

    pub(super) async fn run(&self, arguments: &[&str]) -> Ended {
        self.command(arguments).output().await.unwrap().into()
    }

    /// Runs the program as a user of [`Backend::create_user`].
    pub(super) async fn run_as(&self, arguments: &[&str], user: &str, password: &str) -> Ended {
        let connection = self.backend.connection_of(user, password);
        without_server(arguments).env("SSBROKER_CONNECTION", connection).output().await.unwrap().into()
    }

    /// Runs the program with `input` on stdin.
    pub(super) async fn run_with(&self, arguments: &[&str], input: &[u8]) -> Ended {
        let mut command = self.command(arguments);
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut stdin = child.stdin.take().unwrap();
        // Ignore the error if the command does not read all of its input.
        let _ = stdin.write_all(input).await;
        drop(stdin);
        child.wait_with_output().await.unwrap().into()
    }
}
