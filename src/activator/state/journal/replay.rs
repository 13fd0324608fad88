//! Replays a journal to find the launches that have not ended and the notifications that still need a launch.
//!
//! Pure: bytes in, state out. The same rules serve a journal that is read and one that is being written.

use super::entry::Entry;
use crate::activator::launch::{Fingerprint, LaunchId, Process, Target};
use std::collections::BTreeMap;

/// The contents of a journal at the time it is opened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replay {
    /// Launches that were last recorded as running. The caller adopts those whose process still runs. For the others it
    /// must write an [`Entry::Ended`] with an unknown outcome, and act on the notification again.
    pub running: Vec<RunningLaunch>,
    /// Launches with an intent but no later entry. The process may exist, with its launch id in `SSBROKER_LAUNCH_ID`.
    /// If it does not, the caller must write an [`Entry::Failed`] and act on the notification again.
    pub unfinished: Vec<UnfinishedLaunch>,
    /// Notifications that were consumed and not acted on.
    pub kept: Vec<KeptNotice>,
    /// Lines that could not be parsed, except for a last line that was cut off.
    pub damaged: Vec<DamagedLine>,
}

/// A launch whose start was recorded but whose exit was not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunningLaunch {
    /// The launch.
    pub launch: LaunchId,
    /// The notification it was for.
    pub notice: KeptNotice,
    /// The configuration that it has got, if that is known.
    pub fingerprint: Option<Fingerprint>,
    /// Its process, to be compared with the process that has this id now.
    pub process: Process,
}

/// A launch for which only the intent was recorded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnfinishedLaunch {
    /// The launch.
    pub launch: LaunchId,
    /// The notification it was for.
    pub notice: KeptNotice,
    /// The configuration that it has got, if that is known.
    pub fingerprint: Option<Fingerprint>,
}

/// A notification that was consumed but not yet acted on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptNotice {
    /// Name of the application.
    pub app: String,
    /// Name of the notification service that received it.
    pub service: String,
    /// The queue.
    pub target: Target,
}

/// A line that could not be parsed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DamagedLine {
    /// Line number, counted from 1.
    pub line: usize,
    /// What is wrong with it.
    pub reason: String,
}

/// The open launches and pending notifications at some point in the journal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct State {
    launches: BTreeMap<LaunchId, (KeptNotice, Option<Fingerprint>, Option<Process>)>,
    kept: BTreeMap<String, KeptNotice>,
}

impl State {
    /// Returns the state after all of `bytes`, and the lines that were ignored.
    pub(super) fn replay(bytes: &[u8]) -> (Self, Vec<DamagedLine>) {
        let mut state = Self::default();
        let mut damaged = Vec::new();
        let mut lines = bytes.split(|byte| *byte == b'\n').enumerate().peekable();
        while let Some((index, line)) = lines.next() {
            // Every line ends with a newline, so any text after the last one was cut off while it was written.
            let is_cut_off = lines.peek().is_none();
            match serde_json::from_slice(line) {
                Ok(entry) => state.apply(entry),
                Err(_) if is_cut_off => {}
                Err(error) => damaged.push(DamagedLine { line: index + 1, reason: error.to_string() }),
            }
        }
        (state, damaged)
    }

    /// Applies one entry. An entry that contradicts the current state changes nothing.
    pub(super) fn apply(&mut self, entry: Entry) {
        match entry {
            Entry::Intent { launch, app, service, target, fingerprint } => {
                self.kept.remove(&app);
                self.launches.insert(launch, (KeptNotice { app, service, target }, fingerprint, None));
            }
            Entry::Started { launch, process } => {
                if let Some((.., known)) = self.launches.get_mut(&launch) {
                    *known = Some(process);
                }
            }
            Entry::Failed { launch, .. } | Entry::Ended { launch, .. } => {
                self.launches.remove(&launch);
            }
            Entry::Kept { app, service, target } => {
                self.kept.insert(app.clone(), KeptNotice { app, service, target });
            }
            Entry::Forgotten { app } => {
                self.kept.remove(&app);
            }
        }
    }

    /// The shortest journal that produces this state. Pending notifications come last, because an intent would clear
    /// them.
    pub(super) fn entries(&self) -> Vec<Entry> {
        let mut entries = Vec::new();
        for (launch, (notice, fingerprint, process)) in &self.launches {
            let KeptNotice { app, service, target } = notice.clone();
            entries.push(Entry::Intent { launch: *launch, app, service, target, fingerprint: *fingerprint });
            if let Some(process) = process.clone() {
                entries.push(Entry::Started { launch: *launch, process });
            }
        }
        for KeptNotice { app, service, target } in self.kept.values().cloned() {
            entries.push(Entry::Kept { app, service, target });
        }
        entries
    }

    /// Converts the state to the form that the daemon needs at startup.
    pub(super) fn report(&self, damaged: Vec<DamagedLine>) -> Replay {
        let kept = self.kept.values().cloned().collect();
        let mut replay = Replay { running: Vec::new(), unfinished: Vec::new(), kept, damaged };
        for (launch, (notice, fingerprint, process)) in &self.launches {
            let launch = *launch;
            let fingerprint = *fingerprint;
            let notice = notice.clone();
            match process.clone() {
                Some(process) => replay.running.push(RunningLaunch { launch, notice, fingerprint, process }),
                None => replay.unfinished.push(UnfinishedLaunch { launch, notice, fingerprint }),
            }
        }
        replay
    }
}
