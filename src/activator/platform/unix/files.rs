//! Files and folders that only the daemon's user, or a user that it names, can access.

use rustix::fs::{FlockOperation, OFlags, flock};
use std::fs::{DirBuilder, File, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::Path;

const PRIVATE_FILE: u32 = 0o600;
const GROUP_FILE: u32 = 0o640;
const OTHER_USERS: u32 = 0o007;
const PRIVATE_FOLDER: u32 = 0o700;
/// Other users may traverse the folder to reach their own files, but cannot list it.
const PASSABLE_FOLDER: u32 = 0o711;

/// The default state folder.
pub(crate) const STATE_FOLDER: &str = "/var/lib/ssbroker";

/// Whether paths may begin with a drive or a share.
pub(crate) const HAS_DRIVES: bool = false;

/// Makes newly created files readable and writable only by this user.
pub(crate) fn for_own_user(options: &mut OpenOptions) -> &mut OpenOptions {
    options.mode(PRIVATE_FILE)
}

/// Removes all other users' access to an existing file.
pub(crate) fn make_private(file: &File) -> io::Result<()> {
    file.set_permissions(Permissions::from_mode(PRIVATE_FILE))
}

/// Like [`for_own_user`], but the file's group may read it.
pub(crate) fn for_own_group(options: &mut OpenOptions) -> &mut OpenOptions {
    options.mode(GROUP_FILE)
}

/// Removes the access of all users but a file's owner and its group. A device or a pipe keeps its permissions.
pub(crate) fn hide_from_others(file: &File) -> io::Result<()> {
    let metadata = file.metadata()?;
    if !metadata.is_file() {
        return Ok(());
    }
    file.set_permissions(Permissions::from_mode(metadata.permissions().mode() & !OTHER_USERS))
}

/// Creates a folder that only the daemon's user can use, and its parents. An existing folder keeps its permissions.
pub(crate) fn make_private_folder(dir: &Path) -> io::Result<()> {
    make_folders(dir, PRIVATE_FOLDER)
}

/// Like [`make_private_folder`], but a handler that runs as another user can open its own files in the folder.
pub(crate) fn make_passable_folder(dir: &Path) -> io::Result<()> {
    make_folders(dir, PASSABLE_FOLDER)
}

/// Creates a folder and its parents, and gives the new ones this mode.
fn make_folders(dir: &Path, mode: u32) -> io::Result<()> {
    let is_missing = |folder: &&Path| !folder.as_os_str().is_empty() && !folder.is_dir();
    let missing: Vec<&Path> = dir.ancestors().take_while(is_missing).collect();

    for folder in missing.into_iter().rev() {
        match DirBuilder::new().mode(mode).create(folder) {
            Ok(()) => undo_umask(folder, mode)?,
            // Another thread or process was faster.
            Err(_) if folder.is_dir() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Adds the permissions that the umask has removed from a new folder. It keeps an inherited set-group-ID bit.
fn undo_umask(folder: &Path, mode: u32) -> io::Result<()> {
    // A user who can write to the parent may have replaced the folder with a link.
    let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW;
    let folder = OpenOptions::new().read(true).custom_flags(flags.bits().cast_signed()).open(folder)?;

    let present = folder.metadata()?.permissions().mode();
    if present & mode == mode {
        return Ok(());
    }
    folder.set_permissions(Permissions::from_mode(present | mode))
}

/// Syncs a folder's entries to disk.
pub(crate) fn sync_folder(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

/// Locks a file until [`unlock`] or the end of the process. Returns false if another process has locked it.
pub(crate) fn lock(file: &File) -> io::Result<bool> {
    match flock(file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => Ok(true),
        Err(rustix::io::Errno::WOULDBLOCK) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Releases the lock of a file or a named pipe. Closing it is not enough: a child that another thread is just starting
/// has a copy of the descriptor, which holds the lock until its exec.
pub(crate) fn unlock(file: &File) -> io::Result<()> {
    Ok(flock(file, FlockOperation::Unlock)?)
}

/// Changes a file's owner and group.
pub(crate) fn give_to(file: &File, (uid, gid): (u32, u32)) -> io::Result<()> {
    fchown(file, Some(uid), Some(gid))
}

/// Gives a file the group and the owner of another one, as far as this user may. Only root can change the owner.
#[cfg(feature = "cli")]
pub(crate) fn copy_owner(model: &std::fs::Metadata, file: &File) {
    use std::os::unix::fs::MetadataExt;

    fchown(file, None, Some(model.gid())).ok();
    fchown(file, Some(model.uid()), None).ok();
}

/// Opens a file for reading, and does not wait for a writer if it is a pipe.
pub(crate) fn open_without_waiting(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).custom_flags(OFlags::NONBLOCK.bits().cast_signed()).open(path)
}
