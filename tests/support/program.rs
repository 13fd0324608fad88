//! Starts the `ssbroker` program, without the connection and colour settings in the test runner's environment.

use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use tempfile::TempDir;

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_ssbroker");

/// A command for the program. Dropping its child stops the process.
pub(crate) fn without_server(arguments: &[&str]) -> tokio::process::Command {
    let mut command = tokio::process::Command::from(blocking_command(arguments));
    command.kill_on_drop(true);
    command
}

/// Like [`without_server`], for a test without a runtime. The test must wait for the child.
pub(crate) fn blocking_command(arguments: &[&str]) -> Command {
    super::set_deadline();
    let mut command = Command::new(PROGRAM);
    command
        .env_remove("SSBROKER_CONNECTION")
        .env_remove("SQLCMDPASSWORD")
        .env_remove("CLICOLOR_FORCE")
        .stdin(Stdio::null())
        .args(arguments);
    command
}

/// The path of the program as one word of a Unix shell.
pub(crate) fn quoted_program() -> String {
    quoted(PROGRAM)
}

/// A path as one word of a Unix shell. `TMPDIR` may contain a space.
pub(crate) fn quoted(path: impl AsRef<Path>) -> String {
    shlex::try_quote(path.as_ref().to_str().unwrap()).unwrap().into_owned()
}

/// A temporary folder whose path leaves room for a socket's name. `TMPDIR` may be too long for that.
#[cfg(unix)]
pub(crate) fn folder_for_socket() -> TempDir {
    TempDir::new_in("/tmp").unwrap()
}

/// Limits the main thread of each program in a shell script to 768 KiB of stack. Windows gives it 1 MiB, and has larger
/// frames.
pub(crate) fn with_small_stack(script: &str) -> String {
    format!("ulimit -S -s 768\n{script}")
}

/// A `PATH` on which a Unix shell finds the program.
pub(crate) fn path_with_program() -> String {
    super::set_deadline();
    format!("{}:{}", Path::new(PROGRAM).parent().unwrap().display(), std::env::var("PATH").unwrap())
}

/// A temporary folder with a copy of `folder/file` at the relative path `file`.
///
/// Root rejects a configuration that another user owns, as it does in a clone that is mounted into a container.
pub(crate) fn own_copy(folder: impl AsRef<Path>, file: impl AsRef<Path>) -> TempDir {
    assert!(file.as_ref().is_relative());
    let own = TempDir::new().unwrap();
    let copy = own.path().join(&file);
    fs::create_dir_all(copy.parent().unwrap()).unwrap();
    fs::write(copy, fs::read(folder.as_ref().join(file)).unwrap()).unwrap();
    own
}

/// The exit code and output of a command.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) code: Option<i32>,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl From<Output> for Ended {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code(),
            out: String::from_utf8(output.stdout).unwrap(),
            err: String::from_utf8(output.stderr).unwrap(),
        }
    }
}
