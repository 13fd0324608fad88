//! The activator's hidden helper processes: `launch-handler` (sets up a handler's process), `guard-handlers` (guards
//! the handlers of an activator in an active/standby pair) and `keep-output`. They run before any async runtime starts,
//! and `launch-handler` runs on a single thread.

use super::super::exit::ExitStatus;
use crate::activator::guard;
use crate::activator::trampoline::{self, Surroundings};
use std::ffi::OsString;
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Arguments {
    /// File for standard error
    #[arg(long)]
    standard_error: PathBuf,
    /// Working directory
    #[arg(long)]
    work_dir: Option<PathBuf>,
    /// User to run as
    #[arg(long, requires = "gid")]
    uid: Option<u32>,
    /// Group to run as
    #[arg(long, requires = "uid")]
    gid: Option<u32>,
    /// All groups to run with
    #[arg(long, value_delimiter = ',')]
    groups: Vec<u32>,
    /// File mode creation mask, as a decimal number
    #[arg(long)]
    umask: Option<u32>,
    /// Memory limit in bytes
    #[arg(long)]
    memory: Option<u64>,
    /// CPU time limit in seconds
    #[arg(long)]
    cpu: Option<u64>,
    /// Limit on open files
    #[arg(long)]
    files: Option<u64>,
    /// The handler and its arguments
    #[arg(last = true, required = true)]
    command: Vec<OsString>,
}

/// Replaces this process with the handler. Returns only if that fails.
pub(in crate::cli) fn launch(arguments: Arguments) -> ExitStatus {
    let Arguments { standard_error, work_dir, uid, gid, groups, umask, memory, cpu, files, command } =
        arguments;
    let surroundings = Surroundings { standard_error, work_dir, uid, gid, groups, umask, memory, cpu, files };
    trampoline::exec_handler(&surroundings, &command);
    ExitStatus::HandlerNotStarted
}

/// The arguments of the guard process in an active/standby pair.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct GuardArguments {
    /// State folder of the activator
    #[arg(long)]
    state: PathBuf,
    /// Its process id
    #[arg(long)]
    activator: u32,
    /// When that process was started, as the system counts it
    #[arg(long)]
    started: u64,
}

/// Runs the guard. Returns once none of the activator's handlers is running.
pub(in crate::cli) fn guard(arguments: &GuardArguments) -> ExitStatus {
    guard::run(&arguments.state, arguments.activator, arguments.started);
    ExitStatus::Done
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct KeeperArguments {
    /// State folder of the activator
    #[arg(long)]
    state: PathBuf,
}

/// Returns when the activator and its handlers have exited.
pub(in crate::cli) fn keep_output(arguments: &KeeperArguments) -> ExitStatus {
    crate::activator::keep_output(&arguments.state);
    ExitStatus::Done
}
