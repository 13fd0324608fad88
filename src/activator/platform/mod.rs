//! The interface to the operating system, with the same names on every platform.
//!
//! No other module depends on the platform. This one deals with processes, files and signals, and not with the
//! configuration or the journal.

#[cfg(any(windows, test))]
mod batch_line;
mod environment;
#[cfg(any(all(unix, not(target_os = "linux")), test))]
mod property_list;
#[cfg(any(windows, test))]
mod service_sid;
mod simulated;
mod subfolder;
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
pub use simulated::SimulatedProcesses;
pub(crate) use simulated::{ask_to_end, child_ended, identify_child, kill_tree, leftovers, reap, spawn};
pub(crate) use subfolder::create_in_subfolder;
pub(crate) use system::{
    Caller, ChildSignals, ControlChannel, HAS_DRIVES, HAS_HELPER, HelperReport, ReloadSignals, STATE_FOLDER,
    StopSignals, StreamEnd, accounts, call, control_path, doubtful_readers, end_child, ended, find_launched,
    for_own_group, for_own_user, give_to, helper_report, hide_from_others, host_name, identify, image_stamp,
    inherits_orphans, is_outlived, is_running, lock, make_passable_folder, make_private, make_private_folder,
    no_input, open_without_waiting, output_pipe, own_account, own_environment, own_program, program_files,
    reap_children, release_leftovers, sync_folder, tell, unbuffered_output, unfit_program, unlock,
    unread_input, unsafe_reason, variable, watchdog,
};

#[cfg(test)]
pub(crate) use system::testing;
#[cfg(feature = "cli")]
pub(crate) use system::{copy_owner, standard_input};

// For running the activator as a system service.
pub(crate) use system::{
    has_event_log, install_service, log_event, remove_service, run_service, service_report, start_service,
    stop_service,
};

// For the output of handlers.
pub(crate) use system::{make_named_pipe, wait_for_lock, wait_until_readable};

// For many handlers.
pub(crate) use system::{open_file_limit, raise_open_file_limit};

// For the guard of a pair.
pub(crate) use system::{ignore_polite_signals, kill, kill_group, spawn_guard, uptime, wait_for_child};

use std::ffi::OsString;
use std::path::PathBuf;

/// Whether a program gets its arguments as one line, which it splits by itself.
pub(crate) const PASSES_COMMAND_LINE: bool = cfg!(windows);

/// The state of the pipe that standard output is connected to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OutputPipe {
    /// Bytes that have been written but not yet read.
    pub(crate) unread: u64,
    /// Whether the read end is still open.
    pub(crate) has_reader: bool,
}

/// A program to start, with its arguments and environment. The process inherits only the working directory, umask,
/// resource limits and user.
#[derive(Debug)]
pub(crate) struct Program {
    /// The program's path. It is not looked up on `PATH`.
    pub(crate) path: PathBuf,
    /// The program name that the process sees, followed by its arguments.
    pub(crate) arguments: Vec<OsString>,
    pub(crate) environment: Environment,
    /// Whether the process leads a new session. Ignored on Windows, where every process gets the nearest equivalent.
    #[cfg_attr(windows, allow(dead_code, reason = "there are no sessions to choose from"))]
    pub(crate) leads_session: bool,
    /// For a legacy handler on Windows, the line that replaces its arguments. The children of such a handler can
    /// outlive it.
    #[cfg_attr(unix, allow(dead_code, reason = "a program gets separate arguments"))]
    pub(crate) legacy_line: Option<String>,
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
    /// The activator has started and is working.
    Ready,
    /// The activator is still working (a watchdog heartbeat).
    Alive,
    /// The activator is reloading its configuration.
    Reloading,
    /// The activator is shutting down.
    Stopping,
}

/// The definition of a system service that starts the activator at boot.
#[cfg_attr(unix, allow(dead_code, reason = "launchd needs no password, and systemd nothing of this"))]
pub(crate) struct Service {
    /// The name used to start, stop and remove the service.
    pub(crate) name: String,
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<OsString>,
    /// The configuration file, which the service has to read.
    pub(crate) configuration: PathBuf,
    /// The state folder, which the service has to write. `None` if the configuration is too invalid to name it.
    pub(crate) state_dir: Option<PathBuf>,
    /// The account that runs the service. `None` means the system's default.
    pub(crate) account: Option<String>,
    /// The account's password, if it has one.
    pub(crate) password: Option<String>,
}

/// The status of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ServiceReport {
    pub(crate) is_running: bool,
    /// The status as a phrase that follows the service's name, such as "is stopped".
    pub(crate) text: String,
}

/// The severity of an entry in the system's event log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Severity {
    Warning,
    Error,
}
