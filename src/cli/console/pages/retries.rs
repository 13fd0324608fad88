//! The page of jobs, retries and delayed messages, and the page that confirms a change to them.

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{
    self, SAMPLE, badge, confirmation, empty, hidden_fields, loaded, moment, number, paged_table, properties,
    reason, table, tick,
};
use super::{frame, missing, problem, queue};
use crate::cli::console::ids::Ids;
use crate::cli::console::problems::{Health, Page};
use crate::cli::console::reasons;
use crate::cli::console::visit::{Loaded, Visit};
use crate::cli::console::waiting::{self, Source, State, Waiting};
use crate::client::counted;
use crate::client::inspect::DelayedMessage;

pub(super) const TITLE: &str = "Jobs and retries";
/// How many messages of each table the page reads.
const LISTED: usize = 1_000;
/// The maximum number of rows per table that an action changes. The ids of all tables must fit into one form.
const MAX_CHANGED: usize = 30_000;
/// How many delayed messages are shown.
pub(super) const DELAYED: u32 = 20;

pub(in crate::cli::console) async fn page(visit: Visit) -> Response {
    let name = visit.query.get("queue");
    // No queue has the id 0.
    let id = name.map(|name| visit.seen().queue(name).map_or(0, |queue| queue.id));
    let (found, delayed) = tokio::join!(
        visit.read(waiting::list(visit.broker(), &visit.seen().snapshot, name, LISTED)),
        visit.read(visit.broker().delayed_messages_for(id, DELAYED + 1)),
    );
    let problems = visit.seen().problems.iter().filter(|it| {
        it.health == Health::Stuck
            && matches!(&it.page, Some(Page::Retries(queue)) if name.is_none() || queue.as_deref() == name)
    });
    let content = html! {
        header.page {
            h1 { (TITLE) }
            a.button.end href=(visit.link_with(&[])) { "Reload" }
            p { "Messages that have left their queue: jobs that are running, and whatever waits for its next attempt." }
        }
        @if let Some(name) = name {
            div.card.filter { (properties([("Queue", html! { (name) })])) a.button href=(visit.to("/retries")) { "Show all" } }
        }
        div #problems data-live { @for each in problems.take(parts::PAGE) { (problem::card(&visit, each)) } }
        (loaded(&found, |(messages, has_more)| list(&visit, messages, *has_more)))
        (delayed_list(&delayed))
    };
    frame(&visit, "/retries", TITLE, &content)
}

fn list(visit: &Visit, messages: &[Waiting], has_more: bool) -> Markup {
    if messages.is_empty() {
        return empty(
            "No job is running, and nothing waits for another attempt",
            &html! { "Jobs, scheduled retries and requeued dead letters appear here." },
        );
    }
    let all = |action: &str| {
        let queue = visit.query.get("queue").map(|name| ("queue", name));
        visit.link("/retries/confirm", &queue.into_iter().chain([("action", action)]).collect::<Vec<_>>())
    };
    let count = |state| number(messages.iter().filter(|it| it.state == state).count());
    let row = |message: &Waiting| {
        html! {
            @if message.state != State::Running { (tick(visit, message.source.field(), message.id)) }
            @else if visit.can_change() { td.tick {} }
            (cells(visit, message))
        }
    };
    let headings: Vec<&str> = visit.can_change().then_some(parts::TICK).into_iter().chain(HEADINGS).collect();
    html! {
        @if has_more {
            p.notice { "This page lists and counts only the first " (number(LISTED)) " messages of a table. An action on all of them covers the others too." }
        }
        header.section {
            h2 { (count(State::Running)) " running, " (count(State::Waiting)) " waiting, " (count(State::Delayed)) " delayed" }
            @if visit.can_change() {
                div.actions {
                    a.button href=(all("run")) { "Run all now…" }
                    a.button.danger href=(all("dead-letter")) { "Move all to the dead letters…" }
                }
            }
        }
        (parts::ticking(
            visit,
            "/retries/confirm",
            &paged_table(visit, "page", &headings, messages, row),
            [("run", "Run now…"), ("dead-letter", "Move to the dead letters…")],
        ))
    }
}

const HEADINGS: [&str; 6] = ["Last error", "State", "Queue", "Type", "#Attempts", "Due (UTC)"];

fn cells(visit: &Visit, message: &Waiting) -> Markup {
    let (health, state) = match message.state {
        State::Running => (Health::Good, "Running"),
        State::Waiting => (Health::Warning, "Waiting"),
        State::Delayed => (Health::Unknown, "Delayed"),
    };
    html! {
        th.wide scope="row" title=(message.reason) {
            @if message.reason.is_empty() { span.muted { "none" } } @else { (reason(&reasons::summary(&message.reason))) }
        }
        td { (badge(health, state)) }
        td.name { (queue::link_or_name(visit, &message.queue)) }
        td.name data-label="Type" { (message.message_type) }
        td.number data-label="Attempts" { (message.attempts) }
        td data-label="Due" { (moment(message.due)) }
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

/// Counts the messages that a change would affect, and asks for confirmation. The form carries their ids, so no other
/// message is affected.
pub(in crate::cli::console) async fn confirm(visit: Visit) -> Response {
    let action = visit.query.text("action");
    let (verb, place, consequence) = match action {
        "run" if visit.can_change() => {
            ("Run", "now", "They become due, and the consumer of their queue takes them.")
        }
        "dead-letter" if visit.can_change() => {
            ("Move", "to the dead letters", "They are not tried again until you requeue them.")
        }
        _ => return missing(&visit, "/retries", "No such page"),
    };
    let ticked = Source::ALL
        .map(|it| (it, visit.query.all(it.field()).filter_map(|id| id.parse().ok()).collect::<Ids>()));
    let is_selected = |message: &&Waiting| {
        visit.query.get("ticked").is_none()
            || ticked.iter().any(|(source, ids)| *source == message.source && ids.contains(message.id))
    };
    let listing =
        waiting::list(visit.broker(), &visit.seen().snapshot, visit.query.get("queue"), MAX_CHANGED);
    let content = parts::confirming(&visit.read(listing).await, |(messages, has_more)| {
        let messages: Vec<&Waiting> =
            messages.iter().filter(|it| it.state != State::Running).filter(is_selected).collect();
        let ids = |source: Source| {
            messages.iter().filter(|it| it.source == source).map(|it| it.id).collect::<Ids>()
        };
        let request = format!("{verb} {} {place}", counted(number(messages.len()), "message"));
        let details = html! {
            p { (consequence) @if *has_more { " There are more, which need another round." } }
            (table(&HEADINGS, messages.iter().take(SAMPLE).map(|message| cells(&visit, message))))
            (parts::and_more(messages.len(), SAMPLE))
            (hidden_fields(&Source::ALL.map(|source| (source.field(), ids(source).to_string()))))
        };
        let button =
            html! { button.primary.danger[action != "run"] name="action" value=(action) { (request) } };
        let addresses = (visit.to("/retries/change"), visit.to("/retries"));
        (!messages.is_empty()).then(|| confirmation(&request, &details, &button, addresses))
    });
    frame(&visit, "/retries", TITLE, &content)
}
