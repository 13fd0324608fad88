//! The local socket through which people ask a running daemon: status, history, kick, pause, resume, restart, reload.
//!
//! `activator.sock` in the state folder, for the daemon's own user and root. One JSON object on a line goes
//! in, one comes out; both carry the version of the protocol. A client that says nothing, says nonsense or
//! never reads harms nobody else.

mod client;
mod protocol;
mod reload_handle;
mod server;

pub use client::{ControlError, ask};
pub use protocol::{Answer, Request};
pub(crate) use reload_handle::ReloadRequest;
pub use reload_handle::{ReloadHandle, Reloaded};
pub(crate) use server::ControlServer;

use crate::activator::platform;
use std::path::{Path, PathBuf};

/// Where a daemon with this state folder is asked: a socket, on Windows a named pipe.
#[must_use]
pub fn socket_path(state_dir: &Path) -> PathBuf {
    platform::control_path(state_dir)
}
