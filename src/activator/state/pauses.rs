//! Saves which applications an operator has paused, so that a restart during a deployment launches nothing.
//!
//! The file is `paused.json` in the state folder. It holds a JSON list of names, and is replaced as a whole.

use crate::activator::state::state_file;
use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// The paused applications.
#[derive(Debug)]
pub(crate) struct Pauses {
    path: PathBuf,
    apps: BTreeSet<String>,
}

impl Pauses {
    /// Reads the pauses. An unreadable or invalid file is logged as an error, and pauses nothing.
    pub(crate) fn open(state_dir: &Path) -> Self {
        let path = state_dir.join("paused.json");
        let apps = read(&path).unwrap_or_else(|error| {
            let path = path.display();
            tracing::error!(target: "activator", "cannot read {path}, so no application is paused: {error}");
            BTreeSet::new()
        });
        Self { path, apps }
    }

    /// The names of the paused applications.
    pub(crate) fn apps(&self) -> impl Iterator<Item = &str> {
        self.apps.iter().map(String::as_str)
    }

    /// Adds or removes a name, and writes the file if that changes anything. It blocks, but only briefly.
    pub(crate) fn set(&mut self, app: &str, paused: bool) -> io::Result<()> {
        let changed = if paused { self.apps.insert(app.to_owned()) } else { self.apps.remove(app) };
        if !changed {
            return Ok(());
        }
        state_file::replace(&self.path, &serde_json::to_vec(&self.apps)?)
    }
}

fn read(path: &Path) -> io::Result<BTreeSet<String>> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BTreeSet::new()),
        text => Ok(serde_json::from_slice(&text?)?),
    }
}

#[cfg(test)]
mod tests {
    use super::{Pauses, read};

    #[test]
    fn an_unreadable_file_is_an_error_and_a_missing_one_is_not() {
        let folder = tempfile::tempdir().unwrap();
        assert!(read(&folder.path().join("paused.json")).unwrap().is_empty());
        assert!(read(folder.path()).is_err());
    }

    #[test]
    fn a_pause_survives_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let mut pauses = Pauses::open(folder.path());
        pauses.set("a", true).unwrap();
        pauses.set("b", true).unwrap();
        pauses.set("a", false).unwrap();
        assert_eq!(Pauses::open(folder.path()).apps().collect::<Vec<_>>(), ["b"]);
        std::fs::write(folder.path().join("paused.json"), "[").unwrap();
        assert_eq!(Pauses::open(folder.path()).apps().count(), 0);
    }
}
