//! Collects the errors of ssbroker's own statements: those of this process in memory, and those of the commands and
//! handlers that it starts in a file.

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};

use super::problem::{Outcome, Problem};
use super::refusal::Refusal;
use crate::cli::environment::Environment;
use crate::cli::state_folder::StateFolder;
use crate::cli::terminal;
use crate::client::observe_refusals;

/// Gives the file's path to the processes that `verify` starts. It is not meant for users.
pub(super) const JOURNAL: &str = "_SSBROKER_VERIFY_JOURNAL";

enum Destination {
    Memory,
    File(PathBuf),
}

static DESTINATION: OnceLock<Destination> = OnceLock::new();
static RECORDED: Mutex<Vec<Refusal>> = Mutex::new(Vec::new());

tokio::task_local! {
    static UNRECORDED: ();
}

/// Starts recording if `verify` has started this process.
pub(in crate::cli) fn record_if_started_by_verify(environment: &Environment) {
    if let Some(path) = environment.get(JOURNAL) {
        start(Destination::File(path.into()));
    }
}

fn start(destination: Destination) {
    DESTINATION.get_or_init(|| destination);
    observe_refusals(|error, statement| {
        if UNRECORDED.try_with(|()| ()).is_err() {
            record(Refusal::new(error, statement));
        }
    });
}

pub(super) fn is_recording() -> bool {
    DESTINATION.get().is_some()
}

/// Runs requests whose errors the caller judges, such as a check's own SQL.
pub(super) async fn unrecorded<T>(requests: impl Future<Output = T>) -> T {
    UNRECORDED.scope((), requests).await
}

pub(super) fn record(refusal: Refusal) {
    if let Some(Destination::File(path)) = DESTINATION.get() {
        if let Err(error) = append(path, &refusal) {
            terminal::remark(format_args!(
                "cannot write {}: {error}\n{}",
                path.display(),
                refusal.describe()
            ));
        }
        return;
    }

    let mut recorded = RECORDED.lock().unwrap_or_else(PoisonError::into_inner);
    match recorded.iter_mut().find(|known| known.repeats(&refusal)) {
        Some(known) => known.batch = known.batch.take().or(refusal.batch),
        None => recorded.push(refusal),
    }
}

fn append(path: &Path, refusal: &Refusal) -> io::Result<()> {
    // One write keeps the lines of concurrent processes apart.
    let line = serde_json::to_string(refusal)? + "\n";
    File::options().append(true).open(path)?.write_all(line.as_bytes())
}

/// The reading side, in the process of `verify`.
pub(super) struct Journal {
    /// Without a temporary folder, only the checks that start a process are skipped.
    file: Outcome<(StateFolder, PathBuf)>,
    /// How many bytes of the file have been taken.
    taken: usize,
}

impl Journal {
    pub(super) fn start() -> Self {
        start(Destination::Memory);
        Self { file: create_file(), taken: 0 }
    }

    pub(super) fn path(&self) -> Outcome<PathBuf> {
        self.file.as_ref().map(|(_, path)| path.clone()).map_err(Problem::clone)
    }

    /// The distinct errors since the last call.
    pub(super) fn take(&mut self) -> io::Result<Vec<Refusal>> {
        if let Ok((_, path)) = &self.file {
            let content = std::fs::read(path)?;
            let lines = content.get(self.taken..).unwrap_or_default().split_inclusive(|byte| *byte == b'\n');
            // A process may still be writing the last line.
            for line in lines.filter(|line| line.ends_with(b"\n")) {
                self.taken += line.len();
                record(serde_json::from_slice(line)?);
            }
        }
        Ok(std::mem::take(&mut RECORDED.lock().unwrap_or_else(PoisonError::into_inner)))
    }
}

fn create_file() -> Outcome<(StateFolder, PathBuf)> {
    let folder = StateFolder::create("verify").map_err(|error| Problem::Skipped(terminal::chain(&error)))?;
    let path = folder.path().join("errors");
    File::create(&path)
        .map_err(|error| Problem::Skipped(format!("cannot write {}: {error}", path.display())))?;
    Ok((folder, path))
}
