//! A configuration file and the options for reading it, kept for reloads.

use super::fault::LoadError;
use super::reading::Reading;
use super::secret::Resolver;
use super::{Loaded, load_with};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// Where a configuration comes from. Cheap to clone.
#[derive(Clone)]
pub struct ConfigFile {
    path: PathBuf,
    reading: Reading,
    resolver: Arc<dyn Resolver + Send + Sync>,
    /// The state folder that overrides the one in the file.
    state_dir: Option<PathBuf>,
    /// The secret files that the last load read or tried to read.
    secret_files: Arc<Mutex<BTreeSet<PathBuf>>>,
}

impl ConfigFile {
    /// The file at `path`, to be read with the options in `reading`. `resolver` resolves its references on every load.
    pub fn new(
        path: impl Into<PathBuf>,
        reading: Reading,
        resolver: impl Resolver + Send + Sync + 'static,
    ) -> Self {
        Self {
            path: path.into(),
            reading,
            resolver: Arc::new(resolver),
            state_dir: None,
            secret_files: Arc::default(),
        }
    }

    /// Overrides `state.dir` on every load, if a folder is given.
    #[cfg(all(feature = "cli", feature = "emulator"))]
    pub(crate) fn with_state_dir(self, state_dir: Option<PathBuf>) -> Self {
        Self { state_dir, ..self }
    }

    /// Its path as it was given.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Reads and validates it.
    ///
    /// # Errors
    /// As for [`load`](super::load).
    pub fn load(&self) -> Result<Loaded, LoadError> {
        let resolver = Recording { resolver: self.resolver.as_ref(), files: RefCell::default() };
        let loaded = load_with(&self.path, self.reading, &resolver);
        *self.secret_files.lock().unwrap_or_else(PoisonError::into_inner) = resolver.files.into_inner();

        let mut loaded = loaded?;
        if let Some(dir) = &self.state_dir {
            loaded.config.state.dir.clone_from(dir);
        }
        Ok(loaded)
    }

    /// The secret files that the last [`load`](Self::load) read or tried to read.
    pub(crate) fn secret_files(&self) -> BTreeSet<PathBuf> {
        self.secret_files.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// A resolver that records which files it is asked for.
struct Recording<'a> {
    resolver: &'a dyn Resolver,
    files: RefCell<BTreeSet<PathBuf>>,
}

impl Resolver for Recording<'_> {
    fn environment(&self, name: &str) -> Option<String> {
        self.resolver.environment(name)
    }

    fn file(&self, path: &Path) -> io::Result<String> {
        self.files.borrow_mut().insert(path.to_owned());
        self.resolver.file(path)
    }

    fn certificates(&self, path: &Path) -> io::Result<String> {
        self.files.borrow_mut().insert(path.to_owned());
        self.resolver.certificates(path)
    }

    fn doubt_about_file(&self, path: &Path) -> Option<String> {
        self.resolver.doubt_about_file(path)
    }

    fn check_connection(&self, connection: &str) -> Result<Option<String>, String> {
        self.resolver.check_connection(connection)
    }
}

impl fmt::Debug for ConfigFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConfigFile")
            .field("path", &self.path)
            .field("reading", &self.reading)
            .finish_non_exhaustive()
    }
}
