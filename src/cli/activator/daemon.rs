//! `activator status`, `kick`, `pause`, `resume` and `reload`: what a running daemon is asked over its
//! socket.

use super::super::block_on_until_interrupted;
use super::super::exit::{CliError, ExitStatus};
use super::super::listing::{Listing, to_fetch};
use super::super::terminal;
use super::{configuration, status_table};
use crate::activator::control::{Answer, Request, ask};
use crate::activator::platform::STATE_FOLDER;
use std::path::PathBuf;

/// Which daemon is meant.
#[derive(Debug, clap::Args)]
#[group(multiple = false)]
struct Daemon {
    /// State folder of the running activator
    #[arg(long, value_name = "DIR", default_value = STATE_FOLDER)]
    state: PathBuf,
    /// Configuration of the running activator, to find its state folder
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct StatusArguments {
    #[command(flatten)]
    daemon: Daemon,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
    /// Show the latest runs of this application instead
    #[arg(long, value_name = "APP")]
    history: Option<String>,
    /// Number of runs to show
    #[arg(long, value_name = "N", default_value_t = 20, requires = "history")]
    count: u32,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct AppArguments {
    #[command(flatten)]
    daemon: Daemon,
    /// Name of the application
    app: String,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct OptionalAppArguments {
    #[command(flatten)]
    daemon: Daemon,
    /// Name of the application [default: all applications]
    app: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ReloadArguments {
    #[command(flatten)]
    daemon: Daemon,
}

pub(super) fn status(arguments: StatusArguments) -> Result<ExitStatus, CliError> {
    let request = match arguments.history {
        Some(app) => Request::History { app, count: to_fetch(arguments.count) as usize },
        None => Request::Status,
    };
    let json = arguments.json;
    answer(&arguments.daemon, request, json)
}

pub(super) fn kick(arguments: AppArguments) -> Result<ExitStatus, CliError> {
    let request = Request::Kick { app: arguments.app };
    answer(&arguments.daemon, request, false)
}

pub(super) fn pause(arguments: OptionalAppArguments) -> Result<ExitStatus, CliError> {
    answer(&arguments.daemon, Request::Pause { app: arguments.app }, false)
}

pub(super) fn resume(arguments: OptionalAppArguments) -> Result<ExitStatus, CliError> {
    answer(&arguments.daemon, Request::Resume { app: arguments.app }, false)
}

pub(super) fn reload(arguments: &ReloadArguments) -> Result<ExitStatus, CliError> {
    answer(&arguments.daemon, Request::Reload, false)
}

/// Asks and prints. A refusal is printed as an error: the thing asked for is not done.
fn answer(daemon: &Daemon, request: Request, json: bool) -> Result<ExitStatus, CliError> {
    let Some(state) = state_dir(daemon)? else { return Ok(ExitStatus::NotWell) };
    let unasked = |error| CliError::unreachable("cannot reach the activator").because(error).or_refused();
    // One run more was asked for than is shown.
    let shown_runs = match &request {
        Request::History { count, .. } => u32::try_from(count.saturating_sub(1)).unwrap_or(u32::MAX),
        _ => 0,
    };
    let answer = block_on_until_interrupted(async { ask(&state, request).await.map_err(unasked) })?;
    match answer {
        Answer::Done(text) => terminal::say(text),
        Answer::Status(status) if json => terminal::say(as_json(&*status)),
        Answer::Status(status) => terminal::say(status_table::status(&status)),
        Answer::History(runs) => {
            let runs = Listing::new(runs, shown_runs);
            terminal::say(if json { as_json(&runs.items) } else { status_table::history(&runs.items) });
            runs.note_more("runs", "a larger --count");
        }
        Answer::Error(reason) => return Err(CliError::not_well(reason)),
    }
    Ok(ExitStatus::Done)
}

fn state_dir(daemon: &Daemon) -> Result<Option<PathBuf>, CliError> {
    let Some(file) = &daemon.config else { return Ok(Some(daemon.state.clone())) };
    configuration::state_dir(file)
}

fn as_json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).expect("what the activator answers is plain data")
}
