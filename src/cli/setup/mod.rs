//! `setup`: scripts that set Service Broker up, printed to be read, kept and run; and a runner for them.
//!
//! `topology` is what a person says about both sides, `topics` the scripts as templates, `print` puts them
//! together; `run` runs scripts, `results` shows what they select. `installation` knows the versions of
//! ssbroker's own objects, and `upgrade` replaces the outdated ones. `lock` keeps two installations apart.

mod installation;
mod lock;
mod print;
mod results;
mod run;
mod topics;
mod topology;
mod upgrade;

pub(super) use installation::Installation;
pub(super) use lock::{SetupLock, with_lock};
pub(super) use print::{quoted_text, render, render_batch};
pub(super) use topology::{check_address, check_name};
pub(super) use upgrade::run as upgrade;

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Print an idempotent setup script for sqlcmd, SSMS in SQLCMD mode or `setup run`
    #[command(after_help = "Example:\n  ssbroker setup print tables | ssbroker setup run -")]
    Print(Box<print::Arguments>),
    /// Run a script with GO, :setvar, :r and $(variables), as sqlcmd does
    #[command(after_help = "Example:\n  ssbroker setup run --embedded shop.sql")]
    Run(Box<run::Arguments>),
    /// Bring the objects that ssbroker has installed in a database to the current version, watches included
    #[command(after_help = "Example:\n  ssbroker setup upgrade --yes")]
    Upgrade(Box<upgrade::Arguments>),
}

/// Prints at once.
pub(super) fn print(arguments: &print::Arguments) -> Result<ExitStatus, CliError> {
    print::run(arguments)
}

/// Runs a script on a server.
pub(super) async fn run(
    arguments: &run::Arguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    run::run(arguments, environment).await
}
