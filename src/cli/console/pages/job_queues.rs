//! The job queues with their settings, and the page that changes them.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};

use super::parts::{self, badge, hidden_fields, known, number, paged, table};
use super::{frame, missing, queue};
use crate::cli::console::job_list::search_fields;
use crate::cli::console::problems::Health;
use crate::cli::console::visit::{Fields, Visit};
use crate::cli::jobs::backlog::{is_for_jobs, is_movable};
use crate::cli::jobs::settings::values;
use crate::client::counted;
use crate::client::inspect::snapshot::Jobs;
use crate::diagnosis::age;

const PATH: &str = "/retries/settings";
/// The queues on one page.
const QUEUES: usize = 10;
/// The name, the label and the explanation of each setting, in the order of [`values`].
const SETTINGS: [(&str, &str, &str); 3] = [
    ("max-running", "Max running", "The most jobs at once, in all replicas together, or none."),
    ("rate", "Rate", "The most starts, such as 100/m (s, m, h or d), or none."),
    ("keep", "Keep", "How long finished jobs are kept, such as 1d, or none."),
];

/// The job queues, or only the one with this quoted name.
fn queues<'a>(visit: &'a Visit, name: Option<&'a str>) -> impl Iterator<Item = &'a Jobs> {
    let is_named = move |jobs: &&Jobs| name.is_none_or(|name| name.eq_ignore_ascii_case(&jobs.queue));
    visit.seen().snapshot.jobs.iter().filter(|jobs| is_for_jobs(jobs)).filter(is_named)
}

/// The messages that have not left the queue yet.
fn depth(visit: &Visit, jobs: &Jobs) -> Option<i64> {
    visit.seen().queue(&jobs.queue)?.row.inside()
}

/// The address of a page about this queue, which keeps the current search.
fn address(visit: &Visit, path: &str, jobs: &Jobs) -> String {
    visit.link(path, &[vec![("queue", jobs.queue.clone())], search_fields(&visit.query)].concat())
}

fn button(visit: &Visit, jobs: &Jobs, action: &str, label: &str) -> Markup {
    let fields = [("queue", jobs.queue.clone()), ("action", action.to_owned())];
    html! {
        @if visit.can_change() {
            form method="post" action=(address(visit, PATH, jobs)) { (hidden_fields(&fields)) button { (label) } }
        }
    }
}

/// The table of the queues. Nothing if there is none.
pub(super) fn list(visit: &Visit, name: Option<&str>) -> Markup {
    let all: Vec<&Jobs> = queues(visit, name).collect();
    let (shown, pager) = paged(visit, "queues", &all, QUEUES);

    let row = |jobs: &&Jobs| {
        html! {
            th.wide scope="row" {
                (queue::link_or_name(visit, &jobs.queue))
                @if let Some(seconds) = jobs.paused_seconds {
                    " " (badge(Health::Warning, &format!("Paused for {}", age(seconds))))
                    @if let Some(reason) = &jobs.pause_reason { span.preview { (parts::reason(reason)) } }
                }
            }
            td.number data-label="Queued" { (known(depth(visit, jobs))) }
            @for ((_, label, _), value) in SETTINGS.iter().zip(values(jobs)) { td.number data-label=(label) { (value) } }
            td.number data-label="Consumer seen" {
                @match jobs.consumer_seconds { Some(seconds) => { (age(seconds)) " ago" }, None => "no", }
            }
            td.actions {
                @if jobs.paused_seconds.is_some() { (button(visit, jobs, "resume", "Resume")) }
                @else { (button(visit, jobs, "pause", "Pause")) }
                @if visit.can_change() { a.button href=(address(visit, PATH, jobs)) { "Settings…" } }
            }
        }
    };

    let headings = ["Queue", "#Queued", "#Max running", "#Rate", "#Keep", "#Consumer seen", parts::ACTIONS];
    html! { @if !all.is_empty() { (table(&headings, shown.iter().map(row))) (pager) } }
}

/// Says which messages a search or a cancellation does not reach, because they are still in their queue.
pub(super) fn backlog_notices(visit: &Visit, name: Option<&str>) -> Markup {
    let backlogs =
        queues(visit, name).filter_map(|jobs| Some((jobs, depth(visit, jobs).filter(|it| *it > 0)?)));
    html! {
        @for (jobs, depth) in backlogs.take(QUEUES) {
            p.notice.warning {
                "This does not cover the " (counted(number(depth), "message")) " still in " (queue::link_or_name(visit, &jobs.queue)) "."
                @if visit.can_change() {
                    " To reach them, " a href=(address(visit, PATH, jobs)) { "pause the queue and turn them into jobs" } "."
                }
            }
        }
    }
}

pub(in crate::cli::console) async fn page(visit: Visit) -> Response {
    if !visit.can_change() {
        return missing(&visit, "/retries", "No such page");
    }
    render(&visit, visit.query.text("queue"), &Fields::default(), None)
}

/// The page again, with the values that could not be saved still in their form.
pub(in crate::cli::console) fn with_draft(visit: &Visit, form: &Fields, problem: &str) -> Response {
    (StatusCode::UNPROCESSABLE_ENTITY, render(visit, form.text("queue"), form, Some(problem))).into_response()
}

/// The fields of `typed` take the place of the stored settings.
fn render(visit: &Visit, queue: &str, typed: &Fields, problem: Option<&str>) -> Response {
    let Some(queue) = visit.seen().queue(queue) else {
        return missing(visit, "/retries", "No such page");
    };

    let known = visit.seen().snapshot.jobs_of(&queue.row.queue).unwrap_or_default();
    let jobs = Jobs { queue: queue.row.queue.clone(), ..known };
    let title = format!("Jobs of {}", queue.label);
    let name = [("queue", jobs.queue.clone())];

    let content = html! {
        header.page {
            h1 { (title) }
            a.button.end href=(address(visit, "/retries", &jobs)) { "Show the jobs" }
            p { "These settings hold for all replicas. Ordered consumers and programs that run RECEIVE themselves ignore them." }
        }
        @if let Some(problem) = problem { p.notice.stuck role="alert" { strong { "Not saved: " } (problem) } }
        h2 { "Limits and history" }
        form.card.settings method="post" action=(address(visit, PATH, &jobs)) {
            (hidden_fields(&name))
            @for ((field, label, hint), value) in SETTINGS.into_iter().zip(values(&jobs)) {
                @let old = format!("old-{field}");
                label for=(field) { (label) }
                input id=(field) name=(field) value=(typed.get(field).unwrap_or(&value)) required;
                span.muted { (hint) input type="hidden" name=(old) value=(typed.get(&old).unwrap_or(&value)); }
            }
            div { button.primary name="action" value="set" { "Save" } }
        }
        h2 { "Pause" }
        @if let Some(seconds) = jobs.paused_seconds {
            div.card.filter {
                p { "Paused for " (age(seconds)) @if let Some(reason) = &jobs.pause_reason { ": " (parts::reason(reason)) } }
                (button(visit, &jobs, "resume", "Resume"))
            }
        } @else {
            form.card.settings method="post" action=(address(visit, PATH, &jobs)) {
                (hidden_fields(&name))
                label for="reason" { "Reason" }
                input #reason name="reason" value=(typed.text("reason")) maxlength="400";
                span.muted { "No job starts during a pause, and running jobs finish." }
                div { button name="action" value="pause" { "Pause" } }
            }
        }
        h2 { "Messages in the queue" }
        div.card.filter {
            p {
                "A message can be cancelled only once it is a job. Turning the queue's messages into jobs loses their order, "
                "so it needs a paused queue on which a consumer of jobs has been seen."
            }
            @if is_movable(&jobs) { (button(visit, &jobs, "move", "Turn into jobs")) }
        }
    };
    frame(visit, "/retries", &title, &content)
}
