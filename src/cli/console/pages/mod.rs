//! The pages, and the frame around them.
//!
//! An element with `data-live` and an id refreshes automatically. It may only show data that the poll has read. If a
//! refresh has other live elements than the page, as after a queue was dropped, the script replaces the whole page.
//!
//! Maud escapes every name, reason and body; nothing here uses `PreEscaped`. Every address comes from the [`Visit`].

pub(super) mod applications;
mod chart;
mod failed_jobs;
pub(super) mod find;
pub(super) mod job;
pub(super) mod job_queues;
pub(super) mod map;
pub(super) mod overview;
mod parts;
mod problem;
mod processes;
pub(super) mod queue;
mod queue_table;
pub(super) mod retries;
pub(super) mod retries_confirm;
mod scaling;
pub(super) mod schedules;
pub(super) mod stored_list;
pub(super) mod stored_message;
pub(super) mod watches;

use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use maud::{DOCTYPE, Markup, html};

use super::delay::Party;
use super::problems::Health;
use super::stored::Store;
use super::tasks::Progress;
use super::visit::Visit;
use crate::activator::fix_markup::with_code;
use crate::activator::moment;
use crate::activator::text::moments::rfc3339;
use parts::{class, elapsed, empty, number};

/// A page within the frame. `section` is the address of its entry in the navigation.
fn frame(visit: &Visit, section: &str, title: &str, content: &Markup) -> Response {
    let server = &visit.seen().snapshot.server;
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · " (server.database) " · ssbroker" }
                link rel="icon" href=(visit.asset("/icon.svg"));
                link rel="stylesheet" href=(visit.asset("/console.css"));
                script src=(visit.asset("/console.js")) defer {}
            }
            body.console {
                a.skip href="#content" { "Skip to the content" }
                aside #sidebar data-live {
                    a.brand href=(visit.to("/")) { img src=(visit.asset("/icon.svg")) alt="" width="26" height="26"; "ssbroker" }
                    (databases(visit))
                    (navigation(visit, section))
                    footer {
                        span { (server.login) " on " (server.name) }
                        @if !visit.can_change() { span.badge { "Read-only" } }
                    }
                }
                main #content {
                    p #offline .notice.stuck role="alert" hidden {
                        "The console does not answer, so this page is out of date. It was last updated "
                        span #offline-age aria-live="off" {}
                        " ago. If the console was restarted, open its new address."
                    }
                    p #submitted .notice aria-live="polite" hidden { "The action was sent. Waiting for its outcome…" }
                    div #notices data-live role="status" { (notices(visit)) }
                    (content)
                    @if let Some(at) = visit.read_at() {
                        p.muted.read-at { "The lists and details on this page were read at " (moment(&rfc3339(at))) " UTC. Reload it to read them again." }
                    }
                }
            }
        }
    };
    Html(page.into_string()).into_response()
}

/// The name of the database, which opens a list of the others if there are some.
fn databases(visit: &Visit) -> Markup {
    let name = visit.seen().snapshot.database();
    let mut others = visit.seen().other_databases();
    let home = visit.console.databases.home().database();
    if home != name && !others.contains(&home.as_str()) {
        others.insert(0, &home);
    }
    html! {
        @if others.is_empty() {
            div.database { small { "Database" } strong { (name) } }
        } @else {
            details.database {
                summary { small { "Database" } strong { (name) } }
                ul { @for other in others { li { a href=(visit.overview_of(other)) { (other) } } } }
            }
        }
    }
}

fn navigation(visit: &Visit, section: &str) -> Markup {
    let seen = visit.seen();

    let stored = |store: Store| (store.path(), store.title(), store.total(seen).count, Health::Good);
    // The jobs that have failed are in both totals.
    let failed_jobs: i64 = seen.waiting.jobs.iter().map(|it| it.count).sum();
    let unfinished = seen.jobs().count + seen.retries().count - failed_jobs;
    let troubled = |healths: Vec<Health>| {
        let count = healths.iter().filter(|health| health.is_problem()).count();
        (i64::try_from(count).unwrap_or(i64::MAX), healths.into_iter().min().unwrap_or_default())
    };
    let watches = troubled(seen.watches.iter().flatten().map(|it| seen.health_of_watch(it).health).collect());
    let applications = troubled(match &visit.polled.activator {
        Some(Ok(status)) => status.apps.iter().map(|app| seen.health_of_application(status, app)).collect(),
        Some(Err(_)) => vec![Health::Stuck],
        None => Vec::new(),
    });
    let schedules = i64::try_from(seen.snapshot.schedules.len()).unwrap_or(i64::MAX);

    let entries = [
        ("/", "Overview", 0, Health::Good),
        ("/map", "Map", 0, Health::Good),
        (find::PATH, find::TITLE, 0, Health::Good),
        ("/retries", retries::TITLE, unfinished, Health::Good),
        ("/schedules", "Schedules", schedules, Health::Warning),
        stored(Store::DeadLetters),
        stored(Store::Unsent),
        ("/watches", "Watches", watches.0, watches.1),
        ("/applications", "Applications", applications.0, applications.1),
    ];

    let address = |path: &str, count: i64| {
        if path == Store::DeadLetters.path() && count > 0 {
            stored_list::address_of_failed(visit, None)
        } else {
            visit.to(path)
        }
    };

    html! {
        nav aria-label="Pages" {
            @for (path, title, count, health) in entries {
                a href=(address(path, count)) aria-current=[(path == section).then_some("page")] {
                    (title)
                    @if count > 0 && health.is_problem() {
                        span class={ "badge " (class(health)) } title="With problems" { (number(count)) }
                    } @else if count > 0 {
                        span.count { (number(count)) }
                    }
                }
            }
        }
    }
}

/// The notices for a failed or slow poll, and for the progress of the action that led to this page.
fn notices(visit: &Visit) -> Markup {
    html! {
        @if let Some(failure) = &visit.polled.failure {
            p.notice.outdated.stuck {
                strong { @if failure.is_unreachable { "The server cannot be reached." } @else { "The database cannot be read." } }
                " This page shows its state of " (elapsed(visit.polled.observed.elapsed())) " ago. The console keeps trying."
                small { (failure.reason) }
            }
        } @else if visit.polled.is_late() {
            p.notice.outdated.warning {
                @match visit.polled.delayed_by {
                    Some(Party::Server) => "The server is slow. ",
                    Some(Party::Activator) => "The activator is slow to answer. ",
                    None => {},
                }
                "This page shows the state of " (elapsed(visit.polled.observed.elapsed())) " ago."
            }
        }
        @match &visit.progress {
            Some(Progress::Running { done, total }) => p #working .notice {
                "Working… "
                @if *total > 0 {
                    (number(done)) " of " (number(total)) " " progress value=(done) max=(total) aria-label="Progress" {}
                } @else if *done > 0 {
                    (number(done)) " so far"
                }
            },
            // The notice stays with its address, so another session may have changed the state since.
            Some(Progress::Ended { outcome, at }) => p.notice.good[outcome.is_ok()].stuck[outcome.is_err()] {
                @match outcome {
                    Ok(text) => (with_code(text)),
                    Err(text) => { strong { "The action failed. " } (with_code(text)) },
                }
                small { "At " (moment(&rfc3339(*at))) " UTC" }
            },
            None => {},
        }
    }
}

pub(super) async fn not_found(visit: Visit) -> Response {
    missing(&visit, "", "No such page")
}

/// The response for a database that cannot be opened. `visit` refers to the connection's own database.
pub(super) fn no_database(visit: &Visit, problem: &str) -> Response {
    not_shown(visit, "", "Cannot open the database", problem)
}

fn missing(visit: &Visit, section: &str, title: &str) -> Response {
    not_shown(visit, section, title, "It may have been removed, or this login may not see it.")
}

fn not_shown(visit: &Visit, section: &str, title: &str, reason: &str) -> Response {
    let content = html! {
        header.page { h1 { (title) } }
        (empty(reason, &html! { a href=(visit.to("/")) { "Go to the overview" } }))
    };
    (StatusCode::NOT_FOUND, frame(visit, section, title, &content)).into_response()
}
