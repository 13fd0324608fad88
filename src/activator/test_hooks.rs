//! Hooks for this project's simulation of the activator. They are not part of the stable API.
//!
//! They need a paused single-threaded runtime, and a [`Simulation`](crate::client::test_hooks::Simulation).

pub use super::platform::SimulatedProcesses;

use super::config::Config;
use super::inbox::NotHandled;
use super::launch::Outcome;
use super::monitoring::status::{AppStatus, Board, Status, Warning};
use super::platform::{Environment, Program};
use super::supervisor::Event;
use super::{Activator, EventSender};
use crate::client::{self, BrokerOptions, Launch};
use std::ffi::{OsStr, OsString};
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// A launch whose process is a task.
#[derive(Debug)]
pub struct Task {
    arguments: Vec<OsString>,
    environment: Environment,
    asked_to_end: CancellationToken,
}

impl Task {
    /// The last word of its command line.
    #[must_use]
    pub fn last_argument(&self) -> Option<&OsStr> {
        self.arguments.last().map(OsString::as_os_str)
    }

    /// The value of one of its environment variables.
    #[must_use]
    pub fn variable(&self, name: &str) -> Option<OsString> {
        self.environment.get(name).map(OsStr::to_owned)
    }

    /// Does what [`Launch::connect_with`] does in a process.
    ///
    /// # Errors
    /// As that function.
    pub async fn connect_with(self, options: BrokerOptions) -> client::Result<Launch> {
        Launch::in_task(|name| self.variable(name), options, self.asked_to_end.clone()).await
    }
}

/// Makes the activators of this thread run `main` for each launch. A kill drops its future.
pub fn launch_tasks<F>(mut main: impl FnMut(Task) -> F + 'static) -> SimulatedProcesses
where
    F: Future<Output = Outcome> + Send + 'static,
{
    SimulatedProcesses::enter(Box::new(move |program: &Program, asked_to_end| {
        let arguments = program.arguments.clone();
        let environment = program.environment.clone();
        Box::pin(main(Task { arguments, environment, asked_to_end }))
    }))
}

/// Returns a function that reads the status once the activator runs. The control socket would take real time.
pub fn status_reader(activator: &Activator) -> impl Fn() -> Option<Status> + use<> {
    let board = Arc::clone(&activator.board);
    move || board.get().map(Board::status)
}

/// Applies a configuration as a reload does. Reading and watching a file would take real time.
///
/// # Errors
/// The activator has stopped.
pub async fn reload(events: &EventSender, config: Config) -> Result<(), NotHandled> {
    events.act(Event::Reconfigured { config: Arc::new(config) }).await
}

/// Pauses or resumes an application, as the operator's commands do.
///
/// # Errors
/// The activator has stopped.
pub async fn set_paused(events: &EventSender, app: &str, is_paused: bool) -> Result<(), NotHandled> {
    let app = app.to_owned();
    events.act(if is_paused { Event::Paused { app } } else { Event::Resumed { app } }).await
}

/// Returns a function that reads `handler_failures_total` of the first application, once the activator runs.
pub fn failed_runs_reader(activator: &Activator) -> impl Fn() -> Option<u64> + use<> {
    let board = Arc::clone(&activator.board);
    move || board.get()?.counts().0.first().map(|counts| counts.failed_exits)
}

/// Whether a warning says that its application can handle no message.
#[must_use]
pub fn blocks_work(app: &AppStatus, warning: &Warning) -> bool {
    app.is_blocked_by(warning)
}
