//! `send --lines`: reads JSON lines from a file or a pipe and sends them in batches.
//!
//! A regular file is read twice, so that an invalid line sends nothing. A pipe can be read only once: the lines
//! before an invalid one are sent, and [`Progress`] tells the user where to continue.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Instant;

use tokio::sync::mpsc;

use super::dialog::{DialogArguments, Way};
use super::parse_line::LineFormat;
use crate::activator::text::file::{LineError, LineReader};
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::input::{self, InputArguments};
use crate::cli::terminal;
use crate::client::send::dialog_pool::MAX_RULE_AGE;
use crate::client::{ConversationHandle, ErrorKind, OutgoingMessage};

/// The default limit for one line.
const LINE_LIMIT: u64 = 128 << 20;
/// The most messages in one transaction.
const BATCH_MESSAGES: usize = 100;
/// A transaction takes no further message once its bodies have this many bytes.
const BATCH_BYTES: usize = 4 << 20;

/// The lines to send and how to read them.
pub(super) struct Source {
    path: PathBuf,
    file: File,
    /// How many bytes were validated. Lines that are appended to the file later are not sent.
    length: u64,
    input: InputArguments,
    format: LineFormat,
}

/// Messages for one transaction.
#[derive(Default)]
struct Batch {
    messages: Vec<OutgoingMessage>,
    /// The line of each message.
    lines: Vec<u64>,
    /// The line after these that cannot be read, and why.
    failure: Option<(u64, CliError)>,
}

impl Source {
    /// Opens the file, or stdin for `-`, and validates every line if it is a regular file.
    pub(super) async fn open(
        path: &Path,
        input: InputArguments,
        format: LineFormat,
    ) -> Result<Self, CliError> {
        let source =
            Self { path: path.to_owned(), file: input::open(path)?, length: u64::MAX, input, format };
        let validated = tokio::task::spawn_blocking(|| source.validated()).await;
        validated.map_err(|error| input::cannot_read(path).because(error))?
    }

    fn validated(mut self) -> Result<Self, CliError> {
        let failed = |error: io::Error| input::failed(&self.path, error);
        let mut file = &self.file;
        if !file.metadata().is_ok_and(|metadata| metadata.is_file()) {
            return Ok(self);
        }
        let start = file.stream_position().map_err(failed)?;
        let mut reader = self.reader();
        while self.next(&mut reader).map_err(|error| error.after("nothing was sent"))?.is_some() {}
        self.length = file.stream_position().map_err(failed)?.saturating_sub(start);
        file.seek(SeekFrom::Start(start)).map_err(failed)?;
        Ok(self)
    }

    fn reader(&self) -> LineReader<io::Take<&File>> {
        LineReader::new((&self.file).take(self.length), self.input.code_page, self.input.limit.or(LINE_LIMIT))
    }

    /// The message of the next line that is not blank.
    fn next(&self, reader: &mut LineReader<impl Read>) -> Result<Option<OutgoingMessage>, CliError> {
        loop {
            let parsed = match reader.next_line() {
                Ok(Some(line)) => self.format.parse(line),
                Ok(None) => return Ok(None),
                Err(error) => return Err(self.unreadable(reader.line(), error)),
            };
            let invalid =
                |reason| CliError::usage(format!("line {} is not a valid message: {reason}", reader.line()));
            if let Some(message) = parsed.map_err(invalid)? {
                return Ok(Some(message));
            }
        }
    }

    fn unreadable(&self, line: u64, error: LineError) -> CliError {
        match error {
            LineError::Io(error) => input::failed(&self.path, error),
            LineError::NotText(error) => {
                input::cannot_read(&self.path).because(input::suggest_code_page(error))
            }
            LineError::TooLong => CliError::usage(format!(
                "line {line} is {}",
                input::over_limit(self.input.limit.or(LINE_LIMIT))
            )),
        }
    }

    /// Reads batches until the input ends or fails, or until the receiver is dropped. Blocks.
    fn read_batches(&self, batches: &mpsc::Sender<Batch>) {
        let mut reader = self.reader();
        let (mut batch, mut bytes) = (Batch::default(), 0);
        batch.failure = loop {
            match self.next(&mut reader) {
                Ok(Some(message)) => {
                    bytes += message.body.len();
                    batch.messages.push(message);
                    batch.lines.push(reader.line());
                }
                Ok(None) => break None,
                Err(error) => break Some((reader.line(), error)),
            }
            if batch.messages.len() == BATCH_MESSAGES || bytes >= BATCH_BYTES {
                bytes = 0;
                if batches.blocking_send(std::mem::take(&mut batch)).is_err() {
                    return;
                }
            }
        };
        // Without a receiver, the command has already failed for another reason.
        let _ = batches.blocking_send(batch);
    }
}

/// The progress of sending. It outlives the send future, which an error or a signal can end at any point.
#[derive(Default)]
pub(super) struct Progress {
    sent: u64,
    conversation: Option<ConversationHandle>,
    /// The first line that is not known to be sent or rejected. `None` before and after the sending.
    next_line: Option<u64>,
    /// The last line of a transaction whose outcome is unknown.
    in_doubt_until: Option<u64>,
}

impl Progress {
    /// Adds to an error what the user needs in order to continue without duplicates.
    pub(super) fn explain(&self, error: CliError) -> CliError {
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

/// Sends the lines. A line that the server rejects is reported with its number, and the others are sent.
pub(super) async fn send(
    source: Source,
    mut way: Way,
    options: &DialogArguments,
    progress: &mut Progress,
) -> Result<ExitStatus, CliError> {
    let (sender, mut batches) = mpsc::channel(1);
    let reading = tokio::task::spawn_blocking(move || source.read_batches(&sender));
    let (mut rejected, mut failure) = (0_u64, None);
    let mut rule_read = Instant::now();
    while let Some(batch) = batches.recv().await {
        if let (Some(first), Some(last)) = (batch.lines.first(), batch.lines.last()) {
            // A pipe can stay open for days.
            if rule_read.elapsed() >= MAX_RULE_AGE {
                way = way.follow_rule(options).await?;
                rule_read = Instant::now();
            }

            (progress.next_line, progress.in_doubt_until) = (Some(*first), Some(*last));
            let sent = way.send(&batch.messages).await;
            if !sent.as_ref().is_err_and(|error| error.kind() == ErrorKind::CommitUnknown) {
                progress.in_doubt_until = None;
            }
            let outcomes;
            (way, outcomes) = sent?;
            (progress.next_line, progress.conversation) = (Some(last + 1), way.conversation());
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
        failure = batch.failure;
    }
    reading.await.map_err(|error| CliError::usage("cannot read the lines").because(error))?;
    progress.next_line = failure.as_ref().map(|(line, _)| *line);
    if progress.sent > 1 {
        way.warn_if_ended().await;
    }
    let ending = match progress.sent {
        0 => Err(way.abandon(CliError::not_well("no message was sent")).await),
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
        None => ending.map(|done| if rejected == 0 { done } else { ExitStatus::NotWell }),
    }
}
