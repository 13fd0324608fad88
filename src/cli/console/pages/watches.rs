//! The watches, with what `watch list` and `watch show` print.

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{self, badge, copyable, empty, loaded, number, paged_table, properties, table};
use super::{frame, missing, problem, queue};
use crate::cli::console::problems::{Problem, WatchHealth};
use crate::cli::console::visit::Visit;
use crate::cli::watch::{Backlog, ShownWatch, UNKNOWN, definition_lines};
use crate::diagnosis::{Finding, age};

pub(super) fn address(visit: &Visit, name: &str) -> String {
    visit.link("/watch", &[("name", name)])
}

fn state_badge(WatchHealth { health, state }: WatchHealth<'_>) -> Markup {
    badge(health, state)
}

pub(in crate::cli::console) async fn list(visit: Visit) -> Response {
    let row = |watch: &ShownWatch| {
        html! {
            th scope="row" { a href=(address(&visit, &watch.name)) { (watch.name) } }
            td { (watch.table) }
            td { (watch.capture) }
            td { (state_badge(visit.seen().health_of_watch(watch))) }
            (backlog(&watch.backlog))
            td.number { (watch.subscribers.len()) }
        }
    };
    let headings = ["Watch", "Table", "Capture", "State", "#Unread", "#Waiting", "#Lag", "#Subscribers"];
    let content = html! {
        header.page { h1 { "Watches" } p { "A watch puts the changes of a table on a queue." } }
        div #watches data-live {
            (loaded(&visit.seen().watches, |watches| match watches.is_empty() {
                true => empty("No watches", &html! { "Create one with " code { "ssbroker watch add TABLE --capture tracking" } "." }),
                false => paged_table(&visit, "page", &headings, watches, row),
            }))
        }
    };
    frame(&visit, "/watches", "Watches", &content)
}

pub(in crate::cli::console) async fn one(visit: Visit) -> Response {
    let name = visit.query.text("name");
    let Some(watch) = visit.seen().watches.iter().flatten().find(|watch| watch.name == name) else {
        return missing(&visit, "/watches", "No such watch");
    };

    let definition = visit.read(definition_lines(visit.broker(), name)).await;
    let own = consumer(&visit, &watch.backlog, WatchHealth::of_watch(watch));
    let subscribers = watch
        .subscribers
        .iter()
        .map(|it| consumer(&visit, &it.backlog, WatchHealth::of(&it.state, &it.findings)));

    let content = html! {
        div #watch data-live {
            header.page { h1 { "Watch " (watch.name) } (state_badge(visit.seen().health_of_watch(watch))) }
            @for each in problems(&visit, watch).iter().take(parts::PAGE) { (problem::card(&visit, each)) }
            (table(&["Queue", "State", "#Unread", "#Waiting", "#Lag"], std::iter::once(own).chain(subscribers)))
        }
        h2 { "Definition" }
        (loaded(&definition, |lines| {
            let settings = lines.settings.iter().map(|(label, value)| (*label, html! { (value) }));
            html! { div.card { (properties(settings.chain([("command", copyable(&lines.command))]))) } }
        }))
    };
    frame(&visit, "/watches", &watch.name, &content)
}

/// The findings of the watch, and the other problems of its queues, worst first.
fn problems(visit: &Visit, watch: &ShownWatch) -> Vec<Problem> {
    let seen = visit.seen();
    // The overview's problems have the buttons, account for a stale watch, and join the findings with one cause.
    let is_relevant = |problem: &&Problem| {
        problem.findings.iter().any(|finding| watch.findings.contains(finding))
            || seen.queues_of_watch(watch).any(|queue| problem.concerns(queue))
    };
    let is_new = |finding: &&Finding| seen.problems.iter().all(|problem| !problem.findings.contains(finding));

    let mut problems: Vec<Problem> = seen.problems.iter().filter(is_relevant).cloned().collect();
    problems.extend(watch.findings.iter().filter(is_new).map(Problem::from));
    problems.sort_by_key(|problem| problem.health);
    problems
}

fn consumer(visit: &Visit, waiting: &Backlog, own: WatchHealth<'_>) -> Markup {
    let name = waiting.queue.as_deref().unwrap_or("(none)");
    html! {
        th scope="row" {
            @match visit.seen().queue_of_consumer(waiting) {
                Some(queue) => a href=(queue::address(visit, queue)) { (name) },
                None => (name),
            }
        }
        td { (state_badge(visit.seen().health_of_consumer(waiting, own))) }
        (backlog(waiting))
    }
}

fn backlog(backlog: &Backlog) -> Markup {
    html! {
        @for text in [backlog.unread.map(number), backlog.waiting.map(number), backlog.lag_seconds.map(age)] {
            td.number { (text.as_deref().unwrap_or(UNKNOWN)) }
        }
    }
}
