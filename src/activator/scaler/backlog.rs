//! Counts the messages of a queue that need a handler.
//!
//! Messages in flight count, so that their handler is not scaled away. Retained messages do not count, and neither
//! do the messages of a disabled queue, because no handler could receive them.

use crate::activator::tasks::clock;
use crate::admin::Admin;
use crate::admin::stored_messages::{StoredMessages, SummaryPart};
use crate::client::inspect::snapshot::Jobs;
use crate::client::{self, Broker, QueueLocation, QueueName, QueueState, Visible};
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// How long the counts of a database's tables are used.
const COUNTS_VALID_FOR: Duration = Duration::from_secs(5);
const COUNTED_PARTS: [SummaryPart; 3] = [SummaryPart::Retries, SummaryPart::Jobs, SummaryPart::Outside];

/// The work of one queue that waits in ssbroker's tables.
#[derive(Default)]
pub(super) struct Stored {
    pub(super) jobs: Jobs,
    /// The keyed messages in the pump, the requeued letters and the due retries.
    pub(super) messages: u64,
}

/// The counts of each database, with the time at which they were taken.
#[derive(Default)]
pub(super) struct StoredCounts(HashMap<String, (Instant, StoredMessages)>);

impl StoredCounts {
    /// The stored work of a queue, as far as this login can count it.
    pub(super) async fn of(
        &mut self,
        broker: &Broker,
        (database, queue): &(String, QueueName),
    ) -> client::Result<Stored> {
        self.0.retain(|_, (counted, _)| clock::since(*counted) < COUNTS_VALID_FOR);
        if !self.0.contains_key(database) {
            let counted = clock::now();
            let mut counts = StoredMessages::default();
            broker.admin().count_stored(database, &[], &COUNTED_PARTS, &mut counts).await?;
            self.0.insert(database.clone(), (counted, counts));
        }

        let Some((_, counts)) = self.0.get(database) else { return Ok(Stored::default()) };
        Ok(Stored {
            jobs: counts.jobs(queue).unwrap_or_default(),
            messages: counts.outside(queue).messages + counts.due_retries(queue),
        })
    }
}

/// The messages of a queue, and its jobs that run or are due, as far as its settings allow them to run. A job that waits
/// for a retry needs no handler yet.
pub(super) fn needing_handlers(messages: u64, jobs: &Jobs) -> u64 {
    let all = messages + (jobs.running + jobs.due).unsigned_abs();
    jobs.most_running().map_or(all, |most| most.min(all))
}

/// Whether messages can be received from the queue.
pub(super) fn is_enabled(state: &QueueState) -> bool {
    let details = state.details.as_ref().known().and_then(Option::as_ref);
    details.is_none_or(|details| details.is_receive_enabled)
}

/// The number of messages, approximately. Without the server's row count, or with too many retained messages to
/// subtract from it, messages in flight are left out.
pub(super) async fn count(broker: &Broker, queue: &QueueLocation, state: &QueueState) -> client::Result<u64> {
    let at_least = u64::from(state.ready == Visible::Known(true));
    match state.depth.known() {
        _ if !is_enabled(state) => Ok(0),
        Some(0) => Ok(at_least),
        Some(depth) => match broker.admin().count_retained(queue).await? {
            retained if retained < Admin::MOST_COUNTED.into() => {
                Ok(depth.saturating_sub(retained).max(at_least))
            }
            _ => broker.admin().count_ready(queue).await,
        },
        None => broker.admin().count_ready(queue).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_jobs_that_may_run_need_a_handler() {
        let jobs = Jobs { running: 3, due: 10, waiting: 50, ..Jobs::default() };
        let rate =
            |count, seconds| Jobs { rate_count: Some(count), rate_seconds: Some(seconds), ..jobs.clone() };
        for (jobs, expected) in [
            (jobs.clone(), 113),
            (Jobs { paused_seconds: Some(0), ..jobs.clone() }, 3),
            (Jobs { max_running: Some(5), ..jobs.clone() }, 5),
            (Jobs { max_running: Some(1), ..jobs.clone() }, 3),
            (Jobs { max_running: Some(500), ..jobs.clone() }, 113),
            (rate(20, 1), 23),
            (rate(1, 3_600), 4),
        ] {
            assert_eq!(needing_handlers(100, &jobs), expected, "{jobs:?}");
        }
    }
}
