//! Case C132: a host name with several addresses, one of which never answers connection attempts.
//!
//! The name exists in a separate mount namespace, where the test's own file replaces `/etc/hosts`. The tests report
//! that they were skipped if the namespace cannot be created or the machine has no IPv6. Unit tests check the
//! staggering of connection attempts on every system.

use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use socket2::{Domain, Socket, Type};
use ssbroker::client::Broker;
use tempfile::NamedTempFile;
use tokio::process::Command;

use super::connections::number;
use crate::support::{Backend, Embedded};

const NAME: &str = "listener.test";

/// A name for a live server at 127.0.0.1 and a dead one at ::1, both at the same port.
pub(crate) struct Twofold {
    hosts: NamedTempFile,
    _dead: BlackHole,
    port: u16,
}

impl Twofold {
    /// Returns `None`, and reports that the test is skipped, without IPv6 or without a mount namespace.
    pub(crate) async fn beside(live: SocketAddr) -> Option<Self> {
        let twofold = Self::try_beside(live).await;
        if twofold.is_none() {
            crate::support::skip("no name can be given two addresses here");
        }
        twofold
    }

    async fn try_beside(live: SocketAddr) -> Option<Self> {
        let hosts = NamedTempFile::new().unwrap();
        std::fs::write(hosts.path(), format!("127.0.0.1 localhost\n127.0.0.1 {NAME}\n::1 {NAME}\n")).unwrap();
        let dead = BlackHole::at(format!("[::1]:{}", live.port()).parse().unwrap()).ok()?;
        let twofold = Self { hosts, _dead: dead, port: live.port() };
        let resolved = twofold.command(Path::new("getent")).args(["ahosts", NAME]).output().await.ok()?;
        let addresses = String::from_utf8_lossy(&resolved.stdout).into_owned();
        let is_twofold = addresses.contains("::1 ") && addresses.contains("127.0.0.1 ");
        is_twofold.then_some(twofold)
    }

    /// A command that runs `program` in the namespace where the name resolves.
    pub(crate) fn command(&self, program: &Path) -> Command {
        let mut command = Command::new("unshare");
        let script = "mount --bind \"$0\" /etc/hosts && exec \"$@\"";
        command.args(["-rm", "sh", "-c", script]).arg(self.hosts.path()).arg(program).kill_on_drop(true);
        command
    }

    /// Connection strings that reach the server by that name. Either the dead or the live address comes first, and each
    /// order is tried as an availability group listener and as an ordinary server.
    pub(crate) fn connection_strings(&self, connection_string: &str) -> Vec<String> {
        let address = format!("{NAME},{}", self.port);
        let mut all = Vec::new();
        for first in ["IPv6First", "IPv4First"] {
            for multi in [true, false] {
                let keys =
                    format!("Server={address};IPAddressPreference={first};MultiSubnetFailover={multi}");
                all.push(format!("{connection_string};{keys}"));
            }
        }
        all
    }
}

/// An address that never answers connection attempts: a listener whose accept queue is full.
struct BlackHole {
    _listener: Socket,
    _fillers: Vec<Socket>,
}

impl BlackHole {
    fn at(address: SocketAddr) -> std::io::Result<Self> {
        let listener = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
        listener.bind(&address.into())?;
        listener.listen(0)?;
        let mut fillers = Vec::new();
        for _ in 0..3 {
            let filler = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
            filler.set_nonblocking(true)?;
            // The first ones fill the queue, the others hang; neither outcome matters.
            let _ = filler.connect(&address.into());
            fillers.push(filler);
        }
        Ok(Self { _listener: listener, _fillers: fillers })
    }
}

const CONNECTION: &str = "SSBROKER_TEST_TWOFOLD_CONNECTION";

#[tokio::test]
#[ignore = "has an upper bound on real time"]
async fn c132_the_live_one_of_two_addresses_is_reached_in_both_orders() {
    let embedded = Embedded::start().await;
    let Some(twofold) = Twofold::beside(embedded.emulator.address()).await else { return };
    for connection in twofold.connection_strings(&embedded.connection_string()) {
        let mut child = twofold.command(&std::env::current_exe().unwrap());
        let name = "client::several_addresses::connecting_process";
        child.args([name, "--exact", "--ignored", "--nocapture"]).env(CONNECTION, &connection);
        let output = child.output().await.unwrap();
        let said = String::from_utf8_lossy(&output.stdout);
        let shown = said.lines().find(|line| line.starts_with("C132")).unwrap_or("nothing was said");
        println!("{shown}: {}", connection.split_once(NAME).unwrap().1);
        assert!(output.status.success(), "{said}{}", String::from_utf8_lossy(&output.stderr));
    }
}

/// Not a test: the child process in which the name resolves.
#[tokio::test]
#[ignore = "runs as a child process of another test"]
async fn connecting_process() {
    let Ok(connection) = std::env::var(CONNECTION) else { return };
    // Use the best of several runs, because this checks for a wait on the dead address and not for the machine's other
    // load.
    let mut best = Duration::MAX;
    for _ in 0..5 {
        let begun = Instant::now();
        let broker = Broker::connect(&connection).await.unwrap();
        best = best.min(begun.elapsed());
        assert_eq!(number(&broker, 7).await, 7);
        if best < Duration::from_secs(1) {
            break;
        }
    }
    println!("\nC132: connected after {best:?}");
    assert!(best < Duration::from_secs(1), "{best:?}");
}
