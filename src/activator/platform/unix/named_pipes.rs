//! Named pipes (FIFOs) for the output of handlers.

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::{FlockOperation, flock};
use rustix::io::retry_on_intr;
use std::fs::File;
use std::io;
use std::path::Path;

/// Creates a named pipe for this user only, and opens it for reading and writing.
#[cfg(target_os = "linux")]
pub(crate) fn make_named_pipe(path: &Path) -> io::Result<File> {
    use rustix::fs::{CWD, FileType, Mode, mknodat};
    mknodat(CWD, path, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0)?;
    File::options().read(true).write(true).open(path)
}

/// Fails, because only Linux defines what opening a named pipe for reading and writing does.
#[cfg(not(target_os = "linux"))]
pub(crate) fn make_named_pipe(_path: &Path) -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Blocks until the pipe has data or its last writer has closed it.
pub(crate) fn wait_until_readable(pipe: &File) -> io::Result<()> {
    retry_on_intr(|| poll(&mut [PollFd::new(pipe, PollFlags::IN)], None))?;
    Ok(())
}

/// Blocks until this process has the pipe's exclusive lock, which it holds until it unlocks the pipe or exits.
pub(crate) fn wait_for_lock(pipe: &File) -> io::Result<()> {
    Ok(retry_on_intr(|| flock(pipe, FlockOperation::LockExclusive))?)
}
