//! `queues`: the queues of a database at a glance.

use super::view::{QueueRow, queues, stranded_jobs};
use super::{Arguments, remark_hidden, show};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::terminal;
use crate::diagnosis::age;

/// The snapshot parts that this command needs.
pub(super) const PARTS: &[&str] =
    &["queues", "services", "notifications", "monitors", "contents", "kept", "jobs"];

pub(in crate::cli) async fn run(
    arguments: &Arguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let seen = arguments.look(environment, PARTS).await?;
    remark_hidden(!seen.server.sees_server_state, "readers", "VIEW SERVER STATE");
    let (rows, nothing) = (queues(&seen), "no queue is visible to this login");
    remark_hidden(
        rows.iter().any(|row| row.jobs_running.is_none()),
        "jobs",
        "the role ssbroker_consumer or ssbroker_monitor",
    );
    stranded_jobs(&seen).for_each(terminal::remark);
    if rows.iter().all(|row| row.jobs().is_none()) {
        return show(arguments.json, &rows, HEADING, cells, nothing);
    }
    let with_jobs = |row: &QueueRow| {
        let [queue, receive, messages, oldest, readers, started] = cells(row);
        [queue, receive, messages, oldest, row.jobs().unwrap_or_else(|| "-".to_owned()), readers, started]
    };
    let [queue, receive, messages, oldest, readers, started] = HEADING;
    show(
        arguments.json,
        &rows,
        [queue, receive, messages, oldest, "jobs", readers, started],
        with_jobs,
        nothing,
    )
}

pub(super) const HEADING: [&str; 6] = ["queue", "receive", "messages", "oldest", "readers", "started by"];

pub(super) fn cells(row: &QueueRow) -> [String; 6] {
    let unknown = || "?".to_owned();
    let started = row.started_by();
    [
        row.queue.clone(),
        row.receive.map_or("?", |is_on| if is_on { "on" } else { "OFF" }).to_owned(),
        row.messages.map_or_else(unknown, |messages| messages.to_string()),
        row.oldest_seconds.map_or_else(|| "-".to_owned(), age),
        row.readers().map_or_else(unknown, |readers| readers.to_string()),
        if started.is_empty() { "-".to_owned() } else { started.join(", ") },
    ]
}
