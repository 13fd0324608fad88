//! Linux and macOS. Their differences are in one file for each, with the same function names.

mod accounts;
mod become_handler;
mod channel;
mod event_log;
mod file_limit;
mod files;
mod image;
// Also built for tests on Linux, so that the compiler checks it there.
#[cfg(any(not(target_os = "linux"), test))]
#[cfg_attr(target_os = "linux", allow(dead_code, reason = "systemd is used there"))]
mod launchd;
#[cfg(target_os = "linux")]
mod linux;
#[cfg(not(target_os = "linux"))]
mod macos;
mod named_pipes;
mod pipe;
mod processes;
mod service_manager;
mod signals;
mod socket_path;
mod spawn;
mod stopping;
mod streams;
#[cfg(target_os = "linux")]
mod systemd;
#[cfg(test)]
pub(crate) mod testing;
mod trust;

#[cfg(target_os = "linux")]
use linux as system;
#[cfg(not(target_os = "linux"))]
use macos as system;

#[cfg(not(target_os = "linux"))]
use launchd as services;
#[cfg(target_os = "linux")]
use systemd as services;

pub(crate) use accounts::{accounts, own_account};
pub(crate) use become_handler::exec_handler;
pub(crate) use channel::{Caller, ControlChannel, call, control_path};
pub(crate) use event_log::{has_event_log, log_event};
pub(crate) use file_limit::{open_file_limit, raise_open_file_limit};
#[cfg(feature = "cli")]
pub(crate) use files::copy_owner;
pub(crate) use files::{
    HAS_DRIVES, STATE_FOLDER, for_own_group, for_own_user, give_to, hide_from_others, lock,
    make_passable_folder, make_private, make_private_folder, open_without_waiting, sync_folder, unlock,
};
pub(crate) use image::{image_stamp, program_files, unfit_program, variable};
pub(crate) use named_pipes::{make_named_pipe, wait_for_lock, wait_until_readable};
#[cfg(feature = "cli")]
pub(crate) use pipe::standard_input;
pub(crate) use pipe::{output_pipe, unbuffered_output, unread_input};
pub(crate) use processes::{
    child_ended, end_child, ended, find_launched, identify, identify_child, is_outlived, is_running, kill,
    kill_group, kill_tree, leftovers, reap, reap_children, release_leftovers, wait_for_child,
};
pub(crate) use service_manager::{tell, watchdog};
pub(crate) use services::{
    install_service, remove_service, run_service, service_report, start_service, stop_service,
};
pub(crate) use signals::{ChildSignals, ReloadSignals, StopSignals, ignore_polite_signals};
pub(crate) use spawn::{own_environment, spawn_guard};
pub(crate) use stopping::ask_to_end;
pub(crate) use streams::{HAS_HELPER, HelperReport, StreamEnd, helper_report, no_input};
pub(crate) use system::{host_name, inherits_orphans, own_program, uptime};
pub(crate) use trust::{doubtful_readers, unsafe_reason};

use crate::activator::launch::LaunchId;
use crate::activator::platform::trampoline::Surroundings;
use crate::activator::platform::{Program, Streams};

/// Starts a program and returns its process id. `_surroundings` is unused, because on Unix the trampoline applies it.
pub(crate) fn spawn(
    program: &Program,
    _launch: LaunchId,
    _surroundings: &Surroundings,
    streams: &Streams,
) -> std::io::Result<u32> {
    spawn::spawn(program, streams)
}
