//! Runs, cancels and dead-letters jobs and retries, and changes the settings of a queue's jobs.

use std::collections::BTreeSet;

use axum::body::Bytes;
use axum::response::{IntoResponse, Redirect, Response};

use super::{Outcome, Tally, Task, incomplete, start};
use crate::admin::jobs::{JOB_BATCH, JobChange, JobOutcome, JobSettings};
use crate::admin::repairs::RowChange;
use crate::cli::console::ids::Ids;
use crate::cli::console::job_list::{list_fields, search_fields};
use crate::cli::console::pages::job_queues;
use crate::cli::console::visit::{Fields, Visit};
use crate::cli::console::waiting::Source;
use crate::cli::exit::CliError;
use crate::cli::jobs::change::{Changing, describe};
use crate::cli::jobs::{ChangeReport, backlog, settings};
use crate::cli::stored::Change;
use crate::cli::terminal;
use crate::client::{QueueName, counted};

const WHY_LEFT: &str = "a consumer has taken them, or another session was faster";

/// The change that a form's `action` names.
pub(in crate::cli::console) fn change_of(action: &str) -> Option<JobChange> {
    match action {
        "run" => Some(JobChange::Run),
        "cancel" => Some(JobChange::Cancel),
        "dead-letter" => Some(JobChange::DeadLetter),
        _ => None,
    }
}

/// Changes the messages that the confirmation counted.
pub(in crate::cli::console) async fn change(visit: Visit, form: Bytes) -> Redirect {
    let form = Fields::parse(&form);
    let named = || Source::ALL.into_iter().filter(|source| !form.text(source.field()).is_empty());
    let selected: Option<Vec<(Source, Ids)>> =
        named().map(|it| Some((it, form.parsed(it.field())?))).collect();
    let ids: Vec<String> =
        named().map(|source| format!("{} {}", source.field(), form.text(source.field()))).collect();

    let change = change_of(form.text("action"));
    let verb = match change {
        Some(JobChange::Run) => "Run now",
        Some(JobChange::Cancel) => "Cancel",
        _ => "Move to the dead letters",
    };
    let queues: BTreeSet<String> = form.all("queue").map(str::to_owned).collect();
    let list = list_fields(&visit.query);

    start(&visit, ("/retries", list), format!("{verb}: {}.", ids.join(", ")), |task| async move {
        let (selected, change) = selected.filter(|all| !all.is_empty()).zip(change).ok_or_else(incomplete)?;
        let broker = task.broker();
        let mut tally = Tally::of(selected.iter().map(|(_, ids)| ids.len()).sum());

        let mut report = ChangeReport::default();
        for (source, ids) in &selected {
            match source {
                Source::Retries => {
                    tally.change_each(&task, ids, Change::Rows(broker, RowChange::OfRetry(change))).await
                }
                Source::Requeued => {
                    tally.change_each(&task, ids, Change::Rows(broker, RowChange::OfRequeued(change))).await
                }
                Source::Jobs => report = change_jobs(&task, &mut tally, ids, &queues, change).await?,
            }
        }

        report.summary = tally.outcome("message", |messages| describe(change, &messages), WHY_LEFT)?;
        outcome(report)
    })
    .await
}

async fn change_jobs(
    task: &Task,
    tally: &mut Tally,
    ids: &Ids,
    queues: &BTreeSet<String>,
    change: JobChange,
) -> Result<ChangeReport, CliError> {
    let mut changing = Changing::new(task.broker(), change);
    for batch in ids.as_slice().chunks(JOB_BATCH as usize) {
        task.report(tally.changed + changing.changed(), tally.total);
        changing.apply(batch).await?;
    }
    tally.changed += changing.changed();
    tally.left += ids.len() - changing.changed();
    let changed = changing.ids(JobOutcome::Changed).chain(changing.ids(JobOutcome::Stopped));
    task.log_changed(ids, &changed.map(|id| id.number).collect());
    changing.finish(queues).await
}

fn outcome(ChangeReport { summary, notes, failures }: ChangeReport) -> Outcome {
    let text = [vec![summary], notes].concat().join(" ");
    let failures: Vec<String> = failures.iter().map(|failure| terminal::chain(failure)).collect();
    if failures.is_empty() {
        Ok(text)
    } else {
        Err(CliError::failed(format!("{text} But {}.", failures.join("; "))))
    }
}

/// Pauses, resumes or limits the jobs of a queue, or turns its messages into jobs.
///
/// If a setting is invalid, it shows the form again with all that was typed.
pub(in crate::cli::console) async fn steer(visit: Visit, form: Bytes) -> Response {
    let form = Fields::parse(&form);
    let change = match form.text("action") {
        "move" => None,
        _ => match settings_of(&form) {
            Ok(change) => Some(change),
            Err(error) => return job_queues::with_draft(&visit, &form, &terminal::chain(&error)),
        },
    };

    let name = form.text("queue").to_owned();
    let request = format!("Request to {} the jobs of queue {name}.", form.text("action"));
    let list = [vec![("queue", name)], search_fields(&visit.query)].concat();
    let redirect = start(&visit, ("/retries", list), request, |task| async move {
        let broker = task.broker();
        let queue = QueueName::new(form.text("queue"))?;
        if let Some(change) = change {
            return outcome(settings::apply(broker, &queue, &change).await?);
        }

        let on_moved = |moved| task.report(usize::try_from(moved).unwrap_or(usize::MAX), 0);
        let (moved, left) = backlog::move_all(broker, &queue.quoted(), on_moved).await?;
        let summary = format!("Turned {} into jobs", counted(moved, "message"));
        match left {
            0 => Ok(summary + "."),
            _ => Err(CliError::failed(format!(
                "{summary}, and left {left}: another session has locked them, or this is not a paused job queue"
            ))),
        }
    });
    redirect.await.into_response()
}

fn settings_of(form: &Fields) -> Result<JobSettings, CliError> {
    // A field that the operator has not edited keeps what another session may have set since the form was opened.
    fn edited<T>(
        form: &Fields,
        name: &str,
        parse: fn(&str) -> Result<T, String>,
    ) -> Result<Option<T>, CliError> {
        let text =
            form.get(name).map(str::trim).filter(|text| form.get(&format!("old-{name}")) != Some(*text));
        text.map(parse).transpose().map_err(CliError::usage)
    }
    let mut change = JobSettings::default();
    match form.text("action") {
        "pause" => {
            (change.paused, change.reason) = (Some(true), edited(form, "reason", settings::parse_reason)?)
        }
        "resume" => change.paused = Some(false),
        "set" => {
            change.max_running = edited(form, "max-running", settings::parse_max_running)?;
            change.rate = edited(form, "rate", settings::parse_rate)?;
            change.keep_seconds = edited(form, "keep", settings::parse_keep)?;
        }
        _ => return Err(incomplete()),
    }
    Ok(change)
}
