//! One job or retry, with its errors and its body.

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{attachment, badge, empty, error_card, loaded, message_body, moment, properties};
use super::{frame, missing, queue};
use crate::admin::Place;
use crate::admin::jobs::{Job, JobId, JobState, JobTable};
use crate::cli::console::job_list::RowKey;
use crate::cli::console::problems::Health;
use crate::cli::console::visit::Visit;
use crate::cli::console::waiting::Source;
use crate::cli::jobs::dead::{Fate, fate_of};
use crate::cli::jobs::list;
use crate::client::{DeadLetterCause, Error};

/// How many characters of the body are shown.
const BODY_LIMIT: usize = 50_000;

pub(in crate::cli::console) async fn page(visit: Visit) -> Response {
    let Some(key) = visit.query.parsed::<RowKey>("id") else {
        return missing(&visit, "/retries", "No such job");
    };
    let Some(job) = visit.read(find(&visit)).await.transpose() else {
        return moved(&visit, key).await;
    };

    let title = format!("{} {}", if key.0 == Source::Jobs { "Job" } else { "Retry" }, key.1);
    let content = html! {
        header.page {
            h1 { (title) }
            @if let Ok(job) = &job { (state_badge(job.state)) (actions(&visit, job)) }
        }
        (loaded(&job, |job| details(&visit, job)))
    };
    frame(&visit, "/retries", &title, &content)
}

/// The page of a job that has left its table, with a link to where its message is now.
async fn moved(visit: &Visit, RowKey(source, number): RowKey) -> Response {
    if source != Source::Jobs {
        return missing(visit, "/retries", "No such job");
    }
    let id = JobId { place: Place::Jobs, number };
    let Ok(fate) = visit.read(fate_of(visit.broker(), &id)).await else {
        return missing(visit, "/retries", "No such job");
    };

    let (state, link) = match fate {
        Fate::Dead(letter) => {
            let address = visit.link("/dead-letters/message", &[("id", letter.id.to_string())]);
            let state =
                if letter.cause == DeadLetterCause::Cancelled { "was cancelled" } else { "has failed" };
            (state, html! { a href=(address) { "Open dead letter " (letter.id) } })
        }
        Fate::Job(job) => (
            "was requeued",
            html! { a href=(address(visit, "/retries/job", &job)) { "Open it under its new id" } },
        ),
    };
    let title = format!("Job {number}");
    let content = html! { header.page { h1 { (title) } } (empty(&format!("This job {state}"), &link)) };
    frame(visit, "/retries", &title, &content)
}

pub(in crate::cli::console) async fn download(visit: Visit) -> Response {
    attachment(visit.read(find(&visit)).await.map(|job| job.map(|job| job.body)))
}

async fn find(visit: &Visit) -> Result<Option<Job>, Error> {
    match visit.query.parsed::<RowKey>("id") {
        Some(RowKey(Source::Jobs, id)) => list::find(visit.broker(), id).await,
        Some(RowKey(Source::Retries, id)) => visit.broker().admin().job(JobTable::Retries, id).await,
        Some(RowKey(Source::Requeued, id)) => visit.broker().admin().job(JobTable::Requeued, id).await,
        None => Ok(None),
    }
}

pub(super) fn address(visit: &Visit, path: &str, job: &Job) -> String {
    visit.link(path, &[("id", RowKey::of(job).to_string())])
}

pub(super) fn state_label(state: JobState) -> &'static str {
    match state {
        JobState::Running => "Running",
        JobState::Due => "Due",
        JobState::Waiting => "Waiting",
        JobState::Finished => "Finished",
    }
}

pub(super) fn state_badge(state: JobState) -> Markup {
    let health = match state {
        JobState::Running | JobState::Finished => Health::Good,
        JobState::Due => Health::Unknown,
        JobState::Waiting => Health::Warning,
    };
    badge(health, state_label(state))
}

fn actions(visit: &Visit, job: &Job) -> Markup {
    let confirmation = |action: &str| {
        let id = job.id.to_string();
        let fields = [("ticked", "1"), (Source::of(job.table).field(), id.as_str()), ("action", action)];
        visit.link("/retries/confirm", &fields)
    };
    html! {
        @if visit.can_change() && job.state != JobState::Finished {
            div.actions.end {
                @if job.state == JobState::Waiting { a.button href=(confirmation("run")) { "Run now…" } }
                @if job.state != JobState::Running { a.button href=(confirmation("dead-letter")) { "Move to the dead letters…" } }
                a.button.danger href=(confirmation("cancel")) { "Cancel…" }
            }
        }
    }
}

fn details(visit: &Visit, job: &Job) -> Markup {
    let facts = list::details(job, moment, |text| html! { (text) });
    html! {
        @for (label, error) in list::errors(job) {
            (error_card(label, error))
        }
        div.card { (properties([("Queue", queue::link_or_name(visit, &job.queue))].into_iter().chain(facts))) }
        h2 { "Body" }
        @if job.is_cut() {
            p.notice { "The history keeps only the start of this body, which had " (indicatif::HumanBytes(job.length)) "." }
        }
        div.card { (message_body(&list::content(job), BODY_LIMIT, &address(visit, "/retries/body", job))) }
    }
}
