//! Lets a simulation run tasks in place of processes. Without one, each function here only calls the system's.

use super::trampoline::Surroundings;
use super::{Program, Streams, system};
use crate::activator::launch::{LaunchId, Outcome, Process};
use futures_util::future::BoxFuture;
use std::cell::RefCell;
use std::io;
use std::marker::PhantomData;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use tokio_util::sync::CancellationToken;

/// The id of the first task. It is above the id of any process.
const FIRST_PID: u32 = 1 << 30;
/// How a task ends that is killed.
const KILLED: Outcome = Outcome::Signal(9);

/// What every launch runs. It gets its arguments and variables, and a token that stands for SIGTERM.
type Main = Box<dyn FnMut(&Program, CancellationToken) -> BoxFuture<'static, Outcome>>;

thread_local! {
    static MACHINE: RefCell<Option<Machine>> = const { RefCell::new(None) };
}

struct Machine {
    main: Main,
    /// In the order of their ids.
    tasks: Vec<Task>,
}

#[derive(Clone, Default)]
struct Task {
    asked_to_end: CancellationToken,
    killed: CancellationToken,
    ended: CancellationToken,
    outcome: Arc<OnceLock<Outcome>>,
}

/// Makes the activators of this thread launch tasks instead of processes, until it is dropped.
#[derive(Debug)]
#[must_use = "dropping it ends the simulation"]
pub struct SimulatedProcesses {
    _stays_on_its_thread: PhantomData<*const ()>,
}

impl SimulatedProcesses {
    pub(crate) fn enter(main: Main) -> Self {
        MACHINE.set(Some(Machine { main, tasks: Vec::new() }));
        Self { _stays_on_its_thread: PhantomData }
    }
}

impl Drop for SimulatedProcesses {
    fn drop(&mut self) {
        MACHINE.set(None);
    }
}

impl Machine {
    fn spawn(&mut self, program: &Program) -> u32 {
        let pid = FIRST_PID + self.tasks.len() as u32;
        let task = Task::default();
        self.tasks.push(task.clone());

        let main = (self.main)(program, task.asked_to_end);
        tokio::spawn(async move {
            let _ends = task.ended.drop_guard();
            let outcome = task.killed.run_until_cancelled(main).await;
            task.outcome.get_or_init(|| outcome.unwrap_or(KILLED));
        });
        pid
    }
}

fn task(pid: u32) -> Option<Task> {
    let index = pid.checked_sub(FIRST_PID)? as usize;
    MACHINE.with_borrow(|machine| machine.as_ref()?.tasks.get(index).cloned())
}

pub(crate) fn spawn(
    program: &Program,
    launch: LaunchId,
    surroundings: &Surroundings,
    streams: &Streams,
) -> io::Result<u32> {
    match MACHINE.with_borrow_mut(|machine| Some(machine.as_mut()?.spawn(program))) {
        Some(pid) => Ok(pid),
        None => system::spawn(program, launch, surroundings, streams),
    }
}

pub(crate) fn identify_child(pid: u32) -> io::Result<Process> {
    match task(pid) {
        Some(_) => Ok(Process { pid, start_time: 0, boot_id: String::new() }),
        None => system::identify_child(pid),
    }
}

pub(crate) async fn child_ended(child: &Process) {
    match task(child.pid) {
        Some(task) => task.ended.cancelled().await,
        None => system::child_ended(child).await,
    }
}

pub(crate) fn reap(child: &Process) -> Option<Outcome> {
    match task(child.pid) {
        Some(task) => task.outcome.get().copied(),
        None => system::reap(child),
    }
}

pub(crate) fn leftovers(leader: &Process, launch: LaunchId) -> Vec<u32> {
    match task(leader.pid) {
        Some(_) => Vec::new(),
        None => system::leftovers(leader, launch),
    }
}

pub(crate) fn ask_to_end(
    leader: &Process,
    launch: LaunchId,
    helper: &Path,
    asked: &mut Vec<Process>,
) -> io::Result<()> {
    let Some(task) = task(leader.pid) else { return system::ask_to_end(leader, launch, helper, asked) };
    task.asked_to_end.cancel();
    Ok(())
}

pub(crate) fn kill_tree(leader: &Process, launch: LaunchId) -> io::Result<()> {
    let Some(task) = task(leader.pid) else { return system::kill_tree(leader, launch) };
    task.killed.cancel();
    Ok(())
}
