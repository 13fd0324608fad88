//! The program that provides the activator's hidden subcommands.

use crate::activator::platform;
use std::io;
use std::path::PathBuf;

/// The advice for a program that embeds the activator, and lacks those subcommands.
pub(crate) const SET_PROGRAM: &str = "pass the path of `ssbroker` to `Activator::program`";

#[derive(Debug, Clone)]
pub(crate) struct HelperProgram {
    pub(crate) path: PathBuf,
    /// Whether none was set, so that this is the embedding program. That may not have the subcommands.
    pub(crate) is_default: bool,
}

impl HelperProgram {
    pub(crate) fn new(configured: Option<PathBuf>) -> io::Result<Self> {
        let is_default = configured.is_none();
        Ok(Self { path: configured.map_or_else(platform::own_program, Ok)?, is_default })
    }
}
