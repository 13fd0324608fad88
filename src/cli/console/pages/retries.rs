//! The Jobs page, which also lists retries and delayed messages.

use axum::response::Response;
use maud::{Markup, html};

use super::job::{self, state_badge, state_label};
use super::parts::{
    self, empty, loaded, moment, number, paged, properties, reason, search_form, table, tick,
};
use super::{failed_jobs, frame, job_queues, problem, queue};
use crate::admin::Selector;
use crate::admin::jobs::{BodyPart, Job, JobState, JobTable};
use crate::admin::later::DelayedMessage;
use crate::cli::console::job_list::list_fields;
use crate::cli::console::job_list::{self, Cause, Only, RowKey, Selection, Summary};
use crate::cli::console::problems::{Health, Page};
use crate::cli::console::reasons;
use crate::cli::console::visit::{Loaded, Visit, list_field};
use crate::cli::console::waiting::Source;
use crate::cli::exit::CliError;
use crate::cli::jobs::list::{content, running_time};
use crate::cli::preview::preview;
use crate::client::counted;

pub(super) const TITLE: &str = "Jobs and retries";
/// The groups on one page.
pub(super) const GROUPS: usize = 10;
/// How many delayed messages are shown.
pub(super) const DELAYED: u32 = 20;

/// What the page has read.
struct Found {
    selection: Selection,
    summary: Summary,
    rows: Vec<Job>,
    has_more: bool,
    failed: failed_jobs::Tab,
}

pub(in crate::cli::console) async fn page(visit: Visit) -> Response {
    let name = visit.query.get("queue");
    // No queue has the id 0.
    let id = name.map(|name| visit.seen().queue(name).map_or(0, |queue| queue.id));
    let (found, delayed) = tokio::join!(
        visit.read(read(&visit)),
        visit.read(visit.broker().admin().delayed_messages_for(id, DELAYED + 1)),
    );

    let problems = visit.seen().problems.iter().filter(|it| {
        it.health == Health::Stuck
            && matches!(&it.page, Some(Page::Retries(queue)) if name.is_none() || queue.as_deref() == name)
    });

    let given =
        |field: &'static str| Some((field, visit.query.get(field).filter(|it| !it.is_empty())?.to_owned()));
    let kept: Vec<_> = ["queue", "state", "reason", Only::FIELD].into_iter().filter_map(given).collect();
    let conditions = [("Queue", "queue"), ("Last error", "reason"), ("Contains", "q"), ("Only", Only::FIELD)];
    let conditions: Vec<_> = conditions
        .into_iter()
        .filter_map(|(label, field)| Some((label, html! { (given(field)?.1) })))
        .collect();

    let content = html! {
        header.page {
            h1 { (TITLE) }
            (search_form(&visit, "Body or error…", &kept))
            a.button href=(visit.link_with(&[])) { "Reload" }
            p { "Messages that have left their queue: jobs that are running or have failed, and whatever waits for its next attempt." }
        }
        @if !conditions.is_empty() {
            div.card.filter { (properties(conditions)) a.button href=(visit.to("/retries")) { "Show all" } }
        }
        div #problems data-live { @for each in problems.take(parts::PAGE) { (problem::card(&visit, each)) } }
        @if given("q").is_some() { (job_queues::backlog_notices(&visit, name)) }
        div #queues data-live { (job_queues::list(&visit, name)) }
        (loaded(&found, |found| html! { (tabs(&visit, found)) (results(&visit, found)) }))
        (delayed_list(&delayed))
    };
    frame(&visit, "/retries", TITLE, &content)
}

async fn read(visit: &Visit) -> Result<Found, CliError> {
    let broker = visit.broker();
    let shows_failed = failed_jobs::is_chosen(visit);
    let selection = if shows_failed {
        Selection::without_state(&visit.query)?
    } else {
        Selection::from_fields(&visit.query)?
    };
    let mut tables = job_list::tables(visit).await?;
    let summary = job_list::summary(broker, &tables, &selection).await?;
    let failed = failed_jobs::Tab::read(visit, &selection).await?;

    if shows_failed {
        tables.clear();
    } else if selection.filter.state == Some(JobState::Finished) {
        tables = vec![JobTable::Finished];
    }
    let start = visit.query.parsed("after");
    let (rows, has_more) =
        job_list::rows(broker, &tables, &selection, start, parts::PAGE, BodyPart::Start).await?;
    Ok(Found { selection, summary, rows, has_more, failed })
}

fn tabs(visit: &Visit, Found { selection, summary, failed, .. }: &Found) -> Markup {
    // The history has no errors.
    let has_history = !selection.depends_on_error() && !visit.seen().snapshot.jobs.is_empty();
    let states = JobState::ALL.into_iter().filter(|state| has_history || *state != JobState::Finished);
    html! {
        nav.tabs aria-label="States" {
            @for state in [None].into_iter().chain(states.map(Some)) {
                a href=(visit.link("/retries", &selection.in_state(state).to_fields()))
                    aria-current=[(state == selection.filter.state && !failed_jobs::is_chosen(visit)).then_some("true")] {
                    (state.map_or("Unfinished", state_label))
                    @if state != Some(JobState::Finished) { " " span.count { (number(summary.count(state))) } }
                }
            }
            (failed.link(visit, selection))
        }
    }
}

fn results(visit: &Visit, Found { selection, summary, rows, has_more, failed }: &Found) -> Markup {
    if let Some(list) = failed.list(visit) {
        return list;
    }

    let is_history = selection.filter.state == Some(JobState::Finished);
    if rows.is_empty() {
        return nothing(visit, selection);
    }
    let (causes, cause_pager) = paged(visit, "groups", &summary.causes, GROUPS);

    let has_ticks = visit.can_change() && !is_history;
    let headings = match is_history {
        true => ["Id", "Body", "State", "Queue", "#Attempts", "Finished (UTC)"],
        false => ["Id", "Last error and body", "State", "Queue", "#Failed attempts", "Due or started (UTC)"],
    };
    let headings: Vec<&str> = has_ticks.then_some(parts::TICK).into_iter().chain(headings).collect();
    let next = rows.last().filter(|_| *has_more).map(|last| RowKey::of(last).to_string());
    let list = html! {
        @if has_ticks { (parts::hidden_fields(&job_list::search_fields(&visit.query))) }
        (table(&headings, rows.iter().map(|job| row(visit, job, has_ticks))))
        div.pager {
            @if visit.query.get("after").is_some() { a.button href=(visit.link_with(&[("after", None)])) { "First page" } }
            @if next.is_some() { a.button href=(visit.link_with(&[("after", next.clone())])) rel="next" { "Next" } }
        }
    };
    if is_history {
        return list;
    }

    let actions = [("run", "Run now…"), ("cancel", "Cancel…")];
    html! {
        @if summary.is_sample {
            p.notice { "There are too many different errors to count them all, so the groups count a sample. An action on a group covers all of it." }
        }
        header.section {
            h2 { @if causes.is_empty() { "Oldest first" } @else { "By last error" } }
            div.actions { (change_links(visit, selection, true)) }
        }
        @if !causes.is_empty() {
            (table(&["Last error", "Queue", "#Count", parts::ACTIONS], causes.iter().map(|it| cause_row(visit, selection, it))))
            (cause_pager)
            h2 { "Oldest first" }
        }
        (parts::ticking(visit, "/retries/confirm", &kept_by_ticks(visit), &list, actions))
    }
}

/// The queue limits the ticked rows, whereas the search only says where the action leads back to.
fn kept_by_ticks(visit: &Visit) -> Vec<(&'static str, String)> {
    let queue = visit.query.get("queue").map(|queue| ("queue", queue.to_owned()));
    queue.into_iter().chain([list_field(&list_fields(&visit.query))]).collect()
}

fn nothing(visit: &Visit, selection: &Selection) -> Markup {
    let (title, hint) = if visit.query.get("after").is_some() {
        ("The list has no further rows", "Choose a tab to see its first page.")
    } else if selection.filter.either.is_some() || selection.pattern.is_some() {
        ("Nothing matches", "A search covers the body, with its exact case, and the last error.")
    } else if selection.filter.state == Some(JobState::Finished) {
        ("No finished jobs", "A queue keeps its finished jobs only with the setting Keep.")
    } else if selection.filter.state.is_some() {
        (
            "Nothing is in this state",
            "A job is due when it waits for a consumer, and waiting when its next attempt is later.",
        )
    } else {
        (
            "No job is running, and nothing waits for another attempt",
            "Jobs, scheduled retries and requeued dead letters appear here.",
        )
    };
    empty(title, &html! { (hint) })
}

fn change_links(visit: &Visit, selection: &Selection, is_for_all: bool) -> Markup {
    let confirmation = |action: &str| {
        visit.link("/retries/confirm", &[selection.to_fields(), vec![("action", action.to_owned())]].concat())
    };
    let all = if is_for_all { " all" } else { "" };
    let are_idle = selection.filter.state != Some(JobState::Running);
    html! {
        @if visit.can_change() {
            @if are_idle { a.button href=(confirmation("run")) { "Run" (all) " now…" } }
            @if are_idle && is_for_all { a.button href=(confirmation("dead-letter")) { "Move all to the dead letters…" } }
            a.button.danger href=(confirmation("cancel")) { "Cancel" (all) "…" }
        }
    }
}

fn cause_row(visit: &Visit, selection: &Selection, cause: &Cause) -> Markup {
    let filter = Selector { queue: Some(cause.queue.clone()), ..selection.filter.clone() };
    let selection = Selection { filter, pattern: Some(cause.pattern.clone()), only: selection.only };
    html! {
        th.wide scope="row" { a href=(visit.link("/retries", &selection.to_fields())) { (reason(cause.label.as_str())) } }
        td.name { (queue::link_or_name(visit, &cause.queue)) }
        td.number data-label="Count" { (number(cause.count)) }
        td.actions { (change_links(visit, &selection, false)) }
    }
}

fn row(visit: &Visit, job: &Job, has_tick: bool) -> Markup {
    html! {
        @if has_tick { (tick(visit, Source::of(job.table).field(), job.id)) }
        (cells(visit, job))
        td.number data-label=(if job.finished.is_some() { "Attempts" } else { "Failed attempts" }) { (job.attempts) }
        td { @if let Some(at) = job.finished.or(job.due).or(job.started) { (moment(at)) } }
    }
}

/// The cells that identify a row: its id, its last error with its body, its state and its queue.
pub(super) fn cells(visit: &Visit, job: &Job) -> Markup {
    html! {
        th.name scope="row" {
            a href=(job::address(visit, "/retries/job", job)) { @if Source::of(job.table) != Source::Jobs { "Retry " } (job.id) }
        }
        td.wide {
            @if let Some(error) = &job.error { (reason(&reasons::summary(error))) }
            code.preview { @if job.length == 0 { (job.message_type) } @else { (preview(&content(job))) } }
        }
        td.name {
            (state_badge(job.state))
            @if let Some(time) = job.running_time { " " span.muted { (running_time(time)) } }
        }
        td.name { (queue::link_or_name(visit, &job.queue)) }
    }
}

/// The messages that were sent with a delay. Nothing if there are none.
pub(super) fn delayed_list(delayed: &Loaded<Vec<DelayedMessage>>) -> Markup {
    let row = |message: &DelayedMessage| {
        html! { td { (moment(message.due)) } td { (message.from) } td { (message.to) } td { (message.message_type) } }
    };
    html! {
        @if !delayed.as_ref().is_ok_and(Vec::is_empty) {
            h2 { "Scheduled for later" }
            (loaded(delayed, |delayed| html! {
                (table(&["Due (UTC)", "From", "To", "Type"], delayed.iter().take(DELAYED as usize).map(row)))
                @if delayed.len() > DELAYED as usize { p.muted { "These are the first " (counted(DELAYED, "message")) " that are due." } }
            }))
        }
    }
}
