//! `outbox`: messages that wait to be sent (the transmission queue), with the reason in plain words.

use super::view::{OutboxRow, outbox};
use super::{Arguments, remark_hidden, show};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::terminal;
use crate::client::inspect::snapshot::HELD_MESSAGES;
use crate::diagnosis::age;

/// What the look needs to see.
pub(super) const PARTS: &[&str] = &["held"];

pub(in crate::cli) async fn run(
    arguments: &Arguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let seen = arguments.look(environment, PARTS).await?;
    remark_hidden(!seen.server.is_owner, "messages that wait", "membership in db_owner");
    let rows = outbox(&seen);
    shortened(&rows).into_iter().for_each(terminal::remark);
    show(arguments.json, &rows, HEADING, cells, "no message waits to be sent")
}

/// The note for rows that do not count all messages.
pub(super) fn shortened(rows: &[OutboxRow]) -> Option<String> {
    let is_full = rows.iter().map(|row| row.messages).sum::<i64>() >= i64::from(HELD_MESSAGES);
    is_full.then(|| format!("only the first {HELD_MESSAGES} waiting messages are shown"))
}

pub(super) const HEADING: [&str; 5] = ["from", "to", "messages", "oldest", "why"];

pub(super) fn cells(row: &OutboxRow) -> [String; 5] {
    [
        row.from.clone(),
        row.to.clone(),
        row.messages.to_string(),
        age(row.oldest_seconds),
        row.reason.map_or_else(|| row.status.clone(), str::to_owned),
    ]
}
