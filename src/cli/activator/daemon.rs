//! `activator status`, `kick`, `pause`, `resume`, `restart` and `reload`: the commands that use a running daemon's
//! control socket.

use super::super::block_on_until_interrupted;
use super::super::exit::{CliError, ExitStatus};
use super::super::listing::{Listing, to_fetch};
use super::super::terminal;
use super::{configuration, status_table};
use crate::activator::config::{self, LoadError};
use crate::activator::control::{Answer, ControlError, Request, ask};
use crate::activator::platform::STATE_FOLDER;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

const STILL_RUNS: &str = "the activator is still running, with its last valid configuration";
const MAY_STILL_RUN: &str = "if the activator was started before this error, it still runs with its last valid \
                             configuration; to reach it, correct the file, or name its state folder with --state";

/// Which daemon is meant.
#[derive(Debug, clap::Args)]
#[group(multiple = false)]
struct Daemon {
    #[arg(long, value_name = "DIR", help = format!(
        "State folder of the running activator. Without this option, the activator of ./activator.toml or \
         ./EAService.config is tried first [default: {STATE_FOLDER}]"
    ))]
    state: Option<PathBuf>,
    #[arg(long, value_name = "FILE", help = configuration::HELP)]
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

pub(super) fn restart(arguments: OptionalAppArguments) -> Result<ExitStatus, CliError> {
    answer(&arguments.daemon, Request::Restart { app: arguments.app }, false)
}

pub(super) fn reload(arguments: &ReloadArguments) -> Result<ExitStatus, CliError> {
    answer(&arguments.daemon, Request::Reload, false)
}

/// Sends the request to the daemon and prints its answer. A rejected request is an error.
fn answer(daemon: &Daemon, request: Request, json: bool) -> Result<ExitStatus, CliError> {
    // The request asks for one more run than is shown, to detect whether there are more.
    let shown_runs = match &request {
        Request::History { count, .. } => u32::try_from(count.saturating_sub(1)).unwrap_or(u32::MAX),
        _ => 0,
    };
    let Some(answer) = block_on_until_interrupted(daemon.ask(request))? else {
        return Ok(ExitStatus::NotWell);
    };
    match answer {
        Answer::Done(text) => terminal::say(text),
        Answer::Status(status) if json => terminal::say(as_json(&*status)),
        Answer::Status(status) => terminal::say(status_table::status(&status)),
        Answer::History(runs) => {
            let runs = Listing::new(runs, shown_runs);
            terminal::say(if json { as_json(&runs.items) } else { status_table::history(&runs.items) });
            runs.note_more("runs", "a larger --count");
        }
        Answer::Error(reason) => return Err(CliError::failed(reason)),
    }
    Ok(ExitStatus::Done)
}

impl Daemon {
    /// Returns `None` if an invalid configuration hides the activator, which is reported.
    async fn ask(&self, request: Request) -> Result<Option<Answer>, CliError> {
        let answer = match (&self.state, &self.config) {
            (Some(state), _) => ask(state, request).await,
            (None, Some(file)) => match config::state_dir(file) {
                Ok(state) => ask(&state, request).await,
                Err(LoadError::Invalid(faults)) => {
                    faults.iter().for_each(terminal::remark);
                    return ask_despite_errors(file, request).await;
                }
                Err(unreadable) => return Err(CliError::usage("no configuration").because(unreadable)),
            },
            (None, None) => ask_nearest(request).await,
        };
        answer.map(Some).map_err(unasked)
    }
}

/// Asks the activator of a configuration that has become invalid.
async fn ask_despite_errors(file: &Path, request: Request) -> Result<Option<Answer>, CliError> {
    if let Some(state) = config::state_dir_despite_errors(file) {
        let answer = ask(&state, request).await;
        if !is_absent(&answer) {
            let answer = answer.map_err(unasked)?;
            terminal::remark(STILL_RUNS);
            return Ok(Some(answer));
        }
    }
    terminal::remark(MAY_STILL_RUN);
    Ok(None)
}

/// Asks the activator of the configuration in the current folder. If that one is not running, it asks the one with
/// the default state folder, which scripts reach from any folder.
async fn ask_nearest(request: Request) -> Result<Answer, ControlError> {
    let default = Path::new(STATE_FOLDER);
    let Ok(file) = configuration::find(None) else { return ask(default, request).await };
    let (local, faults) = match config::state_dir(file) {
        Ok(local) => (Some(local), Vec::new()),
        Err(LoadError::Invalid(faults)) => (config::state_dir_despite_errors(file), faults),
        Err(_) => (None, Vec::new()),
    };

    let first = ask(local.as_deref().unwrap_or(default), request.clone()).await;
    if !is_absent(&first) && local.is_none() {
        return first;
    }
    if is_absent(&first) && local.is_some() {
        let second = ask(default, request).await;
        if !is_absent(&second) {
            return second;
        }
    }

    if !faults.is_empty() {
        faults.iter().for_each(terminal::remark);
        terminal::remark(if first.is_ok() { STILL_RUNS } else { MAY_STILL_RUN });
    }
    first
}

fn is_absent(answer: &Result<Answer, ControlError>) -> bool {
    matches!(answer, Err(ControlError::NotReached { source, .. })
        if matches!(source.kind(), ErrorKind::NotFound | ErrorKind::ConnectionRefused))
}

fn unasked(error: ControlError) -> CliError {
    CliError::unreachable("cannot reach the activator").because(error).or_refused()
}

fn as_json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).expect("what the activator answers is plain data")
}
