//! The page of schedules and of delayed messages without a name, and the page that confirms a removal.

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{
    ACTIONS, PAGE, badge, confirmation, empty, first_line, hidden_fields, loaded, number, post_button,
    reason, search_form, table,
};
use super::{frame, missing, problem};
use crate::activator::moment;
use crate::cli::console::actions::schedules::{target_field, target_of};
use crate::cli::console::job_list::RowKey;
use crate::cli::console::problems::{Health, Page};
use crate::cli::console::visit::{Fields, Visit};
use crate::cli::console::waiting::Source;
use crate::cli::schedule::change::Action;
use crate::cli::schedule::list::{self, Entries, Entry, Selection};
use crate::cli::schedule::previous::Place;
use crate::printable;

const PATH: &str = "/schedules";
const CHANGE: &str = "/schedules/change";
/// The parameters with the page numbers of the two lists.
const NAMED_PAGE: &str = "page";
const UNNAMED_PAGE: &str = "delayed";
const ROWS: i32 = PAGE as i32;

/// The search and the page numbers among these fields. Every action leads back to them.
pub(in crate::cli::console) fn list_fields(fields: &Fields) -> Vec<(&'static str, String)> {
    let given = |name: &'static str| Some((name, fields.get(name)?.to_owned()));
    ["q", NAMED_PAGE, UNNAMED_PAGE].into_iter().filter_map(given).collect()
}

pub(in crate::cli::console) async fn page(visit: Visit) -> Response {
    let (named, unnamed) = tokio::join!(
        visit.read(list::schedules(visit.broker(), selection(&visit, NAMED_PAGE), visit.query.text("q"))),
        visit.read(list::unnamed(visit.broker(), selection(&visit, UNNAMED_PAGE))),
    );
    let problems = visit.seen().problems.iter().filter(|it| matches!(it.page, Some(Page::Schedules)));
    let content = html! {
        header.page {
            h1 { "Schedules" }
            (search_form(&visit, "Search the names", &[]))
            a.button href=(visit.link_with(&[])) { "Reload" }
            p { "Messages that wait in the database, to be sent once or repeatedly. Times are in UTC." }
        }
        div #problems data-live { @for each in problems.take(PAGE) { (problem::card(&visit, each)) } }
        (loaded(&named, |entries| named_list(&visit, entries)))
        h2 { "Delayed messages without a name" }
        (loaded(&unnamed, |entries| unnamed_list(&visit, entries)))
    };
    frame(&visit, PATH, "Schedules", &content)
}

pub(in crate::cli::console) async fn confirm(visit: Visit) -> Response {
    if !visit.can_change() {
        return missing(&visit, PATH, "No such page");
    }
    let Some(target) = target_of(&visit.query) else {
        return missing(&visit, PATH, "No such page");
    };
    let list = list_fields(&visit.query);
    let details = html! {
        (hidden_fields(&[target_field(&target)]))
        (hidden_fields(&list))
        p { "Its message will not be sent, and cannot be restored. Messages that were already sent are not affected." }
    };
    let button = html! { button.danger name="action" value=(Action::Remove.word()) { "Remove" } };
    let request = format!("Remove {}", printable::line(&target.to_string()));
    frame(
        &visit,
        PATH,
        "Confirm",
        &confirmation(&request, &details, &button, visit.to(CHANGE), visit.link(PATH, &list)),
    )
}

fn page_number(visit: &Visit, parameter: &str) -> i32 {
    visit.query.parsed(parameter).unwrap_or(1).clamp(1, i32::MAX / ROWS)
}

fn selection(visit: &Visit, parameter: &str) -> Selection<'static> {
    Selection { from: None, skip: (page_number(visit, parameter) - 1) * ROWS, take: ROWS }
}

fn named_list(visit: &Visit, entries: &Entries) -> Markup {
    if entries.total == 0 {
        let title = if visit.query.text("q").is_empty() { "No schedules" } else { "No name matches" };
        return empty(
            title,
            &html! { "Add a schedule with " code { "ssbroker schedule add NAME --queue QUEUE --cron EXPRESSION" } "." },
        );
    }

    let row = |entry: &Entry| {
        let (action, label) =
            if entry.is_paused { (Action::Resume, "Resume") } else { (Action::Pause, "Pause") };
        html! {
            th.wide scope="row" {
                (printable::line(entry.name.as_deref().unwrap_or_default()))
                div.muted { (services(entry)) }
                @if let Some(error) = &entry.last_error { div { (badge(Health::Stuck, "Failed")) " " (first_line(error)) } }
                @for note in entry.notes() { div.muted { (reason(&note)) } }
                @if let Some(link) = previous_run_link(visit, entry) { div { (link) } }
            }
            td data-label="Next run" {
                @if entry.is_paused { (badge(Health::Warning, "Paused")) " " }
                @if entry.keeps_due_time() { (moment(&entry.due)) }
                div.muted { (entry.repeats()) }
            }
            td data-label="Last sent" {
                @match &entry.last_sent { Some(sent) => (moment(sent)), None => "–", }
                @if entry.skipped > 0 { div.muted { (number(entry.skipped)) " skipped" } }
            }
            td.actions { (button(visit, entry, Action::Run, "Run now")) (button(visit, entry, action, label)) (remove_link(visit, entry)) }
        }
    };

    let headings = ["Schedule", "Next run", "Last sent", ACTIONS];
    html! { (table(&headings, entries.shown.iter().map(row))) (pager(visit, NAMED_PAGE, entries)) }
}

fn unnamed_list(visit: &Visit, entries: &Entries) -> Markup {
    if entries.total == 0 {
        return html! { p.muted { "None is waiting." } };
    }
    let row = |entry: &Entry| {
        html! {
            th scope="row" { @if let Some(id) = &entry.id { (id) } }
            td { (services(entry)) }
            td { (first_line(entry.message_type.as_deref().unwrap_or_default())) }
            td data-label="Due" { (moment(&entry.due)) }
            td.wide { (entry.body_start.as_deref().unwrap_or_default()) }
            td.actions { (button(visit, entry, Action::Run, "Send now")) (remove_link(visit, entry)) }
        }
    };
    let headings = ["Id", "Services", "Type", "Due", "Body", ACTIONS];
    html! { (table(&headings, entries.shown.iter().map(row))) (pager(visit, UNNAMED_PAGE, entries)) }
}

fn previous_run_link(visit: &Visit, entry: &Entry) -> Option<Markup> {
    let run = entry.description.previous_run.as_ref()?;
    let id = run.id?;
    let (noun, path, key) = match run.place {
        Place::Running | Place::Job => ("job", "/retries/job", RowKey(Source::Jobs, id).to_string()),
        Place::Retry => ("retry", "/retries/job", RowKey(Source::Retries, id).to_string()),
        Place::DeadLetter => ("dead letter", "/dead-letters/message", id.to_string()),
        _ => return None,
    };
    Some(html! { a href=(visit.link(path, &[("id", key)])) { "Open " (noun) " " (id) } })
}

fn services(entry: &Entry) -> Markup {
    html! { (first_line(&entry.from)) " to " (first_line(&entry.to)) }
}

fn button(visit: &Visit, entry: &Entry, action: Action, label: &str) -> Markup {
    let mut fields = vec![target_field(&entry.target()), ("action", action.word().to_owned())];
    fields.extend(list_fields(&visit.query));
    post_button(visit, CHANGE, &fields, label, false)
}

fn remove_link(visit: &Visit, entry: &Entry) -> Markup {
    let fields = [vec![target_field(&entry.target())], list_fields(&visit.query)].concat();
    let address = visit.link("/schedules/confirm", &fields);
    html! { @if visit.can_change() { a.button.danger href=(address) { "Remove…" } } }
}

/// The number of entries, and the links to the neighbouring pages. Only one page is read from the server.
fn pager(visit: &Visit, parameter: &str, entries: &Entries) -> Markup {
    let page = page_number(visit, parameter);
    let to = |page: i32| visit.link_with(&[(parameter, Some(page.to_string()))]);
    html! {
        div.pager {
            span { (number(entries.shown.len())) " of " (number(entries.total)) }
            @if page > 1 { a.button href=(to(page - 1)) rel="prev" { "Previous" } }
            @if i64::from(page * ROWS) < entries.total { a.button href=(to(page + 1)) rel="next" { "Next" } }
        }
    }
}
