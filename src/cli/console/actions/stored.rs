//! Requeues, deletes and edits dead letters and unsent messages.

use axum::body::Bytes;
use axum::response::{IntoResponse, Redirect, Response};

use super::{Outcome, Tally, Task, incomplete, start};
use crate::admin::Selector;
use crate::admin::repairs::RowChange;
use crate::cli::console::body;
use crate::cli::console::ids::Ids;
use crate::cli::console::pages::stored_message::{self, Draft};
use crate::cli::console::stored::{Filter, Store};
use crate::cli::console::visit::{Fields, Visit};
use crate::cli::exit::CliError;
use crate::cli::stored::{Change, Resender, will_be_read};
use crate::client::Body;

const WHY_LEFT: &str = "another session has requeued or deleted them";

/// Requeues or deletes the messages that the confirmation counted.
pub(in crate::cli::console) async fn change(visit: Visit, store: Store, form: Bytes) -> Redirect {
    let form = Fields::parse(&form);
    let verb = if form.text("action") == "delete" { "Delete" } else { store.requeue_label() };
    let request = format!("{verb} the {}s with the ids {}.", store.noun(), form.text("id"));
    start(&visit, (store.path(), Filter::list_fields(&visit.query)), request, |task| async move {
        let ids = form.parsed("id").filter(|ids: &Ids| !ids.is_empty()).ok_or_else(incomplete)?;
        match form.text("action") {
            "requeue" => requeue(&task, store, &ids).await,
            "delete" => {
                let mut tally = Tally::of(ids.len());
                let delete = Change::Rows(task.broker(), RowChange::Delete(store.table()));
                tally.change_each(&task, &ids, delete).await;
                tally.outcome(store.noun(), |messages| format!("Deleted {messages}"), WHY_LEFT)
            }
            _ => Err(incomplete()),
        }
    })
    .await
}

async fn requeue(task: &Task, store: Store, ids: &Ids) -> Outcome {
    let mut tally = Tally::of(ids.len());
    if store == Store::DeadLetters {
        will_be_read(task.broker(), &Selector::of_ids(ids.as_slice())).await?;
        tally.change_each(task, ids, Change::Rows(task.broker(), RowChange::RequeueOnce)).await;
        return tally.outcome(store.noun(), |messages| format!("Requeued {messages}"), WHY_LEFT);
    }
    let resender = Resender::new(task.broker())?;
    tally.change_each(task, ids, Change::Resend(&resender)).await;
    resender.finish(tally.outcome(store.noun(), |messages| format!("Resent {messages}"), WHY_LEFT)).await
}

/// Replaces the body of a message, and requeues it if requested. If the text cannot be saved, shows the form again.
pub(in crate::cli::console) async fn edit(visit: Visit, store: Store, form: Bytes) -> Response {
    let form = Fields::parse(&form);
    let id = visit.query.parsed("id").unwrap_or(0);
    let requeues = form.text("action") == "requeue";

    let change = match visit.read(save(&visit, store, id, &form)).await {
        Ok(Ok(change)) => change,
        Ok(Err(Conflict)) => {
            let problem = "the body was changed after this form was opened. Compare it with your text below; saving \
                           again replaces it";
            let draft = Draft { text: form.text("body"), version: None, problem };
            return stored_message::with_draft(&visit, store, &draft).await;
        }
        Err(problem) => {
            let draft = Draft { text: form.text("body"), version: form.get("version"), problem: &problem };
            return stored_message::with_draft(&visit, store, &draft).await;
        }
    };

    let request =
        format!("{} {} {id}: {change}.", if requeues { "Edit and deliver" } else { "Edit" }, store.noun());
    let redirect = if requeues {
        let action = |task| async move { requeue(&task, store, &Ids::from_iter([id])).await };
        start(&visit, (store.path(), Filter::list_fields(&visit.query)), request, action).await
    } else {
        let page = format!("{}/message", store.path());
        let action = |_| async { Ok("Saved the body.".to_owned()) };
        start(&visit, (&page, stored_message::fields(&visit, id)), request, action).await
    };
    redirect.into_response()
}

/// The stored body has changed since the form was opened.
struct Conflict;

/// Returns the change in words for the log, which must not contain a body.
async fn save(
    visit: &Visit,
    store: Store,
    id: i64,
    form: &Fields,
) -> Result<Result<String, Conflict>, CliError> {
    let message = store.get(visit.broker(), id).await?.filter(|message| !message.is_requeued);
    let message =
        message.ok_or_else(|| CliError::failed("another session has requeued or deleted the message"))?;
    if store == Store::DeadLetters
        && form.text("action") == "requeue"
        && visit.seen().lacks_queue(&message.destination)
    {
        return Err(CliError::failed("its queue does not exist, so no consumer would take it"));
    }

    let old = message.body.unwrap_or_default();
    if form.text("version") != body::version(&old) {
        return Ok(Err(Conflict));
    }

    let new = body::edited(&old, form.get("body").ok_or_else(incomplete)?).map_err(CliError::usage)?;
    if body::editable(&new).is_none() {
        let limit = indicatif::HumanBytes(body::EDITABLE_BYTES as u64);
        return Err(CliError::usage(format!(
            "the new body is larger than {limit}, the most that can be edited here"
        )));
    }
    if new == old {
        return Ok(Ok("the body is unchanged".to_owned()));
    }

    let describe = |body: &Body| format!("{} bytes with SHA-256 {}", body.len(), body::version(body));
    Ok(match visit.broker().admin().replace_stored_body(store.table(), id, &old, &new).await? {
        true => Ok(format!("replaced {} by {}", describe(&old), describe(&new))),
        false => Err(Conflict),
    })
}
