//! `schedule`: adds, lists and changes schedules, and the delayed messages without a name.
//!
//! `list` reads them, `previous` finds their last runs and `change` changes them, also for the console.

pub(super) mod add;
pub(super) mod change;
pub(super) mod list;
pub(super) mod previous;

use change::{Action, DelayedId, Target};

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};
use super::server::ServerArguments;
use super::terminal;
use crate::client::Broker;

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Add a schedule, or replace the one with this name
    Add(Box<add::Arguments>),
    /// List the schedules, and the delayed messages without a name
    #[command(after_help = "Example:\n  ssbroker schedule list --json")]
    List(list::Arguments),
    /// Send a schedule's message now, unless its previous run is unfinished
    #[command(after_help = "Example:\n  ssbroker schedule run report")]
    Run(AnyArguments),
    /// Stop sending a schedule's message until it is resumed
    #[command(after_help = "Example:\n  ssbroker schedule pause report")]
    Pause(NamedArguments),
    /// Continue a paused schedule from now
    #[command(after_help = "Example:\n  ssbroker schedule resume report --from //shop/web")]
    Resume(NamedArguments),
    /// Remove a schedule, so that its message is not sent
    #[command(after_help = "Example:\n  ssbroker schedule remove report")]
    Remove(AnyArguments),
}

#[derive(Debug, clap::Args)]
pub(super) struct NamedArguments {
    /// The name of the schedule
    name: String,
    /// The sending service, if several have a schedule with this name
    #[arg(long, value_name = "SERVICE")]
    from: Option<String>,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(super) struct AnyArguments {
    /// The name of the schedule
    #[arg(required_unless_present = "id")]
    name: Option<String>,
    /// The sending service, if several have a schedule with this name
    #[arg(long, value_name = "SERVICE")]
    from: Option<String>,
    /// A delayed message without a name, by the id that `schedule list` shows
    #[arg(long, value_name = "ID", conflicts_with_all = ["name", "from"])]
    id: Option<DelayedId>,
    #[command(flatten)]
    server: ServerArguments,
}

impl From<NamedArguments> for AnyArguments {
    fn from(NamedArguments { name, from, server }: NamedArguments) -> Self {
        Self { name: Some(name), from, id: None, server }
    }
}

pub(super) async fn run(command: Command, environment: &Environment) -> Result<ExitStatus, CliError> {
    let (action, arguments) = match command {
        Command::Add(arguments) => return add::run(&arguments, environment).await,
        Command::List(arguments) => return list::run(&arguments, environment).await,
        Command::Run(arguments) => (Action::Run, arguments),
        Command::Pause(arguments) => (Action::Pause, arguments.into()),
        Command::Resume(arguments) => (Action::Resume, arguments.into()),
        Command::Remove(arguments) => (Action::Remove, arguments),
    };
    let broker = arguments.server.connect(environment).await?;
    let name = arguments.name.unwrap_or_default();
    let target = match (arguments.id, arguments.from) {
        (Some(id), _) => Target::Delayed(id),
        (None, Some(from)) => Target::Named { from, name },
        (None, None) => Target::Named { from: only_sender(&broker, &name).await?, name },
    };
    terminal::say(change::apply(&broker, &target, action).await?);
    Ok(ExitStatus::Done)
}

/// The one service that has a schedule with this name.
async fn only_sender(broker: &Broker, name: &str) -> Result<String, CliError> {
    let mut senders = list::senders_of(broker, name).await?;
    if senders.len() > 1 {
        return Err(CliError::usage(format!(
            "several services have a schedule \"{name}\"; choose one with --from: {}",
            senders.join(", ")
        )));
    }
    if let Some(sender) = senders.pop() {
        return Ok(sender);
    }
    let text = format!("there is no schedule \"{name}\"; `ssbroker schedule list` shows those that wait");
    Err(broker.admin().not_found(text).await.into())
}
