//! The last runs of every application: how each ended, how long it took, and its last output.
//!
//! Stored as JSON lines in `history.jsonl` in the state folder, readable only by the daemon's user. The newest runs
//! are kept, and the file is rewritten when it holds twice as many lines. An unreadable line is ignored. A write
//! error loses history, but never fails a launch.

use crate::activator::launch::{LaunchId, Outcome, WorkerEnd, outcome_fields};
use crate::activator::platform;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fs::{self, File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// How many runs are kept, of all applications together.
const KEEP: usize = 1000;

/// One process that has ended.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Run {
    /// Its application.
    pub app: String,
    /// Its launch.
    pub launch_id: LaunchId,
    /// Its process id, if the process was started.
    pub pid: Option<u32>,
    /// When it ended, RFC 3339 in UTC.
    pub ended: String,
    /// How long it ran; `None` if an earlier daemon had started it.
    pub seconds: Option<f64>,
    /// `code`, `signal`, or `outcome` when unknown.
    #[serde(flatten, with = "outcome_fields")]
    pub outcome: Outcome,
    /// What its worker has reported, if that decides whether it has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub worker: Option<WorkerEnd>,
    /// Whether the activator has stopped it for `timeout` or `hang.end`. It is false for a feed-mode handler, whose limits
    /// apply to single messages.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub timed_out: bool,
    /// The last lines it wrote on standard error.
    pub stderr_tail: String,
}

impl Run {
    /// Whether it has timed out, or has failed according to its worker or else to its exit status.
    pub(crate) fn is_failure(&self) -> bool {
        self.timed_out || WorkerEnd::is_failure(self.worker, self.outcome)
    }

    /// How it ended, in a short form for a table cell.
    pub(crate) fn in_brief(&self) -> String {
        let outcome = self.outcome.in_brief();
        match self.worker {
            _ if self.timed_out => format!("timed out, {outcome}"),
            Some(WorkerEnd::Failed) if !self.outcome.is_failure() => format!("worker failed, {outcome}"),
            Some(WorkerEnd::Stopped) => format!("worker stopped, {outcome}"),
            _ => outcome,
        }
    }
}

/// The run history. Cheap to clone; the lock is held only for a single query or write.
#[derive(Debug, Clone)]
pub(crate) struct History(Arc<Mutex<Book>>);

#[derive(Debug)]
struct Book {
    path: PathBuf,
    runs: VecDeque<Run>,
    /// Lines in the file.
    lines: usize,
    /// Whether the file may end in a partial line, which would corrupt the next line.
    is_torn: bool,
    /// Whether the last write failed, which is logged once.
    is_failing: bool,
}

impl History {
    /// Loads the history that earlier daemons saved. Blocks while it reads the file.
    pub(crate) fn open(state_dir: &Path) -> Self {
        let path = state_dir.join("history.jsonl");
        let bytes = fs::read(&path).unwrap_or_default();
        let is_torn = bytes.last().is_some_and(|last| *last != b'\n');
        let text = String::from_utf8_lossy(&bytes);
        let lines = text.lines().count();
        let read: Vec<Run> = text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        let runs = read[read.len().saturating_sub(KEEP)..].iter().cloned().collect();
        Self(Arc::new(Mutex::new(Book { path, runs, lines, is_torn, is_failing: false })))
    }

    /// Adds a run. Once written, it survives a crash of this process. Does not sync to disk.
    pub(crate) fn note(&self, run: Run) {
        lock(&self.0).note(run);
    }

    /// Whether the run of this launch is among those that are kept.
    pub(crate) fn has(&self, launch: LaunchId) -> bool {
        lock(&self.0).runs.iter().any(|run| run.launch_id == launch)
    }

    /// The newest runs of all applications, newest first.
    pub(crate) fn newest(&self, count: usize) -> Vec<Run> {
        lock(&self.0).runs.iter().rev().take(count).cloned().collect()
    }

    /// The newest runs of an application, newest first.
    pub(crate) fn last(&self, app: &str, count: usize) -> Vec<Run> {
        lock(&self.0).runs.iter().rev().filter(|run| run.app == app).take(count).cloned().collect()
    }
}

impl Book {
    fn note(&mut self, run: Run) {
        let line = serde_json::to_string(&run).expect("a run is plain text and numbers");
        self.runs.push_back(run);
        while self.runs.len() > KEEP {
            self.runs.pop_front();
        }
        let written = if self.lines >= 2 * KEEP { self.rewrite() } else { self.append(&line) };
        match written {
            Ok(()) => self.is_failing = false,
            Err(error) if !std::mem::replace(&mut self.is_failing, true) => {
                let path = self.path.display();
                tracing::warn!(
                    target: "activator", "cannot write the run history to {path}: {error}"
                );
            }
            Err(_) => {}
        }
    }

    fn append(&mut self, line: &str) -> io::Result<()> {
        let mut file =
            platform::for_own_user(OpenOptions::new().append(true).create(true)).open(&self.path)?;
        let start = if std::mem::replace(&mut self.is_torn, true) { "\n" } else { "" };
        file.write_all(format!("{start}{line}\n").as_bytes())?;
        self.is_torn = false;
        self.lines += 1;
        Ok(())
    }

    /// Writes the retained runs to a new file, which then replaces the old file.
    fn rewrite(&mut self) -> io::Result<()> {
        let fresh = self.path.with_extension("jsonl.new");
        let mut file = BufWriter::new(create(&fresh)?);
        for run in &self.runs {
            let line = serde_json::to_string(run).expect("a run is plain text and numbers");
            file.write_all(format!("{line}\n").as_bytes())?;
        }
        drop(file.into_inner()?);
        fs::rename(&fresh, &self.path)?;
        self.lines = self.runs.len();
        self.is_torn = false;
        Ok(())
    }
}

fn create(path: &Path) -> io::Result<File> {
    platform::for_own_user(OpenOptions::new().write(true).create(true).truncate(true)).open(path)
}

fn lock(book: &Mutex<Book>) -> MutexGuard<'_, Book> {
    book.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::{History, KEEP, Run};
    use crate::activator::launch::{LaunchId, Outcome, WorkerEnd};

    fn run(app: &str, number: u128) -> Run {
        Run {
            app: app.to_owned(),
            launch_id: LaunchId::from_u128(number),
            pid: Some(7),
            ended: "2026-01-01T00:00:00.000Z".to_owned(),
            seconds: Some(0.25),
            outcome: Outcome::Signal(9),
            worker: None,
            timed_out: false,
            stderr_tail: "no\nmore".to_owned(),
        }
    }

    #[test]
    fn the_newest_runs_survive_a_restart_and_the_file_stays_bounded() {
        let folder = tempfile::tempdir().unwrap();
        let history = History::open(folder.path());
        for number in 0..(3 * KEEP as u128) {
            history.note(run(if number % 2 == 0 { "a" } else { "b" }, number));
        }
        let path = folder.path().join("history.jsonl");
        let lines = std::fs::read_to_string(&path).unwrap().lines().count();
        assert!((KEEP..=2 * KEEP).contains(&lines), "{lines}");
        let again = History::open(folder.path());
        assert_eq!(again.last("b", 2), [run("b", 2999), run("b", 2997)]);
        assert_eq!(again.last("b", KEEP).len(), KEEP / 2);
    }

    #[test]
    fn a_run_is_in_the_file_as_soon_as_it_is_noted_also_after_a_last_line_cut_within_a_character() {
        let folder = tempfile::tempdir().unwrap();
        History::open(folder.path()).note(run("a", 1));
        let path = folder.path().join("history.jsonl");
        let whole = std::fs::read(&path).unwrap();
        std::fs::write(&path, [&whole[..], b"{\"app\":\"\xC3"].concat()).unwrap();
        History::open(folder.path()).note(run("a", 2));
        assert_eq!(History::open(folder.path()).last("a", 9), [run("a", 2), run("a", 1)]);
    }

    #[test]
    fn a_run_that_has_timed_out_says_so_and_is_a_failure_despite_its_exit_code() {
        let folder = tempfile::tempdir().unwrap();
        let history = History::open(folder.path());
        for timed_out in [false, true] {
            history.note(Run { outcome: Outcome::Code(0), timed_out, ..run("a", 1) });
        }

        let runs = History::open(folder.path()).last("a", 2);
        let read: Vec<_> = runs.iter().map(|run| (run.in_brief(), run.is_failure())).collect();
        assert_eq!(read, [("timed out, exit 0".to_owned(), true), ("exit 0".to_owned(), false)]);
    }

    #[test]
    fn the_report_of_a_worker_takes_precedence_over_the_exit_status() {
        let folder = tempfile::tempdir().unwrap();
        let history = History::open(folder.path());
        history.note(Run { outcome: Outcome::Signal(9), worker: Some(WorkerEnd::Stopped), ..run("a", 1) });
        history.note(Run { outcome: Outcome::Code(0), worker: Some(WorkerEnd::Failed), ..run("a", 2) });

        let runs = History::open(folder.path()).last("a", 2);
        let read: Vec<_> = runs.iter().map(|run| (run.in_brief(), run.is_failure())).collect();
        assert_eq!(
            read,
            [("worker failed, exit 0".to_owned(), true), ("worker stopped, signal 9".to_owned(), false)]
        );
    }

    #[test]
    fn a_line_that_was_cut_costs_itself_only() {
        let folder = tempfile::tempdir().unwrap();
        History::open(folder.path()).note(run("a", 1));
        let path = folder.path().join("history.jsonl");
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, format!("{}\n{text}", &text[..40])).unwrap();
        assert_eq!(History::open(folder.path()).last("a", 9), [run("a", 1)]);
        assert!(History::open(folder.path()).last("b", 9).is_empty());
    }
}
