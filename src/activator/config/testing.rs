//! Helps the unit tests that parse a configuration.

use std::io;
use std::path::Path;

use super::Resolver;

/// A resolver that finds no variable and no file.
pub(crate) struct Nothing;

impl Resolver for Nothing {
    fn environment(&self, _name: &str) -> Option<String> {
        None
    }

    fn file(&self, _path: &Path) -> io::Result<String> {
        Err(io::ErrorKind::NotFound.into())
    }
}
