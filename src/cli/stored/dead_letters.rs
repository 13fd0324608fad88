//! `dlq`: the commands for the dead-letter queue.

use std::time::Duration;

use super::Page;
use super::add_dead_letters::{ADD_EXAMPLES, AddArguments, add};
use super::change_many::{PAGE, change_many};
use super::shown::ShownLetter;
use crate::activator::Decoding;
use crate::activator::config::parse_duration;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::listing::{Listing, to_fetch};
use crate::cli::messages::{BodyArguments, EncodingArgument};
use crate::cli::server::ServerArguments;
use crate::cli::{inspect, terminal, watch};
use crate::client::{Broker, DeadLetter, DeadLetterCause, DeadLetters, Error, QueueName};

#[derive(Debug, clap::Subcommand)]
pub(in crate::cli) enum Command {
    /// List dead letters, the oldest first
    #[command(after_help = "Example:\n  ssbroker dlq list --queue dbo.OrderQueue --cause attempts")]
    List(ListArguments),
    /// Show a dead letter with its body
    #[command(after_help = "Examples:\n  ssbroker dlq show 1\n  ssbroker dlq show 1 --raw > body.txt")]
    Show(ShowArguments),
    /// Move messages that hold up their conversations from their queue to the dead letters
    #[command(after_help = ADD_EXAMPLES)]
    Add(AddArguments),
    /// Replace the body of a dead letter
    #[command(after_help = "Example:\n  ssbroker dlq edit 1 '{\"id\": 8}' --encoding utf-8")]
    Edit(EditArguments),
    /// Deliver dead letters again to the consumers of their queue, or send them again with --from
    #[command(after_help = REQUEUE_EXAMPLES)]
    Requeue(RequeueArguments),
    /// Delete dead letters that are older than a given age
    #[command(after_help = "Example:\n  ssbroker dlq purge --older-than 30d --yes")]
    Purge(PurgeArguments),
}

const REQUEUE_EXAMPLES: &str = "Examples:
  ssbroker dlq requeue 1
  ssbroker dlq requeue --all --queue dbo.OrderQueue --yes

A requeued message is delivered again on its old conversation, with its attempts reset, to any
worker, long worker, feed-mode handler or `ssbroker receive` on its queue. This needs only the
dead-letter table. Without ssbroker.retries the message stays in `dlq list`, with the cause
`requeued`, until a consumer takes it.

With --from it is sent again on a new dialog of that service.";

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ListArguments {
    #[command(flatten)]
    page: Page,
    /// List only dead letters with this cause, such as `refused`
    #[arg(long, value_parser = cause)]
    cause: Option<DeadLetterCause>,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ShowArguments {
    /// Id of the dead letter
    id: i64,
    /// Print only the body, byte for byte; on a terminal, control characters are escaped
    #[arg(long, conflicts_with = "encoding")]
    raw: bool,
    #[command(flatten)]
    encoding: EncodingArgument,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct EditArguments {
    /// Id of the dead letter
    id: i64,
    /// The new body; `-` reads it from standard input
    #[arg(required_unless_present = "file")]
    body: Option<String>,
    #[command(flatten)]
    source: BodyArguments,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct RequeueArguments {
    /// Ids, as the list shows them
    #[arg(required_unless_present = "all", conflicts_with = "all")]
    ids: Vec<i64>,
    /// Requeue all dead letters except cancelled jobs, or all that match --queue and --cause
    #[arg(long)]
    all: bool,
    /// With --all, select only dead letters of this queue
    #[arg(long, value_name = "QUEUE", requires = "all")]
    queue: Option<QueueName>,
    /// With --all, select only dead letters with this cause
    #[arg(long, requires = "all", value_parser = cause)]
    cause: Option<DeadLetterCause>,
    /// Send them again, on new dialogs from this service
    #[arg(long, value_name = "SERVICE")]
    from: Option<String>,
    /// Confirm --all, which is otherwise a dry run
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct PurgeArguments {
    /// Delete dead letters older than this, such as 30d or 12h
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    older_than: Duration,
    /// Select only dead letters of this queue
    #[arg(long, value_name = "QUEUE")]
    queue: Option<QueueName>,
    /// Confirm; without this option the command is a dry run
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    server: ServerArguments,
}

/// Parses a cause from its name in the table.
fn cause(name: &str) -> Result<DeadLetterCause, &'static str> {
    match DeadLetterCause::read(name) {
        DeadLetterCause::Other => {
            Err("use attempts, refused, retries, timed_out, expired, interrupted or cancelled")
        }
        known => Ok(known),
    }
}

pub(in crate::cli) async fn run(command: Command, environment: &Environment) -> Result<ExitStatus, CliError> {
    match command {
        Command::List(arguments) => list(&arguments, environment).await,
        Command::Show(arguments) => show(&arguments, environment).await,
        Command::Add(arguments) => add(&arguments, environment).await,
        Command::Edit(arguments) => edit(&arguments, environment).await,
        Command::Requeue(arguments) => requeue(&arguments, environment).await,
        Command::Purge(arguments) => purge(&arguments, environment).await,
    }
}

async fn list(arguments: &ListArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let letters = arguments.server.connect(environment).await?.dead_letters();
    let Page { queue, after, max, json } = &arguments.page;
    let is_listed = |cause| arguments.cause.is_none_or(|wanted| wanted == cause);
    let found = filtered(&letters, queue.as_ref(), is_listed, *after, to_fetch(*max)).await?;
    let found = Listing::new(found, *max);
    let rows: Vec<_> = found.items.iter().map(|letter| ShownLetter::of(letter, Decoding::Detect)).collect();
    let status = inspect::show(*json, &rows, ShownLetter::HEADING, ShownLetter::cells, "no dead letter");
    found.note_next_page("dead letters", |letter| letter.id);
    status
}

/// The next dead letters with a selected cause. Reads as many pages as needed to find `max`.
async fn filtered(
    letters: &DeadLetters,
    queue: Option<&QueueName>,
    is_selected: impl Fn(DeadLetterCause) -> bool,
    mut after: i64,
    max: u32,
) -> Result<Vec<DeadLetter>, Error> {
    let (mut found, mut size) = (Vec::new(), max);
    while found.len() < max as usize {
        let page = letters.list(queue, after, size).await?;
        let Some(last) = page.last() else { break };
        (after, size) = (last.id, PAGE);
        found.extend(page.into_iter().filter(|letter| is_selected(letter.cause)));
    }
    found.truncate(max as usize);
    Ok(found)
}

async fn show(arguments: &ShowArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let letters = arguments.server.connect(environment).await?.dead_letters();
    let letter = letters.get(arguments.id).await?.ok_or_else(|| missing(arguments.id))?;
    if arguments.raw {
        let body = letter.body.unwrap_or_default();
        terminal::say_exactly(body.as_bytes());
        return Ok(ExitStatus::Done);
    }
    terminal::say(
        serde_json::to_string(&ShownLetter::of(&letter, arguments.encoding.decoding()))
            .expect("texts and numbers are always JSON"),
    );
    Ok(ExitStatus::Done)
}

async fn edit(arguments: &EditArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let body = arguments.source.read(arguments.body.as_deref())?;
    let letters = arguments.server.connect(environment).await?.dead_letters();
    match letters.replace_body(arguments.id, &body).await? {
        true => Ok(ExitStatus::Done),
        false => Err(missing(arguments.id)),
    }
}

async fn requeue(arguments: &RequeueArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    if !arguments.all {
        for id in &arguments.ids {
            if !requeue_one(&broker, *id, arguments.from.as_deref()).await? {
                return Err(missing(*id));
            }
            terminal::remark(format_args!("dead letter {id} requeued"));
        }
        return Ok(ExitStatus::Done);
    }
    let letters = broker.dead_letters();
    let queue = arguments.queue.as_ref();
    let is_cancelled = |cause| cause == DeadLetterCause::Cancelled;
    let is_selected = |cause| arguments.cause.map_or(!is_cancelled(cause), |wanted| wanted == cause);
    if arguments.cause.is_none() && !filtered(&letters, queue, is_cancelled, 0, 1).await?.is_empty() {
        terminal::remark("cancelled jobs are skipped; --cause cancelled selects them");
    }
    if !arguments.yes {
        let found = filtered(&letters, queue, is_selected, 0, PAGE).await?;
        return would_do("requeue", found.len());
    }
    let page = async |after| {
        let found = filtered(&letters, queue, is_selected, after, PAGE).await?;
        Ok(found.iter().map(|letter| letter.id).collect())
    };
    change_many("dead letters requeued", page, |id| requeue_one(&broker, id, arguments.from.as_deref())).await
}

/// Requeues in one transaction, so the message is either still a dead letter or already requeued.
async fn requeue_one(broker: &Broker, id: i64, from: Option<&str>) -> Result<bool, Error> {
    let letters = broker.dead_letters();
    match from {
        None => letters.hand_back(id).await,
        Some(_) if letters.get(id).await?.is_none() => Ok(false),
        Some(from) => letters.resurrect(id, from).await.map(|_conversation| true),
    }
}

async fn purge(arguments: &PurgeArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let letters = broker.dead_letters();
    let (queue, age) = (arguments.queue.as_ref(), arguments.older_than);
    let mut watches = Vec::new();
    for (watch, its_queue) in watch::queues_with_dead_letters(&broker, queue).await? {
        if !watches.contains(&watch) && count_purged(&letters, Some(&its_queue), age).await? > 0 {
            watches.push(watch);
        }
    }
    if arguments.yes {
        terminal::remark(format_args!("{} dead letters removed", letters.purge(queue, age).await?));
    } else {
        let count = count_purged(&letters, queue, age).await?;
        terminal::remark(format_args!("would remove {count}; add --yes to confirm"));
    }
    for name in watches {
        terminal::remark(format_args!(
            "they include events of the watch {name}. A copy lacks those that came after the last reload, until `{}`",
            watch::reload_command(&name)
        ));
    }
    Ok(ExitStatus::Done)
}

/// How many dead letters a purge would remove.
async fn count_purged(
    letters: &DeadLetters,
    queue: Option<&QueueName>,
    age: Duration,
) -> Result<usize, Error> {
    let is_purged = |letter: &&DeadLetter| {
        let parked = letter.parked.to_system_time();
        let is_old = parked.is_some_and(|at| at.elapsed().unwrap_or_default() >= age);
        is_old && letter.cause != DeadLetterCause::Requeued
    };
    let (mut after, mut count) = (0, 0);
    loop {
        let page = letters.list(queue, after, PAGE).await?;
        let Some(last) = page.last() else { break };
        after = last.id;
        count += page.iter().filter(is_purged).count();
    }
    Ok(count)
}

/// Reports what `--yes` would do.
pub(super) fn would_do(verb: &str, count: usize) -> Result<ExitStatus, CliError> {
    let more = if count < PAGE as usize { "" } else { " or more" };
    terminal::remark(format_args!("would {verb} {count}{more}; add --yes to confirm"));
    Ok(ExitStatus::Done)
}

fn missing(id: i64) -> CliError {
    CliError::not_well(format!("there is no dead letter {id}"))
}
