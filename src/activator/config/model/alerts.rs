//! Where alerts about warnings are sent.
//!
//! Plain values.

use std::fmt;
use std::path::PathBuf;

/// Where alerts are sent when a warning begins and when it ends; `[alerts]`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct AlertSettings {
    /// A program that is started for each alert. Default `None`: no program.
    pub command: Option<AlertCommand>,
    /// The webhook URL to which each alert is sent by POST. Default `None`: no webhook.
    pub url: Option<AlertUrl>,
}

/// A program that gets an alert on its standard input.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct AlertCommand {
    /// Absolute, or a bare name that is looked up on `PATH`.
    pub program: PathBuf,
    /// Its arguments, as they are written.
    pub arguments: Vec<String>,
}

/// An `http` or `https` URL. It often holds a token, so neither `Debug` nor `Display` shows any of it.
#[derive(Clone, PartialEq, Eq)]
pub struct AlertUrl(pub(in crate::activator::config) String);

impl AlertUrl {
    /// The full URL. Use it only for the request, and never log it.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for AlertUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("AlertUrl(hidden)")
    }
}

impl fmt::Display for AlertUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(hidden)")
    }
}
