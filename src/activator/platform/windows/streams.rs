//! The standard streams of a new process.

use std::fs::File;
use std::io;
use std::os::windows::io::OwnedHandle;

/// The system sets up what it can, and [`spawn`](super::spawn) rejects the rest.
pub(crate) const HAS_HELPER: bool = false;

/// An end that a process is given.
pub(crate) type StreamEnd = OwnedHandle;

/// Nothing reports here: a handler is started as it is, whatever has to be set up for it.
pub(crate) type HelperReport = tokio::io::Empty;

/// Input that is at its end.
pub(crate) fn no_input() -> io::Result<StreamEnd> {
    Ok(File::open("NUL")?.into())
}

/// Always fails, because there is no helper process.
pub(crate) fn helper_report() -> io::Result<(HelperReport, StreamEnd)> {
    Err(io::ErrorKind::Unsupported.into())
}
