//! The messages that a cancellation cannot reach in the table of jobs, because they are still in their queue.

use super::ChangeReport;
use crate::admin::jobs::Backlog;
use crate::cli::exit::CliError;
use crate::client::inspect::snapshot::Jobs;
use crate::client::{Broker, Error, counted};
use crate::printable::shell_word;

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

/// Reports what `reach` would do.
pub(super) async fn preview(
    broker: &Broker,
    jobs: &Jobs,
    containing: Option<&str>,
    report: &mut ChangeReport,
) -> Result<(), Error> {
    let Backlog { messages, matches, .. } = broker.admin().backlog(&jobs.queue, containing, i64::MAX).await?;
    if matches > 0 {
        let all = counted(messages, "message");
        let queue = &jobs.queue;
        report.notes.push(match is_movable(jobs) {
            true => format!("would first turn the {all} in {queue} into jobs, and cancel {matches} of them"),
            false => {
                format!("would not reach the {all} in {queue}, of which {matches} match; {}", advice(jobs))
            }
        });
    }
    Ok(())
}

/// Moves the backlog into the table if any of it matches, and reports what stays out of reach.
pub(super) async fn reach(
    broker: &Broker,
    jobs: &Jobs,
    containing: Option<&str>,
    report: &mut ChangeReport,
) -> Result<(), Error> {
    let queue = &jobs.queue;
    let backlog = broker.admin().backlog(queue, containing, i64::MAX).await?;
    if backlog.matches == 0 {
        return Ok(());
    }
    let (moved, left) =
        if is_movable(jobs) { move_all(broker, queue, |_| {}).await? } else { (0, backlog.messages) };
    if moved > 0 {
        report
            .notes
            .push(format!("Moved {} from {queue} to the table of jobs first.", counted(moved, "message")));
    }
    report.failures.extend((left > 0).then(|| {
        CliError::failed(format!("did not check {} in {queue}; {}", counted(left, "message"), advice(jobs)))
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
        format!(
            "that needs a pause (`ssbroker jobs pause {}`) and a queue on which a consumer of jobs has been seen",
            shell_word(&jobs.queue)
        )
    }
}
