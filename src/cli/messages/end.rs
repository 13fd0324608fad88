//! `end`: ends one conversation, or all that a filter finds.

use futures_util::{StreamExt, stream};

use super::deleted_error::print_deleted;
use super::losses::{LossCounter, Losses, WayOut};
use crate::admin::ending::DeletedError;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::progress;
use crate::cli::server::ServerArguments;
use crate::cli::terminal;
use crate::client::counted;
use crate::client::{
    Broker, ConversationFilter, ConversationHandle, ConversationState, ConversationSummary, Error, ErrorKind,
};

/// Returns a row if conversations may be hidden from this login.
const HIDES_ENDPOINTS: &str =
    "SELECT 1 WHERE ISNULL(HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION'), 0) = 0;";
/// How many conversations are listed at once.
const PAGE: u32 = 1_000;
/// How many conversations are ended concurrently.
const SIDE_BY_SIDE: usize = 8;

const EXAMPLES: &str = "Examples:
  ssbroker end $CONVERSATION
  ssbroker end --service //shop/web --state disconnected-inbound
  ssbroker end --service //shop/web --state disconnected-inbound --yes

Ending a conversation deletes its unread messages, and gives up those in the transmission queue. While
the queue is disabled, it deletes the peer's pending messages too. The command then shows how many, and
needs --yes. It prints each Error message that it deletes.

A filter never selects conversations that carry event notifications.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct EndArguments {
    /// Handle of our side of the conversation
    #[arg(value_name = "GUID", required_unless_present_any = ["service", "to", "state"],
          conflicts_with_all = ["service", "to", "state"])]
    conversation: Option<ConversationHandle>,
    /// End all conversations of this service
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// End all conversations with this remote service
    #[arg(long, value_name = "NAME")]
    to: Option<String>,
    /// End all conversations in this state
    #[arg(long, value_name = "STATE")]
    state: Option<State>,
    /// End with this error code (above 0) and --text
    #[arg(long, value_name = "CODE", requires = "text", value_parser = clap::value_parser!(i32).range(1..))]
    error: Option<i32>,
    /// Text of the error
    #[arg(long, value_name = "TEXT", requires = "error")]
    text: Option<String>,
    /// Remove our side and its messages without notifying the peer (WITH CLEANUP)
    #[arg(long, conflicts_with = "error")]
    cleanup: bool,
    /// Confirm; needed with a filter, with --cleanup, and whenever messages would be deleted
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    server: ServerArguments,
}

/// States in the words of `sys.conversation_endpoints`.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum State {
    /// Begun, nothing sent
    StartedOutbound,
    /// Arrived in part
    StartedInbound,
    /// Open on both sides
    Conversing,
    /// Ended by the other side
    DisconnectedInbound,
    /// Ended on our side
    DisconnectedOutbound,
    /// Failed
    Error,
    /// Ended on both sides
    Closed,
}

pub(in crate::cli) async fn end(
    arguments: &EndArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    if arguments.conversation.is_none() && broker.execute(HIDES_ENDPOINTS, &[]).await?.first_row().is_some() {
        terminal::remark(
            "the filter finds only the conversations of queues on which this login has a permission; the others are \
             not visible without VIEW DEFINITION on the database",
        );
    }

    match arguments.conversation {
        Some(conversation) => arguments.end_named(&broker, conversation).await,
        None if arguments.yes => arguments.end_all(&broker).await,
        None => arguments.preview(&broker).await,
    }
}

impl EndArguments {
    fn filter(&self) -> ConversationFilter {
        ConversationFilter {
            service: self.service.clone(),
            far_service: self.to.clone(),
            state: self.state.map(State::meaning),
        }
    }

    fn error(&self) -> Option<(i32, &str)> {
        self.error.zip(self.text.as_deref())
    }

    fn counter<'a>(&self, broker: &'a Broker) -> LossCounter<'a> {
        LossCounter::new(broker, self.cleanup || self.error.is_some(), self.conversation)
    }

    /// Ends the conversation that was named. Without --yes it deletes no message.
    async fn end_named(
        &self,
        broker: &Broker,
        conversation: ConversationHandle,
    ) -> Result<ExitStatus, CliError> {
        let undelivered = broker.admin().undelivered(conversation).await?;
        let state = undelivered.state;
        let is_open = !matches!(
            state,
            None | Some(ConversationState::DisconnectedOutbound | ConversationState::Closed)
        );

        if is_open && undelivered.pending == Some(0) && !self.yes && !self.cleanup {
            match broker.admin().end_if_empty(conversation, self.error()).await {
                Ok(Some(error)) => {
                    print_deleted(conversation, &error);
                    return Ok(ExitStatus::Done);
                }
                // RECEIVE has found messages, even if this login cannot count them.
                Ok(None) => {
                    let losses = self.count(broker, conversation).await?;
                    return Err(needs_yes(conversation, losses, WayOut::Receive));
                }
                // Messages that cannot be received may still be counted.
                Err(error) if error.queue_is_disabled() || error.kind() == ErrorKind::PermissionDenied => {}
                Err(error) => return Err(error.into()),
            }
        }

        let losses = self.count(broker, conversation).await?;
        if self.cleanup && !self.yes {
            terminal::remark(format_args!(
                "would remove {conversation} and delete {losses}; add --yes to confirm"
            ));
            return Ok(ExitStatus::Done);
        }

        if !self.yes && state.is_none() {
            return Err(CliError::failed(format!(
                "conversation {conversation} does not exist, or this login cannot see it"
            )));
        }
        if !self.yes && !losses.is_nothing() {
            return Err(needs_yes(conversation, losses, losses.way_out()));
        }

        print_deleted(conversation, &self.end_one(broker, conversation).await?);
        if !losses.is_nothing() {
            terminal::remark(format_args!("deleted {losses}"));
        }
        Ok(ExitStatus::Done)
    }

    async fn count(&self, broker: &Broker, conversation: ConversationHandle) -> Result<Losses, Error> {
        let undelivered = broker.admin().undelivered(conversation).await?;
        let Some(state) = undelivered.state else {
            return Ok(Losses::UNKNOWN);
        };

        let service = broker.admin().service_of(conversation).await?;
        self.counter(broker).count(service, conversation, state, undelivered.pending).await
    }

    /// Lists the first page of conversations, and counts the conversations and messages of all pages.
    async fn preview(&self, broker: &Broker) -> Result<ExitStatus, CliError> {
        let mut counter = self.counter(broker);
        let mut after = None;
        let mut found = 0_u64;
        let mut losses = Losses::default();
        loop {
            let page = broker.conversations(&self.filter(), after, PAGE).await?;
            let Some(last) = page.last() else { break };
            after = Some(last.conversation);
            for ConversationSummary { conversation, state, service, far_service, .. } in &page {
                found += 1;
                if found <= u64::from(PAGE) {
                    terminal::say(format_args!("{conversation}  {state:?}  {service} -> {far_service}"));
                }
            }
            for one in counter.count_page(&page).await? {
                losses.add(one);
            }
        }
        let listed = u64::from(PAGE).min(found);
        let more = if found > listed { format!(" and {} more", found - listed) } else { String::new() };
        let deleted = if losses.is_nothing() { String::new() } else { format!(" and delete {losses}") };
        terminal::remark(format_args!("would end these {listed}{more}{deleted}; add --yes to confirm"));
        Ok(ExitStatus::Done)
    }

    async fn end_all(&self, broker: &Broker) -> Result<ExitStatus, CliError> {
        let progress = progress::counter("conversations ended");
        let mut after = None;
        let mut ended = 0_u64;
        let mut failed = 0_u64;
        let mut counter = self.counter(broker);
        let mut deleted = Losses::default();

        loop {
            let page = broker.conversations(&self.filter(), after, PAGE).await?;
            let Some(last) = page.last() else { break };
            after = Some(last.conversation);

            let conversations = page.iter().map(|listed| listed.conversation);
            let counted = conversations.zip(counter.count_page(&page).await?);

            let ending = counted.map(|(conversation, losses)| async move {
                self.end_one(broker, conversation).await.map(|error| (conversation, error, losses))
            });
            let mut outcomes = stream::iter(ending).buffer_unordered(SIDE_BY_SIDE);
            while let Some(outcome) = outcomes.next().await {
                match outcome {
                    Ok((conversation, error, losses)) => {
                        if !matches!(error, DeletedError::None) {
                            progress.suspend(|| print_deleted(conversation, &error));
                        }
                        ended += 1;
                        deleted.add(losses);
                    }
                    // Another session ended it first.
                    Err(error) if error.kind() == ErrorKind::DialogOver => {}
                    Err(error) if error.is_unreachable() => return Err(error.into()),
                    Err(error) => {
                        failed += 1;
                        progress.suspend(|| terminal::complain(&error));
                    }
                }
                progress.inc(1);
            }
        }

        progress.finish_and_clear();
        let deleted = if deleted.is_nothing() { String::new() } else { format!(" and deleted {deleted}") };
        terminal::remark(format_args!("ended {}{deleted}", counted(ended, "conversation")));
        Ok(if failed == 0 { ExitStatus::Done } else { ExitStatus::NotWell })
    }

    /// Ends a conversation, even if that deletes messages.
    async fn end_one(
        &self,
        broker: &Broker,
        conversation: ConversationHandle,
    ) -> Result<DeletedError, Error> {
        // The peer is not notified, so the library does not offer this.
        let cleanup = self.cleanup.then_some("END CONVERSATION @handle WITH CLEANUP;");
        broker.admin().end_unguarded(conversation, self.error(), cleanup).await
    }
}

fn needs_yes(conversation: ConversationHandle, losses: Losses, way_out: WayOut) -> CliError {
    let way_out = match way_out {
        WayOut::Receive => format!("take them with `ssbroker receive QUEUE --conversation {conversation}`"),
        WayOut::Wait => "wait for them with `ssbroker drain --wait 1m`".to_owned(),
        WayOut::Inspect => "see why they are pending with `ssbroker outbox`".to_owned(),
        WayOut::Count => "use a login that can count them, such as a member of db_owner".to_owned(),
    };
    CliError::failed(format!(
        "conversation {conversation} was not ended, because that would delete {losses}; {way_out}, or add --yes to \
         delete them"
    ))
}

impl State {
    fn meaning(self) -> ConversationState {
        match self {
            Self::StartedOutbound => ConversationState::StartedOutbound,
            Self::StartedInbound => ConversationState::StartedInbound,
            Self::Conversing => ConversationState::Conversing,
            Self::DisconnectedInbound => ConversationState::DisconnectedInbound,
            Self::DisconnectedOutbound => ConversationState::DisconnectedOutbound,
            Self::Error => ConversationState::Failed,
            Self::Closed => ConversationState::Closed,
        }
    }
}
