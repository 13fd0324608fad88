//! Test helpers for things that Windows lacks: file modes, links, pipes and sockets.

use std::ffi::{OsStr, OsString};
use std::fs::{self, Permissions};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, chown, symlink};
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::process::Command;

use super::socket_path::SocketPath;

/// Whether a file or folder has exactly this mode.
pub(crate) fn has_mode(path: &Path, mode: u32) -> bool {
    fs::metadata(path).unwrap().permissions().mode() & 0o777 == mode
}

/// Sets the mode of a file or folder. Like the functions below, it returns whether the platform supports that.
pub(crate) fn set_mode(path: &Path, mode: u32) -> bool {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    true
}

/// Creates a symbolic link at `path`.
pub(crate) fn link(target: impl AsRef<Path>, path: &Path) -> bool {
    symlink(target, path).unwrap();
    true
}

/// Creates a named pipe.
pub(crate) fn make_pipe(path: &Path) -> bool {
    assert!(Command::new("mkfifo").arg(path).status().unwrap().success());
    true
}

/// Creates a named socket that no process listens on any more.
pub(crate) fn make_socket(path: &Path) -> bool {
    UnixListener::bind(SocketPath::new(path).unwrap().as_path()).unwrap();
    true
}

/// A file name from bytes that need not be valid UTF-8.
pub(crate) fn name_of(bytes: &[u8]) -> OsString {
    OsStr::from_bytes(bytes).to_owned()
}

/// Whether an open file can be replaced and removed.
pub(crate) fn replaces_open_files() -> bool {
    true
}

/// A command that sleeps for a long time.
pub(crate) fn idler() -> Command {
    let mut idler = Command::new("sleep");
    idler.arg("300");
    idler
}

/// A command that reads one line and exits.
pub(crate) fn line_reader() -> Command {
    let mut reader = Command::new("sh");
    reader.args(["-c", "read line"]);
    reader
}

/// A file that accepts every write, but cannot be synced to disk.
pub(crate) const NOWHERE: &str = "/dev/null";

/// Whether this process is root, and so may change the owner of files.
pub(crate) fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Changes the owner of a file or folder.
pub(crate) fn give(path: &Path, user: u32) {
    chown(path, Some(user), None).unwrap();
}
