//! Counts the jobs that `jobs list` and `jobs run` leave out: those that are still in their queue, and the dead letters.

use super::backlog::is_for_jobs;
use crate::admin::{Place, Selector};
use crate::client::{Broker, DeadLetterCause, Error, ErrorKind, counted};
use crate::printable::{shell_option, shell_word};

/// One line for each place that has matching jobs, or that cannot be read.
pub(super) async fn notes(broker: &Broker, selector: &Selector) -> Vec<String> {
    let admin = broker.admin();
    let mut notes = Vec::new();

    match queues(broker, selector).await {
        Ok(queues) => {
            for queue in queues {
                let backlog = admin.backlog(&queue, selector.containing.as_deref(), i64::MAX).await;
                let command = format!("peek {}", shell_word(&queue));
                notes.extend(note(backlog.map(|it| it.matches), "queued job", &command));
            }
        }
        Err(error) => notes.extend(note(Err(error), "queued job", "queues")),
    }

    let dead = selector.only_failed();
    let cancelled = Selector { cause: Some(DeadLetterCause::Cancelled), ..selector.clone() };
    for (selector, noun, cause) in
        [(dead, "dead letter", "failed"), (cancelled, "cancelled job", "cancelled")]
    {
        let count = admin.count_selected(&Place::DeadLetters, &selector).await;
        notes.extend(note(count, noun, &format!("dlq list --cause {cause}")));
    }
    notes
}

/// Counts the dead jobs that match a selection of `jobs run`, and names for each job queue the command that selects
/// the same ones. Requeuing the dead letters of another queue would change the order of its messages.
pub(super) async fn skipped_dead_jobs(broker: &Broker, selector: &Selector) -> Vec<String> {
    let queues = match job_queues(broker, selector).await {
        Ok(queues) => queues,
        Err(error) => return Vec::from_iter(note(Err(error), "dead job", "dlq list")),
    };

    let mut notes = Vec::new();
    for queue in queues {
        let mut command = format!("ssbroker dlq requeue --all {}", shell_option("queue", &queue));
        for (option, value) in [("containing", &selector.containing), ("error", &selector.error)] {
            command.extend(value.as_ref().map(|value| format!(" {}", shell_option(option, value))));
        }
        let dead = Selector { queue: Some(queue.clone()), ..selector.only_failed() };
        notes.extend(match broker.admin().count_selected(&Place::DeadLetters, &dead).await {
            Ok(count @ 1..) => Some(format!(
                "Skipped {} of {queue}. To run a dead job, give its id, or use `{command}`.",
                counted(count, "dead job")
            )),
            none_or_error => note(none_or_error, "dead job", "dlq list"),
        });
    }
    notes
}

/// The selected queues that are known to have jobs.
async fn job_queues(broker: &Broker, selector: &Selector) -> Result<Vec<String>, Error> {
    let all = broker.admin().job_queues().await?.into_iter().filter(is_for_jobs).map(|it| it.queue);
    Ok(all.filter(|queue| selector.queue.as_ref().is_none_or(|it| it.eq_ignore_ascii_case(queue))).collect())
}

/// The queues whose messages can match.
async fn queues(broker: &Broker, selector: &Selector) -> Result<Vec<String>, Error> {
    // A queued job has no error yet.
    if selector.error.is_some() {
        return Ok(Vec::new());
    }
    if let Some(queue) = &selector.queue {
        return Ok(vec![queue.clone()]);
    }
    job_queues(broker, selector).await
}

fn note(count: Result<u64, Error>, noun: &str, command: &str) -> Option<String> {
    match count {
        Ok(0) => None,
        Ok(count) => Some(format!("{}: see `ssbroker {command}`", counted(count, noun))),
        Err(error) if error.kind() == ErrorKind::ObjectMissing => None,
        Err(error) => Some(format!("cannot count the {noun}s: {error}")),
    }
}
