//! `receive`: takes messages off a queue and writes them out; what nobody read goes back.

use std::sync::Arc;
use std::time::Duration;

use super::encoding::EncodingArgument;
use super::line::line;
use super::output::{self, End};
use crate::activator::Decoding;
use crate::activator::config::parse_duration;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::server::ServerArguments;
use crate::cli::stop::StopSignals;
use crate::cli::{outage, terminal};
use crate::client::conversation::Ending;
use crate::client::conversation::guard::EndReport;
use crate::client::counted;
use crate::client::engine::{
    Consumer, DeliveryRef, EndRequest, Engine, EngineSettings, FailedAttempt, Reader, Source,
};
use crate::client::{
    Batch, Broker, Connectivity, ConversationHandle, Error, Message, QueueName, as_in_catalog,
};

/// How many messages are received in one transaction.
const AT_ONCE: u32 = 100;
/// How much longer the queue is read when the connection was lost during the wait.
const WAIT_AFTER_OUTAGE: Duration = Duration::from_secs(1);
/// How long the server gets to take messages back after an error or an interrupt.
const CLOSE_AFTER_ERROR: Duration = Duration::from_millis(500);

const EXAMPLES: &str = "Examples:
  ssbroker receive dbo.OrderQueue --max 1
  ssbroker receive dbo.OrderQueue --wait 1s >> orders.jsonl

A message leaves the queue once its line is written, or, in a pipe, once it is read. If the reading
program exits early, or on Ctrl-C, the other messages return to the queue. Only a killed command
(-9) can cause duplicates, which have the same conversation and sequence number.

A conversation that has failed, or that the peer has ended, is ended once it has no messages left.

Exit code 0 means that no more messages arrived, or that --max was reached. If the server stays
unreachable for 5 seconds, the exit code is 3.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct ReceiveArguments {
    /// Queue, with its schema if that is not dbo
    queue: QueueName,
    /// Maximum number of messages [default: no limit]
    #[arg(long, value_name = "NUMBER")]
    max: Option<u64>,
    /// Exit when no message has arrived for this long, such as 5s or 2m
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "1s")]
    wait: Duration,
    /// Select only messages of this conversation
    #[arg(long, value_name = "GUID")]
    conversation: Option<ConversationHandle>,
    #[command(flatten)]
    encoding: EncodingArgument,
    #[command(flatten)]
    server: ServerArguments,
}

pub(in crate::cli) async fn receive(
    arguments: &ReceiveArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let signals = StopSignals::listen()?;
    let broker = arguments.server.connect(environment).await?;
    let sessions = broker.sessions().clone();
    let settings = EngineSettings {
        source: arguments.conversation.map_or(Source::Queue, Source::Conversation),
        most_messages: AT_ONCE,
        takes_requeued: arguments.conversation.is_none(),
        ..EngineSettings::new(as_in_catalog(&sessions, arguments.queue.clone()).await?)
    };
    let mut reader = Reader::open(Arc::new(Engine::new(settings, Arc::default())), sessions).await?;
    let decoding = arguments.encoding.decoding();
    let mut printer = Printer { signals, decoding, left: arguments.max.unwrap_or(u64::MAX), end: None };
    let printed = print_all(&mut reader, &mut printer, &broker, arguments.wait).await;
    if printed.is_ok() {
        reader.finish().await;
        reader.close().await;
    } else {
        // Exiting in the middle of a RECEIVE would count toward the five rollbacks that disable a queue.
        let _ = tokio::time::timeout(CLOSE_AFTER_ERROR, reader.close()).await;
    }
    printed.map(|()| ExitStatus::Done)
}

async fn print_all(
    reader: &mut Reader,
    printer: &mut Printer,
    broker: &Broker,
    wait: Duration,
) -> Result<(), CliError> {
    let mut has_received = false;
    while printer.wants_more() {
        let lost = outage::lost(broker, reader.connectivity());
        let batch = tokio::select! {
            batch = next(reader, broker, wait) => batch,
            error = lost => Err(error),
            () = printer.signals.next() => return Err(CliError::interrupted()),
        };
        match batch {
            Ok(Some(batch)) => reader.process(batch, printer).await?,
            // The conversation that was asked for has been read to its end.
            Err(error) if error.dialog_is_over() && has_received => break,
            Err(error) => return Err(error.into()),
            Ok(None) => break,
        }
        has_received = true;
    }
    if printer.end == Some(End::Interrupted) {
        return Err(CliError::interrupted());
    }
    Ok(())
}

/// The next batch. `None` means that a server that was there had no message.
async fn next(reader: &mut Reader, broker: &Broker, mut wait: Duration) -> Result<Option<Batch>, Error> {
    let mut connectivity = reader.connectivity();
    loop {
        connectivity.mark_unchanged();
        if let Some(batch) = reader.next(Some(wait)).await? {
            return Ok(Some(batch));
        }
        outage::confirm(broker).await?;
        let is_connected = matches!(*connectivity.borrow(), Connectivity::Connected);
        if is_connected && !connectivity.has_changed().unwrap_or_default() {
            return Ok(None);
        }
        wait = WAIT_AFTER_OUTAGE;
    }
}

/// The consumer that writes messages to standard output.
struct Printer {
    signals: StopSignals,
    decoding: Decoding,
    /// How many more messages `--max` allows.
    left: u64,
    /// Why nothing more is written, for example because `head` has read enough.
    end: Option<End>,
}

impl Consumer for Printer {
    /// Writes the whole batch at once. Only the messages whose lines were read are committed.
    async fn begin(&mut self, messages: &[Message]) -> usize {
        let wanted = messages.iter().take(usize::try_from(self.left).unwrap_or(usize::MAX));
        let lines = wanted.map(|message| line(message, self.decoding)).collect();
        let written = output::write(lines, self.signals.next()).await;
        self.left -= written.lines as u64;
        self.end = written.end;
        written.lines
    }

    async fn handle(&mut self, _delivery: &mut DeliveryRef<'_>) -> Result<(), FailedAttempt> {
        Ok(())
    }

    async fn end(&mut self, mut request: EndRequest<'_>) -> Result<Option<EndReport>, Error> {
        let (report, conversation) = (request.run().await?, request.conversation);
        if report.unsent > 0 {
            terminal::remark(format_args!(
                "the server could not deliver {} of conversation {conversation}; see `ssbroker unsent list`",
                counted(report.unsent, "message")
            ));
        } else if report.ending == Ending::Pending {
            terminal::remark(format_args!(
                "conversation {conversation} stays open because messages sent on it may not have been delivered; \
                 see `ssbroker outbox`"
            ));
        }
        Ok(Some(report))
    }

    fn wants_more(&self) -> bool {
        self.left > 0 && self.end.is_none()
    }
}
