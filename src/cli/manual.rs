//! `manual` and `completions`: the command line as man pages and as completion scripts, for packages and for
//! shells.

use std::path::PathBuf;

use clap::CommandFactory;
use clap_complete::Shell;

use super::exit::{CliError, ExitStatus};
use super::terminal;

#[derive(Debug, clap::Args)]
pub(super) struct ManualArguments {
    /// Existing folder to write to
    dir: PathBuf,
}

#[derive(Debug, clap::Args)]
pub(super) struct CompletionArguments {
    /// Shell to print the script for
    shell: Shell,
}

/// Writes `ssbroker.1` and a page for each subcommand.
pub(super) fn manual(arguments: &ManualArguments) -> Result<ExitStatus, CliError> {
    let dir = &arguments.dir;
    clap_mangen::generate_to(shown(), dir).map_err(|error| {
        CliError::usage(format!("cannot write to {}", dir.display())).because(error).or_refused()
    })?;
    Ok(ExitStatus::Done)
}

/// Prints the completion script for a shell.
pub(super) fn completions(arguments: &CompletionArguments) -> ExitStatus {
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut shown(), "ssbroker", &mut script);
    terminal::say(String::from_utf8_lossy(&script).trim_end());
    ExitStatus::Done
}

/// The command line without its hidden internal subcommands, which completion scripts would otherwise offer.
fn shown() -> clap::Command {
    let whole = super::Arguments::command();
    let subcommands = whole.get_subcommands().filter(|command| !command.is_hide_set()).cloned();
    let shown = clap::Command::new("ssbroker").version(env!("CARGO_PKG_VERSION")).subcommands(subcommands);
    match whole.get_about() {
        Some(about) => shown.about(about.clone()),
        None => shown,
    }
}
