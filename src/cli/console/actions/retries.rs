//! Makes messages that wait for another attempt due, or moves them to the dead letters.

use axum::body::Bytes;
use axum::response::Redirect;

use super::{Tally, incomplete, queue, start};
use crate::cli::console::ids::Ids;
use crate::cli::console::visit::{Fields, Visit};
use crate::cli::console::waiting::Source;

const WHY_LEFT: &str = "a consumer has taken them, or another session was faster";

/// Changes the messages that the confirmation counted.
pub(in crate::cli::console) async fn change(visit: Visit, form: Bytes) -> Redirect {
    let form = Fields::parse(&form);
    let named = || Source::ALL.into_iter().filter(|source| !form.text(source.field()).is_empty());
    let selected: Option<Vec<(Source, Ids)>> =
        named().map(|it| Some((it, form.parsed(it.field())?))).collect();
    let ids: Vec<String> =
        named().map(|source| format!("{} {}", source.field(), form.text(source.field()))).collect();
    let verb = if form.text("action") == "run" { "Run now" } else { "Move to the dead letters" };
    start(&visit, ("/retries", Vec::new()), format!("{verb}: {}.", ids.join(", ")), |task| async move {
        let selected = selected.filter(|all| !all.is_empty()).ok_or_else(incomplete)?;
        let (broker, mut tally) = (task.broker(), Tally::of(selected.iter().map(|(_, ids)| ids.len()).sum()));
        match form.text("action") {
            "run" => {
                for (source, ids) in &selected {
                    tally.change_each(&task, ids, |id| source.run_now(broker, id)).await;
                }
                tally.outcome("message", |messages| format!("Made {messages} due now"), WHY_LEFT)
            }
            "dead-letter" => {
                for (source, ids) in &selected {
                    tally.change_each(&task, ids, |id| source.dead_letter(broker, id)).await;
                }
                tally.outcome("message", queue::moved, WHY_LEFT)
            }
            _ => Err(incomplete()),
        }
    })
    .await
}
