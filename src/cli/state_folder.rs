//! A temporary state folder for an activator that a command runs by itself.

use std::path::{Path, PathBuf};

use super::exit::CliError;

/// It is removed when it is dropped.
pub(super) struct StateFolder(PathBuf);

impl StateFolder {
    pub(super) fn create(command: &str) -> Result<Self, CliError> {
        let name = format!("ssbroker-{command}-{}", uuid::Uuid::new_v4());
        let path = std::env::temp_dir().join(name);
        std::fs::create_dir(&path)
            .map_err(|error| CliError::usage(format!("cannot create {}", path.display())).because(error))?;
        Ok(Self(path))
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for StateFolder {
    fn drop(&mut self) {
        // A folder that cannot be removed stays in the temp directory, where it does no harm.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
