//! How the daemon logs, as configured.
//!
//! Plain values.

use std::path::PathBuf;

/// How the daemon logs.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogSettings {
    /// The minimum level to log. Default `Info`.
    pub level: LogLevel,
    /// The line format. Default `Text`.
    pub format: LogFormat,
    /// File to write to, absolute; `None` (the default) is standard error.
    pub file: Option<PathBuf>,
    /// When to rotate the log file; has no effect on standard error. Default `Daily`.
    pub rotation: LogRotation,
    /// How many rotated files are kept, at least 1. Default 14.
    pub keep: u32,
}

impl Default for LogSettings {
    fn default() -> Self {
        Self {
            level: LogLevel::Info,
            format: LogFormat::Text,
            file: None,
            rotation: LogRotation::Daily,
            keep: 14,
        }
    }
}

/// The severity of a log line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogLevel {
    /// Something is lost or cannot be done.
    Error,
    /// Something needs attention.
    Warn,
    /// Launches, exits and other normal events.
    Info,
    /// Details for troubleshooting.
    Debug,
    /// Everything.
    Trace,
}

/// The format of a log line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}

/// When the log file is rotated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogRotation {
    /// At midnight, UTC.
    Daily,
    /// At every full hour.
    Hourly,
    /// Never.
    Never,
}
