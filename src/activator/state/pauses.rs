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
    /// Reads the pauses. A missing, unreadable or invalid file pauses nothing. Only invalid contents are logged.
    pub(crate) fn open(state_dir: &Path) -> Self {
        let path = state_dir.join("paused.json");
        let apps = match fs::read(&path) {
            Ok(text) => serde_json::from_slice(&text).unwrap_or_else(|error| {
                let path = path.display();
                tracing::error!(target: "activator", "cannot read {path}, so no application is paused: {error}");
                BTreeSet::new()
            }),
            Err(_) => BTreeSet::new(),
        };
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

#[cfg(test)]
mod tests {
    use super::Pauses;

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
