//! The configuration that `activator init --add` extends. Its bytes stay as they are. Pure.

use super::objects::{MINIMAL_NOTE, is_minimal_script};
use super::plan::CONFIGURATION;
use crate::activator::text::file;
use crate::cli::exit::CliError;
use crate::client::Charset;

pub(super) struct Existing {
    pub(super) bytes: Vec<u8>,
    /// The name of its first enabled notification service.
    pub(super) notifications: String,
    /// The names of all its notification services.
    pub(super) services: Vec<String>,
    /// Whether each of its applications names a database.
    pub(super) is_pinned: bool,
    /// Whether it was written with `--minimal`.
    pub(super) is_minimal: bool,
    charset: Charset,
    line_end: &'static str,
    ends_with_line_end: bool,
}

impl Existing {
    /// `bytes` must be a valid configuration. `script` is the first application's, and is empty if it has been moved.
    pub(super) fn read(bytes: Vec<u8>, script: &[u8]) -> Result<Self, CliError> {
        let unusable = |reason: &str| CliError::usage(format!("cannot add to {CONFIGURATION}: {reason}"));
        let text = file::decode(&bytes, None).map_err(|error| unusable(&error.to_string()))?.text;
        let is_used = |charset: &Charset| charset.read(&bytes).is_some_and(|read| read.text == text);
        let charset = Charset::ALL.into_iter().find(is_used).ok_or_else(|| unusable("save it as UTF-8"))?;
        let line_end = ["\r\n", "\n", "\r"].into_iter().find(|end| text.contains(end)).unwrap_or("\n");
        let ends_with_line_end = text.ends_with(['\r', '\n']);
        let is_minimal = text.contains(MINIMAL_NOTE)
            || file::decode(script, None).is_ok_and(|script| is_minimal_script(&script.text));
        let document: toml::Table =
            file::with_line_feeds(text).parse().map_err(|_| unusable("it is not valid TOML"))?;
        let notifications = first_service(&document);
        let notifications = notifications.ok_or_else(|| unusable("it has no enabled [[notification]]"))?;
        Ok(Self {
            bytes,
            notifications,
            services: services(&document),
            is_pinned: is_pinned(&document),
            is_minimal,
            charset,
            line_end,
            ends_with_line_end,
        })
    }

    /// The bytes that continue the file with `text`, in its encoding and with its line ends.
    pub(super) fn continuation(&self, text: &str) -> Result<Vec<u8>, CliError> {
        let text = format!("{}{text}", if self.ends_with_line_end { "" } else { "\n" });
        let encoded = self.charset.encode(&text.replace('\n', self.line_end));
        encoded.map_err(|character| {
            CliError::usage(format!("{CONFIGURATION} cannot hold '{character}'; save it as UTF-8"))
        })
    }
}

fn is_pinned(document: &toml::Table) -> bool {
    let mut applications = document.get("app").and_then(toml::Value::as_array).into_iter().flatten();
    applications.all(|app| app.get("on").is_some_and(|on| on.get("database").is_some()))
}

fn first_service(document: &toml::Table) -> Option<String> {
    let is_enabled =
        |service: &&toml::Value| service.get("enabled").and_then(toml::Value::as_bool) != Some(false);
    let service = document.get("notification")?.as_array()?.iter().find(is_enabled)?;
    Some(service.get("name")?.as_str()?.to_owned())
}

fn services(document: &toml::Table) -> Vec<String> {
    let services = document.get("notification").and_then(toml::Value::as_array).into_iter().flatten();
    services.filter_map(|service| service.get("name")?.as_str()).map(str::to_owned).collect()
}
