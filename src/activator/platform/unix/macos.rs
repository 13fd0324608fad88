//! Process information on macOS, from the crate `sysinfo`. macOS has no pidfd and no signal for the death of a
//! parent, so SIGCHLD reports the exit of children and other processes are polled.

use super::processes::{raw, unless_gone};
use nix::unistd::{Gid, Uid, setgid, setuid};
use rustix::fs::Mode;
use rustix::process::{Signal, kill_process};
use std::ffi::OsString;
use std::io;
use std::path::PathBuf;
use std::time::Duration;
use sysinfo::{Pid, ProcessRefreshKind, ProcessStatus, ProcessesToUpdate, System, UpdateKind};

/// Makes the process that posix_spawn starts the leader of a new session (`POSIX_SPAWN_SETSID` in `spawn.h`).
pub(super) const SPAWN_SETSID: i32 = 0x0400;

/// The path of this process's program. If the file is replaced by a newer version, later launches run the new version.
pub(crate) fn own_program() -> io::Result<PathBuf> {
    std::env::current_exe()
}

/// The name of this machine, empty if it has none.
pub(crate) fn host_name() -> String {
    System::host_name().unwrap_or_default()
}

/// Time since boot.
pub(crate) fn uptime() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    // Both fields are non-negative, and `tv_nsec` is less than a second.
    Duration::new(time.tv_sec.unsigned_abs(), u32::try_from(time.tv_nsec).unwrap_or_default())
}

/// Always false: launchd inherits orphans.
pub(crate) fn inherits_orphans() -> bool {
    false
}

/// The system does not report the exit of a process that is not our child.
pub(super) async fn waited_for(_pid: u32, _is_running: impl Fn() -> bool) -> bool {
    false
}

/// Switches this process to another user. An error names the step that failed. Groups are set first, because the new
/// user may not be allowed to change them.
pub(super) fn become_user(uid: u32, gid: u32, groups: &[u32]) -> Result<(), (&'static str, io::Error)> {
    set_groups(groups).map_err(|error| ("set the groups", error))?;
    setgid(Gid::from_raw(gid)).map_err(|error| ("set the group", error.into()))?;
    setuid(Uid::from_raw(uid)).map_err(|error| ("set the user", error.into()))
}

#[expect(unsafe_code, reason = "no crate has this call for macOS")]
fn set_groups(groups: &[u32]) -> io::Result<()> {
    let count = groups.len().try_into().map_err(|_| io::Error::from(io::ErrorKind::InvalidInput))?;
    // SAFETY: `groups` has exactly `count` elements.
    match unsafe { nix::libc::setgroups(count, groups.as_ptr()) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Sets the umask.
pub(super) fn set_mask(mask: u32) {
    // A umask has only nine bits, so the cast loses nothing.
    rustix::process::umask(Mode::from_raw_mode(mask as u16));
}

/// The process details that this module needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Stat {
    has_ended: bool,
    pub(super) parent: u32,
    pub(super) group: u32,
    pub(super) session: u32,
    /// Seconds since 1970.
    pub(super) start_time: u64,
}

impl Stat {
    pub(super) fn has_ended(self) -> bool {
        self.has_ended
    }
}

/// Reads the status of the process that currently has this id.
pub(super) fn stat(pid: u32) -> io::Result<Stat> {
    let system = look(ProcessesToUpdate::Some(&[Pid::from_u32(pid)]), ProcessRefreshKind::nothing());
    let process =
        system.process(Pid::from_u32(pid)).ok_or_else(|| io::Error::from(io::ErrorKind::NotFound))?;
    let group = rustix::process::getpgid(Some(raw(pid)?))?;
    Ok(Stat {
        has_ended: matches!(process.status(), ProcessStatus::Zombie | ProcessStatus::Dead),
        parent: process.parent().map_or(0, Pid::as_u32),
        group: group.as_raw_nonzero().get().unsigned_abs(),
        session: process.session_id().map_or(0, Pid::as_u32),
        start_time: process.start_time(),
    })
}

/// Process start times count from 1970 here, so they also distinguish boots.
pub(super) fn boot_id() -> io::Result<&'static str> {
    Ok("")
}

/// Whether a process was started with this variable, given as `name=value`. Only processes of the same user can be
/// inspected.
pub(super) fn has_variable(pid: u32, variable: &[u8]) -> bool {
    let pid = Pid::from_u32(pid);
    let kind = ProcessRefreshKind::nothing().with_environ(UpdateKind::Always);
    let system = look(ProcessesToUpdate::Some(&[pid]), kind);
    let environment = system.process(pid).map(sysinfo::Process::environ).unwrap_or_default();
    environment.iter().any(|one| one.as_encoded_bytes() == variable)
}

/// The ids of all processes.
pub(super) fn pids() -> impl Iterator<Item = u32> {
    let system = look(ProcessesToUpdate::All, ProcessRefreshKind::nothing());
    system.processes().keys().map(|pid| pid.as_u32()).collect::<Vec<_>>().into_iter()
}

/// The command line of a process, beginning with its program.
pub(super) fn arguments(pid: u32) -> Vec<OsString> {
    let pid = Pid::from_u32(pid);
    let kind = ProcessRefreshKind::nothing().with_cmd(UpdateKind::Always);
    let system = look(ProcessesToUpdate::Some(&[pid]), kind);
    system.process(pid).map(|process| process.cmd().to_vec()).unwrap_or_default()
}

/// Signals a process if `is_it` confirms its identity. The check comes immediately before the signal, because macOS has
/// no pidfd to protect against reuse of the id.
pub(super) fn signal_if(pid: u32, signal: Signal, is_it: impl Fn(u32) -> bool) -> io::Result<()> {
    if is_it(pid) { unless_gone(kill_process(raw(pid)?, signal)) } else { Ok(()) }
}

fn look(which: ProcessesToUpdate<'_>, kind: ProcessRefreshKind) -> System {
    let mut system = System::new();
    system.refresh_processes_specifics(which, true, kind);
    system
}
