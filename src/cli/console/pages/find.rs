//! The search for a text in the body of a message, wherever that message is.

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{self, database_field, empty, loaded, moment, paged_table, reason};
use super::{frame, queue};
use crate::admin::Place;
use crate::admin::search::{Found, FoundMessage};
use crate::cli::console::job_list::RowKey;
use crate::cli::console::stored::Store;
use crate::cli::console::visit::Visit;
use crate::cli::console::{reasons, waiting};
use crate::cli::find::IN_FLIGHT;
use crate::cli::preview::preview;
use crate::client::counted;

pub(super) const PATH: &str = "/find";
pub(super) const TITLE: &str = "Find a message";
/// The most messages of one table or queue that are searched. A page has less time than the command.
const SEARCHED_ROWS: i32 = 100_000;

/// The search box, which leads to this page.
pub(super) fn form(visit: &Visit, text: &str) -> Markup {
    html! {
        form.search.find role="search" aria-label=(TITLE) action=(visit.to(PATH)) {
            (database_field(visit))
            input type="search" name="q" value=(text) required placeholder="Find a message by its body" aria-label="Text in the body";
            button { "Find" }
        }
    }
}

pub(in crate::cli::console) async fn page(visit: Visit) -> Response {
    let text = visit.query.text("q").trim();
    let found = match text {
        "" => None,
        text => Some(visit.read(visit.broker().admin().search(text, SEARCHED_ROWS)).await),
    };
    let content = html! {
        header.page {
            h1 { (TITLE) }
            p { "Searches the bodies and errors wherever a message can be in this database, as " code { "ssbroker find" } " does." }
        }
        (form(&visit, text))
        @match &found {
            Some(found) => (loaded(found, |found| results(&visit, found))),
            None => (empty("Enter a text from the body", &html! { "For example an address or an order number. Case matters." })),
        }
    };
    frame(&visit, PATH, TITLE, &content)
}

fn results(visit: &Visit, found: &Found) -> Markup {
    let headings = ["Place", "Job id", "Body", "Queue or service", "State", "Time (UTC)"];
    html! {
        @if !found.gaps.is_empty() {
            details.notice.warning open[found.gaps.len() == 1] {
                summary { "The search is incomplete (" (counted(found.gaps.len(), "note")) ")" }
                ul { @for gap in found.gaps.iter().take(parts::PAGE) { li { (gap) } } }
                (parts::and_more(found.gaps.len(), parts::PAGE))
            }
        }
        @if found.messages.is_empty() {
            (empty("No message was found", &html! { "Case matters. Also, " (IN_FLIGHT) "." }))
        } @else {
            h2 { (counted(parts::number(found.messages.len()), "message")) }
            (paged_table(visit, "page", &headings, &found.messages, |message| row(visit, message)))
        }
    }
}

fn row(visit: &Visit, message: &FoundMessage) -> Markup {
    let (label, address) = place(visit, message);
    html! {
        th.name scope="row" { a href=(address) { (label) } }
        td.name data-label="Job id" { (parts::id_or_dash(message.job_id())) }
        td.wide {
            code.preview { (preview(&message.body)) }
            @if let Some(error) = &message.error { span.muted { (reason(&reasons::summary(error))) } }
        }
        td.name { (queue::link_or_name(visit, message.queue.as_ref().unwrap_or(&message.service))) }
        td data-label="State" { (message.state.as_deref().unwrap_or("–")) }
        td {
            @if let Some(due) = message.due { "due " (moment(due)) } @else if let Some(since) = message.since { (moment(since)) }
        }
    }
}

/// What a message is at present, and the page that shows it.
fn place(visit: &Visit, message: &FoundMessage) -> (String, String) {
    let id = message.id.unwrap_or_default();
    let stored = |noun: &str, store: Store| {
        (format!("{noun} {id}"), visit.link(&format!("{}/message", store.path()), &[("id", id.to_string())]))
    };
    let job = |noun: &str, table: waiting::Source| {
        (format!("{noun} {id}"), visit.link("/retries/job", &[("id", RowKey(table, id).to_string())]))
    };
    match &message.source {
        Place::Schedules => {
            let name = parts::first_line(message.name.as_deref().unwrap_or_default());
            (format!("Schedule {name}"), visit.to("/schedules"))
        }
        Place::DelayedBySql | Place::DelayedByLibrary => ("Delayed".to_owned(), visit.to("/schedules")),
        Place::PumpLog | Place::Transmission => ("Waiting to be sent".to_owned(), visit.to("/") + "#waiting"),
        Place::Unsent => stored("Unsent message", Store::Unsent),
        Place::Queue(name) => ("In its queue".to_owned(), visit.link("/queue", &[("name", name)])),
        Place::Retries => job("Retry", waiting::Source::Retries),
        Place::Jobs => job("Job", waiting::Source::Jobs),
        Place::DeadLetters => stored("Dead letter", Store::DeadLetters),
        Place::History => job("Finished job", waiting::Source::Jobs),
    }
}
