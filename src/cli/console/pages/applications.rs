//! The activator's applications, with what `activator status` prints.

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{self, badge, empty, known, loaded, number, paged_table, post_button, properties, tiles};
use super::{frame, missing, problem, processes, queue, scaling};
use crate::activator::control::{Answer, Request};
use crate::activator::moment;
use crate::activator::status::{AppStatus, Status};
use crate::cli::console::actions::application::ask_activator;
use crate::cli::console::counters::Counter;
use crate::cli::console::problems::{Health, Page, Problem};
use crate::cli::console::visit::Visit;

pub(super) fn address(visit: &Visit, app: &AppStatus) -> String {
    visit.link("/application", &[("name", &app.name)])
}

pub(super) fn state(visit: &Visit, status: &Status, app: &AppStatus) -> (Health, &'static str) {
    let health = visit.seen().health_of_application(status, app);
    let text = match health {
        _ if app.paused => "Paused here",
        Health::Stuck => "Stuck",
        Health::Warning => "Warning",
        Health::Unknown => "Unknown",
        Health::Good if app.running == 0 => "Idle",
        Health::Good => "Running",
    };
    (health, text)
}

pub(in crate::cli::console) async fn list(visit: Visit) -> Response {
    let content = html! {
        header.page { h1 { "Applications" } p { "The activator runs each application's handler when its queue has messages." } }
        div #applications data-live {
            (cards(&visit, |it| !it.applications.is_empty() || matches!(it.page, Some(Page::Applications | Page::Application(_)))))
            @match &visit.polled.activator {
                Some(Ok(status)) => (applications(&visit, status)),
                Some(Err(_)) => (last_known(&visit)),
                None => (empty("No activator is connected", &html! {
                    "Start the console on the activator's machine, with " code { "--config activator.toml" } " or " code { "--state FOLDER" } "."
                })),
            }
            (age_of_status(&visit))
        }
    };
    frame(&visit, "/applications", "Applications", &content)
}

fn age_of_status(visit: &Visit) -> Markup {
    html! {
        @if let Some(age) = visit.polled.activator_age() {
            p.muted { "The activator last inspected all its queues " (parts::elapsed(age)) " ago." }
        }
    }
}

fn cards(visit: &Visit, is_shown: impl Fn(&Problem) -> bool) -> Markup {
    let problems = visit.seen().problems.iter().filter(|it| it.health != Health::Good && is_shown(it));
    html! { @for each in problems.take(parts::PAGE) { (problem::card(visit, each)) } }
}

fn applications(visit: &Visit, status: &Status) -> Markup {
    let row = |app: &AppStatus| {
        let (health, text) = state(visit, status, app);
        let [handled, failed] = rates(visit, app);
        html! {
            th scope="row" { a href=(address(visit, app)) { (app.name) } span.preview { (app.kind) } }
            td { (badge(health, text)) }
            td { (queue_link(visit, app)) }
            td.number data-label="Running" { (app.running) " of " (app.max) }
            td.number data-label="Waiting" { (waiting(visit, app)) }
            td.number data-label="Handled/min" { (handled) }
            td.number data-label="Failed/min" { (failed) }
            td.actions { (pause_of_queue(visit, app).unwrap_or_else(|| pause_or_resume(visit, app))) }
        }
    };
    let headings = [
        "Application",
        "State",
        "Queue",
        "#Running",
        "#Waiting",
        "#Handled/min",
        "#Failed/min",
        parts::ACTIONS,
    ];
    paged_table(visit, "page", &headings, &status.apps, row)
}

/// The applications that the activator had when it last answered, so that their charts can be reached.
fn last_known(visit: &Visit) -> Markup {
    let names = visit.poll.history().timelines.names();
    let row = |name: &String| {
        html! {
            th scope="row" { a href=(visit.link("/application", &[("name", name)])) { (name) } }
            td { (not_answering()) }
        }
    };
    html! { @if !names.is_empty() { (paged_table(visit, "page", &["Application", "State"], &names, row)) } }
}

fn not_answering() -> Markup {
    badge(Health::Stuck, "Activator does not answer")
}

/// Whether the activator hands the application its messages. Any other program receives by itself.
pub(super) fn is_fed(app: &AppStatus) -> bool {
    matches!(app.kind.as_str(), "feed" | "http")
}

/// The depth of its queue. The console's own poll comes first, because the activator's can be a minute old.
fn waiting(visit: &Visit, app: &AppStatus) -> Markup {
    let polled = visit.seen().queue_of_application(&app.queue).and_then(|queue| queue.row.messages);
    let polled = polled.filter(|_| visit.polled.is_current()).map(i64::unsigned_abs);
    known(polled.or(app.depth))
}

/// The handled messages and the failed attempts of the last minute.
fn rates(visit: &Visit, app: &AppStatus) -> [Markup; 2] {
    let history = visit.poll.history();
    let counters = history.counters.of(&app.name);
    let counters = [counters.map(|it| &it.handled), counters.map(|it| &it.failed)];

    counters.map(|counter| match counter.and_then(Counter::last_minute) {
        _ if app.handled.is_none() => {
            html! { span.muted title="No process has reported its counts; a Launch worker does" { "–" } }
        }
        Some(total) if total.is_complete || total.count > 0 => parts::total(total),
        _ => html! { span.muted title="Still measuring" { "…" } },
    })
}

/// The counters since the activator started, as `activator status` has them.
fn counters(app: &AppStatus) -> Markup {
    let requests = app.requests.as_ref().map(|requests| {
        let made = requests.iter().filter(|(_, count)| **count > 0);
        let made: Vec<_> = made.map(|(class, count)| format!("{class}: {}", number(count))).collect();
        html! { @if made.is_empty() { "none" } @else { (made.join(", ")) } }
    });
    let count = |count: Option<u64>| count.map(|count| html! { (number(count)) });
    let has_processes = app.requests.is_none();
    let counters = [
        ("Handled messages", count(app.handled)),
        ("Failed attempts", count(app.failed)),
        ("Requests by status", requests),
        ("Last success (UTC)", app.last_success.as_deref().map(moment)),
        ("Retries waiting", count(app.retries_waiting)),
        ("Jobs running", count(app.jobs_running)),
        ("Jobs waiting for a retry", count(app.jobs_waiting)),
        ("Launches", count(has_processes.then_some(app.launches))),
        ("Failed runs in a row", count(has_processes.then_some(app.failures.into()))),
    ];
    properties(counters.into_iter().filter_map(|(label, value)| Some((label, value?))))
}

pub(in crate::cli::console) async fn one(visit: Visit) -> Response {
    let status = match &visit.polled.activator {
        Some(Ok(status)) => status,
        Some(Err(_)) => return without_activator(&visit),
        None => return list(visit).await,
    };
    let Some(app) = status.apps.iter().find(|app| app.name == visit.query.text("name")) else {
        return missing(&visit, "/applications", "No such application");
    };

    let request = Request::History { app: app.name.clone(), count: parts::PAGE };
    let history = visit.read(ask_activator(visit.console.state_dir.as_deref(), request)).await;
    let (health, text) = state(&visit, status, app);
    let own = Page::Application(app.name.clone());
    let queue = visit.seen().queue_of_application(&app.queue);

    let content = html! {
        div #application data-live {
            header.page {
                h1 { (app.name) } (badge(health, text)) (pause_or_resume(&visit, app))
                @if let Some(link) = pause_of_queue(&visit, app) { (link) }
                p { "A handler of kind " code { (app.kind) } " for " (queue_link(&visit, app)) "." }
            }
            (summary(&visit, app))
            (cards(&visit, |it| it.page.as_ref() == Some(&own) || it.applications.contains(&app.name) || queue.is_some_and(|queue| it.concerns(queue))))
            (scaling::chart(&visit, &app.name))
            (processes::running(&visit, app))
            h2 { "Since the activator started" }
            div.card { (counters(app)) }
            (age_of_status(&visit))
        }
        // An endpoint has no processes.
        @if app.requests.is_none() {
            header.section { h2 { "Last runs" } a.button href=(address(&visit, app)) { "Reload" } }
            (loaded(&history, |answer| match answer {
                Answer::History(runs) => processes::ended(&visit, runs),
                _ => processes::ended(&visit, &[]),
            }))
        }
    };
    frame(&visit, "/applications", &app.name, &content)
}

/// The page of an application while the activator does not answer. Only its queue and its past are known.
fn without_activator(visit: &Visit) -> Response {
    let name = visit.query.text("name");
    let queue_name = visit.poll.history().timelines.of(name).map(|timeline| timeline.queue.clone());
    let queue = queue_name.and_then(|queue| visit.seen().queue_of_application(&queue));
    let running = html! { span.muted { "unknown" } };
    let waiting = queue.map(|queue| ("Waiting", known(queue.row.messages)));

    let content = html! {
        div #unknown-application data-live {
            header.page { h1 { (name) } (not_answering()) }
            (tiles([("Running", running)].into_iter().chain(waiting)))
            (cards(visit, |it| it.page == Some(Page::Applications) || queue.is_some_and(|queue| it.concerns(queue))))
            (scaling::chart(visit, name))
        }
    };
    frame(visit, "/applications", name, &content)
}

fn summary(visit: &Visit, app: &AppStatus) -> Markup {
    // An endpoint has no processes, and so no `min`.
    let running = html! {
        (app.running) " of " (app.max)
        @if app.requests.is_none() { small { "min " (app.min) ", max " (app.max) } }
    };
    let mut shown = vec![("Running", running), ("Waiting", waiting(visit, app))];

    if app.handled.is_some() {
        let [handled, failed] = rates(visit, app);
        shown.extend([("Handled per minute", handled), ("Failed per minute", failed)]);
    }

    if !is_fed(app) {
        let total = |count: u64| html! { (number(count)) small { "since startup" } };
        shown.extend([("Launches", total(app.launches)), ("Failed runs", total(app.details.failed_runs))]);
    }
    tiles(shown)
}

fn queue_link(visit: &Visit, app: &AppStatus) -> Markup {
    match visit.seen().queue_of_application(&app.queue) {
        Some(queue) => html! { a href=(queue::address(visit, queue)) { (queue.label) } },
        None => html! { (app.queue) },
    }
}

fn pause_or_resume(visit: &Visit, app: &AppStatus) -> Markup {
    let (label, path) =
        if app.paused { ("Resume", "/application/resume") } else { ("Pause here", "/application/pause") };
    post_button(visit, path, &[("name", app.name.clone()), ("back", visit.path.clone())], label, false)
}

/// For a running application of jobs, the link to the pause of its queue, which holds for all replicas.
fn pause_of_queue(visit: &Visit, app: &AppStatus) -> Option<Markup> {
    let queue = visit.seen().queue_of_application(&app.queue)?;
    let applies = app.jobs_running.is_some() && !app.paused && !queue.is_paused() && visit.can_change();
    let settings = visit.link("/retries/settings", &[("queue", &queue.row.queue)]);
    applies.then(|| html! { a.button href=(settings) { "Pause queue…" } })
}
