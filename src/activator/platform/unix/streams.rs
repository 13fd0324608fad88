//! The standard streams of a new process.

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use tokio::net::UnixStream;

/// Whether this platform has a helper process (the trampoline) for handlers that need set-up.
pub(crate) const HAS_HELPER: bool = true;

/// The end of a stream that is passed to a child process.
pub(crate) type StreamEnd = OwnedFd;

/// The daemon's end of the helper process's status channel, which is read to EOF.
pub(crate) type HelperReport = UnixStream;

/// Opens the null device, which returns EOF immediately.
pub(crate) fn no_input() -> io::Result<StreamEnd> {
    Ok(File::open("/dev/null")?.into())
}

/// Creates the status channel. Returns the daemon's end and the helper process's end.
pub(crate) fn helper_report() -> io::Result<(HelperReport, StreamEnd)> {
    let (ours, theirs) = std::os::unix::net::UnixStream::pair()?;
    ours.set_nonblocking(true)?;
    Ok((UnixStream::from_std(ours)?, theirs.into()))
}
