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

pub(super) fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let path = configuration::find(arguments.config.as_deref())?;
    let reading = Reading::default().lenient(arguments.lenient);
    let Some(loaded) = configuration::load(path, reading, environment)? else {
        return Ok(ExitStatus::NotWell);
    };
    let _log = crate::logging::start_in_background(&log_settings(&loaded.config, arguments.is_service)?)
        .map_err(|error| CliError::usage("cannot open the log file").because(error).or_refused())?;
    // `Activator::run` cannot do this: the observer would also get the errors in an embedding program's own SQL.
    crate::client::observe_refusals(crate::cli::compile_errors::log_once);
    block_on(async move {
        let mut signals = StopSignals::listen()?;
        let (stop, stops) = tokio::sync::mpsc::channel(2);
        tokio::spawn(async move {
            loop {
                signals.next().await;
                if stop.send(()).await.is_err() {
                    return;
                }
            }
        });
        let file = ConfigFile::new(path, reading, environment.clone());
        let program = platform::own_program()
            .map_err(|error| CliError::usage("cannot find the path of this program").because(error))?;
        let activator = Activator::new(loaded.config).program(program).reload_from(file).reap_orphans();
        let activator = service_manager::attach(activator);
        reload_on_hangup(activator.reload_handle())?;
        // A spawned task runs on the worker threads, where the events originate. This future does not.
        let outcome = tokio::spawn(activator.run(stops)).await.expect("the activator does not panic");
        outcome.map_err(|error| cannot_run(error, loaded.is_xml))?;
        Ok(ExitStatus::Done)
    })
}

fn cannot_run(error: ActivatorError, is_xml: bool) -> CliError {
    let text = match error {
        ActivatorError::Journal(JournalError::Io { .. }) | ActivatorError::Output { .. } => {
            let file = match is_xml {
                true => "the activator.toml that `ssbroker activator convert` prints",
                false => "the configuration",
            };
            format!(
                "the activator cannot run in its state folder (to use another, set `state.dir` in {file})"
            )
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
            let outcome = reload.reload().await;
            service_manager::reloaded();
            if outcome == Reloaded::Unchanged {
                tracing::info!(target: "activator", "the configuration was reloaded and is unchanged");
            }
        }
    });
    Ok(())
}
