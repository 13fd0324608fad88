//! The applications of one `init`, and their configuration. Pure.

use std::path::{Path, PathBuf};

use super::configured::Configured;
use super::existing::Existing;
use super::logins::Logins;
use super::objects::{MINIMAL_NOTE, Objects};
use super::starter::Starter;
use crate::activator::config::toml_string;
use crate::cli::server::CONNECTION;
use crate::client::{JobNames, QueueName, WATCH_SCHEMA};

pub(super) const CONFIGURATION: &str = "activator.toml";
pub(super) const SCRIPT: &str = "setup.sql";
/// The setting for an application that replies. Without it, a caller whose request fails would wait until its timeout.
const NOTIFY_SENDER: &str =
    "notify_sender = true # a caller whose request becomes a dead letter gets an error\n";

/// The time limit of a job. Without it, each job that hangs would occupy one of the handlers for ever.
const JOB_TIMEOUT: &str =
    "timeout = \"10m\" # a job that takes longer has failed and is tried again; raise this for longer jobs\n";

/// The setting for a program that receives by itself. A stop rolls back each busy reader, which can disable the queue.
const REENABLE: &str = "reenable = { after = \"30s\", at_most = 3 } # enables the queue again if a stop or a failing message \
                        has disabled it\n";
const SCALE: &str = "scale = \"backlog\" # a burst gets a process for each conversation group, up to max\n";

/// The values of `max` without `--max`.
const DEFAULT_MAX: u16 = 4;
const DEFAULT_MAX_JOBS: u16 = 16;

/// The message type of the replies that `--reply` sets up.
pub(super) const REPLY_TYPE: &str = "DEFAULT";

const ONLY_204: &str =
    "success = [204] # any other response, such as a fallback page, does not finish a message\n";

/// The applications of one `init`: one for each watch, or one with a new or an existing queue.
pub(super) struct Plan<'a> {
    pub(super) name: &'a str,
    /// The database to which the files are pinned, if any.
    pub(super) database: Option<String>,
    pub(super) objects: Objects,
    pub(super) enables_broker: bool,
    pub(super) watches: &'a [String],
    /// The queue of `--queue`.
    pub(super) existing_queue: Option<&'a QueueName>,
    pub(super) logins: &'a Logins,
    /// Whether the messages are jobs, which either the activator or a launched worker runs.
    pub(super) runs_jobs: bool,
    /// The values of `--min` and `--max`.
    pub(super) min: Option<u16>,
    pub(super) max: Option<u16>,
    pub(super) handler: Handler<'a>,
    /// The starter program that `--language` generates.
    pub(super) starter: Option<Starter>,
    /// Whether the endpoint is known to answer every success with 204.
    pub(super) expects_204: bool,
    /// The configuration of `--add`.
    pub(super) existing: Option<&'a Existing>,
    /// Whether the files are those of a further application.
    pub(super) is_added: bool,
    /// Whether the folder's configuration had an application of this name before.
    pub(super) is_known: bool,
    /// The application of that configuration whose endpoint this one shares.
    pub(super) same_endpoint: Option<&'a Configured>,
}

pub(super) enum Handler<'a> {
    Http {
        url: &'a str,
        replies: bool,
    },
    /// A command, as typed in `work_dir`.
    Program {
        words: Vec<String>,
        work_dir: PathBuf,
        kind: ProgramKind,
        replies: bool,
    },
}

/// How a program gets its messages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ProgramKind {
    /// The activator writes them to its stdin.
    Feed,
    /// It runs RECEIVE with code of its own.
    Launch,
    /// It runs a worker of the library.
    Worker,
}

impl Handler<'_> {
    pub(super) fn is_launched_reader(&self) -> bool {
        matches!(self, Self::Program { kind: ProgramKind::Launch | ProgramKind::Worker, .. })
    }

    /// Whether code outside ssbroker reads the queue. It may end conversations, and let rollbacks disable the queue.
    pub(super) fn has_own_receive(&self) -> bool {
        matches!(self, Self::Program { kind: ProgramKind::Launch, .. })
    }

    /// The line of the configuration that has the message type of the replies, if there are any.
    pub(super) fn reply_line(&self, message_type: &str) -> Option<String> {
        match self {
            Self::Http { replies, .. } => replies.then(|| format!("reply = {}", toml_string(message_type))),
            Self::Program { words, replies, .. } => {
                if !replies {
                    return None;
                }
                let (_, before_type) = words.split_last()?;
                Some(arguments_line(&[before_type, &[message_type.to_owned()]].concat()))
            }
        }
    }
}

/// The key `args` for a command, whose first word is the program.
fn arguments_line(words: &[String]) -> String {
    let arguments: Vec<_> = words.iter().skip(1).map(|word| toml_string(word)).collect();
    format!("args = [{}]", arguments.join(", "))
}

impl Plan<'_> {
    pub(super) fn script_file(&self) -> String {
        self.own_file(SCRIPT)
    }

    /// The file of the signing secret, if the application has one of its own.
    pub(super) fn secret_file(&self) -> Option<String> {
        let has_own = matches!(self.handler, Handler::Http { .. }) && self.same_endpoint.is_none();
        has_own.then(|| self.own_file("webhook.secret"))
    }

    /// The file in which the user saves the connection string of `--worker-login`.
    pub(super) fn connection_file(&self) -> Option<String> {
        self.logins.worker.is_some().then(|| format!("{}.connection", self.name))
    }

    /// The line of the configuration that gives a launched reader its connection string.
    pub(super) fn connection_line(&self) -> String {
        match self.connection_file() {
            Some(file) => format!("env = {{ {CONNECTION} = \"${{file:{file}}}\" }}"),
            None => "pass_connection = true".to_owned(),
        }
    }

    /// The text of `activator.toml`, or the text that is added to it.
    pub(super) fn configuration(&self) -> String {
        let mut text = match self.existing {
            Some(_) => String::new(),
            None => format!(
                "# Run {} first. `ssbroker activator check --live {CONFIGURATION}` checks this file and the server.\n\n\
                 [state]\ndir = \"state\"\n\n\
                 [[notification]]\nname = {}\nconnection = \"${{env:{CONNECTION}}}\"\n",
                self.script_file(),
                toml_string(&self.notifications())
            ),
        };
        if self.existing.is_none() && self.objects.is_minimal() {
            text = format!("{MINIMAL_NOTE}\n{text}");
        }
        text.extend(sources(self.watches).map(|watch| self.application(watch)));
        text
    }

    fn application(&self, watch: Option<&str>) -> String {
        let (schema, queue) = self.queue(watch);
        let name = application_name(self.name, self.watches, watch);
        let [name, schema, queue] = [name.as_str(), schema, &queue].map(toml_string);
        let database = match &self.database {
            Some(database) => format!("database = {}, ", toml_string(database)),
            None => String::new(),
        };

        let timeout = if self.activator_runs_jobs() { JOB_TIMEOUT } else { "" };
        let handler = match &self.handler {
            Handler::Http { url, replies } => format!(
                "kind = \"http\"\n{}\n\n[app.http]\nurl = {}\n{}{timeout}{}{}",
                self.concurrency("requests"),
                toml_string(url),
                self.secret_line(),
                self.success_line(*replies),
                if *replies { format!("reply = \"{REPLY_TYPE}\"\n{NOTIFY_SENDER}") } else { String::new() }
            ),
            Handler::Program { words, work_dir, kind, replies } => {
                let program = words.first().map_or("", String::as_str);
                let program = if program.contains(['/', '\\']) {
                    work_dir.join(Path::new(program).strip_prefix(".").unwrap_or(Path::new(program)))
                } else {
                    program.into()
                };
                let is_feed = *kind == ProgramKind::Feed;
                let kind_lines = if is_feed {
                    "kind = \"feed\"".to_owned()
                } else {
                    format!("kind = \"launch\"\n{}", self.connection_line())
                };
                let scale = if is_feed { "" } else { SCALE };
                let reenable = if self.handler.has_own_receive() { REENABLE } else { "" };
                format!(
                    "{kind_lines}\ncommand = {}\n{}{}\nwork_dir = {}\n{}\n{scale}{timeout}{reenable}{}",
                    toml_string(&program.to_string_lossy()),
                    arguments_line(words),
                    if *replies { " # the last one is the message type of the replies" } else { "" },
                    toml_string(&work_dir.to_string_lossy()),
                    self.concurrency("processes"),
                    if *replies { format!("\n[app.feed]\n{NOTIFY_SENDER}") } else { String::new() }
                )
            }
        };

        format!(
            "\n[[app]]\nname = {name}\non = {{ {database}schema = {schema}, queue = {queue} }}\n{handler}"
        )
    }

    /// A launched worker runs its jobs by itself.
    pub(super) fn activator_runs_jobs(&self) -> bool {
        self.runs_jobs && !self.handler.is_launched_reader()
    }

    /// The lines for `jobs`, `min` and `max`. `what` names the things that `max` counts, unless they are jobs.
    fn concurrency(&self, what: &str) -> String {
        let (jobs, default, comment) = match self.activator_runs_jobs() {
            true => ("jobs = true\n", DEFAULT_MAX_JOBS, "jobs at once".to_owned()),
            false => ("", DEFAULT_MAX, format!("concurrent {what}")),
        };
        let min = self.min.map(|min| format!("min = {min}\n")).unwrap_or_default();
        let max = self.max.unwrap_or_else(|| default.max(self.min.unwrap_or_default()));
        format!("{jobs}{min}max = {max} # {comment}")
    }

    fn secret_line(&self) -> String {
        match self.same_endpoint {
            Some(other) => other.http_line("secret"),
            None => format!("secret = \"${{file:{}}}\"\n", self.secret_file().unwrap_or_default()),
        }
    }

    fn success_line(&self, replies: bool) -> String {
        match self.same_endpoint {
            Some(other) if !replies => other.http_line("success"),
            None if self.expects_204 => ONLY_204.to_owned(),
            _ => String::new(),
        }
    }

    /// The application for this watch, if the configuration already has it.
    pub(super) fn configured(&self, watch: Option<&str>) -> Option<&Configured> {
        self.existing?.application(&application_name(self.name, self.watches, watch))
    }

    /// The schema and the name of the queue.
    pub(super) fn queue(&self, watch: Option<&str>) -> (&str, String) {
        match (watch, self.existing_queue) {
            (Some(watch), _) => (WATCH_SCHEMA, watch.to_owned()),
            (None, Some(queue)) => (queue.schema().unwrap_or("dbo"), queue.name().to_owned()),
            (None, None) => (JobNames::SCHEMA, JobNames::of(self.name).queue),
        }
    }

    pub(super) fn notifications(&self) -> String {
        self.existing.map_or_else(|| own_notifications(self.name), |existing| existing.notifications.clone())
    }

    pub(super) fn notification_services(&self) -> Vec<String> {
        self.existing.map_or_else(|| vec![self.notifications()], |existing| existing.services.clone())
    }

    /// Whether the script creates the notification service. It leaves that to the application that has given the
    /// service its name, for as long as the configuration has that one.
    pub(super) fn creates_notifications(&self) -> bool {
        let notifications = self.notifications();
        let is_configured =
            |name: &str| self.existing.is_some_and(|existing| !existing.named(name).is_empty());
        first_application(&notifications).is_some_and(|first| first == self.name || !is_configured(first))
    }

    /// The files of an added application must not replace those of the first.
    fn own_file(&self, name: &str) -> String {
        if self.is_added { added_file(self.name, name) } else { name.to_owned() }
    }
}

/// The watch of each application; `None` for an application without one.
pub(super) fn sources(watches: &[String]) -> impl Iterator<Item = Option<&str>> {
    watches.iter().map(|watch| Some(watch.as_str())).chain(watches.is_empty().then_some(None))
}

pub(super) fn application_name(name: &str, watches: &[String], watch: Option<&str>) -> String {
    match watch.filter(|_| watches.len() > 1) {
        Some(watch) => format!("{name}-{watch}"),
        None => name.to_owned(),
    }
}

/// The notification service that the first application of a configuration creates.
pub(super) fn own_notifications(name: &str) -> String {
    format!("//{name}/notifications")
}

/// The reverse of [`own_notifications`].
fn first_application(notifications: &str) -> Option<&str> {
    notifications.strip_prefix("//")?.strip_suffix("/notifications").filter(|name| JobNames::is_valid(name))
}

/// The quoted queue of a notification service, unless `init` has not named that service.
pub(super) fn notification_queue(notifications: &str) -> Option<String> {
    first_application(notifications).map(|name| format!("[{name}_notifications]"))
}

/// The user who owns the sending service if the sender has no login of its own.
pub(super) fn client_owner(name: &str) -> String {
    format!("{name}_client_owner")
}

pub(super) fn added_file(name: &str, file: &str) -> String {
    format!("{name}-{file}")
}
