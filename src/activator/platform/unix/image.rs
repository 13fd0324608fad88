//! Checks whether a program file can be executed here, and whether it has changed.

use crate::activator::launch::ImageStamp;
use crate::printable::shell_word;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// A stamp of the program file's current version. `None` if the file is missing or the path is not absolute, such as a
/// bare name that is looked up on `PATH`.
pub(crate) fn image_stamp(program: &Path) -> Option<ImageStamp> {
    let metadata = program.is_absolute().then(|| fs::metadata(program).ok())??;
    Some(ImageStamp { inode: metadata.ino(), changed: (metadata.ctime(), metadata.ctime_nsec()) })
}

/// Returns why an existing file cannot be executed, and the fix, if the cause is detectable.
pub(crate) fn unfit_program(path: &Path) -> Option<String> {
    let is_executable = fs::metadata(path).is_ok_and(|file| file.permissions().mode() & 0o111 != 0);
    match foreign(path) {
        Some(reason) => Some(format!("cannot start program {}: {reason}", path.display())),
        None if !is_executable => Some(format!(
            "program {} is not executable; run: chmod +x {}",
            path.display(),
            shell_word(path.display())
        )),
        None => None,
    }
}

/// Returns an explanation if the file is a Windows program, which this system cannot run.
pub(crate) fn foreign(program: &Path) -> Option<String> {
    if !program.is_file() {
        return None;
    }
    let mut begin = [0; 2];
    File::open(program).and_then(|mut file| file.read_exact(&mut begin)).ok()?;
    if &begin != b"MZ" {
        return None;
    }
    let library = program.with_extension("dll");
    Some(match library.is_file() {
        true => format!(
            "it is a Windows program; configure {} instead, which `dotnet` can run here",
            library.display()
        ),
        false => {
            "it is a Windows program; publish the handler for this system (`dotnet publish -r linux-x64`), \
             or configure its .dll, which `dotnet` can run here"
                .to_owned()
        }
    })
}

/// The candidate files for a bare program name, in the folders of a `PATH`.
pub(crate) fn program_files(folders: &OsStr, name: &Path) -> impl Iterator<Item = PathBuf> {
    std::env::split_paths(folders).map(move |folder| folder.join(name))
}

/// Normalizes the name of an environment variable for comparison. Unix names are case-sensitive, so it is unchanged.
pub(crate) fn variable(name: &str) -> OsString {
    name.into()
}
