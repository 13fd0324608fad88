//! Asks the processes of a launch to exit: each one once, and from the top.
//!
//! A program that catches SIGTERM may need its children to finish its message, so they get the signal only when it has
//! exited. A shell passes no signal on, so its children get it with the shell.

use super::processes::{is_reused, is_running, leftovers, raw, unless_gone};
use super::system::{arguments, signal_if, stat};
use crate::activator::launch::{LaunchId, Process};
use rustix::process::{Signal, kill_process_group};
use std::io;
use std::path::Path;

const SHELLS: [&str; 10] = ["ash", "bash", "csh", "dash", "fish", "ksh", "mksh", "sh", "tcsh", "zsh"];

/// A running process of the launch.
#[derive(Debug)]
struct Member {
    process: Process,
    parent: u32,
    is_shell: bool,
}

/// Sends SIGTERM to the processes of a launch whose turn has come. `asked` keeps those that have had it and still run.
/// Call this again whenever one of them has exited, until none is left.
pub(crate) fn ask_to_end(
    leader: &Process,
    launch: LaunchId,
    _helper: &Path,
    asked: &mut Vec<Process>,
) -> io::Result<()> {
    // A search finds neither a process that exits meanwhile nor the last child that it started.
    let mut members = members_of(leader, launch);
    if members.is_empty() {
        members = members_of(leader, launch);
    }
    asked.retain(|process| members.iter().any(|member| member.process == *process));

    // The processes that `/proc` hides can be reached only through their group.
    if members.is_empty() && !is_reused(leader) {
        return unless_gone(kill_process_group(raw(leader.pid)?, Signal::TERM));
    }

    // A process of another user must not keep the signal from the others.
    let mut outcome = Ok(());
    for Member { process, .. } in due(&members, asked) {
        outcome = outcome.and(signal_if(process.pid, Signal::TERM, |_| is_running(process)));
        asked.push(process.clone());
    }
    outcome
}

fn members_of(leader: &Process, launch: LaunchId) -> Vec<Member> {
    let member = |process: Process, parent| Member { is_shell: is_shell(process.pid), process, parent };
    let others = leftovers(leader, launch).into_iter().filter(|pid| *pid != leader.pid).filter_map(|pid| {
        let stat = stat(pid).ok()?;
        Some(member(Process { pid, start_time: stat.start_time, ..leader.clone() }, stat.parent))
    });

    // The leader may be hidden, or lead no session yet.
    let leader = is_running(leader).then(|| member(leader.clone(), 0));
    leader.into_iter().chain(others).collect()
}

/// The members that get the signal now, each after its parent.
fn due<'a>(members: &'a [Member], asked: &[Process]) -> Vec<&'a Member> {
    let waiting = || members.iter().filter(|member| !asked.contains(&member.process));
    let has_parent = |child: &Member| members.iter().any(|member| member.process.pid == child.parent);

    let mut due: Vec<_> = waiting().filter(|member| !has_parent(member)).collect();
    let mut next = 0;
    while let Some(member) = due.get(next).copied() {
        if member.is_shell {
            due.extend(waiting().filter(|child| child.parent == member.process.pid));
        }
        next += 1;
    }
    due
}

/// The first argument names the interpreter of a script, whereas the name of the process is that of the script.
fn is_shell(pid: u32) -> bool {
    arguments(pid).first().is_some_and(|program| is_name_of_shell(Path::new(program)))
}

/// A login shell has a dash before its name, and some shells have a version after it.
fn is_name_of_shell(program: &Path) -> bool {
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    SHELLS.contains(&name.trim_matches(|letter: char| !letter.is_ascii_alphabetic()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn process(pid: u32) -> Process {
        Process { pid, start_time: 1, boot_id: String::new() }
    }

    /// Each member is its id, that of its parent, and whether it is a shell.
    fn due_among(members: &[(u32, u32, bool)], asked: &[u32]) -> Vec<u32> {
        let member = |&(pid, parent, is_shell)| Member { process: process(pid), parent, is_shell };
        let members: Vec<_> = members.iter().map(member).collect();
        let asked: Vec<_> = asked.iter().copied().map(process).collect();
        due(&members, &asked).iter().map(|member| member.process.pid).collect()
    }

    #[test]
    fn the_signal_passes_through_shells_and_stops_at_the_first_other_program() {
        let behind_scripts =
            [(13, 12, true), (12, 11, false), (11, 10, true), (10, 0, true), (14, 13, false)];
        assert_eq!(due_among(&behind_scripts, &[]), [10, 11, 12]);
        assert_eq!(due_among(&[(10, 0, false), (11, 10, true)], &[]), [10]);
    }

    #[test]
    fn a_tool_gets_the_signal_when_its_parent_has_exited_and_nothing_gets_it_twice() {
        assert_eq!(due_among(&[(10, 0, true), (13, 1, true), (14, 13, false)], &[10]), [13, 14]);
        assert_eq!(due_among(&[(12, 1, false), (13, 12, false)], &[12]), [0; 0]);
        assert_eq!(due_among(&[(10, 0, true), (15, 10, false)], &[10]), [0; 0], "a trap has started it");
    }

    #[test]
    fn a_shell_is_known_by_its_name() {
        for (program, expected) in [
            ("/bin/sh", true),
            ("-bash", true),
            ("ksh93", true),
            ("ssh", false),
            ("/bin/sh/x", false),
            ("", false),
        ] {
            assert_eq!(is_name_of_shell(Path::new(program)), expected, "{program}");
        }
    }
}
