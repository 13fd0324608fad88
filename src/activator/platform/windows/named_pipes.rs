//! Windows has no named pipes in the file system, so handlers write to their output files directly.

use std::fs::File;
use std::io;
use std::path::Path;

pub(crate) fn make_named_pipe(_path: &Path) -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn wait_until_readable(_pipe: &File) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn wait_for_lock(_pipe: &File) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
