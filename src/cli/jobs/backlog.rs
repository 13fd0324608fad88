//! The messages that a cancellation cannot reach in the table of jobs: those in their queue, and those on their way to it.

use std::time::Duration;

use super::Report;
use crate::admin::jobs::{Backlog, Incoming, JobFilter, JobTable, QueueAccess};
use crate::cli::exit::CliError;
use crate::client::inspect::snapshot::Jobs;
use crate::client::{Broker, Error, ErrorKind, QueueName, counted};
use crate::printable::shell_word;

/// A message that was just sent is pending for a moment. This is how often that is checked again, and after what pause.
const PENDING_TRIES: u32 = 10;
const WHILE_PENDING: Duration = Duration::from_millis(300);

/// Whether a queue's backlog may be moved into the table, which loses its order.
pub(in crate::cli) fn is_movable(jobs: &Jobs) -> bool {
    jobs.paused_seconds.is_some() && jobs.consumer_seconds.is_some()
}

/// Whether the queue has jobs, a consumer of jobs or settings. An ordered consumer leaves a row without any of these.
pub(in crate::cli) fn is_for_jobs(jobs: &Jobs) -> bool {
    *jobs != Jobs { queue: jobs.queue.clone(), ..Jobs::default() }
}

/// Moves the present backlog of a queue into the table. Returns how many messages were moved, and how many user messages
/// are left.
pub(in crate::cli) async fn move_all(
    broker: &Broker,
    queue: &str,
    mut on_moved: impl FnMut(u64),
) -> Result<(u64, u64), Error> {
    let Some(last) = broker.admin().backlog(queue, None, i64::MAX).await?.last else { return Ok((0, 0)) };
    let mut total = 0;
    while let moved @ 1.. = broker.admin().move_backlog(queue, last).await? {
        total += moved;
        on_moved(total);
    }
    Ok((total, broker.admin().backlog(queue, None, last).await?.messages))
}

/// Makes the backlog of the selected queues reachable where that is allowed, and reports what stays out of reach. A dry run
/// moves nothing.
pub(super) async fn gather(
    broker: &Broker,
    filter: &JobFilter,
    is_dry_run: bool,
) -> Result<Report, CliError> {
    let mut queues = broker.admin().job_queues().await?;
    match &filter.queue {
        Some(name) => {
            let known = queues.into_iter().find(|it| it.queue == *name);
            queues = vec![Jobs { queue: name.clone(), ..known.unwrap_or_default() }];
        }
        None => queues.retain(is_for_jobs),
    }
    let mut report = Report::default();
    if queues.is_empty() {
        report
            .notes
            .push("No queue is known to have jobs, so none was checked. Name one with --queue.".to_owned());
    }
    for jobs in &queues {
        let access = broker.admin().queue_access(&QueueName::new(&jobs.queue)?).await?;
        // Only a job that has been tried has an error.
        if filter.error.is_none() && !access.is_missing() {
            let containing = filter.containing.as_deref();
            report_incoming(
                &mut report,
                &access.name,
                incoming(broker, &access, containing, is_dry_run).await?,
            );
            let reached = match is_dry_run {
                true => preview(broker, jobs, containing, &mut report).await,
                false => reach(broker, jobs, &mut report).await,
            };
            match reached {
                Err(error) if !error.is_unreachable() => {
                    let context = format!("did not check the messages in {}", jobs.queue);
                    report.failures.push(CliError::from(error).after(context));
                }
                other => other?,
            }
        }
        report_retries(broker, &JobFilter { queue: Some(access.name), ..filter.clone() }, &mut report)
            .await?;
    }
    Ok(report)
}

async fn incoming(
    broker: &Broker,
    queue: &QueueAccess,
    containing: Option<&str>,
    is_dry_run: bool,
) -> Result<Incoming, Error> {
    let mut incoming = broker.admin().incoming(queue, containing).await?;
    for _ in 0..PENDING_TRIES {
        if incoming.pending == 0 || is_dry_run {
            break;
        }
        tokio::time::sleep(WHILE_PENDING).await;
        incoming = broker.admin().incoming(queue, containing).await?;
    }
    Ok(incoming)
}

fn report_incoming(report: &mut Report, queue: &str, incoming: Incoming) {
    for (count, kind, advice) in [
        (
            incoming.delayed,
            "delayed message",
            "`ssbroker find` or `ssbroker schedule list` shows them, and `schedule remove` removes one",
        ),
        (
            incoming.pending,
            "pending message",
            "repeat the command when `ssbroker outbox` shows that they have arrived",
        ),
    ] {
        report.failures.extend((count > 0).then(|| {
            CliError::not_well(format!("cannot cancel {} for {queue}; {advice}", counted(count, kind)))
        }));
    }
    if incoming.is_incomplete {
        report.notes.push(format!("This login cannot check all delayed and pending messages for {queue}."));
    }
}

/// Reports the requeued dead letters and the retries that no consumer has turned into jobs yet.
async fn report_retries(broker: &Broker, filter: &JobFilter, report: &mut Report) -> Result<(), Error> {
    let mut count = 0;
    for table in [JobTable::Retries, JobTable::Requeued] {
        match broker.admin().group_jobs((table, filter), false, u32::MAX).await {
            Ok(groups) => count += groups.iter().map(|group| group.count).sum::<u64>(),
            // A consumer with the same permissions cannot take such rows either.
            Err(error) if matches!(error.kind(), ErrorKind::ObjectMissing | ErrorKind::PermissionDenied) => {}
            Err(error) => return Err(error),
        }
    }
    report.failures.extend((count > 0).then(|| {
        CliError::not_well(format!(
            "cannot cancel {} of {} that no consumer has turned into jobs yet; the console can",
            counted(count, "requeued or retried message"),
            filter.queue.as_deref().unwrap_or_default()
        ))
    }));
    Ok(())
}

async fn preview(
    broker: &Broker,
    jobs: &Jobs,
    containing: Option<&str>,
    report: &mut Report,
) -> Result<(), Error> {
    let Backlog { messages, matches, .. } = broker.admin().backlog(&jobs.queue, containing, i64::MAX).await?;
    if messages > 0 {
        let (all, queue) = (counted(messages, "message"), &jobs.queue);
        report.notes.push(match is_movable(jobs) {
            true => format!("would first turn the {all} in {queue} into jobs, and cancel {matches} of them"),
            false => {
                format!("would not reach the {all} in {queue}, of which {matches} match; {}", advice(jobs))
            }
        });
    }
    Ok(())
}

async fn reach(broker: &Broker, jobs: &Jobs, report: &mut Report) -> Result<(), Error> {
    let queue = &jobs.queue;
    let (moved, left) = match is_movable(jobs) {
        true => move_all(broker, queue, |_| {}).await?,
        false => (0, broker.admin().backlog(queue, None, i64::MAX).await?.messages),
    };
    if moved > 0 {
        report
            .notes
            .push(format!("Moved {} from {queue} to the table of jobs first.", counted(moved, "message")));
    }
    report.failures.extend((left > 0).then(|| {
        CliError::not_well(format!("did not check {} in {queue}; {}", counted(left, "message"), advice(jobs)))
    }));
    Ok(())
}

/// What to do about messages that stay in their queue.
fn advice(jobs: &Jobs) -> String {
    if is_movable(jobs) {
        "another session has locked them or resumed the queue, so try again".to_owned()
    } else if jobs.consumer_seconds.is_some() {
        format!("run `ssbroker jobs pause {}` and repeat the command", shell_word(&jobs.queue))
    } else {
        "that needs a pause (`ssbroker jobs pause`) and a queue on which a consumer of jobs has been seen"
            .to_owned()
    }
}
