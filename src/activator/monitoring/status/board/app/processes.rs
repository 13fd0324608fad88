//! The processes of one application, with one record for each.

use super::{Silence, Work};
use crate::activator::launch::LaunchId;
use crate::activator::monitoring::status::{ChildStatus, FeedProgress};
use std::sync::Arc;
use std::time::Instant;

/// The records, of which those with a [`Start`] are in the order of their starts.
#[derive(Debug, Default)]
pub(crate) struct Processes(Vec<Process>);

/// What the board knows of one process, until its end is recorded.
#[derive(Debug)]
pub(crate) struct Process {
    launch: LaunchId,
    /// `None` until the supervisor has recorded the launch. The feed of an HTTP endpoint has no process, and so no start.
    pub(crate) start: Option<Start>,
    /// The address of the server for whose queue it was launched.
    pub(crate) server: Option<String>,
    /// Whether its output shows only in its files.
    pub(crate) lacks_pipes: bool,
    /// Whether `timeout` or `hang.end` has stopped it.
    pub(crate) has_timed_out: bool,
    /// Whether its latest report says that a worker runs.
    pub(crate) has_running_worker: bool,
    /// The progress of its feed.
    pub(crate) feed: Option<Arc<FeedProgress>>,
    /// Its last lines on standard error, once it has exited.
    pub(crate) tail: String,
}

/// What is known of a process once it was launched or adopted.
#[derive(Debug)]
pub(crate) struct Start {
    pub(super) pid: u32,
    pub(crate) at: Instant,
    /// The same moment as `at`, for the status.
    pub(super) since: String,
    /// The kind of its application at that moment.
    pub(super) kind: String,
    /// When it last wrote output or reported work, or when it started if it has done neither.
    pub(super) wrote: Instant,
}

impl Processes {
    pub(crate) fn get(&self, launch: LaunchId) -> Option<&Process> {
        self.0.iter().find(|process| process.launch == launch)
    }

    /// The record of a launch, which is added if there is none.
    pub(crate) fn entry(&mut self, launch: LaunchId) -> &mut Process {
        let position = self.position(launch).unwrap_or_else(|| {
            self.0.push(Process::new(launch));
            self.0.len() - 1
        });
        &mut self.0[position]
    }

    /// Records a start, and moves the process behind those that have started before.
    pub(super) fn begin(&mut self, launch: LaunchId, start: Start) {
        let process = self.remove(launch).unwrap_or_else(|| Process::new(launch));
        self.0.push(Process { start: Some(start), ..process });
    }

    pub(super) fn remove(&mut self, launch: LaunchId) -> Option<Process> {
        self.position(launch).map(|position| self.0.remove(position))
    }

    /// Records that a process has written output or reported work. That counts only after its start.
    pub(crate) fn wrote(&mut self, launch: LaunchId, at: Instant) {
        let process = self.0.iter_mut().find(|process| process.launch == launch);
        if let Some(start) = process.and_then(|process| process.start.as_mut()) {
            start.wrote = at;
        }
    }

    pub(crate) fn feeds(&self) -> impl Iterator<Item = &FeedProgress> {
        self.0.iter().filter_map(|process| process.feed.as_deref())
    }

    /// How many processes are neither feed-mode handlers nor running workers, and so go on during a pause.
    pub(crate) fn ignoring_pause(&self) -> usize {
        let started = self.0.iter().filter(|process| process.start.is_some());
        started.filter(|process| process.feed.is_none() && !process.has_running_worker).count()
    }

    /// The processes whose output shows only in their files.
    pub(crate) fn without_pipes(&self) -> Vec<LaunchId> {
        self.0.iter().filter(|process| process.lacks_pipes).map(|process| process.launch).collect()
    }

    /// How long each process that has started has shown no sign of work.
    pub(crate) fn silences(&self) -> Vec<Silence> {
        self.0.iter().filter_map(Process::silence).collect()
    }

    /// The status of each process that has started.
    pub(super) fn statuses(&self) -> Vec<ChildStatus> {
        self.0.iter().filter_map(Process::status).collect()
    }

    fn position(&self, launch: LaunchId) -> Option<usize> {
        self.0.iter().position(|process| process.launch == launch)
    }
}

impl Process {
    fn new(launch: LaunchId) -> Self {
        Self {
            launch,
            start: None,
            server: None,
            lacks_pipes: false,
            has_timed_out: false,
            has_running_worker: false,
            feed: None,
            tail: String::new(),
        }
    }

    fn silence(&self) -> Option<Silence> {
        let start = self.start.as_ref()?;
        let work = self.feed.as_ref().map_or(Work::Receives, |feed| Work::Fed(feed.waits_since()));
        Some(Silence { launch: self.launch, pid: start.pid, since: start.wrote, work })
    }

    fn status(&self) -> Option<ChildStatus> {
        let start = self.start.as_ref()?;
        let feed = self.feed.as_ref();
        Some(ChildStatus {
            launch_id: self.launch,
            pid: start.pid,
            since: start.since.clone(),
            busy_seconds: feed.and_then(|feed| feed.busy_for()).map(|time| time.as_secs()),
            received: feed.map(|feed| feed.handed_over()),
            kind: start.kind.clone(),
        })
    }
}
