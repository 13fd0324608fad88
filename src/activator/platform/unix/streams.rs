//! The standard streams of a new process.

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use tokio::net::UnixStream;

/// Whether there is a helper process, for handlers that cannot be started as they are.
pub(crate) const HAS_HELPER: bool = true;

/// An end that a process is given.
pub(crate) type StreamEnd = OwnedFd;

/// Where a helper process reports, up to the end of the stream.
pub(crate) type HelperReport = UnixStream;

/// Input that is at its end.
pub(crate) fn no_input() -> io::Result<StreamEnd> {
    Ok(File::open("/dev/null")?.into())
}

/// Our end and that of the helper process.
pub(crate) fn helper_report() -> io::Result<(HelperReport, StreamEnd)> {
    let (ours, theirs) = std::os::unix::net::UnixStream::pair()?;
    ours.set_nonblocking(true)?;
    Ok((UnixStream::from_std(ours)?, theirs.into()))
}
