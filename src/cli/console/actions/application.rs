//! Pauses and resumes an application, as `activator pause` and `activator resume` do.

use std::path::Path;

use axum::body::Bytes;
use axum::response::Redirect;

use super::{back_or, start};
use crate::activator::control::{Answer, Request, ask};
use crate::cli::console::visit::{Fields, Visit};
use crate::cli::exit::CliError;
use crate::diagnosis::fix::Prose;

pub(in crate::cli::console) async fn pause(visit: Visit, form: Bytes) -> Redirect {
    let form = Fields::parse(&form);
    let name = form.text("name");
    let order = Order {
        request: Request::Pause { app: Some(name.to_owned()) },
        description: format!("Pause application {name}."),
        outcome: format!(
            "Paused {name} on this activator, which launches and delivers nothing more. A program that receives by \
             itself keeps running."
        ),
    };
    control(&visit, &form, order).await
}

pub(in crate::cli::console) async fn resume(visit: Visit, form: Bytes) -> Redirect {
    let form = Fields::parse(&form);
    let name = form.text("name");
    let order = Order {
        request: Request::Resume { app: Some(name.to_owned()) },
        description: format!("Resume application {name}."),
        outcome: format!("Resumed {name}."),
    };
    control(&visit, &form, order).await
}

struct Order {
    request: Request,
    /// For the log.
    description: String,
    /// For the page, if the activator has carried out the request.
    outcome: String,
}

async fn control(visit: &Visit, form: &Fields, Order { request, description, outcome }: Order) -> Redirect {
    let state_dir = visit.console.state_dir.clone();
    let next = match form.text("back") {
        "/application" => ("/application", vec![("name", form.text("name").to_owned())]),
        _ => back_or(form, ("/applications", Vec::new())),
    };

    start(visit, next, description, |_| async move {
        let Answer::Done(text) = ask_activator(state_dir.as_deref(), request).await? else {
            return Err(CliError::failed("the activator's response is not valid"));
        };
        // The first line repeats the request, and each further one is a note.
        let notes = text.lines().skip(1).map(|note| Prose::from(note).into_sentence().to_string());
        Ok([outcome].into_iter().chain(notes).collect::<Vec<_>>().join(" "))
    })
    .await
}

/// Sends a request to the activator. A rejection is an error.
pub(in crate::cli::console) async fn ask_activator(
    state_dir: Option<&Path>,
    request: Request,
) -> Result<Answer, CliError> {
    let state_dir =
        state_dir.ok_or_else(|| CliError::usage("the console was started without --config or --state"))?;
    match ask(state_dir, request).await {
        Ok(Answer::Error(reason)) => Err(CliError::failed(reason)),
        Ok(answer) => Ok(answer),
        Err(error) => Err(CliError::unreachable("cannot reach the activator").because(error)),
    }
}
