//! `queues`: the queues of a database at a glance.

use std::collections::BTreeSet;

use super::view::{QueueRow, queues, stranded_jobs};
use super::{Arguments, remark_hidden, show};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::terminal;
use crate::client::inspect::snapshot::{Queue, Snapshot};
use crate::client::{Broker, Error, QueueName};
use crate::diagnosis::age;

/// The snapshot parts that this command needs.
pub(super) const PARTS: &[&str] =
    &["queues", "services", "notifications", "monitors", "contents", "outside", "kept", "jobs"];

pub(in crate::cli) async fn run(
    arguments: &Arguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let seen = broker.look_at(PARTS).await?;
    remark_hidden(!seen.server.sees_server_state, "readers", "VIEW SERVER STATE");

    let mut rows = queues(&seen);
    let nothing = "no queue is visible to this login";
    remark_hidden(
        rows.iter().any(|row| row.jobs_running.is_none()),
        "jobs",
        "the role ssbroker_consumer or ssbroker_monitor",
    );

    let hidden = hidden_by_policy(&broker, &seen).await?;
    remark_hidden(!hidden.is_empty(), "jobs", "RECEIVE on their queue");
    for row in rows.iter_mut().filter(|row| hidden.contains(&row.queue) && row.jobs().is_none()) {
        row.jobs_running = None;
        row.jobs_waiting = None;
        row.job_counts = None;
    }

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

/// The queues that seem to have no jobs, because a member of ssbroker_consumer sees only those of its own queues.
async fn hidden_by_policy(broker: &Broker, seen: &Snapshot) -> Result<BTreeSet<String>, Error> {
    let pump = seen.pump_queue();
    let foreign = seen.queues.iter().filter(|it| !it.can_receive && !it.is_shipped && Some(*it) != pump);
    let names: BTreeSet<String> = foreign.map(Queue::quoted).collect();
    // The policy treats them all alike.
    if let Some(name) = names.first()
        && seen.kept.iter().any(|it| it.name == "work_items")
        && broker.admin().queue_access(&QueueName::new(name)?).await?.hides_jobs
    {
        return Ok(names);
    }
    Ok(BTreeSet::new())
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
