//! Checks whether a program file can be executed here, and whether it has changed.

use crate::activator::launch::ImageStamp;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::Read;
use std::os::windows::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The program's file as it is now. `None` if there is none, or for a bare name that is looked up on the `PATH`. The
/// file size takes the place of the inode number.
pub(crate) fn image_stamp(program: &Path) -> Option<ImageStamp> {
    let metadata = program.is_absolute().then(|| fs::metadata(program).ok())??;
    let changed = (metadata.last_write_time().cast_signed(), metadata.creation_time().cast_signed());
    Some(ImageStamp { inode: metadata.file_size(), changed })
}

/// Returns why an existing file cannot be executed, and the fix, if the cause is detectable.
pub(crate) fn unfit_program(path: &Path) -> Option<String> {
    let mut begin = [0; 2];
    // One that cannot be read can be started all the same.
    File::open(path).and_then(|mut file| file.read_exact(&mut begin)).ok()?;
    (&begin != b"MZ" && !is_batch_file(path)).then(|| {
        format!(
            "program {} is not a Windows executable; configure its interpreter (such as python.exe) and give the \
             file as the first argument",
            path.display()
        )
    })
}

/// Whether the command interpreter has to run it.
pub(super) fn is_batch_file(path: &Path) -> bool {
    path.extension().is_some_and(|kind| kind.eq_ignore_ascii_case("bat") || kind.eq_ignore_ascii_case("cmd"))
}

/// The files that a bare name may mean, in the folders of a `PATH`: without an extension it is that of a program
/// or a batch file.
pub(crate) fn program_files(folders: &OsStr, name: &Path) -> impl Iterator<Item = PathBuf> {
    let kinds: &[&str] = if name.extension().is_some() { &[""] } else { &[".exe", ".com", ".cmd", ".bat"] };
    std::env::split_paths(folders).flat_map(move |folder| {
        kinds.iter().map(move |kind| {
            let mut file = folder.join(name).into_os_string();
            file.push(kind);
            PathBuf::from(file)
        })
    })
}

/// The name of a variable of the environment, as the system compares it: without regard to case.
pub(crate) fn variable(name: &str) -> OsString {
    name.to_ascii_uppercase().into()
}
