//! The errors of a configuration file with their positions, and the report that collects them.
//!
//! Independent of the file format. A reader never stops at the first error, so that users can fix all errors at once.

use crate::activator::text::file::NotText;
use std::collections::HashMap;
use std::error::Error;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

/// One error or warning in a configuration file.
///
/// Displays as `file:line: message`, the form editors and terminals can jump to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// The file as the caller named it.
    pub file: PathBuf,
    /// Line, counted from 1.
    pub line: u32,
    /// The error and, unless that is obvious, how to fix it. It never contains a secret.
    pub message: String,
    /// For the warning about an unknown key, the name of its table, such as `[state]`.
    pub(super) unknown_key_in: Option<String>,
    /// Whether the error is that the file has no application.
    pub(crate) is_missing_application: bool,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.file.display(), self.line, self.message)
    }
}

/// Why a configuration file could not be loaded.
#[derive(Debug)]
#[non_exhaustive]
pub enum LoadError {
    /// The file could not be read at all; the command line exits with code 2.
    Unreadable {
        /// The file as the caller named it.
        file: PathBuf,
        /// The operating system error.
        source: io::Error,
    },
    /// The file was read, but is not valid text; the command line exits with code 2.
    NotText {
        /// The file as the caller named it.
        file: PathBuf,
        /// The first byte that is not valid text.
        source: NotText,
    },
    /// The file has errors; the command line exits with code 1. Never empty, ordered by line.
    Invalid(Vec<Fault>),
}

impl LoadError {
    /// The errors with their locations; empty when the file could not be read.
    #[must_use]
    pub fn faults(&self) -> &[Fault] {
        match self {
            Self::Invalid(faults) => faults,
            Self::Unreadable { .. } | Self::NotText { .. } => &[],
        }
    }

    /// Whether the file could not be read as text, as opposed to containing an invalid configuration.
    #[must_use]
    pub fn is_unreadable(&self) -> bool {
        !matches!(self, Self::Invalid(_))
    }
}

impl fmt::Display for LoadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unreadable { file, .. } => write!(f, "cannot read {}", file.display()),
            Self::NotText { file, .. } => write!(f, "the text of {} cannot be read", file.display()),
            Self::Invalid(faults) => match faults.as_slice() {
                [only] => only.fmt(f),
                [first, ..] => write!(f, "{first} (and {} more)", faults.len() - 1),
                [] => f.write_str("the configuration is invalid"),
            },
        }
    }
}

impl Error for LoadError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Unreadable { source, .. } => Some(source),
            Self::NotText { source, .. } => Some(source),
            Self::Invalid(_) => None,
        }
    }
}

/// A report lists at most this many errors and this many warnings.
const MOST_LISTED: usize = 1_000;

/// Collects the errors and warnings of one file while it is read and validated.
#[derive(Debug)]
pub(crate) struct FaultReport {
    file: PathBuf,
    faults: Vec<Fault>,
    warnings: Vec<Fault>,
    /// The likely cause of any error on a line.
    hints: HashMap<u32, &'static str>,
    lenient: bool,
}

impl FaultReport {
    /// An empty report on `file`.
    pub(crate) fn new(file: &Path) -> Self {
        Self {
            file: file.to_owned(),
            faults: Vec::new(),
            warnings: Vec::new(),
            hints: HashMap::new(),
            lenient: false,
        }
    }

    /// From now on, treats deviations from the format as warnings.
    pub(crate) fn be_lenient(&mut self) {
        self.lenient = true;
    }

    /// Records a deviation from the format that does not prevent parsing the rest. It is an error, or a warning in
    /// lenient mode.
    pub(crate) fn deviation(&mut self, line: u32, message: impl Into<String>) {
        if self.lenient {
            self.warn(line, format!("{}; ignored", message.into()));
        } else {
            self.fault(line, message);
        }
    }

    /// Records a key that its table does not have, as a [`deviation`](Self::deviation).
    pub(crate) fn unknown_key(&mut self, line: u32, table: &str, message: String) {
        let earlier_warnings = self.warnings.len();
        self.deviation(line, message);
        if let Some(warning) = self.warnings.get_mut(earlier_warnings) {
            warning.unknown_key_in = Some(table.to_owned());
        }
    }

    /// Records that the file has no application.
    pub(crate) fn missing_application(&mut self) {
        let earlier_faults = self.faults.len();
        self.fault(1, "the file lacks an [[app]], so nothing could be launched");
        if let Some(fault) = self.faults.get_mut(earlier_faults) {
            fault.is_missing_application = true;
        }
    }

    /// From now on, ends each error of this line with a hint.
    pub(crate) fn add_to_errors_of(&mut self, line: u32, hint: &'static str) {
        self.hints.insert(line, hint);
    }

    /// Records an error, which makes the configuration unusable.
    pub(crate) fn fault(&mut self, line: u32, message: impl Into<String>) {
        let hint = self.hints.get(&line).map(|hint| format!("; {hint}")).unwrap_or_default();
        list(&mut self.faults, &self.file, line, format!("{}{hint}", message.into()));
    }

    /// Records a warning about something that is allowed, but probably unintended.
    pub(crate) fn warn(&mut self, line: u32, message: impl Into<String>) {
        list(&mut self.warnings, &self.file, line, message.into());
    }

    /// Returns the warnings if there is no error, and otherwise the errors. Both are sorted by line, and in the order
    /// found within a line.
    pub(crate) fn finish(mut self) -> Result<Vec<Fault>, LoadError> {
        if self.faults.is_empty() {
            self.warnings.sort_by_key(|warning| warning.line);
            return Ok(self.warnings);
        }
        self.faults.sort_by_key(|fault| fault.line);
        Err(LoadError::Invalid(self.faults))
    }
}

fn list(listed: &mut Vec<Fault>, file: &Path, line: u32, message: String) {
    let message = match listed.len() {
        ..MOST_LISTED => message,
        MOST_LISTED => format!("there are more than {MOST_LISTED} problems; the others are not listed"),
        _ => return,
    };
    listed.push(Fault {
        file: file.to_owned(),
        line,
        message,
        unknown_key_in: None,
        is_missing_application: false,
    });
}
