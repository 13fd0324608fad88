//! Runs, pauses, resumes and removes schedules, as `ssbroker schedule` does.

use axum::body::Bytes;
use axum::response::Redirect;

use super::{incomplete, start};
use crate::cli::console::pages::schedules::list_fields;
use crate::cli::console::visit::{Fields, Visit};
use crate::cli::schedule::change::{self, Action, Target};

pub(in crate::cli::console) async fn change(visit: Visit, form: Bytes) -> Redirect {
    let form = Fields::parse(&form);
    let actions = [Action::Run, Action::Pause, Action::Resume, Action::Remove];
    let request = actions.into_iter().find(|it| it.word() == form.text("action")).zip(target_of(&form));
    let description = match &request {
        Some((action, target)) => format!("Request to {} {target}.", action.word()),
        None => "Request to change a schedule.".to_owned(),
    };
    start(&visit, ("/schedules", list_fields(&form)), description, |task| async move {
        let (action, target) = request.ok_or_else(incomplete)?;
        change::apply(task.broker(), &target, action).await
    })
    .await
}

/// The field that names a target. Its value is encoded once more, because a browser changes the line breaks in a form.
pub(in crate::cli::console) fn target_field(target: &Target) -> (&'static str, String) {
    let mut encoded = form_urlencoded::Serializer::new(String::new());
    match target {
        Target::Named { from, name } => encoded.append_pair("from", from).append_pair("name", name),
        Target::Delayed(id) => encoded.append_pair("id", &id.to_string()),
    };
    ("target", encoded.finish())
}

pub(in crate::cli::console) fn target_of(fields: &Fields) -> Option<Target> {
    let parts = Fields::parse(fields.text("target").as_bytes());
    match parts.parsed("id") {
        Some(id) => Some(Target::Delayed(id)),
        None => {
            Some(Target::Named { from: parts.get("from")?.to_owned(), name: parts.get("name")?.to_owned() })
        }
    }
}
