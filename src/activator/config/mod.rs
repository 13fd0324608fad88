//! The activator's configuration: two file formats that are validated into one model.
//!
//! A file is first parsed into a raw form in which every value has its line number ([`xml`] for `EAService.config`,
//! [`toml`] for `activator.toml`). [`validate`] turns that into a [`Config`], and reports all errors together, each
//! with its file and line. This module does not read the environment: it resolves references through the caller's
//! [`Resolver`].

mod argument;
mod certificate;
mod convert;
pub(crate) mod diff;
mod fault;
mod file;
mod fingerprint;
mod model;
mod place;
mod quantity;
mod raw;
mod reading;
mod secret;
mod source;
#[cfg(test)]
pub(crate) mod testing;
mod toml;
mod unique;
mod validate;
pub(crate) mod watch;
mod xml;

#[cfg(all(feature = "cli", feature = "emulator"))]
pub(crate) use self::toml::quoting;
pub use crate::activator::text::command_line::{join_command_line, split_command_line};
pub use crate::activator::text::file::NotText;
pub(crate) use argument::Piece;
pub use argument::{ArgumentTemplate, MacroValues, UnknownMacro};
#[cfg(all(feature = "cli", feature = "emulator"))]
pub(crate) use convert::toml_string;
pub use convert::{Converted, Target, convert};
pub use diff::Change;
pub use fault::{Fault, LoadError};
pub use file::ConfigFile;
pub(crate) use model::Scale;
pub use model::{
    Account, AlertCommand, AlertSettings, AlertUrl, Application, BackoffSettings, BodyEncoding, Config,
    DeadLetter, Environment, FeedSettings, Hang, HistorySettings, HttpFormat, HttpSettings, Kind, Limits,
    LogFormat, LogLevel, LogRotation, LogSettings, MetricsSettings, NotificationService, PairSettings,
    QueueAddress, Rate, Reenable, StateSettings,
};
pub(crate) use quantity::{parse_duration, write_duration};
#[cfg(feature = "cli")]
pub(crate) use quantity::{parse_size, write_size};
pub use reading::Reading;
#[cfg(all(feature = "cli", feature = "scaler"))]
pub(crate) use secret::resolve as resolve_secrets;
pub use secret::{ConnectionString, Resolver};
#[cfg(feature = "cli")]
pub(crate) use source::MAX_CONFIGURATION;
pub use source::{doubt_about_secret, read_certificates, read_secret};

use crate::activator::text::file::{Decoded, decode, with_line_feeds};
use fault::FaultReport;
use raw::{Format, RawConfig};
use std::path::{Path, PathBuf};

/// A configuration and its warnings.
#[derive(Debug, Clone, Eq)]
#[non_exhaustive]
pub struct Loaded {
    /// The configuration.
    pub config: Config,
    /// Settings that are allowed, but probably unintended; ordered by line. The daemon logs them, and `check` prints
    /// them.
    pub warnings: Vec<Fault>,
    /// Whether the file is XML, which lacks some settings of `activator.toml`.
    pub(crate) is_xml: bool,
}

/// Two files that mean the same are equal, whatever their formats.
impl PartialEq for Loaded {
    fn eq(&self, other: &Self) -> bool {
        self.config == other.config && self.warnings == other.warnings
    }
}

/// Reads and validates the file at `path`, strictly.
///
/// A name ending in `.toml` is read as `activator.toml`, one ending in `.config` or `.xml` as
/// `EAService.config`; with any other name the first character decides. Where this process is root, a file
/// that another user can write, or whose folder another user can write, is rejected.
///
/// # Errors
/// [`LoadError`] distinguishes an unreadable file from an invalid one, and lists all errors of an invalid
/// one.
pub fn load(path: &Path, resolver: &dyn Resolver) -> Result<Loaded, LoadError> {
    load_with(path, Reading::default(), resolver)
}

/// Like [`load`], but with the strictness that `reading` specifies.
///
/// # Errors
/// As for [`load`].
pub fn load_with(path: &Path, reading: Reading, resolver: &dyn Resolver) -> Result<Loaded, LoadError> {
    let unreadable = |source| LoadError::Unreadable { file: path.to_owned(), source };
    let (bytes, refusal) = source::read(path).map_err(unreadable)?;
    let absolute = std::path::absolute(path).map_err(unreadable)?;
    let mut report = FaultReport::new(path);
    if let Some(refusal) = refusal {
        report.fault(1, refusal);
    }
    let folder = absolute.parent().unwrap_or(Path::new("/"));
    judge(path, folder, &bytes, reading, resolver, report)
}

/// Returns the state folder configured in the file at `path`, so that a command can contact the running daemon.
/// References are not resolved, and invalid settings elsewhere in the file are tolerated where possible.
pub(crate) fn state_dir(path: &Path) -> Result<PathBuf, LoadError> {
    let unreadable = |source| LoadError::Unreadable { file: path.to_owned(), source };
    let (bytes, _) = source::read(path).map_err(unreadable)?;
    let absolute = std::path::absolute(path).map_err(unreadable)?;
    let folder = absolute.parent().unwrap_or(Path::new("/"));
    let mut report = FaultReport::new(path);
    let raw = read_raw(path, &bytes, Reading::default().lenient(true), &mut report)?;
    let written = raw.as_ref().and_then(|raw| raw.state_dir.as_ref());
    match written.map(|dir| place::path(&dir.value, folder)) {
        Some(Ok(dir)) => return Ok(dir),
        Some(Err(message)) => report.fault(written.map_or(1, |dir| dir.line), message),
        None => {}
    }
    // No folder is set, so use the default, unless `[state]` has an unknown key that may be a misspelt `dir`.
    let mut passed_over = report.finish()?;
    passed_over.retain(|warning| warning.unknown_key_in.as_deref() == Some("[state]"));
    match passed_over.is_empty() {
        true => Ok(StateSettings::default().dir),
        false => Err(LoadError::Invalid(passed_over)),
    }
}

/// Returns the state folder of a file that [`state_dir`] rejects, if its errors leave no doubt about that folder.
pub(crate) fn state_dir_despite_errors(path: &Path) -> Option<PathBuf> {
    let decoded = decode(&source::read(path).ok()?.0, None).ok()?;
    let names_state = |line: &str| !line.trim_start().starts_with('#') && line.contains("state");
    if !is_toml(path, &decoded) || !decoded.text.lines().any(names_state) {
        return Some(StateSettings::default().dir);
    }

    let written = toml::state_dir_despite_errors(&decoded.text)?;
    place::path(&written, std::path::absolute(path).ok()?.parent()?).ok()
}

/// Like [`load`], but from bytes in memory. `path` names the file in errors and is not opened. Relative paths in the
/// configuration are resolved against `folder`.
///
/// # Errors
/// As for [`load`].
pub fn parse(path: &Path, folder: &Path, bytes: &[u8], resolver: &dyn Resolver) -> Result<Loaded, LoadError> {
    parse_with(path, folder, bytes, Reading::default(), resolver)
}

/// Like [`parse`], but with the strictness that `reading` specifies.
///
/// # Errors
/// As for [`load`].
pub fn parse_with(
    path: &Path,
    folder: &Path,
    bytes: &[u8],
    reading: Reading,
    resolver: &dyn Resolver,
) -> Result<Loaded, LoadError> {
    judge(path, folder, bytes, reading, resolver, FaultReport::new(path))
}

fn judge(
    path: &Path,
    folder: &Path,
    bytes: &[u8],
    reading: Reading,
    resolver: &dyn Resolver,
    mut report: FaultReport,
) -> Result<Loaded, LoadError> {
    let raw = read_raw(path, bytes, reading, &mut report)?;
    let is_xml = raw.as_ref().is_some_and(|raw| raw.format != Format::Toml);
    let config = raw.and_then(|raw| validate::validate(raw, folder, Some(resolver), &mut report));
    let warnings = report.finish()?;
    let config = config.expect("a configuration is only withheld together with a fault");
    Ok(Loaded { config, warnings, is_xml })
}

/// Decodes a file and parses it with the reader for its format.
fn read_raw(
    path: &Path,
    bytes: &[u8],
    reading: Reading,
    report: &mut FaultReport,
) -> Result<Option<RawConfig>, LoadError> {
    let mut decoded = decode(bytes, None).map_err(|source| {
        let fix = match bytes.trim_ascii_start().starts_with(b"<") {
            true => {
                "save it as UTF-8, or name its encoding in the first line: \
                     <?xml version=\"1.0\" encoding=\"windows-1252\"?>"
            }
            false => "save it as UTF-8",
        };
        LoadError::NotText { file: path.to_owned(), source: source.suggesting(fix) }
    })?;
    decoded.text = with_line_feeds(decoded.text);
    if reading.is_lenient() {
        report.be_lenient();
    }
    Ok(match is_toml(path, &decoded) {
        true => toml::read(&decoded.text, report),
        false => xml::read(&decoded, reading, report),
    })
}

fn is_toml(path: &Path, decoded: &Decoded) -> bool {
    let extension = path.extension().map(|extension| extension.to_ascii_lowercase());
    match extension.as_ref().and_then(|extension| extension.to_str()) {
        Some("toml") => true,
        Some("config" | "xml") => false,
        _ => !decoded.text.trim_start().starts_with('<'),
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod windows_files_tests;
