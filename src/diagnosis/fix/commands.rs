//! The suggested commands that must reach one activator.
//!
//! The check that suggests one may know neither where the activator runs nor which application reads a queue. So the
//! command stays a value until it is shown, and the activator or the console fills those in.

use serde::{Deserialize, Serialize};

use crate::printable::{shell_command, shell_option};

/// Stands for an application whose name is not known.
pub(crate) const SOME_APP: &str = "APP";

/// A command of `ssbroker activator`. It has no `Display`, because a text can no longer be completed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ActivatorCommand {
    request: Request,
    /// The quoted option that names the activator, or nothing.
    address: String,
}

/// Some have the name of an application, which can be any text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Check,
    CheckLive,
    Status,
    Restart,
    RestartApp(String),
    History(String),
    Kick(String),
    Pause(String),
    Resume(String),
}

pub(crate) fn check() -> ActivatorCommand {
    ActivatorCommand::new(Request::Check)
}

pub(crate) fn check_live() -> ActivatorCommand {
    ActivatorCommand::new(Request::CheckLive)
}

pub(crate) fn status() -> ActivatorCommand {
    ActivatorCommand::new(Request::Status)
}

pub(crate) fn restart() -> ActivatorCommand {
    ActivatorCommand::new(Request::Restart)
}

pub(crate) fn restart_app(app: &str) -> ActivatorCommand {
    ActivatorCommand::new(Request::RestartApp(app.to_owned()))
}

pub(crate) fn history(app: &str) -> ActivatorCommand {
    ActivatorCommand::new(Request::History(app.to_owned()))
}

pub(crate) fn kick(app: &str) -> ActivatorCommand {
    ActivatorCommand::new(Request::Kick(app.to_owned()))
}

pub(crate) fn pause(app: &str) -> ActivatorCommand {
    ActivatorCommand::new(Request::Pause(app.to_owned()))
}

pub(crate) fn resume(app: &str) -> ActivatorCommand {
    ActivatorCommand::new(Request::Resume(app.to_owned()))
}

impl ActivatorCommand {
    fn new(request: Request) -> Self {
        Self { request, address: String::new() }
    }

    /// Whether it reads the configuration file. All others use the control socket in the state folder.
    pub(crate) fn reads_configuration(&self) -> bool {
        matches!(self.request, Request::Check | Request::CheckLive)
    }

    /// Adds the option that names the activator, unless it has one.
    pub(crate) fn address_with(&mut self, option: String) {
        if self.address.is_empty() {
            self.address = option;
        }
    }

    /// Puts a name in place of [`SOME_APP`].
    pub(crate) fn name_application(&mut self, name: &str) {
        use Request::{History, Kick, Pause, Resume};
        if let History(app) | Kick(app) | Pause(app) | Resume(app) = &mut self.request
            && app == SOME_APP
        {
            name.clone_into(app);
        }
    }

    /// The command as it is typed.
    pub(crate) fn line(&self) -> String {
        let options = &self.address;
        let line = match &self.request {
            Request::Check => shell_command("activator check", &[], options),
            Request::CheckLive => shell_command("activator check", &[], &format!("--live {options}")),
            Request::Status => shell_command("activator status", &[], options),
            Request::Restart => shell_command("activator restart", &[], options),
            Request::RestartApp(app) => shell_command("activator restart", &[app], options),
            Request::History(app) => {
                shell_command("activator status", &[], &format!("{} {options}", shell_option("history", app)))
            }
            Request::Kick(app) => shell_command("activator kick", &[app], options),
            Request::Pause(app) => shell_command("activator pause", &[app], options),
            Request::Resume(app) => shell_command("activator resume", &[app], options),
        };
        line.trim_end().to_owned()
    }
}
