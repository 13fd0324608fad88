//! One dead letter or unsent message, with the form that edits its body.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};

use super::parts::{attachment, error_card, id_or_dash, loaded, message_body, moment, properties};
use super::problem::sentence;
use super::stored_list::way_back;
use super::{frame, missing, queue};
use crate::admin::Selector;
use crate::cli::console::body;
use crate::cli::console::stored::{Filter, Store, Stored, job_ids};
use crate::cli::console::visit::Visit;
use crate::cli::stored::will_be_read;
use crate::client::Body;
use crate::diagnosis::recipes::{REQUEUE_FOR_PLAIN_READERS, TAKE_BACK_A_REQUEUE};

/// How many characters of the body are shown.
const BODY_LIMIT: usize = 50_000;

/// An edit that could not be saved.
pub(in crate::cli::console) struct Draft<'a> {
    pub(in crate::cli::console) text: &'a str,
    /// The version of the body that it was made from. `None` if the page reports that the body has changed.
    pub(in crate::cli::console) version: Option<&'a str>,
    pub(in crate::cli::console) problem: &'a str,
}

pub(in crate::cli::console) async fn page(visit: Visit, store: Store) -> Response {
    render(&visit, store, None).await
}

/// The page again, with the text that could not be saved still in its form.
pub(in crate::cli::console) async fn with_draft(visit: &Visit, store: Store, draft: &Draft<'_>) -> Response {
    (StatusCode::UNPROCESSABLE_ENTITY, render(visit, store, Some(draft)).await).into_response()
}

pub(in crate::cli::console) async fn download(visit: Visit, store: Store) -> Response {
    let message = visit.read(store.get(visit.broker(), visit.query.parsed("id").unwrap_or(0))).await;
    attachment(message.map(|message| message?.body))
}

async fn render(visit: &Visit, store: Store, draft: Option<&Draft<'_>>) -> Response {
    let id = visit.query.parsed("id").unwrap_or(0);
    let message = match visit.read(store.get(visit.broker(), id)).await.transpose() {
        Some(message) => message,
        None if draft.is_some() => Err("The message is no longer there.".to_owned()),
        None => return missing(visit, store.path(), &format!("No such {}", store.noun())),
    };

    let jobs = visit
        .read(job_ids(visit.broker(), message.as_ref().ok().map(std::slice::from_ref).unwrap_or_default()))
        .await;
    let job_id = loaded(&jobs, |jobs| html! { (id_or_dash(jobs.get(&id))) });

    let may_stay_unread = store == Store::DeadLetters
        && visit.read(will_be_read(visit.broker(), &Selector::of_id(id))).await != Ok(true);

    let title = format!("{} {id}", store.either("Dead letter", "Unsent message"));
    let content = message.as_ref().ok().and_then(|message| message.body.clone()).unwrap_or_default();
    let can_change = visit.can_change() && message.as_ref().is_ok_and(|message| !message.is_requeued);
    let editable = body::editable(&content).filter(|_| can_change);

    let download = visit.link(&format!("{}/body", store.path()), &[("id", id.to_string())]);

    let page = html! {
        header.page { h1 { (title) } @if can_change { (actions(visit, store, id, editable.is_some())) } }
        @if let Some(draft) = draft {
            p.notice.stuck role="alert" { strong { "Not saved: " } (draft.problem) }
            @if editable.is_none() { textarea aria-label="Your text" readonly { "\n" (draft.text) } }
        }
        (loaded(&message, |message| html! {
            @if message.is_requeued {
                p.notice { "This message is requeued, and waits for a consumer among the " a href=(visit.to("/retries")) { "retries" } "." }
            }
            (details(visit, store, message, &job_id))
            (sentence(may_stay_unread.then_some(REQUEUE_FOR_PLAIN_READERS)))
            (sentence(may_stay_unread.then_some(TAKE_BACK_A_REQUEUE)))
            h2 { "Body" }
            div.card { (message_body(&content, BODY_LIMIT, &download)) }
        }))
        @if let Some(editable) = &editable {
            (editor(&visit.link(&format!("{}/message", store.path()), &fields(visit, id)), store, &content, editable, draft))
        } @else if can_change {
            p.muted {
                "A body above " (indicatif::HumanBytes(body::EDITABLE_BYTES as u64)) " cannot be edited here."
                @if store == Store::DeadLetters { " Use " code { (format!("ssbroker dlq edit {id} --file FILE")) } "." }
            }
        }
    };
    frame(visit, store.path(), &title, &page)
}

/// The fields that name a message, and the list from which it was opened.
pub(in crate::cli::console) fn fields(visit: &Visit, id: i64) -> Vec<(&'static str, String)> {
    [vec![("id", id.to_string())], way_back(&Filter::list_fields(&visit.query))].concat()
}

/// The button that requeues belongs to the editor if there is one, so it never discards an edit.
fn actions(visit: &Visit, store: Store, id: i64, has_editor: bool) -> Markup {
    let confirmation = |action: &str| {
        visit.link(
            &format!("{}/confirm", store.path()),
            &[fields(visit, id), vec![("action", action.to_owned())]].concat(),
        )
    };
    html! {
        div.actions.end {
            @if has_editor {
                button form="editor" name="action" value="requeue" { (store.requeue_label()) }
            } @else {
                a.button href=(confirmation("requeue")) { (store.requeue_label()) "…" }
            }
            a.button.danger href=(confirmation("delete")) { "Delete…" }
        }
    }
}

fn details(visit: &Visit, store: Store, message: &Stored, job_id: &Markup) -> Markup {
    let job = store.either(Some(("Job id", job_id.clone())), None);
    let first = [
        ("Number", html! { (message.id) }),
        (store.either("Queue", "To"), queue::link_or_name(visit, &message.destination)),
        ("Type", html! { (message.message_type) }),
        ("Stored (UTC)", moment(message.at)),
    ];
    let others = message.details.iter().map(|(label, value)| (*label, html! { (value) }));
    html! {
        (error_card("Reason", &message.reason))
        div.card { (properties(job.into_iter().chain(first).chain(others))) }
    }
}

fn editor(
    address: &str,
    store: Store,
    content: &Body,
    editable: &body::Editable,
    draft: Option<&Draft<'_>>,
) -> Markup {
    let version = draft.and_then(|draft| draft.version).map_or_else(|| body::version(content), str::to_owned);
    html! {
        form #editor method="post" action=(address) data-unsaved[draft.is_some()] {
            h2 { label for="body" { "Edit the body" @if editable.is_hex { ", as hexadecimal bytes" } } }
            // HTML drops a line break at the start of a textarea, so the body's own first one needs another before it.
            textarea #body name="body" rows="8" spellcheck="false" { "\n" (draft.map_or(editable.text.as_str(), |draft| draft.text)) }
            input type="hidden" name="version" value=(version);
            div.actions {
                button name="action" value="save" { "Save" }
                button.primary name="action" value="requeue" { "Save and " (store.requeue_label().to_lowercase()) }
            }
        }
    }
}
