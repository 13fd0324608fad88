//! The interface to the operating system, with the same names on every platform.
//!
//! No other module depends on the platform. This one deals with processes, files and signals, and not with the
//! configuration or the journal.

#[cfg(any(windows, test))]
mod batch_line;
mod environment;
#[cfg(any(all(unix, not(target_os = "linux")), test))]
mod property_list;
pub mod trampoline;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
use unix as system;
#[cfg(windows)]
use windows as system;

pub(crate) use environment::Environment;
pub(crate) use system::{
    Caller, ChildSignals, ControlChannel, HAS_DRIVES, HAS_HELPER, HelperReport, ReloadSignals, STATE_FOLDER,
    StopSignals, StreamEnd, accounts, ask_to_end, call, control_path, doubtful_readers, end_child, ended,
    find_launched, for_own_user, give_to, helper_report, host_name, identify, image_stamp, inherits_orphans,
    is_running, kill_tree, leftovers, lock, make_passable_folder, make_private, make_private_folder,
    no_input, open_without_waiting, output_pipe, own_account, own_environment, own_program, program_files,
    reap, reap_children, spawn, sync_folder, tell, unbuffered_output, unfit_program, unlock, unread_input,
    unsafe_reason, variable, watchdog,
};

#[cfg(feature = "cli")]
pub(crate) use system::standard_input;
#[cfg(test)]
pub(crate) use system::testing;

// For an activator that starts with the system.
pub(crate) use system::{
    has_event_log, install_service, log_event, remove_service, run_service, service_report, start_service,
    stop_service,
};

// For the output of handlers.
pub(crate) use system::{make_named_pipe, wait_for_lock, wait_until_readable};

// For the guard of a pair.
pub(crate) use system::{ignore_polite_signals, kill, kill_group, spawn_guard, uptime, wait_for_child};

use std::ffi::OsString;
use std::path::PathBuf;

/// The pipe that standard output is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OutputPipe {
    /// Bytes that have been written but not yet read.
    pub(crate) unread: u64,
    /// Whether anybody could still read them.
    pub(crate) has_reader: bool,
}

/// A program and all that its process begins with; nothing is inherited but the working folder, the mask for
/// new files, limits and the user.
#[derive(Debug)]
pub(crate) struct Program {
    /// A path; it is not looked up.
    pub(crate) path: PathBuf,
    /// The program name that the process sees, followed by its arguments.
    pub(crate) arguments: Vec<OsString>,
    pub(crate) environment: Environment,
    /// Whether it leads a session of its own. On Windows each does what comes nearest.
    #[cfg_attr(windows, allow(dead_code, reason = "there are no sessions to choose from"))]
    pub(crate) leads_session: bool,
}

/// Standard input, output and error of a new process.
#[derive(Debug)]
pub(crate) struct Streams {
    pub(crate) input: StreamEnd,
    pub(crate) output: StreamEnd,
    pub(crate) errors: StreamEnd,
}

/// The state that is reported to a service manager.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ServiceState {
    /// It does its work.
    Ready,
    /// It still does.
    Alive,
    /// It reads its configuration again.
    Reloading,
    /// It comes to its end.
    Stopping,
}

/// An activator that is to start with the system.
#[cfg_attr(unix, allow(dead_code, reason = "launchd needs no password, and systemd nothing of this"))]
pub(crate) struct Service {
    /// By which it is started, stopped and removed.
    pub(crate) name: String,
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<OsString>,
    /// The account that runs the service. `None` means the system's default.
    pub(crate) account: Option<String>,
    /// Of the account, where it has one.
    pub(crate) password: Option<String>,
}

/// How a service does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ServiceReport {
    pub(crate) is_running: bool,
    /// What follows its name in a sentence.
    pub(crate) text: String,
}

/// How much a line in the system's log matters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Severity {
    Warning,
    Error,
}
