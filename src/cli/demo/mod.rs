//! `demo`: runs the whole product end to end on the emulator.
//!
//! Requests are sent over a dialog pool. Event notifications wake the activator, which launches handler processes, and
//! each reply is verified. The scenario follows the sample activated application on Microsoft's team blog, with SHA-256
//! in place of MD5. `stage` sets everything up, `source` chooses the data to send, `traffic` sends and collects,
//! `ledger` verifies, and `staged_error` shows an Error message. `steps` names what happens, and `report` prints the
//! result. `shop`, its `jobs` and its `invoices` keep running afterwards with `--keep`.

#[cfg(feature = "console")]
pub(super) mod invoices;
#[cfg(feature = "console")]
mod jobs;
mod ledger;
mod report;
#[cfg(feature = "console")]
mod shop;
mod source;
mod stage;
mod staged_error;
mod steps;
mod traffic;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::exit::{CliError, ExitStatus};
use super::stop::StopSignals;
use super::terminal;

use report::DemoReport;
use source::Source;
use stage::Stage;
use steps::Steps;

/// How long to wait for the next reply, besides `--work`, before the remaining ones count as missing.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum number and size of synthetic messages. Every message is tracked in memory, and some bodies are held
/// there.
const MOST_MESSAGES: u64 = 10_000_000;
const LARGEST_MESSAGE: u64 = 64 << 20;
/// How many messages are sent from a folder without a readable file.
const GENERATED: u64 = 200;
/// Longest time a handler may spend on a message.
const LONGEST_WORK: Duration = Duration::from_secs(24 * 60 * 60);

const INTRODUCTION: &str = "This demo sends messages with the client library to an emulator of SQL Server.\n\
    The activator launches handler processes as the messages arrive, and the demo verifies each reply.";

const NEXT_STEPS: &str = "To try next:
  ssbroker demo --messages 96 --work 1s --min 2 --max 6    # the activator adds handlers while messages wait
  ssbroker demo --keep                                     # a small shop in the web console, until Ctrl-C
  ssbroker --help                                          # how to launch your own program";

/// The module that logs each failed job. The shop's jobs fail on purpose and the console shows their errors, whereas the
/// log would push the console's address off the screen.
pub(super) const MUTED_MODULE: &str = "ssbroker::client::engine::jobs::run";

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// Send the files in this folder, except `target` and `.git`; a large folder is sent only in part, and
    /// generated messages replace an empty one
    #[arg(default_value = ".", conflicts_with = "messages")]
    path: PathBuf,
    /// Send this many synthetic messages instead of files
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=MOST_MESSAGES))]
    messages: Option<u64>,
    /// Size of each synthetic message in bytes
    #[arg(long, value_name = "BYTES", default_value_t = 1024, requires = "messages",
        value_parser = clap::value_parser!(u64).range(..=LARGEST_MESSAGE))]
    size: u64,
    /// Time each handler spends on a message, as `20ms` or `1s`
    #[arg(long, value_parser = parse_duration, default_value = "0ms")]
    work: Duration,
    /// Handlers started by the first notification
    #[arg(long, default_value_t = 1)]
    min: u32,
    /// Maximum number of concurrent handlers
    #[arg(long, default_value_t = 4)]
    max: u32,
    /// Print one JSON object as the last line, without the steps and the staged Error message
    #[arg(long)]
    json: bool,
    /// Keep the emulator running afterwards, with a small shop, its jobs and its console, and print how to connect
    #[arg(long)]
    keep: bool,
}

/// Parses a duration such as `20ms`, `1s` or `5m`.
pub(super) fn parse_duration(text: &str) -> Result<Duration, String> {
    let digits = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let (number, unit) = text.split_at(digits);
    let number: u64 = number.parse().map_err(|_| format!("'{text}' does not begin with a number"))?;
    let duration = match unit {
        "ms" => Duration::from_millis(number),
        "s" => Duration::from_secs(number),
        "m" => Duration::from_secs(number.saturating_mul(60)),
        _ => return Err(format!("'{text}' needs a unit: ms (milliseconds), s (seconds) or m (minutes)")),
    };
    if duration > LONGEST_WORK { Err(format!("'{text}' is longer than a day")) } else { Ok(duration) }
}

pub(super) async fn run(arguments: Arguments) -> Result<ExitStatus, CliError> {
    let mut signals = StopSignals::listen()?;
    let source = tokio::select! {
        source = source(&arguments) => source?,
        () = signals.next() => return Ok(interrupted()),
    };
    if !arguments.json {
        terminal::remark(INTRODUCTION);
    }

    let stage = Stage::set(&arguments, Steps::new(&arguments, source.items.len() as u64)).await?;
    let mut shown = tokio::select! {
        shown = show(&stage, &source, &arguments) => shown,
        () = signals.next() => Ok(interrupted()),
    };
    if arguments.keep && !matches!(shown, Err(_) | Ok(ExitStatus::Interrupted)) {
        tokio::select! {
            Err(error) = keep(&stage) => shown = Err(error),
            () = signals.next() => stage.let_handlers_finish().await,
        }
    }
    // Also after an error, because a task that is still running would outlive the runtime.
    stage.clear().await;
    shown
}

#[cfg(feature = "console")]
use shop::run as keep;

#[cfg(not(feature = "console"))]
async fn keep(stage: &Stage) -> Result<(), CliError> {
    terminal::remark(stage.how_to_connect());
    std::future::pending().await
}

fn interrupted() -> ExitStatus {
    terminal::remark("interrupted");
    ExitStatus::Interrupted
}

/// Finds the data to send. A directory tree is scanned on a blocking thread, so that a signal can interrupt the wait.
async fn source(arguments: &Arguments) -> Result<Source, CliError> {
    if let Some(count) = arguments.messages {
        return Ok(Source::synthetic(count, arguments.size));
    }
    let path = arguments.path.clone();
    let size = arguments.size;
    let search = tokio::task::spawn_blocking(move || {
        let found = Source::files(&path)?;
        if found.items.iter().any(|item| item.read().is_ok()) {
            return Ok(found);
        }
        // A user who names no folder has not asked for files.
        if path != Path::new(".") {
            terminal::remark(format_args!(
                "{} has no file to send; sending {GENERATED} generated messages",
                path.display()
            ));
        }
        Ok(Source { skipped: found.skipped + found.items.len() as u64, ..Source::synthetic(GENERATED, size) })
    });
    search.await.map_err(|panic| CliError::failed("the search for files failed").because(panic))?
}

/// Sends everything and reports the result.
async fn show(stage: &Stage, source: &Source, arguments: &Arguments) -> Result<ExitStatus, CliError> {
    let report = perform(stage, source, arguments).await?;
    if arguments.json {
        terminal::say(report.to_json());
    } else {
        terminal::say(&report);
        if report.is_well() {
            terminal::remark(NEXT_STEPS);
        }
    }
    Ok(if report.is_well() { ExitStatus::Done } else { ExitStatus::NotWell })
}

async fn perform(stage: &Stage, source: &Source, arguments: &Arguments) -> Result<DemoReport, CliError> {
    let started = Instant::now();
    let reply_timeout = REPLY_TIMEOUT + arguments.work;
    let outcome = traffic::run(stage, source, reply_timeout).await?;
    let seconds = started.elapsed().as_secs_f64();

    // A staged error must not distract from a real one.
    let is_answered = outcome.counts.sent > 0 && outcome.lost == 0 && outcome.counts.faults.is_empty();
    if is_answered && !arguments.json {
        staged_error::run(stage, reply_timeout).await?;
    }

    let handlers = stage.stop_activator().await;
    let leaked_conversations = stage.open_conversations().await?;
    Ok(DemoReport::new(outcome, handlers, leaked_conversations, seconds))
}
