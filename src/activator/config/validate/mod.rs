//! Validates a raw configuration by the rules that neither the XML schema nor the types can express.
//!
//! Pure, apart from the resolver that it is given.

mod alerts;
mod application;
mod database;
mod environment;
mod feed;
mod http;
mod process;

pub(super) use database::UNKNOWN_DATABASE;

use super::certificate;
use super::fault::FaultReport;
use super::model::{
    Application, Config, Environment, HistorySettings, LogSettings, MetricsSettings, NotificationService,
    PairSettings, StateSettings,
};
use super::place;
use super::raw::{Format, Located, RawConfig, RawLog, RawNotification, RawPair};
use super::secret::{ConnectionString, Resolver, files, resolve, trailing_spaces, variables};
use super::unique;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// With a shorter time, a busy machine would be mistaken for a dead one. With a longer time, a pair would be pointless.
const TAKEOVER: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(600);

/// Validates `raw`. Relative paths are resolved against `folder`, the folder of the configuration file.
///
/// Without a resolver, as for a conversion, only the syntax of references is checked.
///
/// Use the result only if the report has no errors afterwards.
pub(super) fn validate(
    mut raw: RawConfig,
    folder: &Path,
    resolver: Option<&dyn Resolver>,
    report: &mut FaultReport,
) -> Option<Config> {
    unique::notifications(raw.format, &raw.notifications, report);
    let mut judge = Judge {
        folder,
        resolver: resolver.unwrap_or(&Placeholder),
        is_converting: resolver.is_none(),
        format: raw.format,
        report,
    };

    judge.something_to_do(&raw);
    let history =
        HistorySettings { table: judge.service("[history] table", &raw, raw.history_table.as_ref()) };
    let pair = judge.pair(&raw);

    let of_handlers = raw.applications.iter().flat_map(|raw| &raw.environment);
    let of_handlers =
        of_handlers.filter(|(name, _)| name.value == Environment::CONNECTION).map(|(_, value)| value);
    let connections = raw.notifications.iter().filter_map(|raw| raw.connection.as_ref()).chain(of_handlers);
    let endpoints = raw.applications.iter().filter_map(|raw| raw.process.http.as_ref());
    let secrets =
        connections.chain(&raw.alerts.url).chain(endpoints.flat_map(|http| http.value.secret_values()));
    let mut secret_variables: BTreeSet<_> =
        secrets.flat_map(|written| variables(&written.value)).map(str::to_owned).collect();

    let notifications: Vec<_> = raw.notifications.into_iter().map(|raw| judge.notification(raw)).collect();
    secret_variables.extend(notifications.iter().flatten().flat_map(|it| it.connection.login_variables()));

    if raw.format == Format::Toml {
        judge.fill_databases(&mut raw.applications, &notifications);
    }
    unique::applications(&raw.applications, judge.report);
    let applications: Vec<_> = raw.applications.into_iter().map(|raw| judge.application(raw)).collect();
    let own_connections = applications.iter().flatten().filter_map(Application::own_connection);
    secret_variables.extend(own_connections.flat_map(|connection| connection.login_variables()));

    let log = judge.log(raw.log);
    let state = judge.state(raw.state_dir);
    let alerts = judge.alerts(raw.alerts);

    Some(Config {
        notifications: notifications.into_iter().collect::<Option<_>>()?,
        applications: applications.into_iter().map(|one| one.map(Arc::new)).collect::<Option<_>>()?,
        log,
        state,
        secret_variables,
        history,
        alerts,
        pair,
        metrics: MetricsSettings { listen: raw.metrics.map(|listen| listen.value) },
    })
}

struct Judge<'a> {
    folder: &'a Path,
    resolver: &'a dyn Resolver,
    /// Whether references resolve to placeholders.
    is_converting: bool,
    format: Format,
    report: &'a mut FaultReport,
}

/// Resolves every secret to a placeholder, so that only the placement of references is validated.
struct Placeholder;

impl Placeholder {
    const VALUE: &str = "x";
}

impl Resolver for Placeholder {
    fn environment(&self, _name: &str) -> Option<String> {
        Some(Self::VALUE.to_owned())
    }

    fn file(&self, _path: &Path) -> std::io::Result<String> {
        Ok(Self::VALUE.to_owned())
    }
}

impl Judge<'_> {
    /// Requires at least one notification service and one application in `activator.toml`, as the XML schema does for
    /// `EAService.config`.
    fn something_to_do(&mut self, raw: &RawConfig) {
        if raw.format == Format::Toml && raw.notifications.is_empty() {
            self.report.fault(1, "the file lacks a [[notification]], so no notification could arrive");
        }
        if raw.format == Format::Toml && raw.applications.is_empty() {
            self.report.missing_application();
        }
        let is_off = |enabled: &Option<Located<bool>>| enabled.as_ref().is_some_and(|enabled| !enabled.value);
        if let [first, ..] = raw.notifications.as_slice()
            && raw.notifications.iter().all(|one| is_off(&one.enabled))
        {
            let line = first.enabled.as_ref().map_or(1, |enabled| enabled.line);
            self.report.warn(line, "no notification service is enabled, so no notification will arrive");
        }
    }

    /// Checks that `written` names an enabled notification service, whose database must hold our tables. `key` is the
    /// setting's name for error messages.
    fn service(&mut self, key: &str, raw: &RawConfig, written: Option<&Located<String>>) -> Option<String> {
        let Located { value: name, line } = written?;
        let is_named = |one: &&RawNotification| one.name.as_ref().is_some_and(|other| other.value == *name);
        match raw.notifications.iter().find(is_named) {
            Some(service) if service.enabled.as_ref().is_none_or(|enabled| enabled.value) => {}
            Some(_) => {
                self.report.fault(*line, format!("{key}: notification service {name:?} is not enabled"));
            }
            None => self
                .report
                .fault(*line, format!("{key}: there is no [[notification]] with the name {name:?}")),
        }
        Some(name.clone())
    }

    fn pair(&mut self, raw: &RawConfig) -> Option<PairSettings> {
        let RawPair { lease, takeover } = &raw.pair;
        if let Some(Located { value, line }) = takeover {
            if !TAKEOVER.contains(value) {
                self.report.fault(*line, "[pair] takeover: it must be 1s to 10m");
            }
            if lease.is_none() {
                let text = "[pair] takeover needs lease, the name of a [[notification]]";
                self.report.fault(*line, text);
            }
        }
        let takeover = takeover.as_ref().map_or(PairSettings::TAKEOVER, |takeover| takeover.value);
        let lease = self.service("[pair] lease", raw, lease.as_ref())?;
        Some(PairSettings { lease, takeover })
    }

    fn notification(&mut self, raw: RawNotification) -> Option<NotificationService> {
        let name = self.filled("the notification service name", raw.name);
        let connection = raw.connection.and_then(|written| self.connection(&written));
        Some(NotificationService {
            name: name?.value,
            connection: connection?,
            enabled: raw.enabled.is_none_or(|enabled| enabled.value),
        })
    }

    fn connection(&mut self, written: &Located<String>) -> Option<ConnectionString> {
        if written.value.trim().is_empty() {
            self.report.fault(written.line, "the connection string is empty");
            return None;
        }

        let resolved = resolve(&written.value, self.folder, self.resolver);
        let resolved = resolved.map_err(|message| format!("connection string: {message}"));
        let checked = resolved.and_then(|connection| self.check_connection(written, connection));
        let connection = checked.map_err(|message| self.report.fault(written.line, message)).ok()?;

        if self.format == Format::Toml || self.is_converting {
            return Some(connection);
        }
        Some(ConnectionString::new(certificate::of_old_file(connection.expose(), written.line, self.report)))
    }

    /// Validates the connection string that `written` has resolved to, and reports the warnings about it and its files.
    fn check_connection(
        &mut self,
        written: &Located<String>,
        connection: ConnectionString,
    ) -> Result<ConnectionString, String> {
        let warning = self.resolver.check_connection(connection.expose())?;
        let doubts =
            files(&written.value, self.folder).filter_map(|file| self.resolver.doubt_about_file(&file));
        let spaces = trailing_spaces(&written.value, self.folder, self.resolver);
        for warning in doubts.chain(spaces).chain(warning) {
            self.report.warn(written.line, warning);
        }
        Ok(connection)
    }

    /// A value that must not be blank.
    fn filled(&mut self, what: &str, written: Option<Located<String>>) -> Option<Located<String>> {
        let written = written?;
        if written.value.trim().is_empty() {
            self.report.fault(written.line, format!("{what} is empty"));
            return None;
        }
        Some(written)
    }

    fn place(&mut self, resolved: Result<PathBuf, String>, line: u32) -> Option<PathBuf> {
        resolved.map_err(|message| self.report.fault(line, message)).ok()
    }

    fn log(&mut self, raw: RawLog) -> LogSettings {
        let default = LogSettings::default();
        LogSettings {
            level: raw.level.unwrap_or(default.level),
            format: raw.format.unwrap_or(default.format),
            file: raw.file.and_then(|file| {
                let file = self.filled("the log file", Some(file))?;
                self.place(place::path(&file.value, self.folder), file.line)
            }),
            rotation: raw.rotation.unwrap_or(default.rotation),
            keep: raw.keep.map_or(default.keep, |keep| keep.value),
        }
    }

    fn state(&mut self, dir: Option<Located<String>>) -> StateSettings {
        let dir = self.filled("the state folder", dir);
        let dir = dir.and_then(|dir| self.place(place::path(&dir.value, self.folder), dir.line));
        dir.map_or_else(StateSettings::default, |dir| StateSettings { dir })
    }
}
