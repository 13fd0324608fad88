//! The standard streams of a new process.

use std::fs::File;
use std::io;
use std::os::windows::io::OwnedHandle;

/// Windows has no helper process. [`spawn`](super::spawn) applies the supported settings and rejects the rest.
pub(crate) const HAS_HELPER: bool = false;

/// The end of a stream that is passed to a child process.
pub(crate) type StreamEnd = OwnedHandle;

/// A placeholder: handlers always start directly on Windows, so there is no status channel.
pub(crate) type HelperReport = tokio::io::Empty;

/// Opens the null device, which returns EOF immediately.
pub(crate) fn no_input() -> io::Result<StreamEnd> {
    Ok(File::open("NUL")?.into())
}

/// Always fails, because there is no helper process.
pub(crate) fn helper_report() -> io::Result<(HelperReport, StreamEnd)> {
    Err(io::ErrorKind::Unsupported.into())
}
