//! `timer`: starts a conversation timer, which puts a DialogTimer message on the conversation's queue.

use std::time::Duration;

use crate::activator::config::parse_duration;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::server::ServerArguments;
use crate::client::ConversationHandle;

const EXAMPLES: &str = "Example:
  ssbroker timer $CONVERSATION 30s";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct TimerArguments {
    /// Handle of our side of the conversation
    #[arg(value_name = "GUID")]
    conversation: ConversationHandle,
    /// Delay until the DialogTimer message arrives in our queue, in whole seconds, such as 30s or 2h
    #[arg(value_name = "TIME", value_parser = parse_duration)]
    after: Duration,
    #[command(flatten)]
    server: ServerArguments,
}

pub(in crate::cli) async fn timer(
    arguments: &TimerArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    broker.attach(arguments.conversation).timer(arguments.after).await?;
    Ok(ExitStatus::Done)
}
