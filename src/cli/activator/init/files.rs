//! Writes the files of `init`, and keeps those that it replaces.

use std::fs::{self, OpenOptions};
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use crate::activator::platform;
use crate::cli::exit::CliError;
use crate::cli::terminal;

/// Who can read a new file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    /// For source code, which a service or a container may read as another user.
    Umask,
    /// For the secret, and for the configuration, whose URL can contain a token.
    Owner,
}

/// An endpoint may already use the secret, and a program may have been edited.
pub(super) fn write_unless_present(path: &Path, text: &str, access: Access) -> Result<(), CliError> {
    if path.exists() {
        terminal::say(format_args!("kept {}", path.display()));
        return Ok(());
    }
    write(path, text.as_bytes(), access)
}

/// An existing file is overwritten in place, so that it keeps its owner and its permissions.
pub(super) fn write_with_backup(path: &Path, bytes: &[u8], access: Access) -> Result<(), CliError> {
    if path.exists() {
        let backup = with_suffix(path, ".bak");
        // Repeating a command must not displace the backup of an edited file.
        let is_repeated = backup.exists() && fs::read(path).is_ok_and(|old| old == bytes);
        if !is_repeated {
            back_up(path).map_err(cannot_write(&backup))?;
            terminal::say(format_args!("saved the old {} as {}", path.display(), backup.display()));
        }
    }
    write(path, bytes, access)
}

pub(super) fn write(path: &Path, bytes: &[u8], access: Access) -> Result<(), CliError> {
    path.parent().into_iter().try_for_each(|dir| fs::create_dir_all(dir).map_err(cannot_write(dir)))?;
    let mut options = OpenOptions::new();
    if access == Access::Owner {
        platform::for_own_user(&mut options);
    }
    let file = options.write(true).create(true).truncate(true).open(path);
    file.and_then(|mut file| file.write_all(bytes)).map_err(cannot_write(path))?;
    terminal::say(format_args!("wrote {}", path.display()));
    Ok(())
}

/// Appending keeps the owner and the permissions of the file. After an error the file has its old length again.
pub(super) fn append(path: &Path, bytes: &[u8]) -> Result<(), CliError> {
    let append = || {
        let mut file = OpenOptions::new().write(true).open(path)?;
        let length = file.seek(SeekFrom::End(0))?;
        file.write_all(bytes).or_else(|error| file.set_len(length).and(Err(error)))
    };
    append().map_err(cannot_write(path))?;
    terminal::say(format_args!("added to {}", path.display()));
    Ok(())
}

/// Replaces a file at once, because a program can read it at any moment. A symbolic link stays one.
pub(super) fn replace_at_once(path: &Path, bytes: &[u8]) -> io::Result<()> {
    back_up(path)?;
    let target = fs::canonicalize(path)?;
    let draft = with_suffix(&target, ".new");
    write_like(&draft, bytes, &target)?;
    fs::rename(draft, target)
}

/// Copies a file to `.bak`. An earlier backup with other content may hold the user's edits, so it gets a number.
fn back_up(path: &Path) -> io::Result<()> {
    let backup = with_suffix(path, ".bak");
    let bytes = fs::read(path)?;
    if backup.exists() && !fs::read(&backup).is_ok_and(|earlier| earlier == bytes) {
        let mut numbered = (1..=u32::MAX).map(|number| with_suffix(&backup, &format!(".{number}")));
        let unused = numbered.find(|name| name.symlink_metadata().is_err());
        let unused = unused.ok_or(io::ErrorKind::AlreadyExists)?;
        fs::rename(&backup, &unused)?;
        terminal::say(format_args!("renamed the earlier {} to {}", backup.display(), unused.display()));
    }
    write_like(&backup, &bytes, path)
}

/// Writes a new file with the permissions of `model`. Until it has them, only this user can read it.
fn write_like(path: &Path, bytes: &[u8], model: &Path) -> io::Result<()> {
    let model = fs::metadata(model)?;
    // An earlier file may be read-only, or a link to another file.
    if path.symlink_metadata().is_ok() {
        fs::remove_file(path)?;
    }

    let mut file = platform::for_own_user(&mut OpenOptions::new()).write(true).create_new(true).open(path)?;
    file.write_all(bytes)?;
    platform::copy_owner(&model, &file);
    file.set_permissions(model.permissions())
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

pub(super) fn cannot_write(path: &Path) -> impl FnOnce(io::Error) -> CliError {
    move |error| CliError::usage(format!("cannot write {}", path.display())).because(error).or_refused()
}
