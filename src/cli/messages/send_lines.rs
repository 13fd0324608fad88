//! `send --lines`: sends the JSON lines of a file or a pipe in batches.
//!
//! A pipe can be read only once: the lines before an invalid one are sent, and [`Progress`] tells the user where to
//! continue.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::dialog::Way;
use super::line_batches::Batches;
use super::line_source::Source;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::stop::StopSignals;
use crate::cli::terminal;
use crate::client::{ConversationHandle, ErrorKind};

/// How long the command may take to stop before it explains the delay.
const SILENT_STOP: Duration = Duration::from_secs(1);

/// The progress of sending. It outlives the send future, which an error or a signal can end at any point.
#[derive(Default)]
struct Progress {
    sent: u64,
    conversation: Option<ConversationHandle>,
    /// The first line that is not known to be sent or rejected. `None` before and after the sending.
    next_line: Option<u64>,
    /// The last line of a transaction whose outcome is unknown.
    in_doubt_until: Option<u64>,
}

impl Progress {
    /// Adds to an error what the user needs in order to continue without duplicates.
    fn explain(&self, error: CliError) -> CliError {
        let mut text = match (self.sent, self.conversation) {
            (1, Some(handle)) => format!("1 message was sent on conversation {}", handle.as_uuid()),
            (sent @ 2.., Some(handle)) => {
                format!("{sent} messages were sent on conversation {}", handle.as_uuid())
            }
            (0, _) if self.next_line.is_none() => return error,
            (1, None) => "1 message was sent".to_owned(),
            (sent, _) => format!("{sent} messages were sent"),
        };
        if let Some(line) = self.next_line {
            text = format!("stopped at line {line} after {text}");
            if let Some(last) = self.in_doubt_until {
                text = format!("{text}; lines {line} to {last} may have been sent as well");
            }
        }
        error.after(text)
    }
}

/// Sends the lines. The first signal stops the reading, and only a second one stops the sending.
pub(super) async fn send(
    source: Source,
    way: Way,
    signals: &mut StopSignals,
) -> Result<ExitStatus, CliError> {
    let stop = CancellationToken::new();
    let mut progress = Progress::default();
    let second_signal = async {
        signals.next().await;
        stop.cancel();
        if tokio::time::timeout(SILENT_STOP, signals.next()).await.is_err() {
            terminal::remark("sending the lines that were already read; a second signal discards them");
            signals.next().await;
        }
    };

    let outcome = tokio::select! {
        biased;
        () = second_signal => Err(CliError::interrupted()),
        outcome = send_batches(source, way, &stop, &mut progress) => outcome,
    };
    outcome.map_err(|error| progress.explain(error))
}

/// A line that the server rejects is reported with its number, and the others are sent.
async fn send_batches(
    source: Source,
    mut way: Way,
    stop: &CancellationToken,
    progress: &mut Progress,
) -> Result<ExitStatus, CliError> {
    let mut batches = Batches::start(source, stop.clone());
    let mut rejected = 0_u64;
    let mut failure = None;
    while let Some(batch) = batches.next().await? {
        if let (Some(first), Some(last)) = (batch.lines.first(), batch.lines.last()) {
            progress.next_line = Some(*first);
            progress.in_doubt_until = Some(*last);
            let sent = way.send(&batch.messages).await;
            if !sent.as_ref().is_err_and(|error| error.kind() == ErrorKind::CommitUnknown) {
                progress.in_doubt_until = None;
            }
            let outcomes;
            (way, outcomes) = sent?;
            progress.next_line = Some(last + 1);
            progress.conversation = way.conversation();
            for outcome in outcomes {
                let line = batch.lines[outcome.index()];
                match outcome.into_result() {
                    Ok(()) => progress.sent += 1,
                    Err(error) => {
                        rejected += 1;
                        terminal::remark(format_args!(
                            "line {line} is not sent: {}",
                            terminal::chain(&CliError::from(error))
                        ));
                    }
                }
            }
        }
        failure = failure.or(batch.failure);
    }

    let may_have_lost = progress.sent > 1 && way.report_if_ended().await;
    if stop.is_cancelled() {
        if progress.sent > 0
            && let Err(undelivered) = way.report_delivery().await
        {
            terminal::complain(&undelivered);
        }
        return Err(failure.map_or_else(CliError::interrupted, |(_, error)| {
            error.after("interrupted").with_status(ExitStatus::Interrupted)
        }));
    }

    progress.next_line = failure.as_ref().map(|(line, _)| *line);
    let ending = match progress.sent {
        0 => Err(way.abandon(CliError::failed("no message was sent")).await),
        _ => way.finish().await,
    };
    match failure {
        Some((_, error)) => {
            // The user would otherwise continue after lines that have not arrived.
            if let Err(undelivered) = &ending
                && progress.sent > 0
            {
                terminal::complain(undelivered);
            }
            Err(error)
        }
        None => ending.map(|done| if rejected == 0 && !may_have_lost { done } else { ExitStatus::NotWell }),
    }
}
