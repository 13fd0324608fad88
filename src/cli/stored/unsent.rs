//! `unsent`: lists, resends and deletes messages that were never delivered.

use super::change_many::{Change, change_many};
use super::dead_letters::would_do;
use super::shown::ShownUnsent;
use super::{Page, server_time};
use crate::admin::repairs::Start;
use crate::admin::{Place, Selector};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::inspect;
use crate::cli::listing::{Listing, to_fetch};
use crate::cli::purge::{Purge, selection};
use crate::cli::selector::{LISTED, TextArguments};
use crate::cli::server::ServerArguments;
use crate::client::{Broker, DialogPool, Error, ErrorKind, PoolOptions, UnsentMessage};

#[derive(Debug, clap::Subcommand)]
pub(in crate::cli) enum Command {
    /// List unsent messages, oldest first
    #[command(after_help = "Example:\n  ssbroker unsent list --json")]
    List(ListArguments),
    /// Send unsent messages again; those that fail again return to the list with new numbers
    #[command(after_help = "Examples:\n  ssbroker unsent resend 1\n  ssbroker unsent resend --all --yes")]
    Resend(ResendArguments),
    /// Delete unsent messages; none of ssbroker's roles permits this
    #[command(after_help = "Example:\n  ssbroker unsent purge --containing ann@example.com --yes")]
    Purge(PurgeArguments),
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ListArguments {
    #[command(flatten)]
    texts: TextArguments,
    #[command(flatten)]
    page: Page,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
#[command(group = selection())]
pub(in crate::cli) struct PurgeArguments {
    #[command(flatten)]
    purge: Purge,
    #[command(flatten)]
    texts: TextArguments,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ResendArguments {
    /// Numbers, as the list shows them
    #[arg(value_name = "NUMBER", required_unless_present = "all", conflicts_with = "all")]
    ids: Vec<i64>,
    /// Send all unsent messages
    #[arg(long)]
    all: bool,
    /// Confirm --all, which is otherwise a dry run
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    server: ServerArguments,
}

pub(in crate::cli) async fn run(command: Command, environment: &Environment) -> Result<ExitStatus, CliError> {
    match command {
        Command::List(arguments) => list(&arguments, environment).await,
        Command::Purge(arguments) => purge(&arguments, environment).await,
        Command::Resend(arguments) => resend(&arguments, environment).await,
    }
}

async fn list(arguments: &ListArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let Page { after, max, json } = arguments.page;
    let found =
        broker.admin().list_unsent(&arguments.texts.selector(), Start::After(after), to_fetch(max)).await?;
    let found = Listing::new(found, max);
    let status = print(&broker, &found.items, json).await;
    found.note_next_page("unsent messages", |message| message.id);
    status
}

async fn print(broker: &Broker, messages: &[UnsentMessage], is_json: bool) -> Result<ExitStatus, CliError> {
    let now = server_time(broker).await?;
    let rows: Vec<_> = messages.iter().map(ShownUnsent::of).collect();
    inspect::show(is_json, &rows, ShownUnsent::HEADING, |row| row.cells(now), "no unsent message")
}

async fn purge(arguments: &PurgeArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let selector = arguments.purge.narrow(arguments.texts.selector());
    if !arguments.purge.yes {
        let messages = broker.admin().list_unsent(&selector, Start::After(0), LISTED).await?;
        print(&broker, &messages, false).await?;
    }
    arguments.purge.run(&broker, &Place::Unsent, &selector, "unsent message").await
}

async fn resend(arguments: &ResendArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let all = async || broker.admin().selected_ids(&Place::Unsent, &Selector::default()).await;
    if arguments.all && !arguments.yes {
        return would_do("send", all().await?.len());
    }
    let resender = Resender::new(&broker)?;
    let sent = if arguments.all {
        change_many("message", "sent", &all().await?, Change::Resend(&resender)).await
    } else {
        resend_each(&resender, &arguments.ids).await
    };
    resender.finish(sent).await
}

async fn resend_each(resender: &Resender, ids: &[i64]) -> Result<ExitStatus, CliError> {
    for id in ids {
        if !resender.send(*id).await? {
            return Err(CliError::failed(format!("there is no unsent message {id}")));
        }
    }
    Ok(ExitStatus::Done)
}

/// Sends unsent messages again, in order.
pub(in crate::cli) struct Resender {
    plain: DialogPool,
    encrypted: DialogPool,
}

impl Resender {
    pub(in crate::cli) fn new(broker: &Broker) -> Result<Self, Error> {
        // One dialog for each destination keeps the order, if the target is shared.
        let pool = |encrypts| broker.dialog_pool(PoolOptions::default().width(1).encryption(encrypts));
        Ok(Self { plain: pool(false)?, encrypted: pool(true)? })
    }

    /// Returns whether there was such a message.
    pub(super) async fn send(&self, id: i64) -> Result<bool, Error> {
        self.plain.send_unsent_using(&self.encrypted, id).await
    }

    /// Waits until the messages are delivered. `sent` becomes an error if some have failed again.
    pub(in crate::cli) async fn finish<T>(self, sent: Result<T, CliError>) -> Result<T, CliError> {
        if sent.as_ref().is_err_and(|error| error.status() == ExitStatus::Unreachable) {
            return sent;
        }
        let closed = close(&self.plain).await.and(close(&self.encrypted).await);
        let outcome = sent?;
        match closed {
            Ok(()) => Ok(outcome),
            Err(error) if error.kind() == ErrorKind::MessageRefused => {
                Err(CliError::from(error).after("sending has failed again, so fix the cause first"))
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// Without the pump, the pool has a dialog for each message. Ending thousands can take longer than one call may.
async fn close(pool: &DialogPool) -> Result<(), Error> {
    loop {
        let open_before = pool.stats().open;
        match pool.close().await {
            Err(error) if error.kind() == ErrorKind::Timeout && pool.stats().open < open_before => {}
            closed => return closed,
        }
    }
}
