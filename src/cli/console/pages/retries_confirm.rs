//! The page that confirms a change to jobs and retries.

use std::collections::BTreeSet;

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{self, SAMPLE, and_more, confirmation, hidden_fields, number, reason, table};
use super::retries::{GROUPS, TITLE, cells};
use super::{frame, job_queues, missing, queue};
use crate::admin::Selector;
use crate::admin::jobs::{BodyPart, Job, JobChange, JobState};
use crate::cli::console::actions::retries::change_of;
use crate::cli::console::ids::Ids;
use crate::cli::console::job_list::{self, Cause, Selection};
use crate::cli::console::visit::Visit;
use crate::cli::console::waiting::Source;
use crate::cli::exit::CliError;
use crate::client::counted;

/// The maximum number of rows per table that an action changes. The ids of all tables must fit into one form.
const MAX_CHANGED: usize = 30_000;

/// The rows that a change would affect.
struct Counted {
    rows: Vec<Job>,
    /// The first of them, with the start of their bodies.
    sample: Vec<Job>,
    has_more: bool,
}

/// Counts the messages that a change would affect, and asks for confirmation. The form carries their ids, so no other
/// message is affected.
pub(in crate::cli::console) async fn page(visit: Visit) -> Response {
    let action = visit.query.text("action");
    if !visit.can_change() {
        return missing(&visit, "/retries", "No such page");
    }
    let Some(change) = change_of(action) else {
        return missing(&visit, "/retries", "No such page");
    };

    let (verb, place, consequence) = match change {
        JobChange::Run => ("Run", " now", "They become due, and the consumer of their queue takes them."),
        JobChange::Cancel => {
            ("Cancel", "", "They become dead letters that raise no warning, and are not tried again.")
        }
        JobChange::DeadLetter => {
            ("Move", " to the dead letters", "They are not tried again until you requeue them.")
        }
    };

    let question = parts::confirming(
        &visit.read(count(&visit, change)).await,
        |Counted { rows, sample, has_more }| {
            let request = format!("{verb} {}{place}", counted(number(rows.len()), "message"));
            let running = rows.iter().filter(|it| it.state == JobState::Running).count();
            let details = html! {
                p {
                    (consequence)
                    @if running > 0 { " This includes " (counted(number(running), "running job")) ". A worker or feed-mode handler is interrupted within ten seconds, but an HTTP endpoint may finish its job." }
                    @if change == JobChange::Cancel { " Messages that are delayed or waiting to be sent are not included; " code { "ssbroker jobs cancel --all --queue QUEUE" } " covers them." }
                    @if *has_more { " There are more, which need another round." }
                }
                (summary(&visit, rows, sample))
                (hidden_fields(&fields(rows)))
            };
            let button = html! { button.primary.danger[change != JobChange::Run] name="action" value=(action) { (request) } };
            let list = job_list::list_fields(&visit.query.of_list());
            let target = visit.link("/retries/change", &list);
            let back = visit.link("/retries", &list);
            (!rows.is_empty()).then(|| confirmation(&request, &details, &button, target, back))
        },
    );

    // A message in a queue has neither a state nor an error.
    let means_backlog = change == JobChange::Cancel
        && ["ticked", "state", "reason"].into_iter().all(|name| visit.query.get(name).is_none());
    let content = html! {
        @if means_backlog { (job_queues::backlog_notices(&visit, visit.query.get("queue"))) }
        (question)
    };
    frame(&visit, "/retries", TITLE, &content)
}

async fn count(visit: &Visit, change: JobChange) -> Result<Counted, CliError> {
    let broker = visit.broker();
    let selection = Selection::from_fields(&visit.query)?;
    let read =
        async |table, id, body| broker.admin().list_jobs(table, &Selector::of_id(id), None, 1, body).await;

    let mut rows = Vec::new();
    let mut has_more = false;
    for table in job_list::tables(visit).await? {
        if visit.query.get("ticked").is_some() {
            let ids: Ids =
                visit.query.all(Source::of(table).field()).filter_map(|id| id.parse().ok()).collect();
            for &id in ids.as_slice() {
                rows.extend(read(table, id, BodyPart::Nothing).await?);
            }
        } else {
            let (found, is_cut) =
                job_list::rows(broker, &[table], &selection, None, MAX_CHANGED, BodyPart::Nothing).await?;
            rows.extend(found);
            has_more |= is_cut;
        }
    }
    rows.retain(|job| change == JobChange::Cancel || job.state != JobState::Running);

    let mut sample = Vec::new();
    for job in &rows[..rows.len().min(SAMPLE)] {
        sample.extend(read(job.table, job.id, BodyPart::Start).await?);
    }
    Ok(Counted { rows, sample, has_more })
}

/// The ids of the rows in each table, and the queues of the jobs.
fn fields(rows: &[Job]) -> Vec<(&'static str, String)> {
    let of = |source: Source| rows.iter().filter(move |it| Source::of(it.table) == source);
    let ids =
        Source::ALL.map(|source| (source.field(), of(source).map(|it| it.id).collect::<Ids>().to_string()));
    let queues: BTreeSet<&str> = of(Source::Jobs).map(|it| it.queue.as_str()).collect();
    ids.into_iter().chain(queues.into_iter().map(|queue| ("queue", queue.to_owned()))).collect()
}

/// Summarizes the rows: their errors, grouped, and the first few.
fn summary(visit: &Visit, rows: &[Job], sample: &[Job]) -> Markup {
    let causes =
        job_list::causes(rows.iter().filter_map(|it| Some((it.queue.as_str(), it.error.as_deref()?, 1))));
    let cause = |cause: &Cause| {
        html! {
            th.wide scope="row" { (reason(cause.label.as_str())) }
            td.name { (queue::link_or_name(visit, &cause.queue)) }
            td.number data-label="Count" { (number(cause.count)) }
        }
    };
    html! {
        @if rows.len() > SAMPLE && !causes.is_empty() {
            (table(&["Last error", "Queue", "#Count"], causes.iter().take(GROUPS).map(cause)))
            (and_more(causes.len(), GROUPS))
        }
        (table(&["Id", "Last error and body", "State", "Queue"], sample.iter().map(|job| cells(visit, job))))
        (and_more(rows.len(), SAMPLE))
    }
}
