//! `activator status`, `kick`, `pause`, `resume`, `restart` and `reload`: the commands that use a running daemon's
//! control socket.

use super::super::block_on_until_interrupted;
use super::super::exit::{CliError, ExitStatus};
use super::super::listing::{Listing, to_fetch};
use super::super::terminal;
use super::{configuration, status_table};
use crate::activator::config;
use crate::activator::control::{Answer, ControlError, Request, ask};
use crate::activator::platform::STATE_FOLDER;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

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
    let state = match &daemon.config {
        Some(file) => match configuration::state_dir(file)? {
            None => return Ok(ExitStatus::NotWell),
            state => state,
        },
        None => daemon.state.clone(),
    };
    let unasked = |error| CliError::unreachable("cannot reach the activator").because(error).or_refused();
    // The request asks for one more run than is shown, to detect whether there are more.
    let shown_runs = match &request {
        Request::History { count, .. } => u32::try_from(count.saturating_sub(1)).unwrap_or(u32::MAX),
        _ => 0,
    };
    let answer = block_on_until_interrupted(async {
        match &state {
            Some(state) => ask(state, request).await.map_err(unasked),
            None => ask_nearest(request).await.map_err(unasked),
        }
    })?;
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

/// Asks the activator of the configuration in the current folder. If that one is not running, it asks the one with
/// the default state folder, which scripts reach from any folder.
async fn ask_nearest(request: Request) -> Result<Answer, ControlError> {
    let is_absent = |answer: &Result<Answer, ControlError>| {
        matches!(answer, Err(ControlError::NotReached { source, .. })
            if matches!(source.kind(), ErrorKind::NotFound | ErrorKind::ConnectionRefused))
    };
    let default = Path::new(STATE_FOLDER);
    let Some(local) = configuration::find(None).ok().and_then(|file| config::state_dir(file).ok()) else {
        return ask(default, request).await;
    };
    let first = ask(&local, request.clone()).await;
    if !is_absent(&first) {
        return first;
    }
    let second = ask(default, request).await;
    if is_absent(&second) { first } else { second }
}

fn as_json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).expect("what the activator answers is plain data")
}
