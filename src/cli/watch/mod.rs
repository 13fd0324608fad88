//! `watch`: puts the changes of a table on a queue, through objects that run inside the database.
//!
//! `definition` defines a watch, `catalog` reads it and its table, `stored` follows renamed columns, `shape` decides
//! which columns it captures, and `script` writes its T-SQL, which `change` runs. `dropped` names what a
//! command drops, `missed` reports the queues that have missed events, and `row_security` the rows that a policy hides.
//! `cascades` names the tables whose deletes reach the watched one. The other files are the commands. The objects that
//! all watches share are in `sql/15-pump.sql` and `sql/17-watches.sql`.

mod add;
mod backfill;
mod cascades;
mod catalog;
mod change;
mod column_text;
mod definition;
mod dropped;
mod expressions;
mod filter;
mod list;
mod missed;
mod refresh;
mod remove;
mod row_json;
mod row_security;
mod script;
mod shape;
mod show;
mod stored;
mod subscribers;
mod target;

pub(super) use missed::{queues_with_dead_letters, reload_command};
pub(super) use refresh::upgrade;
#[cfg(feature = "console")]
pub(super) use {
    list::{Backlog, ShownWatch, UNKNOWN, shown_watches},
    show::definition_lines,
};

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};
use super::server::ServerArguments;

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Start putting the changes of a table on a queue, as one JSON message for each row
    #[command(
        after_help = "On a watch that exists, an option that you leave out stays as it is. Another --capture or --key \
        reloads it.\n\nExamples:\n  \
        ssbroker watch add dbo.Orders --capture trigger --backfill --yes\n  \
        ssbroker watch add dbo.Orders --capture trigger --as Large --where 'total >= 100' --yes\n  \
        ssbroker watch add dbo.Orders --capture tracking --as Totals --columns total > totals.sql"
    )]
    Add(add::Arguments),
    /// List the watches with their backlog, lag and problems
    #[command(after_help = "Examples:\n  ssbroker watch list\n  ssbroker watch list --check")]
    List(ListArguments),
    /// Print the definition of a watch
    #[command(after_help = "Example:\n  ssbroker watch show Orders")]
    Show(show::Arguments),
    /// Repair a watch after its table has changed, and send the table again if the watch is stale
    #[command(
        after_help = "Examples:\n  ssbroker watch refresh Orders --yes\n  ssbroker watch refresh --all --yes"
    )]
    Refresh(refresh::Arguments),
    /// Tell the consumers to empty their copies, and send all rows again
    #[command(after_help = "Example:\n  ssbroker watch reload Orders --yes")]
    Reload(Named),
    /// Give another consumer its own queue with the events of a watch
    #[command(after_help = "Example:\n  ssbroker watch subscribe Orders search --yes")]
    Subscribe(subscribers::Arguments),
    /// Remove a subscriber with its queue and its unread events
    #[command(after_help = "Example:\n  ssbroker watch unsubscribe Orders search --yes")]
    Unsubscribe(subscribers::Arguments),
    /// Remove a watch with its queues and its unread events
    #[command(after_help = "Example:\n  ssbroker watch remove Orders --yes")]
    Remove(Named),
}

#[derive(Debug, clap::Args)]
pub(super) struct ListArguments {
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
    /// Exit with 1 if a watch is stale, has a dead letter or an error, or this login cannot see its state
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(super) struct Named {
    /// Name of the watch
    name: String,
    #[command(flatten)]
    common: Common,
}

#[derive(Debug, clap::Args)]
struct Common {
    /// Run the script instead of printing it
    #[arg(long)]
    yes: bool,
    /// With --yes, print the name, queue and service as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArguments,
}

pub(super) async fn run(command: Command, environment: &Environment) -> Result<ExitStatus, CliError> {
    match command {
        Command::Add(arguments) => add::run(&arguments, environment).await,
        Command::List(arguments) => {
            let (broker, _waits) = super::script::connect(arguments.server.options(environment)?).await?;
            list::list(&broker, &arguments).await
        }
        Command::Show(arguments) => show::run(&arguments, environment).await,
        Command::Refresh(arguments) => refresh::refresh(&arguments, environment).await,
        Command::Reload(arguments) => refresh::reload(&arguments, environment).await,
        Command::Subscribe(arguments) => subscribers::subscribe(&arguments, environment).await,
        Command::Unsubscribe(arguments) => subscribers::unsubscribe(&arguments, environment).await,
        Command::Remove(arguments) => remove::run(&arguments, environment).await,
    }
}
#[cfg(test)]
mod tests;
