//! `activator run`: runs the daemon in the foreground until a signal stops it.

use super::super::block_on;
use super::super::environment::Environment;
use super::super::exit::{CliError, ExitStatus};
use super::super::stop::StopSignals;
use super::{configuration, service_manager};
use crate::activator::config::{Config, ConfigFile, LogSettings, Reading};
use crate::activator::journal::JournalError;
use crate::activator::platform::{self, ReloadSignals};
use crate::activator::{Activator, ActivatorError, ReloadHandle, Reloaded};
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// Signals within this time count as one. `timeout`, for example, signals both its child and that child's group.
const SAME_STOP: Duration = Duration::from_millis(250);

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ForegroundArguments {
    #[command(flatten)]
    common: Arguments,
    /// Keep the journal, the handlers' output and the control socket in this folder; `status`, `pause` and the other
    /// control commands then need --state too [default: `state.dir` of the configuration]
    #[arg(long, value_name = "DIR")]
    state: Option<PathBuf>,
}

/// The options that `activator service` has too.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Arguments {
    #[arg(long, value_name = "FILE", help = configuration::HELP)]
    pub(super) config: Option<PathBuf>,
    /// Warn about unknown settings and ignore them, instead of rejecting the file
    #[arg(long)]
    pub(super) lenient: bool,
    /// A service has no standard error: without a log file in the configuration it has one in its state folder.
    #[arg(skip)]
    pub(super) is_service: bool,
}

pub(super) fn in_foreground(
    arguments: &ForegroundArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    // Advice in the log and the paths that handlers get must work from any folder.
    let state_dir = arguments.state.as_deref().map(std::path::absolute).transpose();
    let state_dir = state_dir.map_err(|error| CliError::usage("cannot use --state").because(error))?;
    run(&arguments.common, state_dir, environment)
}

/// `state_dir` overrides the state folder of the configuration.
pub(super) fn run(
    arguments: &Arguments,
    state_dir: Option<PathBuf>,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let path = configuration::find(arguments.config.as_deref())?;
    let reading = Reading::default().lenient(arguments.lenient);
    let is_overridden = state_dir.is_some();
    let file = ConfigFile::new(path, reading, environment.clone()).with_state_dir(state_dir);
    let Some(loaded) = configuration::report(file.load())? else {
        return Ok(ExitStatus::NotWell);
    };
    let other_folder = match (arguments.is_service, loaded.is_xml) {
        (true, true) => "set `state.dir` in the activator.toml that `ssbroker activator convert` prints",
        (true, false) => "set `state.dir` in the configuration",
        (false, false) if !is_overridden => "name it with --state, or set `state.dir` in the configuration",
        (false, _) => "name it with --state",
    };

    let _log = crate::logging::start_in_background(&log_settings(&loaded.config, arguments.is_service)?)
        .map_err(|error| CliError::usage("cannot open the log file").because(error).or_refused())?;
    // `Activator::run` cannot do this: the observer would also get the errors in an embedding program's own SQL.
    crate::client::observe_refusals(crate::cli::compile_errors::log_once);
    block_on(|| async move {
        let mut signals = StopSignals::listen()?;
        let (stop, stops) = tokio::sync::mpsc::channel(2);
        tokio::spawn(async move {
            loop {
                signals.next().await;
                if stop.send(()).await.is_err() {
                    return;
                }

                let repeated = Instant::now() + SAME_STOP;
                while timeout_at(repeated, signals.next()).await.is_ok() {}
            }
        });
        let program = platform::own_program()
            .map_err(|error| CliError::usage("cannot find the path of this program").because(error))?;
        let activator = Activator::new(loaded.config).program(program).reload_from(file).reap_orphans();
        let activator = service_manager::attach(activator);
        reload_on_hangup(activator.reload_handle())?;
        // A spawned task runs on the worker threads, where the events originate. This future does not.
        let outcome = tokio::spawn(activator.run(stops)).await.expect("the activator does not panic");
        outcome.map_err(|error| cannot_run(error, other_folder))?;
        Ok(ExitStatus::Done)
    })
}

/// `other_folder` says how to choose another state folder.
fn cannot_run(error: ActivatorError, other_folder: &str) -> CliError {
    let text = match error {
        ActivatorError::Journal(JournalError::Io { .. }) | ActivatorError::Output { .. } => {
            format!("the activator cannot run in its state folder (to use another, {other_folder})")
        }
        _ => "the activator cannot run".to_owned(),
    };
    CliError::usage(text).because(error).or_refused()
}

fn log_settings(config: &Config, is_service: bool) -> Result<LogSettings, CliError> {
    let mut log = config.log.clone();
    if is_service && log.file.is_none() {
        let folder = &config.state.dir;
        // Create the folder first, or the log would create it with default permissions.
        platform::make_passable_folder(folder).map_err(|error| {
            CliError::usage(format!("cannot create the state folder {}", folder.display()))
                .because(error)
                .or_refused()
        })?;
        log.file = Some(folder.join("activator.log"));
    } else if log.file.is_some() {
        // The log may share a folder with the state. The daemon reports an error when it tries again.
        let _ = platform::make_passable_folder(&config.state.dir);
    }
    Ok(log)
}

/// Reloads the configuration on SIGHUP. The outcome is logged.
fn reload_on_hangup(reload: ReloadHandle) -> Result<(), CliError> {
    let mut hangup = ReloadSignals::listen()
        .map_err(|error| CliError::usage("cannot listen for signals").because(error))?;
    tokio::spawn(async move {
        while hangup.next().await.is_some() {
            service_manager::reloading();
            let report = reload.reload_with_report().await;
            service_manager::reloaded();
            // The activator itself logs a configuration that has changed or is invalid.
            if report.outcome != Reloaded::Unchanged {
                continue;
            }
            match report.restart_note() {
                Some(note) => tracing::warn!(target: "activator", "{note}"),
                None => {
                    tracing::info!(target: "activator", "the configuration was reloaded and is unchanged")
                }
            }
        }
    });
    Ok(())
}
