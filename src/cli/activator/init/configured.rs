//! An application that `activator.toml` already has, and how it compares with the options of `init --add`. Pure.

use std::path::Path;

use toml::Value;

use super::plan::{Handler, Plan, ProgramKind};
use crate::activator::config::toml_string;
use crate::cli::server::CONNECTION;
use crate::client::WATCH_SCHEMA;

/// The keys of `[app.http]` that an endpoint may require, but that may also be meant for one application only.
const REQUEST_KEYS: [&str; 3] = ["headers", "ca", "format"];
/// The value of `min` and `max` in a section without them.
const DEFAULT_CONCURRENCY: i64 = 1;

/// An `[[app]]` section of a valid configuration, with its references unresolved.
pub(super) struct Configured(pub(super) Value);

impl Configured {
    pub(super) fn name(&self) -> &str {
        self.text(&["name"]).unwrap_or_default()
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.get(&["enabled"]).and_then(Value::as_bool) != Some(false)
    }

    pub(super) fn database(&self) -> Option<&str> {
        self.text(&["on", "database"])
    }

    /// The schema and the name of its queue.
    pub(super) fn queue(&self) -> [&str; 2] {
        ["schema", "queue"].map(|key| self.text(&["on", key]).unwrap_or_default())
    }

    /// Whether it serves the queue with this schema and name. If either names no database, that may be the same.
    pub(super) fn serves(&self, database: Option<&str>, queue: [&str; 2]) -> bool {
        let is_same = |own: &str, other: &str| own.to_lowercase() == other.to_lowercase();
        let in_same_database = self.database().zip(database).is_none_or(|(own, other)| is_same(own, other));
        in_same_database && is_same(&self.queue().join("."), &queue.join("."))
    }

    /// The name that `init` has got, if this is one of several applications for watches.
    pub(super) fn watch_group(&self) -> Option<&str> {
        let [schema, watch] = self.queue();
        let group = self.name().strip_suffix(watch)?.strip_suffix('-')?;
        schema.eq_ignore_ascii_case(WATCH_SCHEMA).then_some(group)
    }

    pub(super) fn reenables(&self) -> bool {
        self.get(&["reenable"]).is_some()
    }

    pub(super) fn posts_to(&self, url: &str) -> bool {
        let parse = |url: &str| url.parse::<hyper::Uri>().ok();
        let is_same = |own: &str| own == url || parse(own).is_some_and(|own| Some(own) == parse(url));
        self.text(&["http", "url"]).is_some_and(is_same)
    }

    /// The line that repeats `secret` or `success` of `[app.http]`. It is empty if the key is not set.
    pub(super) fn http_line(&self, key: &str) -> String {
        self.get(&["http", key]).map(|value| format!("{key} = {}\n", as_toml(value))).unwrap_or_default()
    }

    /// Whether its endpoint answers every success without a body.
    pub(super) fn expects_only_204(&self) -> bool {
        self.get(&["http", "success"])
            .and_then(Value::as_array)
            .is_some_and(|list| *list == [Value::Integer(204)])
    }

    /// Those of [`REQUEST_KEYS`] that it sets.
    pub(super) fn request_keys(&self) -> Vec<&'static str> {
        REQUEST_KEYS.into_iter().filter(|key| self.get(&["http", key]).is_some()).collect()
    }

    /// The message type of its replies. A handler of `--language` gets it as the argument after its file, `entry`.
    pub(super) fn reply_type(&self, entry: Option<&str>) -> Option<&str> {
        self.text(&["http", "reply"]).or_else(|| {
            let entry = entry?;
            self.command().into_iter().skip_while(|word| !word.ends_with(entry)).nth(1)
        })
    }

    /// How it differs from the application that `plan` has for this watch. Settings that the options do not name, such
    /// as `timeout`, may differ. The text quotes no URL and no argument, which can hold a secret.
    pub(super) fn contradiction(
        &self,
        plan: &Plan<'_>,
        watch: Option<&str>,
        typed_url: Option<&str>,
    ) -> Option<String> {
        let (schema, queue) = plan.queue(watch);
        let own_queue = self.queue().join(".");
        if own_queue.to_lowercase() != format!("{schema}.{queue}").to_lowercase() {
            return Some(format!("serves the queue {own_queue}; check --queue and --watch"));
        }
        if self.database().map(str::to_lowercase) != plan.database.as_deref().map(str::to_lowercase) {
            return Some(match self.database() {
                Some(database) => format!("is pinned to the database {database}"),
                None => "is not pinned to a database; leave out --database".to_owned(),
            });
        }

        let kind = self.text(&["kind"]).unwrap_or("launch");
        let fits_kind = match plan.handler {
            Handler::Http { .. } => kind == "http",
            Handler::Program { kind: ProgramKind::Feed, .. } => kind == "feed",
            Handler::Program { .. } => matches!(kind, "launch" | "resident"),
        };
        if !fits_kind {
            return Some(format!("has kind = \"{kind}\"; check --kind and --url"));
        }
        let runs_jobs = self.get(&["jobs"]).and_then(Value::as_bool) == Some(true);
        if runs_jobs != plan.activator_runs_jobs() {
            let difference =
                if runs_jobs { "runs jobs; add --jobs" } else { "runs no jobs; leave out --jobs" };
            return Some(difference.to_owned());
        }

        for (key, typed) in [("min", plan.min), ("max", plan.max)] {
            let own = self.get(&[key]).and_then(Value::as_integer).unwrap_or(DEFAULT_CONCURRENCY);
            if typed.is_some_and(|typed| i64::from(typed) != own) {
                return Some(format!("has {key} = {own}; change that in the file, or leave out --{key}"));
            }
        }

        self.other_handler(plan, typed_url).map(str::to_owned).or_else(|| self.other_login(plan))
    }

    /// The service must belong to the login with which the handler receives.
    fn other_login(&self, plan: &Plan<'_>) -> Option<String> {
        if plan.logins.worker.is_some() {
            let shares_login = self.get(&["pass_connection"]).and_then(Value::as_bool) == Some(true);
            return shares_login.then(|| {
                format!(
                    "has pass_connection = true, so it uses the activator's login; replace that line by `{}`, and \
                     save the worker's connection string in that file",
                    plan.connection_line()
                )
            });
        }

        let has_own_login = plan.handler.is_launched_reader() && self.get(&["env", CONNECTION]).is_some();
        (has_own_login && plan.logins.activator.is_some())
            .then(|| "has a connection of its own; name its login with --worker-login".to_owned())
    }

    fn other_handler(&self, plan: &Plan<'_>, typed_url: Option<&str>) -> Option<&'static str> {
        let command = self.command();
        let entry = plan.starter.as_ref().map(|starter| starter.entry.as_str());
        let replies = match (&plan.handler, entry) {
            (Handler::Http { .. }, _) if typed_url.is_some_and(|url| !self.posts_to(url)) => {
                return Some("has another URL; give --url as that file has it");
            }
            (Handler::Http { replies, .. }, _) => *replies,
            (Handler::Program { replies, .. }, Some(entry))
                if command.iter().any(|word| word.ends_with(entry)) =>
            {
                *replies
            }
            (Handler::Program { .. }, Some(_)) => {
                // A handler that its user has renamed shows neither its language nor whether it replies.
                let is_generated =
                    command.iter().any(|word| word.contains(&format!("{}-handler", plan.name)));
                return is_generated
                    .then_some("has another handler; check --language, or give its command after `--`");
            }
            (Handler::Program { words, .. }, None) => {
                return (!is_same_command(words, &command))
                    .then_some("has another command or other arguments");
            }
        };

        match (self.reply_type(entry).is_some(), replies) {
            (true, false) => Some("replies; add --reply"),
            (false, true) => Some("does not reply; leave out --reply"),
            _ => None,
        }
    }

    /// The program and its arguments.
    fn command(&self) -> Vec<&str> {
        let arguments = self.get(&["args"]).and_then(Value::as_array).into_iter().flatten();
        self.text(&["command"]).into_iter().chain(arguments.filter_map(Value::as_str)).collect()
    }

    fn text(&self, keys: &[&str]) -> Option<&str> {
        self.get(keys)?.as_str()
    }

    fn get(&self, keys: &[&str]) -> Option<&Value> {
        keys.iter().try_fold(&self.0, |table, key| table.get(*key))
    }
}

/// The program's folder may differ, because it depends on where `init` runs.
fn is_same_command(typed: &[String], configured: &[&str]) -> bool {
    match (typed, configured) {
        ([typed, typed_arguments @ ..], [configured, arguments @ ..]) => {
            Path::new(typed).file_name() == Path::new(configured).file_name() && typed_arguments == arguments
        }
        _ => false,
    }
}

/// A string on one line, a number, or a list of them.
fn as_toml(value: &Value) -> String {
    match value {
        Value::String(text) => toml_string(text),
        Value::Array(items) => format!("[{}]", items.iter().map(as_toml).collect::<Vec<_>>().join(", ")),
        other => other.to_string(),
    }
}
