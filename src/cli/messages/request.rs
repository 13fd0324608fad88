//! `request`: sends a message and waits for the reply on its dialog.

use std::time::{Duration, Instant};

use super::body::BodyArguments;
use super::deleted_error::print_error;
use super::dialog::DialogArguments;
use super::encoding::EncodingParser;
use super::line::line;
use super::output;
use crate::activator::Decoding;
use crate::activator::config::{BodyEncoding, parse_duration, write_duration};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::server::ServerArguments;
use crate::cli::stop::StopSignals;
use crate::cli::{outage, terminal};
use crate::client::conversation::guard::{self, EndRule};
use crate::client::{
    Batch, Broker, Charset, ConversationHandle, Ending, Error, GroupMark, MessageKind, MessageTypeName,
    OutgoingMessage, QueueName,
};
use crate::printable::shell_word;

const EXAMPLES: &str = r#"Example:
  ssbroker request //shop/web //shop/orders '{"id": 7}' --contract //shop/order --type //shop/new"#;

const ENCODING_HELP: &str = "Encoding of the request and of the reply. With utf-16 or utf-8, a reply that is clearly in \
    another encoding is still read in that one. bytes sends text as utf-16 and prints the reply as base64. Without \
    this option the reply's encoding is detected [default: utf-16]";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, mut_arg("encoding", |option| option.value_parser(EncodingParser::TextOrBytes).help(ENCODING_HELP)))]
pub(in crate::cli) struct RequestArguments {
    /// Service that sends the request; the reply arrives in its queue
    from: String,
    /// Service that handles the request
    to: String,
    /// The body; `-` reads it from standard input
    body: Option<String>,
    #[command(flatten)]
    dialog: DialogArguments,
    /// Message type of the request
    #[arg(long = "type", value_name = "NAME", default_value = "DEFAULT")]
    message_type: String,
    #[command(flatten)]
    source: BodyArguments,
    /// How long to wait for the reply, as 5s or 2m
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "30s")]
    wait: Duration,
    #[command(flatten)]
    server: ServerArguments,
}

/// Prints the first reply, and ends the dialog unless more replies are waiting.
pub(in crate::cli) async fn request(
    arguments: &RequestArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let message_type = MessageTypeName::new(&*arguments.message_type)?;
    let question =
        OutgoingMessage::new(message_type, arguments.source.read_request(arguments.body.as_deref())?);
    let mut signals = StopSignals::listen()?;
    let broker = arguments.server.connect(environment).await?;
    let queue = broker.queue_of(&*arguments.from).await?;
    // While this receiver is connected, workers on the same queue leave the group alone.
    let group = GroupMark::CommandRequest.new_group();
    let mut receiver =
        broker.receive(queue.clone()).group(group).owning(group).max_messages(1).open().await?;
    let dialog = arguments.dialog.describe(&broker, &arguments.from, &arguments.to).in_group(group);
    let (dialog, outcomes) = dialog.begin_with(&[question]).await?;
    let decoding = decoding_of_reply(arguments.source.encoding);
    let asked = Asked { broker, queue, conversation: dialog.handle(), decoding };
    if let Some(refused) = outcomes.into_iter().find_map(|outcome| outcome.into_result().err()) {
        asked.end().await?;
        return Err(refused.into());
    }
    let begun = Instant::now();
    let mut failure = None;
    loop {
        let lost = outage::lost(&asked.broker, receiver.connectivity());
        let received = tokio::select! {
            error = lost => return Err(asked.interrupted_by(error)),
            received = receiver.next_within(arguments.wait.saturating_sub(begun.elapsed())) => received?,
            () = signals.next() => {
                drop(receiver);
                asked.end().await?;
                return Err(CliError::interrupted());
            }
        };
        let Some(mut batch) = received else {
            tokio::select! {
                confirmed = outage::confirm(&asked.broker) => confirmed,
                error = outage::lost(&asked.broker, receiver.connectivity()) => Err(error),
            }
            .map_err(|error| asked.interrupted_by(error))?;
            drop(receiver);
            return Err(asked.unanswered(&arguments.from, arguments.wait).await?);
        };
        let rule = match batch.messages().first().map(|message| &message.kind) {
            Some(MessageKind::Error(error)) => failure.insert(EndRule::RequestFailed(error.clone())).clone(),
            Some(MessageKind::EndDialog) => failure.clone().unwrap_or(EndRule::PeerEnded),
            _ => return asked.print_reply(batch, failure, &mut signals).await,
        };
        // An Error message overtakes the reply.
        let ending = batch.end_guarded(asked.conversation, rule.clone()).await?.ending;
        if ending == Ending::Unread
            && let Some(MessageKind::Error(error)) = batch.messages().first().map(|message| &message.kind)
        {
            print_error(asked.conversation, error);
        }
        let committed = batch.commit().await;
        // If only the answer was lost, the Error message is deleted, and an undelivered request may be too.
        if let Some(error) = rule.error().filter(|_| committed.is_err() && ending != Ending::Unread) {
            print_error(asked.conversation, error);
        }
        committed?;

        if ending != Ending::Unread {
            return Err(CliError::failed(match rule.error() {
                Some(error) => format!("the request failed: {error}"),
                None => format!(
                    "the other side ended the dialog without a reply{}",
                    asked.other_reader(&arguments.from).await
                ),
            }));
        }
    }
}

/// Scripts pass `--encoding utf-8` for the request to services that reply in `nvarchar`, and the other way round. So
/// for the reply, these two encodings are only a hint.
fn decoding_of_reply(named: Option<BodyEncoding>) -> Decoding {
    match named {
        Some(BodyEncoding::Text(charset @ (Charset::Utf8 | Charset::Utf16))) => Decoding::Expected(charset),
        other => other.into(),
    }
}

/// A request that was sent.
struct Asked {
    broker: Broker,
    queue: QueueName,
    conversation: ConversationHandle,
    decoding: Decoding,
}

impl Asked {
    /// Commits the reply once it is written. `failure` is the rule of an Error message that came before it.
    async fn print_reply(
        &self,
        mut batch: Batch,
        failure: Option<EndRule>,
        signals: &mut StopSignals,
    ) -> Result<ExitStatus, CliError> {
        let read_them =
            format!("ssbroker receive {} --conversation {}", shell_word(&self.queue), self.conversation);

        let lines = batch.messages().iter().map(|message| line(message, self.decoding)).collect();
        let written = output::write(lines, signals.next()).await;
        if written.lines == 0 {
            batch.give_back().await?;
            let text =
                format!("the reply could not be written and stays on the queue; read it with `{read_them}`");
            return Err(CliError::failed(text));
        }

        let mut rule = failure.unwrap_or(EndRule::Requested);
        let mut ending = batch.end_guarded(self.conversation, rule.clone()).await?.ending;
        while ending == Ending::Unread {
            rule = match batch.receive_more().await?.first().map(|next| &next.kind) {
                Some(MessageKind::Error(error)) => {
                    print_error(self.conversation, error);
                    EndRule::Failed(error.clone())
                }
                Some(MessageKind::EndDialog | MessageKind::DialogTimer) => rule,
                _ => {
                    let reply = batch.take_messages();
                    batch.keep_only(&reply).await?;
                    terminal::remark(format_args!(
                        "further replies stay on the queue; read them with `{read_them}`"
                    ));
                    break;
                }
            };
            ending = batch.end_guarded(self.conversation, rule.clone()).await?.ending;
        }

        batch.commit().await?;
        Ok(ExitStatus::Done)
    }

    /// The error for a server that was lost after the request was sent.
    fn interrupted_by(&self, error: Error) -> CliError {
        error.during(format_args!("waiting for the reply on conversation {}", self.conversation)).into()
    }

    /// Ends the dialog, unless a reply has just arrived.
    async fn end(&self) -> Result<(), CliError> {
        let mut session = self.broker.sessions().get().await?;
        session.begin().await?;
        guard::end(&mut session, &self.queue, self.conversation, &EndRule::Requested).await?;
        Ok(session.commit().await?)
    }

    /// The end of an error message, which names the activation procedure of our own queue if it has one.
    async fn other_reader(&self, from: &str) -> String {
        let Ok(Some(procedure)) = self.broker.admin().reader_of_service(from).await.map(|it| it.procedure)
        else {
            return String::new();
        };
        format!(
            ". The activation procedure {procedure} also reads {} and may have taken the reply; send requests from a \
             service with a queue of its own",
            self.queue
        )
    }

    /// Ends the dialog after the wait has timed out, and reports the state of the request.
    async fn unanswered(&self, from: &str, wait: Duration) -> Result<CliError, CliError> {
        let status = self.broker.delivery_status(self.conversation).await?;
        self.end().await?;
        let wait = write_duration(wait);
        Ok(CliError::failed(if status.reason.is_empty() {
            format!(
                "no reply within {wait}; the request may still be handled{}",
                self.other_reader(from).await
            )
        } else {
            format!("no reply within {wait}, because the request has not been delivered: {}", status.reason)
        }))
    }
}
