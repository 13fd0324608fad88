//! `peek` and `tail`: print the messages of a queue without removing them.

use std::time::{Duration, Instant};

use super::encoding::EncodingArgument;
use super::line::line;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::listing::{Listing, to_fetch};
use crate::cli::server::ServerArguments;
use crate::cli::{short_name, terminal};
use crate::client::{ConversationHandle, QueueLocation, QueueName};

/// The shortest pause between two polls of `tail`.
const PAUSE: Duration = Duration::from_millis(200);
/// The pause after a slow poll is this many times as long as the poll, to limit the load on a long queue.
const REST: u32 = 20;
/// The maximum number of messages that one poll of `tail` fetches.
const AT_ONCE: u32 = 100;

const PEEK_EXAMPLES: &str = "Examples:
  ssbroker peek dbo.OrderQueue --max 3
  ssbroker peek dbo.OrderQueue --conversation $CONVERSATION";

const TAIL_EXAMPLES: &str = "Example:
  timeout 1 ssbroker tail dbo.OrderQueue";

#[derive(Debug, clap::Args)]
#[command(after_help = PEEK_EXAMPLES)]
pub(in crate::cli) struct PeekArguments {
    /// Queue, with its schema if that is not dbo
    queue: QueueName,
    /// Maximum number of messages
    #[arg(long, value_name = "NUMBER", default_value_t = 10)]
    max: u32,
    /// Select only messages of this conversation
    #[arg(long, value_name = "GUID")]
    conversation: Option<ConversationHandle>,
    #[command(flatten)]
    encoding: EncodingArgument,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
#[command(after_help = TAIL_EXAMPLES)]
pub(in crate::cli) struct TailArguments {
    /// Queue, with its schema if that is not dbo
    queue: QueueName,
    /// Also show the messages that are already in the queue
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    encoding: EncodingArgument,
    #[command(flatten)]
    server: ServerArguments,
}

/// Prints the next messages.
pub(in crate::cli) async fn peek(
    arguments: &PeekArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let queue = short_name::resolve(&broker, &arguments.queue).await?;
    let found = broker.peek(queue, arguments.conversation, to_fetch(arguments.max)).await?;
    let found = Listing::new(found, arguments.max);
    found.items.iter().map(|message| line(message, arguments.encoding.decoding())).for_each(terminal::say);
    found.note_more("messages", "a larger --max");
    Ok(ExitStatus::Done)
}

/// Prints messages as they arrive, until interrupted. It misses a message that arrives and is received between two
/// polls.
pub(in crate::cli) async fn tail(
    arguments: &TailArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let queue = QueueLocation::from(short_name::resolve(&broker, &arguments.queue).await?);
    let mut place = if arguments.all { i64::MIN } else { broker.admin().last_arrival(&queue).await? };
    loop {
        let begun = Instant::now();
        let messages = broker.admin().arrivals(&queue, place, AT_ONCE).await?;
        let took = begun.elapsed();
        for (at, message) in &messages {
            place = *at;
            if terminal::write(line(message, arguments.encoding.decoding())).is_err() {
                return Ok(ExitStatus::Done);
            }
        }
        if messages.is_empty() {
            tokio::time::sleep(PAUSE.max(took * REST)).await;
        }
    }
}
