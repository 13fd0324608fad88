//! `outbox`: messages that wait to be sent (in the transmission queue, in the pump's log, or overdue), with
//! the reason in plain words.

use super::view::{OutboxRow, TRANSMISSION_QUEUE, outbox};
use super::{Arguments, remark_hidden, show};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::terminal;
use crate::client::inspect::snapshot::read::DELIVERY;
use crate::client::inspect::snapshot::{HELD_MESSAGES, Snapshot};
use crate::diagnosis::age;

/// The snapshot parts that this command needs.
pub(super) const PARTS: &[&str] = &["held", "outgoing"];

pub(in crate::cli) async fn run(
    arguments: &Arguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let seen = arguments.look(environment, PARTS).await?;
    let hidden = if seen.server.reads_pump_state {
        "messages in the transmission queue"
    } else {
        "messages that wait"
    };
    remark_hidden(!seen.server.is_owner, hidden, "membership in db_owner");
    for unread in &seen.unread {
        terminal::remark(format_args!("some messages that wait cannot be read: {}", unread.reason));
    }
    let rows = outbox(&seen);
    shortened(&rows).into_iter().for_each(terminal::remark);
    show(arguments.json, &rows, HEADING, cells, without_rows(&seen))
}

/// What to say if no waiting message was found.
pub(super) fn without_rows(seen: &Snapshot) -> &'static str {
    let is_unread =
        seen.unread.iter().any(|it| ["held", "pumps", "outgoing", "overdue", DELIVERY].contains(&&*it.part));
    if seen.server.is_owner && !is_unread {
        "no message waits to be sent"
    } else {
        "unknown: messages that this login cannot see may wait to be sent"
    }
}

/// The note for rows that do not count all messages.
pub(super) fn shortened(rows: &[OutboxRow]) -> Option<String> {
    let is_full =
        rows.iter().filter(|row| row.place == TRANSMISSION_QUEUE).map(|row| row.messages).sum::<i64>()
            >= i64::from(HELD_MESSAGES);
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
