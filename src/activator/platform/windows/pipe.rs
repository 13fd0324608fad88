//! Standard input and output without a buffer.

use crate::activator::platform::OutputPipe;
use std::fs::File;
use std::io;
use std::os::windows::io::AsHandle;

/// Always `None`: the state of the pipe is not available on Windows.
pub(crate) fn output_pipe() -> Option<OutputPipe> {
    None
}

/// Standard input as a file, which can be read twice if it is redirected from a regular file.
#[cfg(feature = "cli")]
pub(crate) fn standard_input() -> io::Result<File> {
    io::stdin().as_handle().try_clone_to_owned().map(File::from)
}

/// Unbuffered standard output, so that each write returns how many bytes were really written.
pub(crate) fn unbuffered_output() -> io::Result<impl io::Write> {
    io::stdout().as_handle().try_clone_to_owned().map(File::from)
}

/// Always `None`: the number of unread bytes in a child's standard input is not available on Windows.
pub(crate) fn unread_input(_input: &tokio::process::ChildStdin) -> Option<u64> {
    None
}
