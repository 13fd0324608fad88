//! Reads a configuration for a command, and prints each warning and error on one line.

use super::super::environment::Environment;
use super::super::exit::CliError;
use super::super::terminal;
use crate::activator::config::{self, LoadError, Loaded, Reading};
use std::path::{Path, PathBuf};

/// Reads a configuration and prints its warnings. If it is invalid, prints every error and returns `None`.
pub(super) fn load(
    file: &Path,
    reading: Reading,
    environment: &Environment,
) -> Result<Option<Loaded>, CliError> {
    match config::load_with(file, reading, environment) {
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

/// The state folder that a configuration names. If that setting is invalid, prints the errors and returns `None`.
pub(super) fn state_dir(file: &Path) -> Result<Option<PathBuf>, CliError> {
    match config::state_dir(file) {
        Ok(dir) => Ok(Some(dir)),
        Err(LoadError::Invalid(faults)) => {
            faults.iter().for_each(terminal::remark);
            Ok(None)
        }
        Err(unreadable) => Err(CliError::usage("no configuration").because(unreadable)),
    }
}
