//! The jobs that are dead letters. It lists them, and follows an id to its letter and beyond a requeue.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::activator::Decoding;
use crate::admin::jobs::{BodyPart, Job, JobId, JobTable, WebhookId};
use crate::admin::repairs::Start;
use crate::admin::{Place, Selector};
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::listing::{Listing, to_fetch};
use crate::cli::preview::preview;
use crate::cli::stored::ShownLetter;
use crate::cli::{inspect, terminal};
use crate::client::{Broker, DeadLetter, DeadLetterCause, Error, ErrorKind};

/// What has become of a message.
pub(super) enum Fate {
    Dead(Box<DeadLetter>),
    /// It waits, runs or has finished.
    Job(Box<Job>),
}

/// Finds a job that is no longer stored under its own id.
pub(super) async fn follow(broker: &Broker, id: &JobId) -> Result<Fate, CliError> {
    let admin = broker.admin();
    let unknown = CliError::not_well(format!(
        "there is no job {id}; it may have finished or become a dead letter (see `ssbroker dlq list`)"
    ));
    if id.place != Place::Jobs {
        return Err(unknown);
    }
    let (first_letter, message) = match admin.dead_job(id.number).await {
        Ok(found) => found.ok_or(unknown)?,
        Err(error) if error.is_unreachable() => return Err(error.into()),
        Err(error) => return Err(unknown.because(CliError::from(error))),
    };

    locate(broker, &message).await?.ok_or_else(|| {
        CliError::not_well(format!(
            "job {id} became dead letter {first_letter}, which has since been requeued or deleted"
        ))
    })
}

/// Finds a message that has left its queue.
pub(super) async fn locate(broker: &Broker, message: &Selector) -> Result<Option<Fate>, CliError> {
    let admin = broker.admin();
    // A job that has failed again after a requeue is another letter with the same message.
    if let Some(letter) = admin.selected_ids(&Place::DeadLetters, message).await?.pop()
        && let Some(letter) = broker.dead_letters().get(letter).await?
        && letter.cause != DeadLetterCause::Requeued
    {
        return Ok(Some(Fate::Dead(Box::new(letter))));
    }

    for table in admin.unfinished_tables().await?.readable.into_iter().chain([JobTable::Finished]) {
        let mut jobs = match admin.list_jobs((table, message), None, 1, BodyPart::Whole).await {
            Err(error) if error.kind() == ErrorKind::ObjectMissing => continue,
            jobs => jobs?,
        };
        if let Some(job) = jobs.pop() {
            return Ok(Some(Fate::Job(Box::new(job))));
        }
    }
    Ok(None)
}

/// The ids of the dead letters that these jobs have become.
pub(super) async fn letters_of(broker: &Broker, ids: &[JobId]) -> Result<Vec<i64>, Error> {
    let mut letters = Vec::new();
    for id in JobId::numbers_in(ids, &Place::Jobs) {
        letters.extend(broker.admin().dead_job(id).await?.map(|(letter, _)| letter));
    }
    Ok(letters)
}

/// An id that `jobs show` takes, for each of these ascending letters. A letter that was no job has only its `webhook-id`.
pub(super) async fn ids_of(broker: &Broker, letters: &[DeadLetter]) -> Result<Vec<Value>, Error> {
    let Some((first, last)) = letters.first().zip(letters.last()) else { return Ok(Vec::new()) };
    let jobs = match broker.admin().jobs_of_letters(first.id, last.id).await {
        Err(error) if matches!(error.kind(), ErrorKind::ObjectMissing | ErrorKind::PermissionDenied) => {
            BTreeMap::new()
        }
        jobs => jobs?,
    };
    let id_of = |letter: &DeadLetter| {
        let message = WebhookId { conversation: letter.conversation, sequence: letter.sequence_number };
        jobs.get(&letter.id).map_or_else(|| json!(message.to_string()), |id| json!(id))
    };
    Ok(letters.iter().map(id_of).collect())
}

/// Lists the selected dead letters as the jobs that they were.
pub(super) async fn list(
    broker: &Broker,
    selector: &Selector,
    max: u32,
    is_json: bool,
) -> Result<ExitStatus, CliError> {
    let found =
        Listing::new(broker.admin().list_dead_letters(selector, Start::After(0), to_fetch(max)).await?, max);
    let mut rows = Vec::new();
    for (id, listed) in ids_of(broker, &found.items).await?.iter().zip(&found.items) {
        // The list has no bodies.
        if let Some(letter) = broker.dead_letters().get(listed.id).await? {
            if is_json {
                print(id, &letter, true);
            } else {
                rows.push(cells(id, &letter));
            }
        }
    }

    let heading = ["id", "state", "dead letter", "queue", "attempts", "body", "error"];
    let status = inspect::show(is_json, &rows, heading, Clone::clone, "no job in this state");
    found.note_more("jobs", "a larger --max");
    if !rows.is_empty() {
        terminal::remark("`ssbroker dlq requeue` runs a job again, and takes the number of its dead letter");
    }
    status
}

fn cells(id: &Value, letter: &DeadLetter) -> [String; 7] {
    [
        unquoted(id),
        state_of(letter).to_owned(),
        letter.id.to_string(),
        letter.queue.clone(),
        letter.attempts.to_string(),
        letter.body.as_ref().map(preview).unwrap_or_default(),
        letter.reason.lines().next().unwrap_or_default().to_owned(),
    ]
}

/// Prints a dead letter as the job that it was.
pub(super) fn print(id: &Value, letter: &DeadLetter, is_json: bool) {
    let state = state_of(letter);
    let shown = ShownLetter::of(letter, Decoding::Detect);
    if is_json {
        let mut line = json!(shown);
        line["id"] = id.clone();
        line["state"] = json!(state);
        line["error"] = json!(letter.reason);
        line["dead_letter"] = json!(letter.id);
        terminal::say(line);
        return;
    }

    let id = unquoted(id);
    terminal::say(shown.page(vec![("Id", id.clone()), ("State", state.to_owned())]));
    terminal::remark(format_args!(
        "\njob {id} is dead letter {0}; `ssbroker dlq requeue {0}` runs it again",
        letter.id
    ));
}

fn state_of(letter: &DeadLetter) -> &'static str {
    if letter.cause == DeadLetterCause::Cancelled { "cancelled" } else { "dead" }
}

fn unquoted(id: &Value) -> String {
    id.as_str().map_or_else(|| id.to_string(), str::to_owned)
}
