//! `jobs`: adds, lists, runs and cancels jobs, and pauses or limits their queues.
//!
//! `change`, `backlog` and `settings` also do the work of the console's buttons.

mod add;
pub(super) mod backlog;
pub(super) mod change;
pub(super) mod dead;
mod incoming;
pub(super) mod list;
#[cfg(test)]
#[cfg(feature = "emulator")]
mod pause_tests;
mod purge;
mod select;
pub(super) mod settings;
mod unlisted;

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};
use super::server::ServerArguments;
use super::{short_name, terminal};
use crate::admin::jobs::{JobChange, JobSettings};
use crate::client::QueueName;

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Add a job to a queue of `ssbroker init`
    Add(Box<add::Arguments>),
    /// List the jobs and retries that are running or wait for an attempt, or the finished or dead ones
    #[command(after_help = "Examples:\n  \
        ssbroker jobs list --containing ann@example.com\n  \
        ssbroker jobs list --queue mail --state finished --json")]
    List(list::ListArguments),
    /// Show a job with its body, errors, host and running time, also if it is dead or cancelled
    #[command(after_help = "Example:\n  ssbroker jobs show 1")]
    Show(list::ShowArguments),
    /// Run jobs now that wait for their next attempt, or run a dead job again by its id
    #[command(after_help = "Examples:\n  ssbroker jobs run 1\n  ssbroker jobs run --error timeout --yes")]
    Run(select::Arguments),
    /// Cancel jobs, which makes them dead letters with the cause `cancelled`
    #[command(after_help = CANCEL_EXAMPLES)]
    Cancel(select::Arguments),
    /// Delete finished jobs from the history
    #[command(after_help = "Example:\n  ssbroker jobs purge --containing ann@example.com --yes")]
    Purge(purge::Arguments),
    /// Stop starting the jobs of a queue in all replicas; running jobs finish
    #[command(after_help = "Example:\n  ssbroker jobs pause mail --reason migration")]
    Pause(PauseArguments),
    /// Start the jobs of a paused queue again
    #[command(after_help = "Example:\n  ssbroker jobs resume mail")]
    Resume(QueueArguments),
    /// Set the limits and the history of a queue's jobs, or print its settings
    #[command(after_help = "Examples:\n  \
        ssbroker jobs set mail --max-running 10 --rate 100/m --keep 1d\n  \
        ssbroker jobs set mail")]
    Set(SetArguments),
}

const CANCEL_EXAMPLES: &str = "Examples:
  ssbroker jobs cancel 1
  ssbroker jobs cancel --containing newsletter

It also cancels delayed jobs, reminders and requeued jobs, and keeps recurring schedules. To cancel
messages that are still in their queue, run `ssbroker jobs pause` first. It exits with 1 if a
matching job may be left.

A running job stops within ten seconds, and may finish before that. An HTTP endpoint may go on.";

#[derive(Debug, clap::Args)]
pub(super) struct QueueArguments {
    /// The queue: the name that `ssbroker init` got, or a full name such as dbo.Orders
    queue: QueueName,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(super) struct PauseArguments {
    /// Why it is paused, for `doctor` and the console
    #[arg(long, value_name = "TEXT", value_parser = settings::parse_reason)]
    reason: Option<String>,
    #[command(flatten)]
    target: QueueArguments,
}

#[derive(Debug, clap::Args)]
pub(super) struct SetArguments {
    /// The most jobs that run at once in all replicas together, or `none`
    #[arg(long, value_name = "NUMBER", value_parser = settings::parse_max_running)]
    max_running: Option<i32>,
    /// The most starts in all replicas together, such as 100/m (s, m, h or d), or `none`
    #[arg(long, value_name = "RATE", value_parser = settings::parse_rate)]
    rate: Option<String>,
    /// How long finished jobs are kept, such as 1d, or `none`
    #[arg(long, value_name = "TIME", value_parser = settings::parse_keep)]
    keep: Option<i32>,
    #[command(flatten)]
    target: QueueArguments,
}

/// What a change has done, in sentences.
#[derive(Debug, Default)]
pub(super) struct ChangeReport {
    pub(super) summary: String,
    pub(super) notes: Vec<String>,
    /// What the change was asked for and has not achieved.
    pub(super) failures: Vec<CliError>,
}

impl ChangeReport {
    fn of(summary: String) -> Self {
        Self { summary, ..Self::default() }
    }

    /// Prints the report. The last failure gives the exit code.
    fn print(mut self) -> Result<ExitStatus, CliError> {
        terminal::say(&self.summary);
        self.notes.iter().for_each(terminal::remark);
        let last = self.failures.pop();
        self.failures.iter().for_each(|failure| terminal::complain(failure));
        last.map_or(Ok(ExitStatus::Done), Err)
    }
}

pub(super) async fn run(command: Command, environment: &Environment) -> Result<ExitStatus, CliError> {
    let unchanged = JobSettings::default();
    let (target, change) = match command {
        Command::Add(arguments) => return add::run(&arguments, environment).await,
        Command::List(arguments) => return list::list(&arguments, environment).await,
        Command::Show(arguments) => return list::show(&arguments, environment).await,
        Command::Run(arguments) => return select::run(&arguments, JobChange::Run, environment).await,
        Command::Cancel(arguments) => return select::run(&arguments, JobChange::Cancel, environment).await,
        Command::Purge(arguments) => return purge::run(&arguments, environment).await,
        Command::Pause(PauseArguments { reason, target }) => {
            (target, JobSettings { paused: Some(true), reason, ..unchanged })
        }
        Command::Resume(target) => (target, JobSettings { paused: Some(false), ..unchanged }),
        Command::Set(SetArguments { max_running, rate, keep, target }) => {
            (target, JobSettings { max_running, rate, keep_seconds: keep, ..unchanged })
        }
    };
    let broker = target.server.connect(environment).await?;
    let queue = short_name::resolve(&broker, &target.queue).await?;
    settings::apply(&broker, &queue, &change).await?.print()
}
