//! The lists of dead letters and unsent messages, and the page that confirms a change to them.

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{
    empty, first_line, hidden_fields, loaded, moment, number, paged, paged_table, properties, search_form,
    table,
};
use super::{frame, missing, queue};
use crate::cli::console::stored::{Filter, Found, Group, Store, Stored, groups};
use crate::cli::console::visit::{Visit, link};
use crate::cli::input::excerpt;
use crate::client::counted;

/// The groups on one page.
const GROUPS: usize = 10;

pub(in crate::cli::console) async fn page(visit: Visit, store: Store) -> Response {
    let filter = Filter::from_fields(&visit.query);
    let found =
        visit.read(store.page(visit.broker(), &filter, visit.query.parsed("after").unwrap_or(0))).await;
    let group = Filter { search: None, ..filter.clone() }.to_fields();
    let content = html! {
        header.page {
            h1 { (store.title()) }
            (search_form(&visit, "Reason, type, service…", &group))
            p { (store.either(
                "Messages that a handler rejected, or that failed too often.",
                "Messages whose dialog failed before they were delivered.",
            )) }
        }
        @if filter != Filter::default() {
            div.card.filter { (describe(store, &filter)) a.button href=(store.path()) { "Show all" } }
        }
        (loaded(&found, |found| results(&visit, store, &filter, found)))
    };
    frame(&visit, store.path(), store.title(), &content)
}

fn results(visit: &Visit, store: Store, filter: &Filter, found: &Found) -> Markup {
    let groups = groups(&found.messages);
    let (shown_groups, group_pager) = paged(visit, "groups", &groups, GROUPS);
    let to = store.either("Queue", "To");
    let is_partial = found.continues_after.is_some() || visit.query.get("after").is_some();
    html! {
        @if is_partial {
            p.notice {
                "This page covers only a part of the table, and counts only that part. An action on a group covers all of it. "
                @if let Some(last) = found.continues_after {
                    a href=(link(store.path(), filter.to_fields().into_iter().chain([("after", last.to_string())]))) rel="next" {
                        "Continue after number " (last)
                    }
                }
            }
        }
        @if found.messages.is_empty() {
            @if is_partial || *filter != Filter::default() {
                (empty("Nothing matches", &html! { "A search covers every field except the body." }))
            } @else {
                (empty(&format!("No {}s", store.noun()), &html! { "When there are some, you can edit them here and deliver them again." }))
            }
        } @else {
            header.section { h2 { "By reason" } div.actions { (change_links(visit, store, filter, " all")) } }
            (table(&["Reason", to, "#Count", "Oldest (UTC)", ""], shown_groups.iter().map(|it| group_row(visit, store, filter, it))))
            (group_pager)
            h2 { "Messages" }
            (paged_table(visit, "page", &["Number", "Reason", to, "Type", "Stored (UTC)"], &found.messages, |it| row(visit, store, it)))
        }
    }
}

fn group_row(visit: &Visit, store: Store, filter: &Filter, group: &Group<'_>) -> Markup {
    let (to, pattern) = (Some(group.oldest.destination.clone()), Some(group.pattern.clone()));
    let filter = Filter { destination: to, pattern, ..filter.clone() };
    html! {
        th.wide scope="row" { a href=(link(store.path(), filter.to_fields())) { (reason(&group.pattern)) } }
        td.name { (destination(visit, group.oldest)) }
        td.number { (number(group.count)) }
        td { (moment(group.oldest.at)) }
        td.actions { (change_links(visit, store, &filter, "")) }
    }
}

fn row(visit: &Visit, store: Store, message: &Stored) -> Markup {
    let address = link(&format!("{}/message", store.path()), [("id", message.id.to_string())]);
    html! {
        th scope="row" { a href=(address) { (message.id) } }
        td.wide { a.plain href=(address) tabindex="-1" { (reason(&message.reason)) } }
        td.name { (destination(visit, message)) }
        td.name { (message.message_type) }
        td { (moment(message.at)) }
    }
}

/// A message's queue as a link, or the name of its target service.
pub(super) fn destination(visit: &Visit, message: &Stored) -> Markup {
    match visit.seen().queue(&message.destination) {
        Some(queue) => html! { a href=(queue::address(queue)) { (queue.label) } },
        None => html! { (message.destination) },
    }
}

/// The start of a reason, which is never empty, so that it can be a link.
fn reason(text: &str) -> String {
    let line = first_line(text);
    if line.trim().is_empty() { "(no reason)".to_owned() } else { excerpt(&line) }
}

fn change_links(visit: &Visit, store: Store, filter: &Filter, suffix: &str) -> Markup {
    html! {
        @if visit.can_change() {
            a.button href=(confirmation(store, filter, "requeue")) { (store.requeue_label()) (suffix) "…" }
            a.button.danger href=(confirmation(store, filter, "delete")) { "Delete" (suffix) "…" }
        }
    }
}

pub(super) fn confirmation(store: Store, filter: &Filter, action: &str) -> String {
    link(
        &format!("{}/confirm", store.path()),
        filter.to_fields().into_iter().chain([("action", action.to_owned())]),
    )
}

fn describe(store: Store, filter: &Filter) -> Markup {
    let conditions = [
        ("Number", filter.id.map(|id| id.to_string())),
        (store.either("Queue", "To"), filter.destination.clone()),
        ("Reason", filter.pattern.as_deref().map(reason)),
        ("Contains", filter.search.clone()),
    ];
    properties(conditions.into_iter().filter_map(|(label, value)| Some((label, html! { (value?) }))))
}

/// Counts what a change would affect, and asks. Messages that are stored after the count are not affected.
pub(in crate::cli::console) async fn confirm(visit: Visit, store: Store) -> Response {
    let action = visit.query.text("action");
    let (verb, consequence) = match action {
        "delete" if visit.can_change() => ("Delete", "This cannot be undone."),
        "requeue" if visit.can_change() => (
            store.requeue_label(),
            "They are delivered again, the oldest first. One that fails again returns to the list.",
        ),
        _ => return missing(&visit, store.path(), "No such page"),
    };
    let filter = Filter::from_fields(&visit.query);
    let ids = visit.read(store.all_ids(visit.broker(), &filter)).await;
    let content = loaded(&ids, |ids| {
        let Some(last) = ids.last() else {
            return empty("Nothing matches", &html! { a href=(store.path()) { "Back to the list" } });
        };
        let request = format!("{verb} {}", counted(number(ids.len()), store.noun()));
        html! {
            form.card.confirm method="post" action={ (store.path()) "/change" } {
                h1 { (request) "?" }
                (describe(store, &filter))
                p { (consequence) }
                (hidden_fields(&filter.to_fields()))
                (hidden_fields(&[("action", action.to_owned()), ("last", last.to_string())]))
                div.actions {
                    a.button href=(store.path()) { "Cancel" }
                    button.primary.danger[action == "delete"] { (request) }
                }
            }
        }
    });
    frame(&visit, store.path(), store.title(), &content)
}
