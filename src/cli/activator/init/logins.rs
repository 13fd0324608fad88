//! The logins to which the script of `init` grants permissions, and the applications that each option fits. Pure.

use super::plan::Plan;
use crate::cli::exit::CliError;

#[derive(Debug, clap::Args)]
pub(super) struct Logins {
    /// Grant this existing login the least permissions that the activator needs [default: grant nothing]
    #[arg(long = "login", value_name = "LOGIN")]
    pub(super) activator: Option<String>,
    /// Grant this existing login what the launched worker needs, and give the worker the connection string in the file
    /// NAME.connection [default: the worker uses the activator's login]
    #[arg(long = "worker-login", value_name = "LOGIN")]
    pub(super) worker: Option<String>,
    /// Grant this existing login what a program needs to send the messages and read the replies [default: grant nothing]
    #[arg(long = "sender-login", value_name = "LOGIN")]
    pub(super) sender: Option<String>,
}

impl Logins {
    pub(super) fn all(&self) -> impl Iterator<Item = &str> {
        [&self.activator, &self.worker, &self.sender].into_iter().filter_map(Option::as_deref)
    }

    /// Rejects a login for a program that the application does not have.
    pub(super) fn check(&self, plan: &Plan<'_>) -> Result<(), CliError> {
        if self.worker.is_some() && !plan.handler.is_launched_reader() {
            return Err(CliError::usage(
                "--worker-login needs --kind worker or --kind launch; for a feed or an HTTP endpoint the activator \
                 receives, so name its login with --login",
            ));
        }
        if self.sender.is_some() && !plan.watches.is_empty() {
            return Err(CliError::usage(
                "--sender-login cannot be used with --watch, because the database itself sends the changes; leave it out",
            ));
        }
        Ok(())
    }
}
