//! Everything that the console changes. Each action is a POST that runs as a task, writes what it changes to standard
//! error, and redirects to a page that shows its outcome.

pub(super) mod application;
pub(super) mod queue;
pub(super) mod retries;
pub(super) mod schedules;
pub(super) mod stored;

use std::fmt::Display;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use axum::response::Redirect;
use tokio::sync::watch;

use super::ids::Ids;
use super::poll::Poll;
use super::tasks::Progress;
use super::visit::{Fields, TASK, Visit};
use crate::activator::text::moments::rfc3339;
use crate::cli::exit::CliError;
use crate::cli::stored::Change;
use crate::cli::terminal;
use crate::client::{Broker, Error, counted};
use crate::printable;

/// An action that takes longer shows its progress instead of its outcome.
const OUTCOME_TIMEOUT: Duration = Duration::from_secs(2);

type Outcome = Result<String, CliError>;

/// The page that follows an action: its path and its parameters.
type Next<'a> = (&'a str, Vec<(&'a str, String)>);

/// A running action.
#[derive(Clone)]
struct Task {
    number: u64,
    database: String,
    poll: Arc<Poll>,
    progress: watch::Sender<Progress>,
}

/// Runs an action, and redirects to the next page. `request` describes the action in the log.
async fn start<F>(visit: &Visit, next: Next<'_>, request: String, action: impl FnOnce(Task) -> F) -> Redirect
where
    F: Future<Output = Outcome> + Send + 'static,
{
    let (number, progress) = visit.console.tasks.add();
    let database = visit.seen().snapshot.database().to_owned();
    let task = Task { number, database, poll: Arc::clone(&visit.poll), progress };
    task.log(request);
    let action = action(task.clone());
    let running = tokio::spawn(async move {
        let outcome = action.await.map_err(|error| terminal::chain(&error));
        let at = SystemTime::now();
        task.log(outcome.clone().unwrap_or_else(|error| format!("Failed: {error}")));
        // The page that reports the outcome must not show the numbers from before it.
        task.poll.refresh().await;
        task.progress.send_replace(Progress::Ended { outcome, at });
    });
    // After the timeout, the task continues in the background.
    let _ = tokio::time::timeout(OUTCOME_TIMEOUT, running).await;
    let (path, mut fields) = next;
    fields.push((TASK, number.to_string()));
    Redirect::to(&visit.link(path, &fields))
}

/// The problem list that the form was submitted from, or else `usual`.
fn back_or<'a>(form: &Fields, usual: Next<'a>) -> Next<'a> {
    ["/", "/findings"]
        .into_iter()
        .find(|path| *path == form.text("back"))
        .map_or(usual, |path| (path, Vec::new()))
}

impl Task {
    fn broker(&self) -> &Broker {
        self.poll.broker()
    }

    fn log(&self, text: impl Display) {
        let line =
            format!("{} action {} in {}: {text}", rfc3339(SystemTime::now()), self.number, self.database);
        terminal::remark(printable::line(&line));
    }

    /// Logs which rows were changed, unless all were.
    fn log_changed(&self, ids: &Ids, changed: &Ids) {
        if changed.len() < ids.len() {
            let changed = if changed.is_empty() { "none".to_owned() } else { changed.to_string() };
            self.log(format_args!("Of the ids {ids}, it changed {changed}."));
        }
    }

    fn report(&self, done: usize, total: usize) {
        self.progress.send_replace(Progress::Running { done, total });
    }
}

/// Counts the results of applying one change to many messages.
#[derive(Default)]
struct Tally {
    total: usize,
    changed: usize,
    /// Messages that were skipped because they were gone, or no longer in the state that the change applies to.
    left: usize,
    failed: usize,
    first_error: Option<Error>,
}

impl Tally {
    fn of(total: usize) -> Self {
        Self { total, ..Self::default() }
    }

    /// Changes rows in id order. A failed row does not stop the others, unless the server becomes unreachable.
    async fn change_each(&mut self, task: &Task, ids: &Ids, change: Change<'_>) {
        let mut waiting = ids.as_slice();
        let mut changed = Vec::new();
        while !waiting.is_empty() && !self.has_lost_server() {
            task.report(self.changed + self.left + self.failed, self.total);
            let results = match change.apply_to_next(waiting).await {
                Ok(outcomes) => outcomes.into_iter().map(Ok).collect(),
                Err(error) => vec![Err(error)],
            };

            let (finished, rest) = waiting.split_at(results.len());
            for (&id, result) in finished.iter().zip(results) {
                if self.count(result) {
                    changed.push(id);
                }
            }
            waiting = rest;
        }
        task.log_changed(ids, &Ids::from_iter(changed));
    }

    fn has_lost_server(&self) -> bool {
        self.first_error.as_ref().is_some_and(Error::is_unreachable)
    }

    /// Counts the result of one change, and returns whether the message was changed.
    fn count(&mut self, result: Result<bool, Error>) -> bool {
        let is_changed = matches!(result, Ok(true));
        match result {
            Ok(true) => self.changed += 1,
            Ok(false) => self.left += 1,
            Err(error) => {
                self.failed += 1;
                if self.first_error.is_none() || error.is_unreachable() {
                    self.first_error = Some(error);
                }
            }
        }
        is_changed
    }

    /// `describe` turns "3 dead letters" into "Deleted 3 dead letters". `why_left` explains why messages were skipped.
    fn outcome(self, noun: &str, describe: impl Fn(String) -> String, why_left: &str) -> Outcome {
        let summary = describe(counted(self.changed, noun));
        match self.first_error {
            Some(error) if error.is_unreachable() => {
                Err(CliError::from(error).after(summary + ", then stopped"))
            }
            Some(error) => {
                Err(CliError::from(error).after(format_args!("{summary}, and {} failed", self.failed)))
            }
            None if self.changed == 0 => Err(CliError::failed(format!("no such {noun} is left: {why_left}"))),
            None if self.left > 0 => Ok(format!("{summary}, and skipped {}: {why_left}.", self.left)),
            None => Ok(summary + "."),
        }
    }
}

fn incomplete() -> CliError {
    CliError::usage("the form is incomplete")
}
