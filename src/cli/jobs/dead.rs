//! The jobs that are dead letters. It lists them, and follows an id to its letter and beyond a requeue.

use serde_json::{Value, json};

use super::list::find;
use crate::activator::Decoding;
use crate::admin::jobs::{BodyPart, DeadJob, Job, JobId, JobState, JobTable, WebhookId};
use crate::admin::repairs::Start;
use crate::admin::{Place, Selector};
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::listing::{Listing, to_fetch};
use crate::cli::preview::preview;
use crate::cli::stored::ShownLetter;
use crate::cli::{inspect, terminal};
use crate::client::{Broker, DeadLetter, DeadLetterCause, Error, ErrorKind, QueueName};

/// What has become of a message.
pub(in crate::cli) enum Fate {
    Dead(Box<DeadLetter>),
    /// It waits, runs or has finished.
    Job(Box<Job>),
}

/// Finds the job with this id, wherever it is now.
pub(in crate::cli) async fn fate_of(broker: &Broker, id: &JobId) -> Result<Fate, CliError> {
    let stored = match id.place {
        Place::Retries => broker.admin().job(JobTable::Retries, id.number).await?,
        Place::DeadLetters => broker.admin().job(JobTable::Requeued, id.number).await?,
        _ => find(broker, id.number).await?,
    };
    match stored {
        Some(job) => Ok(Fate::Job(Box::new(job))),
        None => follow(broker, id).await,
    }
}

/// The dead letter that `jobs run` requeues for this id. The error says why the job cannot run.
pub(super) async fn letter_to_run(
    broker: &Broker,
    id: &JobId,
    only_queue: Option<&str>,
) -> Result<DeadLetter, CliError> {
    let fate = fate_of(broker, id).await?;
    let queue = match &fate {
        Fate::Dead(letter) => letter.queue.clone(),
        Fate::Job(job) => job.queue.clone(),
    };
    if let Some(only) = only_queue.filter(|only| *only != queue) {
        return Err(CliError::failed(format!("there is no job {id} in {only}; it belongs to {queue}")));
    }

    let problem = match fate {
        Fate::Job(job) if job.state == JobState::Finished => {
            "has finished; add a new job to repeat it".to_owned()
        }
        Fate::Job(job) => format!("is now job {}, which is {}", JobId::of(&job), job.state.word()),
        Fate::Dead(letter) if letter.cause == DeadLetterCause::Cancelled => {
            format!("was cancelled; `ssbroker dlq requeue {}` undoes that", letter.id)
        }
        Fate::Dead(letter) => {
            if !broker.admin().queue_access(&QueueName::new(&queue)?).await?.is_missing() {
                return Ok(*letter);
            }
            format!("is dead, and its queue {queue} does not exist; run `ssbroker doctor`")
        }
    };
    Err(CliError::failed(format!("job {id} {problem}")))
}

/// Finds a job that is no longer stored under its own id.
async fn follow(broker: &Broker, id: &JobId) -> Result<Fate, CliError> {
    let admin = broker.admin();
    let unknown = CliError::failed(format!(
        "there is no job {id}; it may have finished or become a dead letter (see `ssbroker dlq list`)"
    ));
    if id.place != Place::Jobs {
        return Err(unknown);
    }
    let dead = match admin.dead_job(id.number).await {
        Ok(found) => found.ok_or(unknown)?,
        Err(error) if error.is_unreachable() => return Err(error.into()),
        Err(error) => return Err(unknown.because(CliError::from(error))),
    };

    if let Some(letter) = letter_of(broker, &dead).await? {
        return Ok(Fate::Dead(Box::new(letter)));
    }
    stored_job(broker, &dead.message.selector()).await?.ok_or_else(|| {
        CliError::failed(format!(
            "job {id} became dead letter {}, which has since been requeued or deleted",
            dead.letter
        ))
    })
}

/// The dead letter that has the message of this job.
async fn letter_of(broker: &Broker, job: &DeadJob) -> Result<Option<DeadLetter>, Error> {
    // A job that has failed again after a requeue is another letter with the same message.
    let ids = (!job.has_unique_message()).then(|| vec![job.letter]);
    last_letter(broker, &Selector { ids, ..job.message.selector() }).await
}

/// The newest selected letter, unless it is requeued.
async fn last_letter(broker: &Broker, selector: &Selector) -> Result<Option<DeadLetter>, Error> {
    let Some(number) = broker.admin().selected_ids(&Place::DeadLetters, selector).await?.pop() else {
        return Ok(None);
    };
    Ok(broker.dead_letters().get(number).await?.filter(|letter| letter.cause != DeadLetterCause::Requeued))
}

/// Finds a message that has left its queue.
pub(super) async fn locate(broker: &Broker, message: &Selector) -> Result<Option<Fate>, CliError> {
    match last_letter(broker, message).await? {
        Some(letter) => Ok(Some(Fate::Dead(Box::new(letter)))),
        None => stored_job(broker, message).await,
    }
}

/// Finds a message that waits, runs or has finished.
async fn stored_job(broker: &Broker, message: &Selector) -> Result<Option<Fate>, CliError> {
    let admin = broker.admin();
    for table in admin.unfinished_tables().await?.readable.into_iter().chain([JobTable::Finished]) {
        let mut jobs = match admin.list_jobs(table, message, None, 1, BodyPart::Whole).await {
            Err(error) if error.kind() == ErrorKind::ObjectMissing => continue,
            jobs => jobs?,
        };
        if let Some(job) = jobs.pop() {
            return Ok(Some(Fate::Job(Box::new(job))));
        }
    }
    Ok(None)
}

/// The numbers of the dead letters that these jobs have become.
pub(super) async fn letters_of(broker: &Broker, ids: &[JobId]) -> Result<Vec<i64>, Error> {
    let mut letters = Vec::new();
    for id in JobId::numbers_in(ids, &Place::Jobs) {
        if let Some(job) = broker.admin().dead_job(id).await? {
            letters.extend(letter_of(broker, &job).await?.map(|letter| letter.id));
        }
    }
    Ok(letters)
}

/// An id that `jobs show` takes, for each of these letters. A letter that was no job has only its `webhook-id`.
pub(super) async fn ids_of(broker: &Broker, letters: &[DeadLetter]) -> Result<Vec<Value>, Error> {
    let messages: Vec<_> = letters.iter().map(|letter| (letter.id, WebhookId::of(letter))).collect();
    let jobs = broker.admin().jobs_of_letters(&messages).await?;
    let id_of = |(number, message): &(i64, WebhookId)| {
        jobs.get(number).map_or_else(|| json!(message.to_string()), |id| json!(id))
    };
    Ok(messages.iter().map(id_of).collect())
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
        terminal::remark(if selector.cause == Some(DeadLetterCause::Cancelled) {
            "`ssbroker dlq requeue NUMBER` runs a cancelled job again, and takes the number of its dead letter"
        } else {
            "`ssbroker jobs run ID` runs a dead job again; `ssbroker dlq requeue NUMBER` takes the number of its dead letter"
        });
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

    let command = match id.as_i64() {
        Some(id) if letter.cause != DeadLetterCause::Cancelled => format!("jobs run {id}"),
        _ => format!("dlq requeue {}", letter.id),
    };
    let id = unquoted(id);
    terminal::say(shown.page(vec![("Id", id.clone()), ("State", state.to_owned())]));
    terminal::remark(format_args!(
        "\njob {id} is dead letter number {}; `ssbroker {command}` runs it again",
        letter.id
    ));
}

fn state_of(letter: &DeadLetter) -> &'static str {
    if letter.cause == DeadLetterCause::Cancelled { "cancelled" } else { "dead" }
}

fn unquoted(id: &Value) -> String {
    id.as_str().map_or_else(|| id.to_string(), str::to_owned)
}
