//! Stores each body that is too large for a line in a file, until its message is answered.

use super::{Assignment, Content};
use crate::activator::platform;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The folder of the files.
#[derive(Debug)]
pub(crate) struct Spool {
    dir: PathBuf,
}

/// A body in its file, if it needed one. Dropping it removes the file.
#[derive(Debug)]
pub(super) struct Spooled(Option<PathBuf>);

impl Spool {
    /// Creates the folder if necessary, and removes the bodies that an earlier daemon left in it. Other users may
    /// traverse the folder, since handlers may run as other users. Each file is accessible only to its handler's user.
    pub(crate) fn open(state_dir: &Path) -> io::Result<Self> {
        let dir = std::path::absolute(state_dir.join("bodies"))?;
        platform::make_passable_folder(&dir)?;
        for entry in fs::read_dir(&dir)? {
            let path = entry?.path();
            if path.extension().is_some_and(|extension| extension == "body") {
                fs::remove_file(path)?;
            }
        }
        Ok(Self { dir })
    }

    /// Writes a body to a file if it is larger than the application's `file_above` setting.
    pub(super) fn put(&self, assignment: &Assignment, id: u64, content: &Content<'_>) -> io::Result<Spooled> {
        let bytes = content.bytes();
        if bytes.is_empty() || bytes.len() as u64 <= assignment.settings.file_above {
            return Ok(Spooled(None));
        }
        let path = self.dir.join(format!("{}-{id}.body", assignment.launch));
        let spooled = Spooled(Some(path.clone()));
        let create = || platform::for_own_user(OpenOptions::new().write(true).create_new(true)).open(&path);
        let mut file: File = platform::create_in_subfolder(&path, platform::make_passable_folder, create)?;
        // A handler decodes the file itself, and must get the text that a smaller body has in its line.
        let repaired = content.text().and_then(|text| text.repaired_bytes());
        file.write_all(repaired.as_deref().unwrap_or(bytes))?;
        if let Some(owner) = assignment.owner {
            platform::give_to(&file, owner)?;
        }
        Ok(spooled)
    }
}

impl Spooled {
    /// The file; `None` if the body goes into the line.
    pub(super) fn path(&self) -> Option<&Path> {
        self.0.as_deref()
    }
}

impl Drop for Spooled {
    fn drop(&mut self) {
        if let Some(path) = &self.0 {
            // A file that cannot be removed now is removed at the next start.
            let _ = fs::remove_file(path);
        }
    }
}
