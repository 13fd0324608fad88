//! `jobs list` and `jobs show`.

use std::time::Duration;

use serde::Serialize;
use serde_json::json;

use super::dead::{self, Fate};
use super::unlisted;
use crate::activator::{BodyFields, Content, Decoding, rfc3339};
use crate::admin::jobs::{BodyPart, Job, JobId, JobState, JobTable, JobTables, WebhookId};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::listing::{Listing, to_fetch};
use crate::cli::preview::{hex_lines, preview};
use crate::cli::selector::{SelectorArguments, ShortNames};
use crate::cli::server::ServerArguments;
use crate::cli::table::table;
use crate::cli::{inspect, terminal};
use crate::client::{Body, Broker, DeadLetterCause, Error, ErrorKind, SqlDateTime, detect};
use crate::diagnosis::age;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ListArguments {
    /// List only these ids
    #[arg(value_name = "ID")]
    ids: Vec<JobId>,
    #[command(flatten)]
    filter: SelectorArguments,
    /// List only jobs that are running, due, waiting, finished, dead or cancelled [default: the first three]
    #[arg(long, value_parser = parse_state)]
    state: Option<State>,
    /// Maximum number of rows
    #[arg(long, value_name = "NUMBER", default_value_t = 100)]
    max: u32,
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ShowArguments {
    /// Id of the job, as in `jobs list` or after `job=` in the log, or an HTTP handler's webhook-id
    #[arg(value_parser = parse_id)]
    id: AnyId,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArguments,
}

#[derive(Clone, Copy, Debug)]
enum State {
    Stored(JobState),
    Dead,
    Cancelled,
}

fn parse_state(word: &str) -> Result<State, &'static str> {
    match word {
        "dead" | "dead-letter" | "failed" => Ok(State::Dead),
        "cancelled" => Ok(State::Cancelled),
        "queue" | "queued" | "ready" => {
            Err("`ssbroker peek QUEUE` shows the jobs that are still in their queue")
        }
        "delayed" | "recurring" | "scheduled" => {
            Err("`ssbroker schedule list` shows the delayed and recurring jobs")
        }
        _ => JobState::from_word(word)
            .map(State::Stored)
            .ok_or("use running, due, waiting, finished, dead or cancelled"),
    }
}

#[derive(Clone, Debug)]
enum AnyId {
    Job(JobId),
    Webhook(WebhookId),
}

fn parse_id(text: &str) -> Result<AnyId, &'static str> {
    WebhookId::parse(text).map_or_else(|| text.parse().map(AnyId::Job), |id| Ok(AnyId::Webhook(id)))
}

/// A delayed message is in none of the tables that these commands read, so it would seem to be gone.
fn reject_delayed(id: &JobId) -> Result<(), CliError> {
    if id.is_delayed() {
        return Err(CliError::usage(format!(
            "{id} is a delayed message, which `ssbroker find TEXT --json` shows"
        )));
    }
    Ok(())
}

pub(super) async fn list(
    arguments: &ListArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    arguments.ids.iter().try_for_each(reject_delayed)?;
    let state = match arguments.state {
        Some(State::Dead | State::Cancelled) => return list_dead(arguments, environment).await,
        Some(State::Stored(state)) => Some(state),
        None => None,
    };
    let is_history = state == Some(JobState::Finished);
    if is_history && arguments.filter.texts.error.is_some() {
        return Err(CliError::usage(
            "--error cannot be used with --state finished, because the history keeps no errors",
        ));
    }
    let broker = arguments.server.connect(environment).await?;
    let tables = if is_history {
        JobTables { readable: vec![JobTable::Finished], denied: Vec::new() }
    } else {
        broker.admin().unfinished_tables().await?
    };
    let mut selector = arguments.filter.resolve_for_jobs(&broker, ShortNames::Accepted).await?;
    selector.state = state;
    let body = if arguments.json { BodyPart::Whole } else { BodyPart::Start };
    let mut jobs = Vec::new();
    for &table in tables.readable.iter().rev() {
        if !arguments.ids.is_empty() {
            selector.ids = Some(JobId::numbers_in(&arguments.ids, &table.place()));
        }
        if jobs.len() <= arguments.max as usize {
            jobs.extend(
                broker.admin().list_jobs(table, &selector, None, to_fetch(arguments.max), body).await?,
            );
        }
    }
    let found = Listing::new(jobs, arguments.max);

    let is_overview = !arguments.json && arguments.ids.is_empty() && arguments.state.is_none();
    let notes = if is_overview { unlisted::notes(&broker, &selector).await } else { Vec::new() };
    let nothing = match is_history {
        true => "no finished job; a queue has a history only after `ssbroker jobs set QUEUE --keep 1d`",
        false if !notes.is_empty() => "nothing is running or waiting for an attempt",
        false => {
            "no job; `ssbroker peek QUEUE` shows the messages that are still in their queue, `ssbroker dlq list` the failed \
             ones, and `ssbroker find TEXT` searches both"
        }
    };
    let status = print(&found.items, arguments.json, nothing);
    found.note_more("jobs", "a larger --max");
    notes.iter().for_each(terminal::remark);
    for error in &tables.denied {
        terminal::remark(format_args!("this list is incomplete: {error}"));
    }
    status
}

async fn list_dead(arguments: &ListArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let mut selector = arguments.filter.resolve(&broker, ShortNames::Accepted).await?;
    if matches!(arguments.state, Some(State::Cancelled)) {
        selector.cause = Some(DeadLetterCause::Cancelled);
    } else {
        selector = selector.only_failed();
    }
    if !arguments.ids.is_empty() {
        selector.ids = Some(dead::letters_of(&broker, &arguments.ids).await?);
    }
    dead::list(&broker, &selector, arguments.max, arguments.json).await
}

pub(super) fn print(jobs: &[Job], is_json: bool, nothing: &str) -> Result<ExitStatus, CliError> {
    let rows: Vec<ShownJob<'_>> = jobs.iter().map(ShownJob::of).collect();
    let heading = ["id", "state", "when", "queue", "attempts", "body", "error"];
    inspect::show(is_json, &rows, heading, ShownJob::cells, nothing)
}

pub(super) async fn show(
    arguments: &ShowArguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    if let AnyId::Job(id) = &arguments.id {
        reject_delayed(id)?;
    }
    let broker = arguments.server.connect(environment).await?;
    let fate = match &arguments.id {
        AnyId::Job(id) => dead::fate_of(&broker, id).await?,
        AnyId::Webhook(id) => dead::locate(&broker, &id.selector()).await?.ok_or_else(|| {
            CliError::failed(format!(
                "there is no job {id}; it may have finished, or be an ordered message (see `ssbroker find {id}`)"
            ))
        })?,
    };
    let job = match fate {
        Fate::Job(job) => *job,
        Fate::Dead(letter) => {
            let id = match &arguments.id {
                AnyId::Job(id) => json!(id),
                AnyId::Webhook(_) => {
                    dead::ids_of(&broker, std::slice::from_ref(&*letter)).await?.pop().unwrap_or_default()
                }
            };
            dead::print(&id, &letter, arguments.json);
            return Ok(ExitStatus::Done);
        }
    };

    let present_id = JobId::of(&job);
    // A finished job keeps its id in another place.
    if let AnyId::Job(id) = &arguments.id
        && id.to_string() != present_id.to_string()
    {
        terminal::remark(format_args!("job {id} was a dead letter, and was requeued as {present_id}"));
    }
    if arguments.json {
        return print(&[job], true, "");
    }
    let first = [
        ("Id", present_id.to_string()),
        ("State", job.state.word().to_owned()),
        ("Queue", job.queue.clone()),
    ];
    let rows: Vec<_> = first
        .into_iter()
        .chain(details(&job, rfc3339, std::convert::identity))
        .map(|(label, value)| [label.to_owned(), value])
        .collect();
    terminal::say(table(&rows).trim_end());
    let content = content(&job);
    let bytes = content.after_headers();
    let text = detect::read(bytes).map_or_else(|| hex_lines(bytes), |text| text.text.into_owned());
    let body = (if job.is_cut() { "Start of the body" } else { "Body" }, text.as_str());
    for (label, text) in errors(&job).into_iter().chain([body]) {
        terminal::say(format_args!("\n{label}:\n{text}"));
    }
    Ok(ExitStatus::Done)
}

/// A job with its body, from the table or else from the history.
pub(in crate::cli) async fn find(broker: &Broker, id: i64) -> Result<Option<Job>, Error> {
    if let Some(job) = broker.admin().job(broker.admin().job_table().await?, id).await? {
        return Ok(Some(job));
    }
    match broker.admin().job(JobTable::Finished, id).await {
        Err(error) if error.kind() == ErrorKind::ObjectMissing => Ok(None),
        other => other,
    }
}

/// The last error, and the first one if it differs.
pub(in crate::cli) fn errors(job: &Job) -> Vec<(&'static str, &str)> {
    let first = job.first_error.as_deref().filter(|_| job.first_error != job.error);
    let errors = [("Last error", job.error.as_deref()), ("First error", first)];
    errors.into_iter().filter_map(|(label, text)| Some((label, text?))).collect()
}

/// The facts that a job has, each with its label, apart from its id, state, queue, errors and body. `time` and `text`
/// format the values.
pub(in crate::cli) fn details<T>(
    job: &Job,
    time: fn(SqlDateTime) -> T,
    text: fn(String) -> T,
) -> Vec<(&'static str, T)> {
    let count = |count: Option<i64>| count.filter(|count| *count > 0).map(|count| text(count.to_string()));
    let attempts = if job.state == JobState::Finished { "Attempts" } else { "Failed attempts" };
    let facts = [
        ("Type", Some(text(job.message_type.clone()))),
        (attempts, Some(text(job.attempts.to_string()))),
        ("Postponements", count(job.postponements)),
        ("Lost leases", count(job.lost_leases)),
        ("Arrived (UTC)", job.sent.or(job.stored).map(time)),
        ("Due (UTC)", job.due.map(time)),
        ("Started (UTC)", job.started.map(time)),
        ("Finished (UTC)", job.finished.map(time)),
        ("Running time", job.running_time.map(running_time).map(text)),
        ("Host", job.host.clone().map(text)),
        ("Process", count(job.process)),
        ("Service", Some(text(job.service.clone()))),
        ("Conversation", Some(text(job.conversation.as_uuid().to_string()))),
        ("Sequence number", Some(text(job.sequence.to_string()))),
    ];
    facts.into_iter().filter_map(|(label, value)| Some((label, value?))).collect()
}

pub(in crate::cli) fn running_time(time: Duration) -> String {
    match time.as_secs() {
        0 => format!("{} ms", time.as_millis()),
        seconds => age(i64::try_from(seconds).unwrap_or(i64::MAX)),
    }
}

/// The body of a job. One that is cut loses its envelope and an incomplete last character, so that it is still text.
pub(in crate::cli) fn content(job: &Job) -> Body {
    if !job.is_cut() {
        return job.body.clone();
    }
    let bytes = job.body.after_headers();
    let whole = match str::from_utf8(bytes) {
        Err(error) if error.error_len().is_none() => Some(&bytes[..error.valid_up_to()]),
        // An odd number of bytes would not be UTF-16.
        _ => [0, 2]
            .into_iter()
            .map(|cut| &bytes[..(bytes.len() & !1).saturating_sub(cut)])
            .find(|start| detect::read(start).is_some()),
    };
    Body::bytes(whole.unwrap_or(bytes))
}

#[derive(Serialize)]
struct ShownJob<'a> {
    #[serde(skip)]
    job: &'a Job,
    id: JobId,
    queue: &'a str,
    state: &'static str,
    attempts: i64,
    postponements: i64,
    error: Option<&'a str>,
    first_error: Option<&'a str>,
    due: Option<String>,
    started: Option<String>,
    finished: Option<String>,
    running_seconds: Option<f64>,
    host: Option<&'a str>,
    process: Option<i64>,
    service: &'a str,
    #[serde(rename = "type")]
    message_type: &'a str,
    conversation: String,
    sequence: i64,
    length: u64,
    /// Whether `body` is only the start, as in the history.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    truncated: bool,
    #[serde(flatten)]
    body: BodyFields,
}

impl<'a> ShownJob<'a> {
    fn of(job: &'a Job) -> Self {
        Self {
            job,
            id: JobId::of(job),
            queue: &job.queue,
            state: job.state.word(),
            attempts: job.attempts,
            postponements: job.postponements.unwrap_or(0),
            error: job.error.as_deref(),
            first_error: job.first_error.as_deref(),
            due: job.due.map(rfc3339),
            started: job.started.map(rfc3339),
            finished: job.finished.map(rfc3339),
            running_seconds: job.running_time.map(|time| time.as_secs_f64()),
            host: job.host.as_deref(),
            process: job.process,
            service: &job.service,
            message_type: &job.message_type,
            conversation: job.conversation.as_uuid().to_string(),
            sequence: job.sequence,
            length: job.length,
            truncated: job.is_cut(),
            body: Content::of(&content(job), Decoding::Detect).into_fields(),
        }
    }

    fn cells(&self) -> [String; 7] {
        let running = self.job.running_time.map(|time| format!("for {}", running_time(time)));
        [
            self.id.to_string(),
            self.state.to_owned(),
            self.finished.clone().or_else(|| self.due.clone()).or(running).unwrap_or_else(|| "-".to_owned()),
            self.queue.to_owned(),
            self.attempts.to_string(),
            preview(&content(self.job)),
            self.error.and_then(|error| error.lines().next()).unwrap_or_default().to_owned(),
        ]
    }
}
