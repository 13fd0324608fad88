//! `setup`: prints Service Broker setup scripts for review, and runs scripts.
//!
//! `topology` holds the user's description of both sides, `topics` the script templates, and `print` combines them.
//! `run` runs scripts, and `results` prints their result sets. `installation` reads the versions of ssbroker's own
//! objects, and `upgrade` replaces the outdated ones. `lock` serializes concurrent installations.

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
pub(super) use print::{HAS_LOGIN_PROBLEM, render, render_batch, render_with};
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

/// Prints a script without connecting to a server.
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
