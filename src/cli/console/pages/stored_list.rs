//! The lists of dead letters and unsent messages, and the page that confirms a change to them.

use std::collections::HashMap;

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{
    self, SAMPLE, and_more, empty, hidden_fields, loaded, moment, number, paged, properties, reason,
    search_form, table, tick,
};
use super::problem::sentence;
use super::{frame, missing, queue};
use crate::admin::Selector;
use crate::cli::console::ids::{Ids, MAX_IDS};
use crate::cli::console::observation::rows_in;
use crate::cli::console::stored::{Cause, Filter, Found, Group, Previews, Store, Stored, groups};
use crate::cli::console::visit::{Visit, list_field};
use crate::cli::exit::CliError;
use crate::cli::stored::will_be_read;
use crate::client::{Error, counted};
use crate::diagnosis::recipes::{REQUEUE_FOR_PLAIN_READERS, TAKE_BACK_A_REQUEUE};

/// The groups on one page.
const GROUPS: usize = 10;

/// The address of the dead letters that the console counts, in one queue or in all. The counts leave out cancelled jobs.
pub(super) fn address_of_failed(visit: &Visit, queue: Option<&str>) -> String {
    let seen = visit.seen();
    let has_others =
        rows_in(&seen.snapshot, "dead_letters").is_some_and(|rows| rows > seen.dead_letters().count);

    let filter = Filter {
        destination: queue.map(str::to_owned),
        cause: has_others.then_some(Cause::Failed),
        ..Filter::default()
    };
    visit.link(Store::DeadLetters.path(), &filter.to_fields())
}

pub(in crate::cli::console) async fn page(visit: Visit, store: Store) -> Response {
    let filter = Filter { ids: None, ..Filter::from_fields(&visit.query) };
    let found = visit.read(read(&visit, store, &filter)).await;
    let group = Filter { search: None, ..filter.clone() }.to_fields();
    let pending = visit.seen().waiting_to_be_sent().count;

    let content = html! {
        header.page {
            h1 { (store.title()) }
            (search_form(&visit, "Body, reason, type…", &group))
            p { (store.either(
                "Messages that a handler rejected or that failed too often, and cancelled jobs.",
                "Messages whose dialog failed before they were delivered.",
            )) }
        }
        @if store == Store::Unsent && pending > 0 {
            p.notice {
                "The server is still trying to deliver " (counted(number(pending), "other message")) ". They are "
                a href={ (visit.to("/")) "#waiting" } { "waiting to be sent" } ", and are not listed here."
            }
        }
        @if filter != Filter::default() {
            div.card.filter { (describe(store, &filter)) a.button href=(visit.to(store.path())) { "Show all" } }
        }
        (loaded(&found, |(found, previews)| results(&visit, store, &filter, found, previews)))
    };
    frame(&visit, store.path(), store.title(), &content)
}

/// The matches that one page covers, and the previews of those that it shows.
pub(super) async fn read(visit: &Visit, store: Store, filter: &Filter) -> Result<(Found, Previews), Error> {
    let found = store.page(visit.broker(), filter, visit.query.parsed("before").unwrap_or(i64::MAX)).await?;
    let shown = paged(visit, "page", &found.messages, parts::PAGE).0;
    let previews = store.previews(visit.broker(), shown).await?;
    Ok((found, previews))
}

pub(super) fn results(
    visit: &Visit,
    store: Store,
    filter: &Filter,
    found: &Found,
    previews: &Previews,
) -> Markup {
    let groups = groups(&found.messages);
    let (shown_groups, group_pager) = paged(visit, "groups", &groups, GROUPS);
    let (shown, pager) = paged(visit, "page", &found.messages, parts::PAGE);

    let to = store.either("Queue", "To");
    let is_partial = found.continues_before.is_some() || visit.query.get("before").is_some();
    let mut headings = Vec::from_iter(visit.can_change().then_some(parts::TICK));
    headings.extend(first_headings(store));
    headings.extend(["Reason and body", to, "Type", "Stored (UTC)"]);
    let rows =
        shown.iter().map(|it| html! { (tick(visit, "id", it.id)) (row(visit, store, filter, it, previews)) });
    let requeue = format!("{}…", store.requeue_label());

    html! {
        @if is_partial {
            p.notice {
                "This page covers only a part of the table, and counts only that part. An action on a group covers all of it. "
                @if let Some(last) = found.continues_before {
                    a href=(visit.link_with(&[("before", Some(last.to_string())), ("page", None), ("groups", None)])) rel="next" {
                        "Continue before number " (last)
                    }
                }
            }
        }
        @if found.messages.is_empty() {
            @if is_partial || *filter != Filter::default() {
                (empty("Nothing matches", &html! { "A search covers every field. In the body, case matters." }))
            } @else {
                (empty(&format!("No {}s", store.noun()), &html! { "When there are some, you can edit them here and deliver them again." }))
            }
        } @else {
            header.section { h2 { "By reason" } div.actions { (change_links(visit, store, filter, filter, " all")) } }
            (table(&["Reason", to, "#Count", "Newest (UTC)", parts::ACTIONS], shown_groups.iter().map(|it| group_row(visit, store, filter, it))))
            (group_pager)
            h2 { "Messages, newest first" }
            (parts::ticking(
                visit,
                &format!("{}/confirm", store.path()),
                &way_back(&filter.to_fields()),
                &html! { (table(&headings, rows)) (pager) },
                [("requeue", &requeue), ("delete", "Delete…")],
            ))
        }
    }
}

fn group_row(visit: &Visit, store: Store, list: &Filter, group: &Group<'_>) -> Markup {
    let to = Some(group.newest.destination.clone());
    let pattern = Some(group.pattern.clone());
    let cause = group.newest.is_cancelled.then_some(Cause::Cancelled).or(list.cause);
    let filter = Filter { destination: to, pattern, cause, ..list.clone() };
    html! {
        th.wide scope="row" { a href=(visit.link(store.path(), &filter.to_fields())) { (reason(group.label.as_str())) } }
        td.name { (queue::link_or_name(visit, &group.newest.destination)) }
        td.number data-label="Count" { (number(group.count)) }
        td data-label="Newest" { (moment(group.newest.at)) }
        td.actions { (change_links(visit, store, list, &filter, "")) }
    }
}

fn row(visit: &Visit, store: Store, list: &Filter, message: &Stored, previews: &Previews) -> Markup {
    let fields = [vec![("id", message.id.to_string())], way_back(&list.to_fields())].concat();
    let address = visit.link(&format!("{}/message", store.path()), &fields);
    html! {
        th scope="row" { a href=(address) { (message.id) } }
        (job_cell(store, message, previews))
        td.wide { (reason(&message.summary)) (preview(message, previews)) }
        td.name { (queue::link_or_name(visit, &message.destination)) }
        td.name data-label="Type" { (message.message_type) }
        td { (moment(message.at)) }
    }
}

fn first_headings(store: Store) -> Vec<&'static str> {
    store.either(vec!["Number", "Job id"], vec!["Number"])
}

fn job_cell(store: Store, message: &Stored, previews: &Previews) -> Markup {
    html! {
        @if store == Store::DeadLetters { td data-label="Job id" { (parts::id_or_dash(previews.job_ids.get(&message.id))) } }
    }
}

fn preview(message: &Stored, previews: &Previews) -> Markup {
    html! { @if let Some(text) = previews.bodies.get(&message.id).filter(|text| !text.is_empty()) { code.preview { (text) } } }
}

/// The field that leads back to a list with these fields. A list without a filter needs none.
pub(super) fn way_back(list: &[(&str, String)]) -> Vec<(&'static str, String)> {
    Vec::from_iter((!list.is_empty()).then(|| list_field(list)))
}

/// The links that change the messages of `filter`, and then lead back to `list`.
fn change_links(visit: &Visit, store: Store, list: &Filter, filter: &Filter, suffix: &str) -> Markup {
    let confirmation = |action: &str| {
        let mut fields = filter.to_fields();
        fields.extend((list != filter).then(|| list_field(&list.to_fields())));
        fields.push(("action", action.to_owned()));
        visit.link(&format!("{}/confirm", store.path()), &fields)
    };
    html! {
        @if visit.can_change() {
            a.button href=(confirmation("requeue")) { (store.requeue_label()) (suffix) "…" }
            a.button.danger href=(confirmation("delete")) { "Delete" (suffix) "…" }
        }
    }
}

fn describe(store: Store, filter: &Filter) -> Markup {
    let conditions = [
        (store.either("Queue", "To"), filter.destination.clone()),
        ("Reason", filter.pattern.as_deref().map(reason)),
        ("Contains", filter.search.clone()),
        ("Cause", filter.cause.map(|cause| cause.word().to_owned())),
    ];
    properties(conditions.into_iter().filter_map(|(label, value)| Some((label, html! { (value?) }))))
}

/// The messages that a confirmation page has counted.
struct Counted {
    found: Found,
    previews: Previews,
    /// The dead letters that are left out, because no consumer could take them.
    without_queue: usize,
    /// The cancelled jobs that are left out, because they were not selected by their ids or their cause.
    cancelled: usize,
    /// Whether they are to be requeued, and it is not known that a consumer will read them.
    may_stay_unread: bool,
}

/// Counts the messages that a change would affect, and asks for confirmation. The form carries their ids, so no other
/// message is affected.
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

    let is_requeue = action == "requeue" && store == Store::DeadLetters;
    let counted_now = visit.read(count(&visit, store, is_requeue)).await;
    let question = parts::confirming(
        &counted_now,
        |Counted { found, previews, without_queue, may_stay_unread, .. }| {
            let request = format!("{verb} {}", counted(number(found.messages.len()), store.noun()));
            let ids: Ids = found.messages.iter().map(|message| message.id).collect();
            let details = html! {
                p {
                    (consequence)
                    @if found.continues_before.is_some() { " These are the newest " (number(MAX_IDS)) ", and the others need another round." }
                    @if *without_queue > 0 { " It leaves out " (counted(number(without_queue), store.noun())) " whose queue does not exist." }
                }
                (sentence(may_stay_unread.then_some(REQUEUE_FOR_PLAIN_READERS)))
                (sentence(may_stay_unread.then_some(TAKE_BACK_A_REQUEUE)))
                (sample(&visit, store, &found.messages, previews))
                (hidden_fields(&[("id", ids.to_string())]))
            };
            let button = html! { button.primary.danger[action == "delete"] name="action" value=(action) { (request) } };
            let list = Filter::list_fields(&visit.query);
            let target = visit.link(&format!("{}/change", store.path()), &list);
            let back = visit.link(store.path(), &list);
            (!ids.is_empty()).then(|| parts::confirmation(&request, &details, &button, target, back))
        },
    );

    let content = html! {
        @if let Some(count) = counted_now.as_ref().ok().map(|it| it.cancelled).filter(|count| *count > 0) {
            p.notice {
                "This leaves out " (counted(number(count), "cancelled job")) ", which you can "
                a href=(visit.link(store.path(), &[("cause", "cancelled")])) { "list by their cause" } "."
            }
        }
        (question)
    };
    frame(&visit, store.path(), store.title(), &content)
}

async fn count(visit: &Visit, store: Store, is_requeue: bool) -> Result<Counted, CliError> {
    let filter = Filter::from_fields(&visit.query);
    let mut found = store.all(visit.broker(), &filter).await?;
    let all = found.messages.len();
    if is_requeue && filter.ids.is_none() && filter.cause != Some(Cause::Cancelled) {
        found.messages.retain(|message| !message.is_cancelled);
    }
    let matches = found.messages.len();
    let mut is_missing = HashMap::new();
    found.messages.retain(|Stored { destination, .. }| {
        !is_requeue
            || !*is_missing
                .entry(destination.clone())
                .or_insert_with(|| visit.seen().lacks_queue(destination))
    });
    if matches > 0 && found.messages.is_empty() {
        return Err(CliError::failed(
            "The queue of these dead letters does not exist, so no consumer would take them.",
        ));
    }

    let ids = Vec::from_iter(found.messages.iter().map(|message| message.id));
    let may_stay_unread = is_requeue && !will_be_read(visit.broker(), &Selector::of_ids(&ids)).await?;
    let previews =
        store.previews(visit.broker(), &found.messages[..found.messages.len().min(SAMPLE)]).await?;
    Ok(Counted {
        without_queue: matches - found.messages.len(),
        cancelled: all - matches,
        may_stay_unread,
        found,
        previews,
    })
}

/// Summarizes the messages: their reasons, grouped, and the newest few.
fn sample(visit: &Visit, store: Store, messages: &[Stored], previews: &Previews) -> Markup {
    let groups = groups(messages);
    let group = |group: &Group<'_>| {
        html! {
            th.wide scope="row" { (reason(group.label.as_str())) }
            td.name { (queue::link_or_name(visit, &group.newest.destination)) }
            td.number data-label="Count" { (number(group.count)) }
        }
    };
    let message = |message: &Stored| {
        html! {
            th scope="row" { (message.id) }
            (job_cell(store, message, previews))
            td.wide { (reason(&message.summary)) (preview(message, previews)) }
        }
    };
    let headings = [first_headings(store), vec!["The newest of them"]].concat();
    html! {
        (table(&["Reason", store.either("Queue", "To"), "#Count"], groups.iter().take(GROUPS).map(group)))
        (and_more(groups.len(), GROUPS))
        (table(&headings, messages.iter().take(SAMPLE).map(message)))
    }
}
