//! Reaches a socket whose path is too long for a socket address, which holds only about 100 bytes.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::net::SocketAddr;
use std::path::{Path, PathBuf};

/// A path for `bind` or `connect`. It leads to the socket for as long as this value lives.
pub(super) struct SocketPath {
    path: PathBuf,
    _shortcut: Option<Shortcut>,
}

/// A short name for a folder.
enum Shortcut {
    /// Linux lists each open folder in `/proc`.
    Descriptor(File),
    /// A temporary symbolic link, where `/proc` is missing.
    Link(PathBuf),
}

impl SocketPath {
    pub(super) fn new(socket: &Path) -> io::Result<Self> {
        match (socket.parent(), socket.file_name()) {
            (Some(folder), Some(name)) if SocketAddr::from_pathname(socket).is_err() => {
                let shortcut = Shortcut::to(folder)?;
                Ok(Self { path: shortcut.path().join(name), _shortcut: Some(shortcut) })
            }
            _ => Ok(Self { path: socket.to_owned(), _shortcut: None }),
        }
    }

    pub(super) fn as_path(&self) -> &Path {
        &self.path
    }
}

impl Shortcut {
    fn to(folder: &Path) -> io::Result<Self> {
        // The final dot makes this fail for anything but a folder. Opening a named pipe would block.
        let descriptor = Self::Descriptor(File::open(folder.join("."))?);
        if descriptor.path().is_dir() { Ok(descriptor) } else { Self::link(folder) }
    }

    /// The link is in `/tmp`, because the path in `TMPDIR` is itself long on macOS.
    fn link(folder: &Path) -> io::Result<Self> {
        let link = PathBuf::from(format!("/tmp/ssbroker-{}", uuid::Uuid::new_v4()));
        std::os::unix::fs::symlink(std::path::absolute(folder)?, &link)?;
        Ok(Self::Link(link))
    }

    fn path(&self) -> PathBuf {
        match self {
            Self::Descriptor(folder) => format!("/proc/self/fd/{}", folder.as_raw_fd()).into(),
            Self::Link(link) => link.clone(),
        }
    }
}

impl Drop for Shortcut {
    fn drop(&mut self) {
        if let Self::Link(link) = self {
            // A link that stays behind does no harm.
            let _ = fs::remove_file(link);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Shortcut, SocketPath};
    use std::os::unix::net::{UnixListener, UnixStream};

    #[test]
    fn a_socket_with_a_long_path_is_created_in_its_folder_and_reached_by_a_link_too() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("o".repeat(200));
        let socket = folder.join("activator.sock");
        assert_eq!(SocketPath::new(&socket).err().unwrap().kind(), std::io::ErrorKind::NotFound);

        std::fs::create_dir(&folder).unwrap();
        let _listener = UnixListener::bind(SocketPath::new(&socket).unwrap().as_path()).unwrap();
        assert!(socket.exists());

        let shortcut = Shortcut::link(&folder).unwrap();
        let link = shortcut.path();
        UnixStream::connect(link.join("activator.sock")).unwrap();
        drop(shortcut);
        assert!(link.symlink_metadata().is_err() && socket.exists());
    }
}
