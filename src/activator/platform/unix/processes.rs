//! Processes by their identity: signals to process groups, the whole tree of a launch, and the end of each.
//!
//! Process ids are reused, so every function here also compares the start time. An identity that must survive a
//! reboot includes the boot too. `system` supplies the facts about processes.

use super::system::{self, boot_id, has_variable, is_trampoline, kill_if, pids, stat};
use crate::activator::launch::{LaunchId, Outcome, Process};
use rustix::io::Errno;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, kill_process_group, waitpid};
use std::io;
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};

/// How often a process is polled where the system does not report its exit.
const POLL: Duration = Duration::from_secs(1);

/// How often a killed process tree is looked at for more to kill.
const KILL_ROUNDS: u32 = 20;

/// The identity of the process that has `pid` now.
pub(crate) fn identify(pid: u32) -> io::Result<Process> {
    Ok(Process { pid, start_time: stat(pid)?.start_time, boot_id: boot_id()?.to_owned() })
}

/// Whether exactly this process still runs. One that has ended and is not yet reaped does not.
pub(crate) fn is_running(process: &Process) -> bool {
    let same_boot = boot_id().is_ok_and(|boot_id| boot_id == process.boot_id);
    same_boot
        && stat(process.pid).is_ok_and(|stat| stat.start_time == process.start_time && !stat.has_ended())
}

/// Finds the process that was launched with this id, by its environment. Its children inherit the id, so the match
/// must lead its own process group, or be a trampoline that does not lead one yet. Only processes of the same user
/// are visible.
pub(crate) fn find_launched(launch: LaunchId) -> Option<Process> {
    let mark = mark(launch);
    let is_it = |pid: &u32| is_leader(*pid) || is_trampoline(*pid);
    let launched = pids().filter(|pid| has_variable(*pid, mark.as_bytes())).filter(is_it);
    launched.filter_map(|pid| identify(pid).ok()).min_by_key(|process| process.start_time)
}

/// Asks a handler and what it has started to end, by SIGTERM to its process group.
pub(crate) fn ask_to_end(process: &Process, _launch: LaunchId) -> io::Result<()> {
    signal_group(process, Signal::TERM)
}

/// Signals the process group led by `process`, and with it whatever the handler has started. Does nothing
/// when the id belongs to another process by now, and nothing when the group is empty.
fn signal_group(process: &Process, signal: Signal) -> io::Result<()> {
    if stat(process.pid).is_ok_and(|stat| stat.start_time != process.start_time) {
        return Ok(());
    }
    unless_gone(kill_process_group(raw(process.pid)?, signal))
}

/// Kills everything that a launch has started and that can be found: its process group, what left the group
/// and stayed in the session, and what left both but still bears the launch id in its environment. Looks
/// again until nothing is left, since what is to be killed may be starting something.
pub(crate) fn kill_tree(process: &Process, launch: LaunchId) -> io::Result<()> {
    signal_group(process, Signal::KILL)?;
    let mark = mark(launch);
    for _ in 0..KILL_ROUNDS {
        let strays: Vec<u32> =
            pids().filter(|pid| is_member(*pid, process) || has_variable(*pid, mark.as_bytes())).collect();
        if strays.is_empty() {
            return Ok(());
        }
        for pid in strays {
            kill_if(pid, |pid| is_member(pid, process) || has_variable(pid, mark.as_bytes()))?;
        }
    }
    Ok(())
}

/// What a process that has ended leaves running in its session.
pub(crate) fn leftovers(process: &Process, _launch: LaunchId) -> Vec<u32> {
    pids().filter(|pid| is_member(*pid, process)).collect()
}

/// Kills the process group that `process` leads, without searching for processes that have left it.
pub(crate) fn kill_group(process: &Process) -> io::Result<()> {
    signal_group(process, Signal::KILL)
}

/// Kills exactly this process, and nothing of its group.
pub(crate) fn kill(process: &Process) {
    // It has already exited, or belongs to another user.
    let _ = kill_if(process.pid, |_| is_running(process));
}

/// Waits for the end of a child on the calling thread.
pub(crate) fn wait_for_child(pid: u32) {
    let _ = raw(pid).map(|pid| waitpid(Some(pid), WaitOptions::empty()));
}

/// Kills a child with its process group, if it leads one, and waits for its end.
pub(crate) fn end_child(pid: u32) {
    let Ok(pid) = raw(pid) else { return };
    // Not reaped yet, so the number is still its own.
    let _ = kill_process_group(pid, Signal::KILL);
    let _ = kill_process(pid, Signal::KILL);
    let _ = waitpid(Some(pid), WaitOptions::empty());
}

/// Reaps a child that has ended. `None` if it still runs, or is not a child of this process.
pub(crate) fn reap(process: &Process) -> Option<Outcome> {
    // Of one that was reaped elsewhere the id may be that of another child by now.
    stat(process.pid).ok().filter(|stat| stat.start_time == process.start_time)?;
    let (_, status) = waitpid(Some(raw(process.pid).ok()?), WaitOptions::NOHANG).ok()??;
    let code = status.exit_status().map(Outcome::Code);
    Some(code.or(status.terminating_signal().map(Outcome::Signal)).unwrap_or(Outcome::Unknown))
}

/// Reaps the children that have ended and that, according to `is_stranger`, no other task waits for. Returns how many.
pub(crate) fn reap_children(is_stranger: impl Fn(u32) -> bool) -> usize {
    let own = std::process::id();
    let has_ended = |pid: &u32| stat(*pid).is_ok_and(|stat| stat.parent == own && stat.has_ended());
    let strangers = pids().filter(has_ended).filter(|pid| is_stranger(*pid));
    let reaped = strangers.filter_map(|pid| waitpid(Some(raw(pid).ok()?), WaitOptions::NOHANG).ok()?);
    reaped.count()
}

/// Waits until a process that need not be our child has ended. Only its parent learns the exit status, through
/// [`reap`].
pub(crate) async fn ended(process: &Process) {
    if system::waited_for(process).await {
        return;
    }
    let mut ended_children = signal(SignalKind::child()).ok();
    while is_running(process) {
        let child = async { ended_children.as_mut()?.recv().await };
        tokio::select! {
            Some(()) = child => {}
            () = tokio::time::sleep(POLL) => {}
        }
    }
}

/// Whether a process belongs to the session that `leader` led, and runs. While a session has members the
/// system gives its number to no new process; a leader that started at another time shows that ours has none
/// any more.
fn is_member(pid: u32, leader: &Process) -> bool {
    let led_by_other = stat(leader.pid).is_ok_and(|stat| stat.start_time != leader.start_time);
    !led_by_other && stat(pid).is_ok_and(|stat| stat.session == leader.pid && !stat.has_ended())
}

fn mark(launch: LaunchId) -> String {
    format!("SSBROKER_LAUNCH_ID={launch}")
}

fn is_leader(pid: u32) -> bool {
    stat(pid).is_ok_and(|stat| stat.group == pid && !stat.has_ended())
}

/// Ignores the error for a process that has already exited.
pub(super) fn unless_gone(signalled: rustix::io::Result<()>) -> io::Result<()> {
    match signalled {
        Ok(()) | Err(Errno::SRCH) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// The id as the system calls take it.
pub(super) fn raw(pid: u32) -> io::Result<Pid> {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw);
    pid.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "not a process id"))
}

#[cfg(test)]
mod tests {
    use super::{find_launched, identify, is_running};
    use crate::activator::launch::{LaunchId, Process};
    use crate::activator::platform::trampoline::SUBCOMMAND;
    use std::process::Command;

    #[test]
    fn a_process_is_known_by_id_start_and_boot_together() {
        let own = identify(std::process::id()).unwrap();
        assert!(is_running(&own));
        assert!(!is_running(&Process { start_time: own.start_time + 1, ..own.clone() }));
        assert!(!is_running(&Process { boot_id: "another boot".to_owned(), ..own }));
    }

    /// A script with the subcommand's name, which leads no group; its child has the mark too and is not the
    /// one.
    #[test]
    fn a_trampoline_that_leads_no_group_yet_is_found_and_what_it_starts_is_not_taken_for_it() {
        let (folder, launch) = (tempfile::tempdir().unwrap(), LaunchId::random());
        std::fs::write(folder.path().join(SUBCOMMAND), "sleep 300 & wait").unwrap();
        let mut shell = Command::new("sh");
        shell.arg(SUBCOMMAND).current_dir(folder.path()).env("SSBROKER_LAUNCH_ID", launch.to_string());
        let mut shell = shell.spawn().unwrap();
        let begun = std::time::Instant::now();
        // Between fork and exec it still has this process's arguments and environment.
        let found = loop {
            match find_launched(launch) {
                None if begun.elapsed().as_secs() < 30 => std::thread::yield_now(),
                found => break found,
            }
        };
        let mark = format!("SSBROKER_LAUNCH_ID={launch}");
        let marked: Vec<u32> =
            super::system::pids().filter(|pid| super::system::has_variable(*pid, mark.as_bytes())).collect();
        for pid in marked {
            let _ = Command::new("kill").args(["-KILL", &pid.to_string()]).status();
        }
        shell.wait().unwrap();
        assert_eq!(found.map(|process| process.pid), Some(shell.id()));
    }
}
