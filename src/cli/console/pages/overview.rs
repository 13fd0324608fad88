//! The first page, which says whether everything is flowing, and the list of all findings.

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{self, class, empty, paged, paged_table, tiles, total};
use super::{find, frame, problem, queue, queue_table, stored_list};
use crate::cli::console::job_list::Only;
use crate::cli::console::problems::{Health, Problem};
use crate::cli::console::stored::Store;
use crate::cli::console::visit::Visit;
use crate::cli::demo::invoices;
use crate::client::counted;
use crate::diagnosis::CHECKS;

/// How many problems the overview shows above the queues.
const FIRST_PROBLEMS: usize = 4;

pub(in crate::cli::console) async fn overview(visit: Visit) -> Response {
    let all = all_problems(&visit).await;
    let problems = &all[..all.partition_point(|problem| problem.health != Health::Good)];
    let (shown, others) = problems.split_at(problems.len().min(FIRST_PROBLEMS));

    let content = html! {
        div #summary data-live {
            (verdict(&visit, &all))
            (totals(&visit))
            @for each in shown { (problem::card(&visit, each)) }
            @if !others.is_empty() {
                p.more {
                    a href=(visit.to("/findings")) { (counted(others.len(), "more finding")) } ": "
                    (others.iter().take(FIRST_PROBLEMS).map(|it| format!("{} ({})", it.subject, it.id)).collect::<Vec<_>>().join(", "))
                    @if others.len() > FIRST_PROBLEMS { ", …" }
                }
            }
        }
        (find::form(&visit, ""))
        header.section { h2 { "Queues" } (parts::search_form(&visit, "Filter by name", &[])) }
        div #queues data-live {
            (queue_table::table(&visit))
            (queue::waiting_to_be_sent(&visit, &visit.seen().outbox.iter().collect::<Vec<_>>()))
        }
    };
    frame(&visit, "/", "Overview", &content)
}

/// The problems of this database and of the others, worst first.
async fn all_problems(visit: &Visit) -> Vec<Problem> {
    let mut problems = visit.seen().problems.clone();
    if visit.polled.failure.is_none() {
        problems.extend(visit.console.databases.problems_beside(visit.seen()).await);
    }
    problems.sort_by_key(|problem| problem.health);
    problems
}

fn verdict(visit: &Visit, all: &[Problem]) -> Markup {
    let seen = visit.seen();
    let worst = all.iter().map(|problem| problem.health).fold(seen.health(), Health::min);
    let (health, title) = match worst {
        _ if !visit.polled.is_current() => (Health::Stuck, "The current state is unknown"),
        Health::Stuck => (worst, "Something is stuck"),
        Health::Warning => (worst, "Something needs attention"),
        Health::Unknown => (worst, "Part of the state is unknown"),
        Health::Good if seen.queues.is_empty() => (Health::Unknown, "This database has no queues"),
        Health::Good => (worst, "Everything is flowing"),
    };

    let problems = all.iter().filter(|problem| problem.health.is_problem()).count();
    let notes = all.iter().filter(|problem| problem.health == Health::Good).count();
    let others = seen.other_databases().len();

    html! {
        header class={ "verdict " (class(health)) } {
            h1 { (title) }
            p {
                "The checks of " strong { (seen.snapshot.database()) }
                @if others > 0 { " and " (counted(others, "other database")) }
                " found "
                a href=(visit.to("/findings")) {
                    @if problems == 0 { "no problem" } @else { (counted(problems, "problem")) }
                    @if notes > 0 { " and " (counted(notes, "note")) }
                }
                "."
                @if !seen.not_visible.is_empty() {
                    " This login " a href={ (visit.to("/findings")) "#hidden" } { "cannot read everything" } " that they need."
                }
            }
            @if visit.console.is_demo {
                p {
                    strong { "This is a demo, and its problems are staged." }
                    " Some jobs and an order fail on purpose, so that you can try the fixes."
                }
                p {
                    "To watch the activator scale, open the application "
                    a href=(visit.link("/application", &[("name", invoices::APPLICATION)])) { (invoices::APPLICATION) }
                    ", which gets a burst of messages every minute."
                }
            }
        }
    }
}

fn totals(visit: &Visit) -> Markup {
    let seen = visit.seen();
    let linked = |address: String, count| html! { a href=(address) { (total(count)) } };
    let list_of = |only: Only| visit.link("/retries", &[(Only::FIELD, only.word())]);
    let jobs = html! {
        (linked(list_of(Only::Jobs), seen.jobs()))
        @if let Some(finished) = seen.finished_jobs() {
            " " small { (parts::number(finished.count)) @if !finished.is_complete { "+" } " finished/min" }
        }
    };
    tiles([
        ("In queues", total(seen.queued())),
        ("Waiting to be sent", total(seen.waiting_to_be_sent())),
        ("Jobs", jobs),
        ("Retries", linked(list_of(Only::Retries), seen.retries())),
        (
            Store::DeadLetters.title(),
            linked(stored_list::address_of_failed(visit, None), seen.dead_letters()),
        ),
        (Store::Unsent.title(), linked(visit.to(Store::Unsent.path()), seen.unsent())),
    ])
}

pub(in crate::cli::console) async fn findings(visit: Visit) -> Response {
    let seen = visit.seen();
    let problems = all_problems(&visit).await;
    let (shown, pager) = paged(&visit, "page", &problems, parts::PAGE);
    let content = html! {
        header.page {
            h1 { "Findings" }
            p { "The findings of " code { "ssbroker doctor" } ", with backlogs, applications and other databases, the worst first." }
        }
        div #findings data-live {
            @if shown.is_empty() { (empty("Nothing found", &html! { "None of the " (CHECKS.len()) " checks found a problem." })) }
            @for each in shown { (problem::card(&visit, each)) }
            (pager)
            @if !seen.not_visible.is_empty() {
                h2 #hidden { "Not checked, because this login cannot read it" }
                (paged_table(&visit, "hidden", &["What", "What it needs"], &seen.not_visible, |hidden| html! {
                    td { (hidden.what) } td { (hidden.right) }
                }))
            }
        }
    };
    frame(&visit, "/", "Findings", &content)
}
