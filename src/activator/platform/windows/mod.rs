//! Windows: handlers run in job objects, the control channel is a named pipe, and permissions are access control
//! lists.

mod accounts;
mod channel;
mod event_log;
mod files;
mod image;
mod named_pipes;
mod pipe;
mod processes;
mod service;
mod service_manager;
mod signals;
mod streams;
mod system_calls;
#[cfg(test)]
pub(crate) mod testing;

pub(crate) use accounts::{accounts, own_account};
pub(crate) use channel::{Caller, ControlChannel, call, control_path};
pub(crate) use event_log::{has_event_log, log_event};
#[cfg(feature = "cli")]
pub(crate) use files::copy_owner;
pub(crate) use files::{
    HAS_DRIVES, STATE_FOLDER, doubtful_readers, for_own_group, for_own_user, give_to, hide_from_others, lock,
    make_passable_folder, make_private, make_private_folder, open_file_limit, open_without_waiting,
    raise_open_file_limit, sync_folder, unlock, unsafe_reason,
};
pub(crate) use image::{image_stamp, program_files, unfit_program, variable};
pub(crate) use named_pipes::{make_named_pipe, wait_for_lock, wait_until_readable};
#[cfg(feature = "cli")]
pub(crate) use pipe::standard_input;
pub(crate) use pipe::{output_pipe, unbuffered_output, unread_input};
pub(crate) use processes::{
    ask_to_end, end_child, ended, exec_handler, find_launched, host_name, identify, inherits_orphans,
    is_outlived, is_running, kill, kill_group, kill_tree, leftovers, own_environment, own_program, reap,
    reap_children, release_leftovers, spawn, spawn_guard, wait_for_child,
};
pub(crate) use processes::{ended as child_ended, identify as identify_child};
pub(crate) use service::{install_service, remove_service, service_report, start_service, stop_service};
pub(crate) use service_manager::{run_service, tell, watchdog};
pub(crate) use signals::{ChildSignals, ReloadSignals, StopSignals, ignore_polite_signals};
pub(crate) use streams::{HAS_HELPER, HelperReport, StreamEnd, helper_report, no_input};
pub(crate) use system_calls::uptime;
