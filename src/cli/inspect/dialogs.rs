//! `dialogs`: the conversations of a database, by services and state.

use super::view::{DialogRow, dialogs};
use super::{Arguments, remark_hidden, show};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::terminal;
use crate::client::inspect::snapshot::CONVERSATIONS;

/// The snapshot parts that this command needs.
pub(super) const PARTS: &[&str] = &["services", "conversations"];

pub(in crate::cli) async fn run(
    arguments: &Arguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let seen = arguments.look(environment, PARTS).await?;
    let hidden = "conversations of other queues";
    remark_hidden(!seen.server.sees_definitions, hidden, "VIEW DEFINITION on the database");

    let rows = dialogs(&seen);
    shortened(&rows).into_iter().for_each(terminal::remark);
    let heading = ["from", "to", "side here", "state", "count", "days", "for example"];
    show(arguments.json, &rows, heading, cells, "no conversation")
}

/// The note for rows that do not count all conversations.
pub(super) fn shortened(rows: &[DialogRow]) -> Option<String> {
    let is_full = rows.iter().map(|row| row.count).sum::<i64>() >= i64::from(CONVERSATIONS);
    is_full.then(|| format!("only the first {CONVERSATIONS} conversations are shown"))
}

fn cells(row: &DialogRow) -> [String; 7] {
    [
        row.from.clone(),
        row.to.clone(),
        row.side.to_owned(),
        row.state.to_owned(),
        row.count.to_string(),
        row.oldest_days.map_or_else(|| "-".to_owned(), |days| days.to_string()),
        row.example.to_lowercase(),
    ]
}
