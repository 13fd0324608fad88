//! The dialog on which a command sends: a new one or an existing one.

use std::time::Duration;

use serde::Serialize;

use crate::activator::config::parse_duration;
use crate::admin::send_procedure::ProcedureCall;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::terminal;
use crate::client::{
    Broker, ConversationGroup, ConversationHandle, ConversationState, Dialog, DialogBuilder, Error,
    OutgoingMessage, SendOutcome,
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
    Separate(DialogBuilder),
    /// The server chooses the dialog, after the commit.
    Procedure(ProcedureCall),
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
    pub(super) fn begin(broker: Broker, describe: impl FnOnce(&Broker) -> DialogBuilder) -> Self {
        let group = ConversationGroup::random();
        let planned = describe(&broker).in_group(group);
        Self { broker, state: State::Planned(planned, group) }
    }

    /// A new dialog for each message.
    pub(super) fn separate(broker: Broker, describe: impl FnOnce(&Broker) -> DialogBuilder) -> Self {
        let state = State::Separate(describe(&broker));
        Self { broker, state }
    }

    /// Uses an existing conversation.
    pub(super) fn go_on(broker: Broker, conversation: ConversationHandle) -> Self {
        let dialog = broker.attach(conversation);
        Self { broker, state: State::Found(dialog) }
    }

    /// The dialogs of `ssbroker.send`.
    pub(super) fn by_procedure(broker: Broker, call: ProcedureCall) -> Self {
        Self { broker, state: State::Procedure(call) }
    }

    /// Sends in one transaction; each message has its own outcome.
    pub(super) async fn send(self, messages: &[OutgoingMessage]) -> Result<(Self, Vec<SendOutcome>), Error> {
        let Self { broker, state } = self;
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
            State::Separate(dialog) => {
                let outcomes = dialog.send_separately(messages).await?;
                (State::Separate(dialog), outcomes)
            }
            State::Procedure(call) => {
                let outcomes = broker.admin().send_by_procedure(&call, messages).await?;
                (State::Procedure(call), outcomes)
            }
        };
        Ok((Self { broker, state }, outcomes))
    }

    /// The conversation, once there is one.
    pub(super) fn conversation(&self) -> Option<ConversationHandle> {
        match &self.state {
            State::Planned(..) | State::Separate(_) | State::Procedure(_) => None,
            State::Begun(dialog, _) | State::Found(dialog) => Some(dialog.handle()),
        }
    }

    /// Ends a dialog that was begun here and on which no message was sent.
    pub(super) async fn abandon(self) -> Result<(), Error> {
        if let State::Begun(dialog, _) = &self.state {
            self.broker.admin().end_if_empty(dialog.handle(), None).await?;
        }
        Ok(())
    }

    /// Prints the conversation's handle and group, and warns if it has already failed.
    pub(super) async fn say(&self) -> Result<ExitStatus, CliError> {
        let (conversation, group) = match &self.state {
            State::Planned(..) => return Ok(ExitStatus::Done),
            State::Separate(dialog) => {
                Sent { conversation: None, group: None }.print();
                if let Ok(status) = dialog.status_of_all().await
                    && !status.reason.is_empty()
                {
                    terminal::remark(format_args!(
                        "messages to this service are not delivered; see `ssbroker outbox` and `ssbroker unsent list`: {}",
                        status.reason
                    ));
                }
                return Ok(ExitStatus::Done);
            }
            State::Procedure(_) => {
                Sent { conversation: None, group: None }.print();
                return Ok(ExitStatus::Done);
            }
            State::Begun(dialog, group) => (dialog.handle(), Some(*group)),
            State::Found(dialog) => (dialog.handle(), self.broker.group_of(dialog.handle()).await?),
        };
        let group = group.map(|group| group.as_uuid().to_string());
        Sent { conversation: Some(conversation.as_uuid().to_string()), group }.print();
        // The messages are sent, so a failure of this check must not make the caller send them again.
        if let Ok(status) = self.broker.admin().undelivered(conversation).await
            && status.state == Some(ConversationState::Failed)
        {
            terminal::remark(format_args!(
                "the conversation has failed; undelivered messages stay in the transmission queue, and the \
                 Error message is on the queue of the sending service"
            ));
        }
        Ok(ExitStatus::Done)
    }
}
