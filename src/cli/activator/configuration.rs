//! Finds and reads a configuration for a command, and prints each warning and error on one line.

use super::super::environment::Environment;
use super::super::exit::CliError;
use super::super::terminal;
use crate::activator::config::{self, LoadError, Loaded, Reading};
use std::path::{Path, PathBuf};

/// The configuration files that are tried in the current folder.
const LOCAL_FILES: [&str; 2] = ["activator.toml", "EAService.config"];

/// The help of every option or argument that names the configuration.
pub(super) const HELP: &str = "The configuration [default: ./activator.toml, or else ./EAService.config]";

/// The configuration of a command that also takes it without `--config`.
#[derive(Debug, clap::Args)]
#[group(multiple = false)]
pub(super) struct FileArgument {
    #[arg(help = HELP)]
    file: Option<PathBuf>,
    /// The same as FILE
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

impl FileArgument {
    pub(super) fn find(&self) -> Result<&Path, CliError> {
        find(self.file.as_deref().or(self.config.as_deref()))
    }
}

/// The file that the user has named, or else the one in the current folder.
pub(super) fn find(named: Option<&Path>) -> Result<&Path, CliError> {
    named.or_else(|| LOCAL_FILES.into_iter().map(Path::new).find(|file| file.exists())).ok_or_else(|| {
        CliError::usage(
            "this folder has no activator.toml or EAService.config; name the configuration with --config, or write \
             one with `ssbroker init NAME --language python`",
        )
    })
}

/// Reads a configuration and prints its warnings. If it is invalid, prints every error and returns `None`.
pub(super) fn load(
    file: &Path,
    reading: Reading,
    environment: &Environment,
) -> Result<Option<Loaded>, CliError> {
    report(config::load_with(file, reading, environment))
}

/// Like [`load`], for a configuration that has just been read.
pub(super) fn report(read: Result<Loaded, LoadError>) -> Result<Option<Loaded>, CliError> {
    match read {
        Ok(loaded) => {
            loaded.warnings.iter().for_each(|warning| terminal::remark(format_args!("warning: {warning}")));
            Ok(Some(loaded))
        }
        Err(LoadError::Invalid(faults)) => {
            faults.iter().for_each(terminal::remark);
            Ok(None)
        }
        Err(unreadable) => Err(CliError::usage("no configuration").because(unreadable)),
    }
}
