//! `send`: one message, or one for each line of JSON, on a new dialog or on an existing one.

use std::path::Path;
use std::time::Duration;

use super::body::BodyArguments;
use super::dialog::{DialogArguments, Way, destination};
use super::line_source::Source;
use super::send_lines;
use super::sharing_risk;
use crate::activator::config::parse_duration;
use crate::admin::send_procedure::ProcedureCall;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::server::ServerArguments;
use crate::cli::short_name;
use crate::cli::stop::StopSignals;
use crate::client::{Broker, ConversationHandle, MessageTypeName, OutgoingMessage};

const EXAMPLES: &str = r#"Examples:
  ssbroker send //shop/web //shop/orders '{"id": 7}' --contract //shop/order --type //shop/new
  echo '{"type": "//shop/new"}' | ssbroker send --conversation $CONVERSATION --lines
  ssbroker send --conversation $CONVERSATION --type //shop/new --lines --file orders.jsonl
  ssbroker send //shop/web //shop/orders 7 --contract //shop/order --type //shop/new --delay 5m

With --lines, each line is {"body": BODY} or {"type": "NAME", "body": BODY}. BODY is a string, any
JSON, {"base64": ".."} or {"hex": ".."}. The lines that `receive`, `peek` and `dlq show` print are
accepted too. The lines share one dialog if the target is shared: by ssbroker.set_target, or because
a consumer of ssbroker reads it. Otherwise each gets its own, which keeps no order and prints no
conversation. Without the pump, choose --share-dialog or --dialog-per-message.
The lines of a pipe are sent as they arrive. After a signal, those already read are still sent.

It exits with 1 if the dialog has failed, as when the target does not accept the contract, or if
other code has ended the dialog of the lines. It warns and exits with 0 if it finds no such target
or the server holds the message, which may still arrive.

The dialog stays open until both sides have ended it; `ssbroker end` ends ours.

With --key or --delay, the procedure ssbroker.send takes the message and manages the dialog, so no
conversation is printed. `ssbroker setup print tables` creates that procedure."#;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
#[command(
    override_usage = "ssbroker send [OPTIONS] FROM TO [BODY]\n       ssbroker send [OPTIONS] --conversation GUID [BODY]"
)]
pub(in crate::cli) struct SendArguments {
    /// The sending service, the receiving service and the body; `-` reads the body from stdin
    #[arg(value_names = ["FROM", "TO", "BODY"], num_args = 0..=3)]
    words: Vec<String>,
    /// Send on this conversation instead of a new dialog
    #[arg(long, value_name = "GUID", conflicts_with_all = ["contract", "lifetime", "encrypted"])]
    conversation: Option<ConversationHandle>,
    #[command(flatten)]
    dialog: DialogArguments,
    /// Keep the order of all messages with this key, also across commands
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["conversation", "lifetime", "encrypted"])]
    key: Option<String>,
    /// Let the server send after this time, such as 30s or 2h; rounded up to whole seconds
    #[arg(long, value_name = "TIME", value_parser = delay_seconds)]
    #[arg(conflicts_with_all = ["conversation", "lifetime", "encrypted"])]
    delay: Option<i32>,
    /// Message type
    #[arg(long = "type", value_name = "NAME", default_value = "DEFAULT")]
    message_type: String,
    #[command(flatten)]
    body: BodyArguments,
    /// Send one message for each JSON line of stdin or --file. A file is validated before anything is sent
    #[arg(long, conflicts_with = "form")]
    lines: bool,
    /// With --lines, begin a dialog for each line, for a target that ends the conversation after each message
    #[arg(long, requires = "lines", conflicts_with_all = ["conversation", "key", "delay"])]
    dialog_per_message: bool,
    /// With --lines, send all lines in order on one dialog, for a target that never ends a conversation first
    #[arg(long, requires = "lines", conflicts_with_all = ["conversation", "key", "delay", "dialog_per_message"])]
    share_dialog: bool,
    #[command(flatten)]
    server: ServerArguments,
}

// The arguments of `send` that apply to `jobs add`.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct JobArguments {
    /// The body; `-` reads it from stdin
    #[arg(value_name = "BODY")]
    text: Option<String>,
    /// Deliver all messages with this key in order; jobs still run side by side
    #[arg(long, value_name = "TEXT")]
    key: Option<String>,
    /// Let the server send after this time, such as 30s or 2h; rounded up to whole seconds
    #[arg(long, value_name = "TIME", value_parser = delay_seconds)]
    delay: Option<i32>,
    /// Contract of the dialog [default: DEFAULT]
    #[arg(long, value_name = "NAME")]
    contract: Option<String>,
    /// Message type
    #[arg(long = "type", value_name = "NAME", default_value = "DEFAULT")]
    message_type: String,
    #[command(flatten)]
    body: BodyArguments,
    /// Add one job for each line {"body": BODY} of stdin or --file. A file is validated before anything is sent
    #[arg(long, conflicts_with = "form")]
    lines: bool,
}

pub(in crate::cli) async fn send(
    arguments: &SendArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let mut signals = StopSignals::listen()?;
    let (places, text) = read_words(&arguments.words, arguments.conversation).map_err(CliError::usage)?;
    let preparing = async {
        let content = Content::read(&arguments.body, text, &arguments.message_type, arguments.lines).await?;
        let broker = arguments.server.connect(environment).await?;
        Ok((content, arguments.way(broker.clone(), places).await?, broker))
    };
    let (content, way, broker) = unless_interrupted(&mut signals, preparing).await?;

    let outcome = content.send(way, &mut signals).await;
    if let (Err(error), Places::Between { from, .. }) = (&outcome, places)
        && error.status() == ExitStatus::NotWell
    {
        short_name::suggest_adding(&broker, &[from]).await;
    }
    outcome
}

/// Sends through the procedure `ssbroker.send`.
pub(in crate::cli) async fn send_job(
    arguments: &JobArguments,
    broker: Broker,
    queue: Option<&str>,
    from: &str,
    to: &str,
) -> Result<ExitStatus, CliError> {
    let mut signals = StopSignals::listen()?;
    let reading =
        Content::read(&arguments.body, arguments.text.as_deref(), &arguments.message_type, arguments.lines);
    let content = unless_interrupted(&mut signals, reading).await?;

    let call = ProcedureCall {
        from: from.to_owned(),
        to: to.to_owned(),
        queue: queue.map(str::to_owned),
        contract: arguments.contract.clone(),
        key: arguments.key.clone(),
        after_seconds: arguments.delay.unwrap_or(0),
    };
    content.send(Way::for_jobs(broker, call), &mut signals).await
}

async fn unless_interrupted<T>(
    signals: &mut StopSignals,
    work: impl Future<Output = Result<T, CliError>>,
) -> Result<T, CliError> {
    tokio::select! {
        outcome = work => outcome,
        () = signals.next() => Err(CliError::interrupted()),
    }
}

/// What a command sends.
enum Content {
    Message(OutgoingMessage),
    Lines(Source),
}

impl Content {
    async fn read(
        body: &BodyArguments,
        text: Option<&str>,
        message_type: &str,
        has_lines: bool,
    ) -> Result<Self, CliError> {
        let message_type = MessageTypeName::new(message_type)?;
        if !has_lines {
            return Ok(Self::Message(OutgoingMessage::new(message_type, body.read(text)?)));
        }

        let path = match (text, body.file.as_deref()) {
            (None, Some(file)) => file,
            (None | Some("-"), None) => Path::new("-"),
            _ => return Err(CliError::usage("with --lines the bodies come from standard input or --file")),
        };
        Source::open(path, body.input, body.line_format(message_type)).await.map(Self::Lines)
    }

    async fn send(self, way: Way, signals: &mut StopSignals) -> Result<ExitStatus, CliError> {
        match self {
            Self::Message(message) => unless_interrupted(signals, send_one(way, message)).await,
            Self::Lines(source) => send_lines::send(source, way, signals).await,
        }
    }
}

async fn send_one(way: Way, message: OutgoingMessage) -> Result<ExitStatus, CliError> {
    let (way, outcomes) = way.send(&[message]).await?;
    match outcomes.into_iter().find_map(|outcome| outcome.into_result().err()) {
        Some(refused) => Err(way.abandon(refused.into()).await),
        None => way.finish().await,
    }
}

fn delay_seconds(text: &str) -> Result<i32, String> {
    let delay: Duration = parse_duration(text).map_err(|error| error.to_string())?;
    i32::try_from(delay.as_nanos().div_ceil(1_000_000_000)).map_err(|_| "the limit is 68 years".to_owned())
}

/// Where messages go.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Places<'a> {
    Between { from: &'a str, to: &'a str },
    On(ConversationHandle),
}

/// Interprets the positional arguments: two services and a body, or only a body.
fn read_words(
    words: &[String],
    conversation: Option<ConversationHandle>,
) -> Result<(Places<'_>, Option<&str>), &'static str> {
    match (conversation, words) {
        (Some(conversation), []) => Ok((Places::On(conversation), None)),
        (Some(conversation), [body]) => Ok((Places::On(conversation), Some(body))),
        (Some(_), _) => Err("with --conversation, give only the body and no services"),
        (None, [from, to]) => Ok((Places::Between { from, to }, None)),
        (None, [from, to, body]) => Ok((Places::Between { from, to }, Some(body))),
        (None, _) => Err(
            "give the sending and the receiving service, or --conversation; `ssbroker jobs add QUEUE BODY` adds a job",
        ),
    }
}

impl SendArguments {
    async fn way(&self, broker: Broker, places: Places<'_>) -> Result<Way, CliError> {
        let (from, to) = match places {
            Places::Between { from, to } => (from, to),
            Places::On(conversation) => {
                // The first send reports a conversation that does not exist.
                if self.lines
                    && let Ok(destination) = broker.admin().destination_of(conversation).await
                {
                    sharing_risk::warn(&broker, &destination).await;
                }
                return Ok(Way::go_on(broker, conversation));
            }
        };
        let destination = destination(from, to, self.dialog.contract.as_deref());

        if self.share_dialog {
            broker.share_dialogs(to);
        }
        if self.key.is_some() || self.delay.is_some() {
            let call = ProcedureCall {
                from: from.to_owned(),
                to: to.to_owned(),
                queue: None,
                contract: self.dialog.contract.clone(),
                key: self.key.clone(),
                after_seconds: self.delay.unwrap_or(0),
            };
            Ok(Way::by_procedure(broker, call))
        } else if self.lines {
            Ok(Way::for_lines(broker, destination, &self.dialog, self.dialog_per_message).await?)
        } else {
            Ok(Way::begin(broker, destination, &self.dialog))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Places, read_words};
    use crate::client::ConversationHandle;

    #[test]
    fn words_are_two_services_and_a_body_or_a_body_alone() {
        let words =
            |count: usize| ["a", "b", "c"][..count].iter().map(|word| (*word).to_owned()).collect::<Vec<_>>();
        let between = Places::Between { from: "a", to: "b" };
        assert_eq!(read_words(&words(3), None), Ok((between, Some("c"))));
        assert_eq!(read_words(&words(2), None), Ok((between, None)));
        assert!(read_words(&words(1), None).is_err());
        let on = ConversationHandle::from_uuid(uuid::Uuid::from_u128(1));
        assert_eq!(read_words(&words(1), Some(on)), Ok((Places::On(on), Some("a"))));
        assert!(read_words(&words(2), Some(on)).is_err());
    }
}
