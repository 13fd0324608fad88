//! Sends signals, and makes a child's reaction to a signal independent of how the tests were started.
//!
//! A child inherits the signals that its parent ignores. `nohup` ignores SIGHUP, and a script ignores SIGINT and SIGQUIT
//! in its background jobs. A test that sends one of these calls [`heed`] before it starts the child.

use std::os::unix::process::CommandExt;
use std::process::Command;

pub(crate) use nix::sys::signal::Signal;
use nix::sys::signal::{self, SigHandler};
use rustix::process::{self, Pid};

/// Sends a signal to a process that must exist.
pub(crate) fn send(pid: u32, signal: Signal) {
    try_send(pid.cast_signed(), signal).unwrap();
}

/// Sends a signal to a process, or to a process group if `to` is negative.
pub(crate) fn try_send(to: i32, signal: Signal) -> rustix::io::Result<()> {
    let (pid, signal) =
        (Pid::from_raw(to.abs()).unwrap(), process::Signal::from_named_raw(signal as i32).unwrap());
    if to < 0 { process::kill_process_group(pid, signal) } else { process::kill_process(pid, signal) }
}

/// Starts the child with the default action for this signal.
pub(crate) fn heed(command: &mut Command, signal: Signal) -> &mut Command {
    set_action(command, signal, SigHandler::SigDfl)
}

/// Starts the child with this signal ignored.
#[cfg(target_os = "linux")]
pub(crate) fn ignore(command: &mut Command, signal: Signal) -> &mut Command {
    set_action(command, signal, SigHandler::SigIgn)
}

#[expect(unsafe_code, reason = "the standard library cannot set a child's signal actions")]
fn set_action(command: &mut Command, signal: Signal, action: SigHandler) -> &mut Command {
    // SAFETY: `signal` may be called between fork and exec, and neither action is a function.
    unsafe {
        command.pre_exec(move || signal::signal(signal, action).map(drop).map_err(std::io::Error::from))
    }
}
