//! The control channel on Unix: a socket in the state folder, for root and the daemon's user.

use super::socket_path::SocketPath;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use tokio::net::{UnixListener, UnixStream};

/// A client's connection, on the daemon's side.
pub(crate) type Caller = UnixStream;

/// The listening socket. Dropping it removes the socket file.
#[derive(Debug)]
pub(crate) struct ControlChannel {
    listener: UnixListener,
    path: PathBuf,
}

/// The socket path of the daemon that uses this state folder.
pub(crate) fn control_path(state_dir: &Path) -> PathBuf {
    state_dir.join("activator.sock")
}

/// Connects to the daemon that listens on `path`.
pub(crate) async fn call(path: &Path) -> io::Result<UnixStream> {
    let path = SocketPath::new(path)?;
    UnixStream::connect(path.as_path()).await
}

impl ControlChannel {
    /// The state folder is locked by this daemon, so an existing socket is stale.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        match fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let listener = UnixListener::bind(SocketPath::new(path)?.as_path())?;
        fs::set_permissions(path, Permissions::from_mode(0o600))?;
        Ok(Self { listener, path: path.to_owned() })
    }

    /// Accepts the next client, and rejects it unless it is root or this user. The check is needed because the socket's
    /// permissions are set only after it is created.
    pub(crate) async fn accept(&mut self) -> io::Result<UnixStream> {
        let (stream, _) = self.listener.accept().await?;
        let client = stream.peer_cred()?.uid();
        if client != 0 && client != rustix::process::geteuid().as_raw() {
            return Err(io::Error::new(
                io::ErrorKind::PermissionDenied,
                format!("user {client} may not use it"),
            ));
        }
        Ok(stream)
    }
}

impl Drop for ControlChannel {
    fn drop(&mut self) {
        // If this fails, the next daemon removes the socket.
        let _ = fs::remove_file(&self.path);
    }
}
