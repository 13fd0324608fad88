//! Files and folders for the daemon's own account.
//!
//! Files inherit the permissions of their folder. The daemon's account and administrators have full access, and so has
//! a service that was installed for the folder. Other accounts have none.

use super::system_calls::{self, Rights};
use std::fs::{self, File, Metadata, OpenOptions};
use std::io;
use std::path::Path;

/// The default state folder.
pub(crate) const STATE_FOLDER: &str = r"C:\ProgramData\ssbroker";

/// Whether paths may begin with a drive or a share.
pub(crate) const HAS_DRIVES: bool = true;

/// Does nothing: files inherit the permissions of their folder.
pub(crate) fn for_own_user(options: &mut OpenOptions) -> &mut OpenOptions {
    options
}

/// Does nothing: files inherit the permissions of their folder.
pub(crate) fn make_private(_file: &File) -> io::Result<()> {
    Ok(())
}

/// Does nothing: files inherit the permissions of their folder.
pub(crate) fn for_own_group(options: &mut OpenOptions) -> &mut OpenOptions {
    options
}

/// Does nothing: files inherit the permissions of their folder.
pub(crate) fn hide_from_others(_file: &File) -> io::Result<()> {
    Ok(())
}

/// Creates a folder for the daemon's account and administrators, and its parents. An existing folder keeps its
/// permissions.
pub(crate) fn make_private_folder(dir: &Path) -> io::Result<()> {
    if dir.is_dir() {
        return Ok(());
    }
    let parent = dir.parent().filter(|parent| !parent.as_os_str().is_empty());
    if let Some(parent) = parent {
        fs::create_dir_all(parent)?;
    }
    match system_calls::create_folder(dir, Rights::OwnAccountAndAdministrators) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists && dir.is_dir() => Ok(()),
        Err(error) => Err(error),
        // The new folder inherits nothing, so a trial by an administrator would lock an installed service out of it.
        Ok(()) => parent.map_or(Ok(()), |parent| system_calls::copy_service_access(parent, dir)),
    }
}

/// The same as a private folder, because handlers run as the daemon's own account.
pub(crate) fn make_passable_folder(dir: &Path) -> io::Result<()> {
    make_private_folder(dir)
}

/// Does nothing: Windows cannot sync a folder, and NTFS records folder entries in its own journal.
pub(crate) fn sync_folder(_dir: &Path) -> io::Result<()> {
    Ok(())
}

/// Locks a file until [`unlock`] or the end of the process. Returns false if another process has locked it.
pub(crate) fn lock(file: &File) -> io::Result<bool> {
    system_calls::lock(file)
}

/// Releases the lock of a file. Just closing the file may release the lock only after a delay.
pub(crate) fn unlock(file: &File) -> io::Result<()> {
    system_calls::unlock(file)
}

/// Always fails: handlers run only under the daemon's account.
pub(crate) fn give_to(_file: &File, _owner: (u32, u32)) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Does nothing: files inherit the permissions of their folder.
#[cfg(feature = "cli")]
pub(crate) fn copy_owner(_model: &Metadata, _file: &File) {}

/// Opens a file for reading. On Windows this never waits for a writer.
pub(crate) fn open_without_waiting(path: &Path) -> io::Result<File> {
    File::open(path)
}

/// If this process is an administrator and a non-administrator could change the file, returns the reason and the fix.
pub(crate) fn unsafe_reason(path: &Path, _file: &Metadata) -> io::Result<Option<String>> {
    if !system_calls::is_administrator() {
        return Ok(None);
    }
    let real = path.canonicalize()?;
    let places = [Some(("the file", real.as_path())), real.parent().map(|folder| ("its folder", folder))];
    for (what, place) in places.into_iter().flatten() {
        if let Some(who) = system_calls::others_who_write(place)? {
            let place = system_calls::plain(place);
            return Ok(Some(format!(
                "{what} can be written by {who}, and this process has administrator privileges; run: icacls \
                 \"{place}\" /inheritance:d, then: icacls \"{place}\" /remove:g *{}",
                who.sid()
            )));
        }
    }
    Ok(None)
}

/// If every user can read the file, returns a text that says so.
pub(crate) fn doubtful_readers(path: &Path) -> Option<String> {
    system_calls::others_who_read(path).ok()?.map(|who| who.to_string())
}

/// Returns `None`: Windows has no limit on open files.
pub(crate) fn open_file_limit() -> Option<u64> {
    None
}

/// Does nothing: Windows has no limit on open files.
pub(crate) fn raise_open_file_limit(_wanted: u64) {}
