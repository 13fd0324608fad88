//! Counts the messages of a queue that need a handler.
//!
//! Messages in flight count, so that their handler is not scaled away. Retained messages do not count, and neither
//! do the messages of a disabled queue, because no handler could receive them.

use crate::client::inspect::stored_messages::JobsByQueue;
use crate::client::{self, Broker, QueueLocation, QueueName, QueueState, Visible};
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// How long the counts of a database's jobs are used.
const JOBS_VALID_FOR: Duration = Duration::from_secs(5);

/// The jobs of each database, with the time at which they were counted.
#[derive(Default)]
pub(super) struct JobCounts(HashMap<String, (Instant, JobsByQueue)>);

impl JobCounts {
    /// The jobs of a queue that run or are due. One that waits for a retry needs no handler yet.
    pub(super) async fn needing_handlers(
        &mut self,
        broker: &Broker,
        (database, queue): &(String, QueueName),
    ) -> client::Result<u64> {
        self.0.retain(|_, (counted, _)| counted.elapsed() < JOBS_VALID_FOR);
        if !self.0.contains_key(database) {
            self.0.insert(database.clone(), (Instant::now(), broker.jobs_in(database).await?));
        }
        let jobs = self.0.get(database).and_then(|(_, jobs)| jobs.of(queue));
        Ok(jobs.map_or(0, |jobs| (jobs.running + jobs.due).unsigned_abs()))
    }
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
        Some(depth) => match broker.count_retained(queue).await? {
            retained if retained < Broker::MOST_COUNTED.into() => {
                Ok(depth.saturating_sub(retained).max(at_least))
            }
            _ => broker.count_ready(queue).await,
        },
        None => broker.count_ready(queue).await,
    }
}
