//! The subcommands of `activator`, one file each, and the hidden ones that the activator starts.

mod check;
mod configuration;
mod convert;
mod daemon;
mod launch;
mod run;
mod service;
mod service_manager;
mod status_table;

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};

pub(super) use launch::{
    Arguments as LaunchArguments, GuardArguments, KeeperArguments, guard, keep_output, launch,
};

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Run the activator until SIGTERM or SIGINT; a second signal kills what still runs
    Run(run::Arguments),
    /// Check a configuration, and with --live its servers: 0 well, 1 faults, 2 unreadable, 3 unreachable, 4
    /// refused
    Check(check::Arguments),
    /// Show what a running activator knows: queues, processes, listeners, warnings with their cures
    Status(daemon::StatusArguments),
    /// Start a handler now, as a notification would
    Kick(daemon::AppArguments),
    /// Stop launching handlers for one application or all; a feed stops after its message in flight, other
    /// running handlers continue
    Pause(daemon::OptionalAppArguments),
    /// Launch handlers and start feeds again, beginning with the messages that have waited
    Resume(daemon::OptionalAppArguments),
    /// Read the configuration again
    Reload(daemon::ReloadArguments),
    /// Write a configuration in the other format: EAService.config as activator.toml, or the reverse
    Convert(convert::Arguments),
    /// Have the activator start with the system: as a service of Windows, or by launchd of macOS
    #[command(subcommand)]
    Service(service::Command),
}

pub(super) fn run(command: Command, environment: &Environment) -> Result<ExitStatus, CliError> {
    match command {
        Command::Run(arguments) => run::run(&arguments, environment),
        Command::Check(arguments) => check::run(&arguments, environment),
        Command::Status(arguments) => daemon::status(arguments),
        Command::Kick(arguments) => daemon::kick(arguments),
        Command::Pause(arguments) => daemon::pause(arguments),
        Command::Resume(arguments) => daemon::resume(arguments),
        Command::Reload(arguments) => daemon::reload(&arguments),
        Command::Convert(arguments) => convert::run(&arguments),
        Command::Service(command) => service::run(command, environment),
    }
}
