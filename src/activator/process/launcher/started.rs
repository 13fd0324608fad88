//! A child process of the daemon, from its start to its exit.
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
pub(super) const START_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest report that is read from a trampoline.
const LONGEST_REPORT: u64 = 4 * 1024;

/// A started process, which is either still the trampoline or already the handler. Dropping this value does not stop
/// the process.
#[derive(Debug)]
pub(crate) struct Started {
    pub(super) launch: LaunchId,
    pub(super) process: Process,
    /// The trampoline's status channel. `None` for a handler that was started directly.
    pub(super) status: Option<HelperReport>,
    pub(super) feed: Option<Feed>,
    pub(super) reaper: Reaper,
}

/// The assignment of a feed-mode handler, and the pipes to its stdin and stdout.
pub(crate) type Feed = (Assignment, (ChildStdin, ChildStdout));

impl Started {
    pub(crate) fn launch(&self) -> LaunchId {
        self.launch
    }

    pub(crate) fn process(&self) -> &Process {
        &self.process
    }

    /// Takes the feed of a feed-mode handler. Later calls return `None`.
    pub(crate) fn take_feed(&mut self) -> Option<Feed> {
        self.feed.take()
    }

    /// Waits until the handler's program is running. On failure, the process has been killed by the time this returns.
    pub(crate) async fn handed_over(&mut self) -> Result<(), StartError> {
        let Some(mut status) = self.status.take() else { return Ok(()) };
        let error = match tokio::time::timeout(START_TIMEOUT, read_report(&mut status)).await {
            Ok(Ok(Handover::Done)) => return Ok(()),
            Ok(Ok(Handover::Failed(reason))) => StartError::Refused(reason),
            Ok(Ok(Handover::Died)) => StartError::Died,
            Ok(Err(source)) => StartError::System { doing: "read from the helper process", source },
            Err(_elapsed) => StartError::TooLate,
        };
        // The program may have started at the last moment, so kill it along with its process group.
        let pid = self.process.pid;
        blocking(move || platform::end_child(pid)).await;
        self.reaper.forget(pid);
        Err(error)
    }

    /// Waits for the process to exit.
    ///
    /// The process is then reaped, so its id may be reused. Cancel-safe: dropping the future loses nothing.
    pub(crate) async fn ended(&mut self) -> Outcome {
        platform::child_ended(&self.process).await;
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
