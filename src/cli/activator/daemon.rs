//! `activator status`, `kick`, `pause`, `resume`, `restart` and `reload`: the commands that use a running daemon's
//! control socket.

use super::super::block_on_until_interrupted;
use super::super::exit::{CliError, ExitStatus};
use super::super::listing::Listing;
use super::super::terminal;
use super::{configuration, failed_run, status_table};
use crate::activator::config::{self, LoadError};
use crate::activator::control::{self, Answer, ControlError, Request};
use crate::activator::platform::STATE_FOLDER;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

const STILL_RUNS: &str = "the activator is still running, with its last valid configuration";
const MAY_STILL_RUN: &str = "if the activator was started before this error, it still runs with its last valid \
                             configuration; to reach it, correct the file, or name its state folder with --state";

/// Which daemon is meant.
#[derive(Debug, clap::Args)]
struct Daemon {
    #[arg(long, value_name = "DIR", help = format!(
        "State folder of the running activator, which overrides that of --config. Without either option, the activator \
         of ./activator.toml or ./EAService.config is tried first [default: {STATE_FOLDER}]"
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
    /// Show this application's latest runs and the output of its newest failure instead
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

/// How an answer is printed.
#[derive(Clone, Copy, Default)]
struct Shown {
    json: bool,
    /// The maximum number of runs.
    runs: u32,
}

/// An answer, and the state folder of the activator that gave it.
struct Answered {
    answer: Answer,
    state_dir: PathBuf,
}

pub(super) fn status(arguments: StatusArguments) -> Result<ExitStatus, CliError> {
    let request = match arguments.history {
        // The newest failure may be older than the runs that are shown.
        Some(app) => Request::History { app, count: u32::MAX as usize },
        None => Request::Status,
    };
    answer(&arguments.daemon, request, Shown { json: arguments.json, runs: arguments.count })
}

pub(super) fn kick(arguments: AppArguments) -> Result<ExitStatus, CliError> {
    let request = Request::Kick { app: arguments.app };
    answer(&arguments.daemon, request, Shown::default())
}

pub(super) fn pause(arguments: OptionalAppArguments) -> Result<ExitStatus, CliError> {
    answer(&arguments.daemon, Request::Pause { app: arguments.app }, Shown::default())
}

pub(super) fn resume(arguments: OptionalAppArguments) -> Result<ExitStatus, CliError> {
    answer(&arguments.daemon, Request::Resume { app: arguments.app }, Shown::default())
}

pub(super) fn restart(arguments: OptionalAppArguments) -> Result<ExitStatus, CliError> {
    answer(&arguments.daemon, Request::Restart { app: arguments.app }, Shown::default())
}

pub(super) fn reload(arguments: &ReloadArguments) -> Result<ExitStatus, CliError> {
    answer(&arguments.daemon, Request::Reload, Shown::default())
}

/// Sends the request to the daemon and prints its answer. A rejected request is an error.
fn answer(daemon: &Daemon, request: Request, shown: Shown) -> Result<ExitStatus, CliError> {
    let Some(Answered { answer, state_dir }) = block_on_until_interrupted(|| daemon.ask(request))? else {
        return Ok(ExitStatus::NotWell);
    };
    match answer {
        Answer::Done(text) => terminal::say(text),
        Answer::Status(status) if shown.json => terminal::say(as_json(&*status)),
        Answer::Status(status) => terminal::say(status_table::status(&status)),
        Answer::History(runs) => {
            let failure = if shown.json { None } else { failed_run::newest_failure(&runs, &state_dir) };
            let runs = Listing::new(runs, shown.runs);
            terminal::say(if shown.json { as_json(&runs.items) } else { status_table::history(&runs.items) });
            runs.note_more("runs", "a larger --count");
            if let Some(failure) = failure {
                terminal::say(format_args!("\n{failure}"));
            }
        }
        Answer::Error(reason) => return Err(CliError::failed(reason)),
    }
    Ok(ExitStatus::Done)
}

impl Daemon {
    /// Returns `None` if an invalid configuration hides the activator, which is reported.
    async fn ask(&self, request: Request) -> Result<Option<Answered>, CliError> {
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
async fn ask_despite_errors(file: &Path, request: Request) -> Result<Option<Answered>, CliError> {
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
async fn ask_nearest(request: Request) -> Result<Answered, ControlError> {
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

async fn ask(state_dir: &Path, request: Request) -> Result<Answered, ControlError> {
    Ok(Answered { answer: control::ask(state_dir, request).await?, state_dir: state_dir.to_owned() })
}

fn is_absent(answer: &Result<Answered, ControlError>) -> bool {
    matches!(answer, Err(ControlError::NotReached { source, .. })
        if matches!(source.kind(), ErrorKind::NotFound | ErrorKind::ConnectionRefused))
}

fn unasked(error: ControlError) -> CliError {
    CliError::unreachable("cannot reach the activator").because(error).or_refused()
}

fn as_json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).expect("what the activator answers is plain data")
}
