//! A process of ours, from its start to its end.
//!
//! Covers how the start and the exit are reported, but not which program was started or why.

use super::StartError;
use crate::activator::feed::Assignment;
use crate::activator::launch::{LaunchId, Outcome, Process};
use crate::activator::platform::trampoline::Handover;
use crate::activator::platform::{self, HelperReport};
use crate::activator::process::reaper::Reaper;
use crate::activator::tasks::blocking::blocking;
use std::io;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::process::{ChildStdin, ChildStdout};

/// The timeout for a start, up to the handler's first instruction. A folder on a dead network drive must not hold a
/// slot forever.
pub(super) const PATIENCE: Duration = Duration::from_secs(5);
/// Longest report that is read from a trampoline.
const LONGEST_REPORT: u64 = 4 * 1024;

/// A process that was started and is a trampoline or a handler by now. Dropping it leaves the process alone.
#[derive(Debug)]
pub(crate) struct Started {
    pub(super) launch: LaunchId,
    pub(super) process: Process,
    /// Where a trampoline reports; `None` for a handler that was started without one.
    pub(super) status: Option<HelperReport>,
    pub(super) feed: Option<Feed>,
    pub(super) reaper: Reaper,
}

/// What a process is to be fed with, and the pipes for it.
pub(crate) type Feed = (Assignment, (ChildStdin, ChildStdout));

impl Started {
    pub(crate) fn launch(&self) -> LaunchId {
        self.launch
    }

    pub(crate) fn process(&self) -> &Process {
        &self.process
    }

    /// What it is to be fed with, if it is to be fed; once.
    pub(crate) fn take_feed(&mut self) -> Option<Feed> {
        self.feed.take()
    }

    /// Waits for the handler's program to run. If it does not, nothing of it is left when this returns.
    pub(crate) async fn handed_over(&mut self) -> Result<(), StartError> {
        let Some(mut status) = self.status.take() else { return Ok(()) };
        let error = match tokio::time::timeout(PATIENCE, read_report(&mut status)).await {
            Ok(Ok(Handover::Done)) => return Ok(()),
            Ok(Ok(Handover::Failed(reason))) => StartError::Refused(reason),
            Ok(Ok(Handover::Died)) => StartError::Died,
            Ok(Err(source)) => StartError::System { doing: "read from the helper process", source },
            Err(_elapsed) => StartError::TooLate,
        };
        // A program that started in the last moment is ended with its group.
        let pid = self.process.pid;
        blocking(move || platform::end_child(pid)).await;
        self.reaper.forget(pid);
        Err(error)
    }

    /// Waits for the process to end.
    ///
    /// It is reaped then, so its process id may be given to another one. Dropping the future loses nothing.
    pub(crate) async fn ended(&mut self) -> Outcome {
        platform::ended(&self.process).await;
        let outcome = platform::reap(&self.process);
        self.reaper.forget(self.process.pid);
        outcome.unwrap_or(Outcome::Unknown)
    }

    /// Ends a process that no task waits for any more. Blocks until it has ended.
    pub(super) fn put_away(self) {
        platform::end_child(self.process.pid);
        self.reaper.forget(self.process.pid);
    }
}

async fn read_report(status: &mut HelperReport) -> io::Result<Handover> {
    let mut report = Vec::new();
    status.take(LONGEST_REPORT).read_to_end(&mut report).await?;
    Ok(Handover::read(&report))
}
