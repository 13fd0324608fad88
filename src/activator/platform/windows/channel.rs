//! The control channel on Windows: a named pipe for administrators and the daemon's account.

use super::system_calls::{self, Rights};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::net::windows::named_pipe::{ClientOptions, NamedPipeClient, NamedPipeServer, ServerOptions};

/// Names of pipes have at most 256 characters.
const LONGEST_NAME: usize = 200;
/// The error code when another client has taken a pipe's only free instance.
const PIPE_BUSY: i32 = 231;
/// How often a busy pipe is tried again, and the pause before that.
const TRIES: u32 = 50;
const PAUSE: Duration = Duration::from_millis(50);

/// A client's connection, on the daemon's side.
pub(crate) type Caller = NamedPipeServer;

/// The named pipe server. The pipe disappears when this is dropped.
#[derive(Debug)]
pub(crate) struct ControlChannel {
    name: PathBuf,
    /// The instance that waits for the next caller.
    next: NamedPipeServer,
}

impl ControlChannel {
    /// Fails if another process has a pipe of this name.
    pub(crate) fn open(name: &Path) -> io::Result<Self> {
        let next = instance(name, true)?;
        Ok(Self { name: name.to_owned(), next })
    }

    /// Accepts the next client. Only authorised accounts can open the pipe.
    pub(crate) async fn accept(&mut self) -> io::Result<Caller> {
        self.next.connect().await?;
        Ok(std::mem::replace(&mut self.next, instance(&self.name, false)?))
    }
}

fn instance(name: &Path, is_first: bool) -> io::Result<NamedPipeServer> {
    let mut options = ServerOptions::new();
    options.first_pipe_instance(is_first).reject_remote_clients(true);
    system_calls::create_pipe(&options, name, Rights::OwnAccountAndAdministrators)
}

/// The pipe name of the daemon that uses this state folder. The name contains the folder's path.
pub(crate) fn control_path(state_dir: &Path) -> PathBuf {
    let folder = std::path::absolute(state_dir).unwrap_or_else(|_| state_dir.to_owned());
    let folder = folder.to_string_lossy().to_lowercase().replace(['\\', '/', ':'], "-");
    let too_long = folder.chars().count().saturating_sub(LONGEST_NAME);
    let folder: String = folder.chars().skip(too_long).collect();
    PathBuf::from(format!(r"\\.\pipe\ssbroker-{}", folder.trim_end_matches('-')))
}

/// Connects to the daemon that listens on `name`.
pub(crate) async fn call(name: &Path) -> io::Result<NamedPipeClient> {
    for _ in 1..TRIES {
        match ClientOptions::new().open(name) {
            Err(error) if error.raw_os_error() == Some(PIPE_BUSY) => tokio::time::sleep(PAUSE).await,
            opened => return opened,
        }
    }
    ClientOptions::new().open(name)
}
