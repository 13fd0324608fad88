//! The configuration that `init --add` extends and `init --remove` shortens. Its other bytes stay as they are. Pure.

use super::configured::Configured;
use super::objects::{MINIMAL_NOTE, is_minimal_script};
use super::plan::CONFIGURATION;
use super::sections::without_applications;
use crate::activator::text::file;
use crate::cli::exit::CliError;
use crate::client::Charset;

pub(super) struct Existing {
    pub(super) bytes: Vec<u8>,
    /// The name of its first enabled notification service.
    pub(super) notifications: String,
    /// The names of all its notification services.
    pub(super) services: Vec<String>,
    pub(super) applications: Vec<Configured>,
    /// Whether it has `[pair]`, which needs the table `ssbroker.leases`.
    pub(super) has_pair: bool,
    /// Whether it keeps the runs in the table `ssbroker.runs`.
    pub(super) has_history_table: bool,
    /// Whether it was written with `--minimal`.
    pub(super) is_minimal: bool,
    /// The text of `bytes`, without a byte order mark.
    text: String,
    has_mark: bool,
    charset: Charset,
    line_end: &'static str,
    ends_with_line_end: bool,
}

impl Existing {
    /// `bytes` must be a valid configuration. `script` is the first application's, and is empty if it has been moved.
    pub(super) fn read(bytes: Vec<u8>, script: &[u8]) -> Result<Self, CliError> {
        let unusable = |reason: &str| CliError::usage(format!("cannot change {CONFIGURATION}: {reason}"));
        let file::Decoded { text, charset, has_mark } =
            file::decode(&bytes, None).map_err(|error| unusable(&error.to_string()))?;

        let line_end = ["\r\n", "\n", "\r"].into_iter().find(|end| text.contains(end)).unwrap_or("\n");
        let ends_with_line_end = text.ends_with(['\r', '\n']);
        let is_minimal = text.contains(MINIMAL_NOTE)
            || file::decode(script, None).is_ok_and(|script| is_minimal_script(&script.text));

        let document: toml::Table =
            file::with_line_feeds(text.clone()).parse().map_err(|_| unusable("it is not valid TOML"))?;
        let notifications = first_service(&document);
        let notifications = notifications.ok_or_else(|| unusable("it has no enabled [[notification]]"))?;

        Ok(Self {
            bytes,
            notifications,
            services: services(&document),
            applications: sections(&document, "app").cloned().map(Configured).collect(),
            has_pair: document.contains_key("pair"),
            has_history_table: document.get("history").is_some_and(|history| history.get("table").is_some()),
            is_minimal,
            text,
            has_mark,
            charset,
            line_end,
            ends_with_line_end,
        })
    }

    pub(super) fn application(&self, name: &str) -> Option<&Configured> {
        self.applications.iter().find(|app| app.name() == name)
    }

    /// The applications that `init` has written under this name: one, or one for each of several watches.
    pub(super) fn named(&self, name: &str) -> Vec<&Configured> {
        match self.application(name) {
            Some(app) => vec![app],
            None => self.applications.iter().filter(|app| app.watch_group() == Some(name)).collect(),
        }
    }

    /// The application that already posts to this URL. An enabled one is preferred.
    pub(super) fn posting_to(&self, url: &str) -> Option<&Configured> {
        self.applications.iter().filter(|app| app.posts_to(url)).min_by_key(|app| !app.is_enabled())
    }

    /// The bytes that continue the file with `text`, in its encoding and with its line ends.
    pub(super) fn continuation(&self, text: &str) -> Result<Vec<u8>, CliError> {
        let text = format!("{}{text}", if self.ends_with_line_end { "" } else { "\n" });
        self.encode(&text.replace('\n', self.line_end))
    }

    /// The bytes of the file without these applications.
    pub(super) fn without(&self, removed: &[&Configured]) -> Result<Vec<u8>, CliError> {
        let position = |app: &&Configured| self.applications.iter().position(|it| it.name() == app.name());
        let positions: Vec<usize> = removed.iter().filter_map(position).collect();
        let text = without_applications(&self.text, &positions).ok_or_else(|| {
            CliError::usage(format!(
                "cannot take the application out of {CONFIGURATION} without changing other settings; write each \
                 application as an [[app]] section"
            ))
        })?;
        let mark = if self.has_mark { "\u{feff}" } else { "" };
        self.encode(&format!("{mark}{text}"))
    }

    fn encode(&self, text: &str) -> Result<Vec<u8>, CliError> {
        self.charset.encode(text).map_err(|character| {
            CliError::usage(format!("{CONFIGURATION} cannot hold '{character}'; save it as UTF-8"))
        })
    }
}

fn sections<'a>(document: &'a toml::Table, name: &str) -> impl Iterator<Item = &'a toml::Value> + use<'a> {
    document.get(name).and_then(toml::Value::as_array).into_iter().flatten()
}

fn first_service(document: &toml::Table) -> Option<String> {
    let is_enabled =
        |service: &&toml::Value| service.get("enabled").and_then(toml::Value::as_bool) != Some(false);
    let service = document.get("notification")?.as_array()?.iter().find(is_enabled)?;
    Some(service.get("name")?.as_str()?.to_owned())
}

fn services(document: &toml::Table) -> Vec<String> {
    let services = sections(document, "notification");
    services.filter_map(|service| service.get("name")?.as_str()).map(str::to_owned).collect()
}
