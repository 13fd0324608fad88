//! Writes small files in the state folder that only the daemon's user can access. Each file is replaced atomically, so
//! a crash leaves either the old or the new version.
//!
//! This module does not interpret their contents.

use crate::activator::platform;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

/// Creates the state folder if needed. An existing folder keeps its permissions. Other users may traverse it to reach
/// their own files, such as a body for a handler that has its own account.
pub(crate) fn make_folder(dir: &Path) -> io::Result<()> {
    platform::make_passable_folder(dir)
}

/// Writes a file and returns once it is on disk.
pub(crate) fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut fresh = path.as_os_str().to_owned();
    fresh.push(".new");
    let mut file =
        platform::for_own_user(OpenOptions::new().write(true).create(true).truncate(true)).open(&fresh)?;
    // A file left by an earlier attempt may have other permissions.
    platform::make_private(&file)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    drop(file);
    fs::rename(&fresh, path)?;
    platform::sync_folder(path.parent().unwrap_or(Path::new("/")))
}

/// Whether the folder lacks the space for one more block. It finds that out with a file that it removes again.
pub(crate) fn is_disk_full(dir: &Path) -> bool {
    use io::ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};

    let path = dir.join("space.tmp");
    let written = fs::write(&path, [b'.'; 4096]);
    // The next call replaces a file that is left.
    let _ = fs::remove_file(path);
    written.is_err_and(|error| matches!(error.kind(), StorageFull | QuotaExceeded | FileTooLarge))
}

#[cfg(test)]
mod tests {
    use super::{make_folder, replace};
    use crate::activator::platform::testing::{has_mode, set_mode};
    use std::fs;

    #[test]
    fn files_are_for_their_user_alone_and_the_folder_can_be_passed_through() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("state");
        make_folder(&folder).unwrap();
        make_folder(&folder).unwrap();
        assert!(has_mode(&folder, 0o711));
        let file = folder.join("a.json");
        for path in [&file, &folder.join("a.json.new")] {
            fs::write(path, "a longer text from before").unwrap();
            set_mode(path, 0o644);
        }
        replace(&file, b"now").unwrap();
        assert_eq!(fs::read_to_string(&file).unwrap(), "now");
        assert!(has_mode(&file, 0o600));
        assert!(!folder.join("a.json.new").exists());
    }
}
