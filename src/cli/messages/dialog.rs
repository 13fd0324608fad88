//! The dialog on which a command sends: a new one or an existing one.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::Serialize;

use super::delivery::{self, Trouble};
use super::sharing;
use crate::activator::config::parse_duration;
use crate::admin::destinations::Destination;
use crate::admin::send_procedure::ProcedureCall;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::terminal;
use crate::client::{
    Broker, ConversationGroup, ConversationHandle, Dialog, DialogBuilder, Error, OutgoingMessage, SendOutcome,
};

/// What a new dialog is begun with.
#[derive(Debug, clap::Args)]
pub(super) struct DialogArguments {
    /// Contract of the dialog [default: DEFAULT]
    #[arg(long, value_name = "NAME")]
    pub(super) contract: Option<String>,
    /// End the dialog with an error if it is still open after this time, as 30s or 2h
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    lifetime: Option<Duration>,
    /// Encrypt the dialog; this needs a database master key
    #[arg(long)]
    encrypted: bool,
}

impl DialogArguments {
    pub(super) fn describe(&self, broker: &Broker, from: &str, to: &str) -> DialogBuilder {
        let mut dialog = broker.dialog(from, to).encryption(self.encrypted);
        if let Some(contract) = &self.contract {
            dialog = dialog.contract(&**contract);
        }
        if let Some(lifetime) = self.lifetime {
            dialog = dialog.lifetime(lifetime);
        }
        dialog
    }
}

/// The dialog on which messages are sent.
pub(super) struct Way {
    broker: Broker,
    /// As the user has typed it. An existing conversation has none.
    destination: Option<Destination>,
    state: State,
}

enum State {
    /// A dialog that begins with the first messages, in this group.
    Planned(DialogBuilder, ConversationGroup),
    /// A dialog that this command has begun.
    Begun(Dialog, ConversationGroup),
    /// An existing dialog that this command did not begin.
    Found(Dialog),
    /// Each message gets a dialog like this one.
    Separate(DialogBuilder, Earlier),
    /// The server chooses the dialog, after the commit.
    Procedure(ProcedureCall),
}

/// The state of a destination before this command began its first separate dialog.
struct Earlier {
    /// The dialogs of other senders that had failed.
    dialogs: BTreeSet<ConversationHandle>,
    /// The id of its last message in `ssbroker.unsent`.
    last_unsent: i64,
    /// The dialog on which this command had sent until then.
    own_dialog: Option<ConversationHandle>,
}

#[derive(Serialize)]
struct Sent {
    conversation: Option<String>,
    group: Option<String>,
}

impl Sent {
    fn print(&self) {
        terminal::say(serde_json::to_string(self).expect("identifiers are always JSON"));
    }
}

impl Way {
    /// A new dialog, begun when there is something to send.
    pub(super) fn begin(broker: Broker, destination: Destination, options: &DialogArguments) -> Self {
        let group = ConversationGroup::random();
        let planned = options.describe(&broker, &destination.from, &destination.to).in_group(group);
        Self { broker, destination: Some(destination), state: State::Planned(planned, group) }
    }

    /// A new dialog for each message.
    pub(super) async fn separate(
        broker: Broker,
        destination: Destination,
        options: &DialogArguments,
    ) -> Result<Self, Error> {
        let dialog = options.describe(&broker, &destination.from, &destination.to);
        let earlier = Earlier {
            dialogs: broker.admin().failed_dialogs(&destination).await?,
            last_unsent: dialog.status_of_all(0).await?.last_unsent,
            own_dialog: None,
        };
        Ok(Self { broker, destination: Some(destination), state: State::Separate(dialog, earlier) })
    }

    /// Uses an existing conversation.
    pub(super) fn go_on(broker: Broker, conversation: ConversationHandle) -> Self {
        let dialog = broker.attach(conversation);
        Self { broker, destination: None, state: State::Found(dialog) }
    }

    /// The dialogs of `ssbroker.send`.
    pub(super) fn by_procedure(broker: Broker, destination: Destination, call: ProcedureCall) -> Self {
        Self { broker, destination: Some(destination), state: State::Procedure(call) }
    }

    /// Leaves this command's own dialog if its target has become separate. [`Self::finish`] still checks it.
    pub(super) async fn follow_rule(self, options: &DialogArguments) -> Result<Self, Error> {
        if matches!(self.state, State::Planned(..) | State::Begun(..))
            && let Some(destination) = &self.destination
            && sharing::must_separate(&self.broker, &destination.to).await?
        {
            let mut way = Self::separate(self.broker.clone(), destination.clone(), options).await?;
            if let Some(conversation) = self.conversation()
                && let State::Separate(_, earlier) = &mut way.state
            {
                terminal::remark(format_args!(
                    "the earlier lines were sent on conversation {}",
                    conversation.as_uuid()
                ));
                earlier.dialogs.remove(&conversation);
                earlier.own_dialog = Some(conversation);
            }
            return Ok(way);
        }
        Ok(self)
    }

    /// Sends in one transaction; each message has its own outcome.
    pub(super) async fn send(self, messages: &[OutgoingMessage]) -> Result<(Self, Vec<SendOutcome>), Error> {
        let Self { broker, destination, state } = self;
        let (state, outcomes) = match state {
            State::Planned(dialog, group) => {
                let (dialog, outcomes) = dialog.begin_with(messages).await?;
                (State::Begun(dialog, group), outcomes)
            }
            State::Begun(dialog, group) => {
                let outcomes = dialog.send_many(messages).await?;
                (State::Begun(dialog, group), outcomes)
            }
            State::Found(dialog) => {
                let outcomes = dialog.send_many(messages).await?;
                (State::Found(dialog), outcomes)
            }
            State::Separate(dialog, earlier) => {
                let outcomes = dialog.send_separately(messages).await?;
                (State::Separate(dialog, earlier), outcomes)
            }
            State::Procedure(call) => {
                let outcomes = broker.admin().send_by_procedure(&call, messages).await?;
                (State::Procedure(call), outcomes)
            }
        };
        Ok((Self { broker, destination, state }, outcomes))
    }

    /// The conversation, once there is one.
    pub(super) fn conversation(&self) -> Option<ConversationHandle> {
        match &self.state {
            State::Planned(..) | State::Separate(..) | State::Procedure(_) => None,
            State::Begun(dialog, _) | State::Found(dialog) => Some(dialog.handle()),
        }
    }

    /// Ends the command after the server has rejected every message, explains why, and returns `error`. A dialog that
    /// was begun here is ended.
    pub(super) async fn abandon(self, error: CliError) -> CliError {
        if let State::Begun(dialog, _) = &self.state
            && let Err(error) = self.broker.admin().end_if_empty(dialog.handle(), None).await
        {
            return error.into();
        }

        if let Some(destination) = &self.destination {
            delivery::rejected_contract(&self.broker, destination)
                .await
                .into_iter()
                .for_each(terminal::remark);
        } else if let Ok(Some(Trouble::Failed(cause))) = self.check().await {
            terminal::remark(cause);
        }
        error
    }

    /// Ends the command after messages were sent. It prints the conversation, also if that has failed.
    pub(super) async fn finish(&self) -> Result<ExitStatus, CliError> {
        let group = match &self.state {
            State::Begun(_, group) => Some(*group),
            // The messages are committed, so failing here would invite sending them again.
            State::Found(dialog) => self.broker.group_of(dialog.handle()).await.ok().flatten(),
            _ => None,
        };
        let conversation = self.conversation().map(|handle| handle.as_uuid().to_string());
        Sent { conversation, group: group.map(|group| group.as_uuid().to_string()) }.print();
        delivery::report(self.check().await)?;
        Ok(ExitStatus::Done)
    }

    /// Warns if other code has ended the dialog on which this command has sent its lines.
    pub(super) async fn warn_if_ended(&self) {
        let shared = match &self.state {
            State::Separate(_, earlier) => earlier.own_dialog,
            _ => self.conversation(),
        };
        if let Some(conversation) = shared {
            sharing::warn_if_ended(&self.broker, conversation).await;
        }
    }

    async fn check(&self) -> Result<Option<Trouble>, Error> {
        let Self { broker, destination, state } = self;
        if let Some(conversation) = self.conversation() {
            return delivery::of_conversation(broker, conversation, destination.as_ref()).await;
        }
        let Some(destination) = destination else { return Ok(None) };

        if let State::Separate(dialogs, earlier) = state {
            return check_separate(broker, destination, dialogs, earlier).await;
        }
        let dialogs = broker.dialog(&*destination.from, &*destination.to);
        let status = dialogs
            .contract(destination.contract.as_deref().unwrap_or("DEFAULT"))
            .status_of_all(i64::MAX)
            .await?;
        delivery::of_destination(broker, destination, &status.delivery.reason).await
    }
}

async fn check_separate(
    broker: &Broker,
    destination: &Destination,
    dialogs: &DialogBuilder,
    earlier: &Earlier,
) -> Result<Option<Trouble>, Error> {
    if let Some(dialog) = earlier.own_dialog {
        let trouble = delivery::of_conversation(broker, dialog, Some(destination)).await?;
        if matches!(trouble, Some(Trouble::Failed(_))) {
            return Ok(trouble);
        }
    }

    for &dialog in broker.admin().failed_dialogs(destination).await?.difference(&earlier.dialogs) {
        // A target can also answer a delivered message with an error, and that dialog may be another sender's.
        if broker.admin().undelivered(dialog).await?.pending != Some(0) {
            return delivery::of_conversation(broker, dialog, Some(destination)).await;
        }
    }

    // The pump ends a failed dialog within seconds, and moves its message to ssbroker.unsent.
    let status = dialogs.status_of_all(earlier.last_unsent).await?;
    if status.unsent > 0 {
        // It may also have ended dialogs that had failed earlier.
        let failed = broker.admin().failed_dialogs(destination).await?;
        if status.unsent > earlier.dialogs.difference(&failed).count() as u64 {
            return Ok(Some(Trouble::Failed(format!(
                "dialogs to \"{}\" have failed during this command, and their messages were not delivered; see \
                 `ssbroker unsent list`",
                destination.to
            ))));
        }
    }
    delivery::of_destination(broker, destination, &status.delivery.reason).await
}
