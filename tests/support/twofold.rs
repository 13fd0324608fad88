//! A host name with two addresses, in a mount namespace where the test's own file replaces `/etc/hosts`.

use std::net::SocketAddr;
use std::path::Path;

use socket2::{Domain, Socket, Type};
use tempfile::NamedTempFile;
use tokio::process::Command;

pub(crate) const NAME: &str = "listener.test";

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
            super::skip("no name can be given two addresses here");
        }
        twofold
    }

    async fn try_beside(live: SocketAddr) -> Option<Self> {
        super::set_deadline();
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
