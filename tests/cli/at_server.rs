//! Test fixture for commands that connect to a server: runs the program against an emulator, as users run it.

use std::process::{Output, Stdio};

use ssbroker::client::Broker;
use ssbroker::client::sql::Results;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use crate::support::Embedded;

/// An emulator with a database `Sales`.
pub(super) struct AtServer {
    embedded: Embedded,
    pub(super) owner: Broker,
}

impl AtServer {
    pub(super) async fn start(set_up: &str) -> Self {
        let embedded = Embedded::start().await;
        let owner = embedded.create_database("Sales").await;
        crate::support::run_script(&owner, set_up).await;
        Self { embedded, owner }
    }

    /// The program with these arguments, connected by SSBROKER_CONNECTION.
    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = without_server(arguments);
        command.env("SSBROKER_CONNECTION", self.embedded.emulator.connection_string("Sales"));
        command
    }

    /// Like `command`, but connects with sqlcmd-style options.
    pub(super) fn sqlcmd_style(&self, arguments: &[&str], login: &str, password: &str) -> Command {
        let address = self.embedded.emulator.address().to_string().replace(':', ",");
        let mut command = without_server(arguments);
        command.args(["-S", &address, "-d", "Sales", "-U", login, "-C"]).env("SQLCMDPASSWORD", password);
        command
    }

    pub(super) fn emulator(&self) -> &ssbroker_emulator::Emulator {
        &self.embedded.emulator
    }

    pub(super) fn password(&self) -> &str {
        self.embedded.emulator.password()
    }

    /// Runs a batch in its database, as the owner.
    pub(super) async fn batch(&self, sql: &str) -> Results {
        self.owner.batch(sql).await.unwrap()
    }

    /// The connection string for a login that the test has created.
    pub(super) fn connection_of(&self, login: &str, password: &str) -> String {
        let address = self.embedded.emulator.address().to_string().replace(':', ",");
        format!(
            "Server={address};Database=Sales;User ID={login};Password={password};TrustServerCertificate=true"
        )
    }

    pub(super) async fn run(&self, arguments: &[&str]) -> Ended {
        self.command(arguments).output().await.unwrap().into()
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

/// A command for the program with no connection settings in its environment.
pub(super) fn without_server(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ssbroker"));
    command.env_remove("SSBROKER_CONNECTION").env_remove("SQLCMDPASSWORD").stdin(Stdio::null());
    command.kill_on_drop(true).args(arguments);
    command
}

/// The exit code and output of a command.
#[derive(Debug)]
pub(super) struct Ended {
    pub(super) code: Option<i32>,
    pub(super) out: String,
    pub(super) err: String,
}

impl From<Output> for Ended {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code(),
            out: String::from_utf8(output.stdout).unwrap(),
            err: String::from_utf8(output.stderr).unwrap(),
        }
    }
}
