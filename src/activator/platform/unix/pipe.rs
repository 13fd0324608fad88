//! Unbuffered standard input and output, and information about the reader of an output pipe.

use std::fs::File;
use std::io;
use std::os::fd::AsFd;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};
use rustix::stdio::stdout;

use crate::activator::platform::OutputPipe;

/// The state of the pipe on standard output. Returns `None` if it is not a pipe, or its state cannot be queried.
pub(crate) fn output_pipe() -> Option<OutputPipe> {
    let output = stdout();
    let kind = FileType::from_raw_mode(fstat(output).ok()?.st_mode);
    if kind != FileType::Fifo {
        return None;
    }
    let mut watched = [PollFd::new(&output, PollFlags::empty())];
    poll(&mut watched, Some(&Timespec { tv_sec: 0, tv_nsec: 0 })).ok()?;
    let has_reader = !watched[0].revents().contains(PollFlags::ERR);
    Some(OutputPipe { unread: rustix::io::ioctl_fionread(output).ok()?, has_reader })
}

/// Standard input as a file, which can be read twice if it is redirected from a regular file.
#[cfg(feature = "cli")]
pub(crate) fn standard_input() -> io::Result<File> {
    io::stdin().as_fd().try_clone_to_owned().map(File::from)
}

/// Unbuffered standard output, so that each write returns how many bytes were really written.
pub(crate) fn unbuffered_output() -> io::Result<impl io::Write> {
    io::stdout().as_fd().try_clone_to_owned().map(File::from)
}

/// The number of unread bytes in a child process's standard input; `None` if the system does not report it.
pub(crate) fn unread_input(input: &tokio::process::ChildStdin) -> Option<u64> {
    rustix::io::ioctl_fionread(input).ok()
}
