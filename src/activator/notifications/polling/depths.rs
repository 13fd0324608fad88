//! Keeps the depth and the age of the queues current between two full polls, which are a minute apart.
//!
//! One request serves all queues of a database, and only a queue with messages costs another.

use super::polled_queue::PolledQueue;
use super::{PollContext, concerns_only};
use crate::activator::tasks::beat;
use crate::activator::tasks::clock;
use crate::client::{self, Broker};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(5);

/// The polling of one server.
#[derive(Debug)]
pub(super) struct DepthPoll {
    due_at: Instant,
}

impl DepthPoll {
    /// The depths were read at this time.
    pub(super) fn after(polled: Instant) -> Self {
        Self { due_at: beat::after(polled, INTERVAL) }
    }

    /// Polls if that is due, and returns when it is due next.
    pub(super) async fn poll(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        queues: &mut [PolledQueue],
    ) -> client::Result<Instant> {
        if clock::now() < self.due_at {
            return Ok(self.due_at);
        }

        let mut databases: BTreeMap<String, Vec<(i32, &mut PolledQueue)>> = BTreeMap::new();
        for queue in queues {
            if let (Some(database), Some(id)) =
                (queue.accessible_database().map(str::to_owned), queue.counted_as)
            {
                databases.entry(database).or_default().push((id, queue));
            }
        }

        for (database, mut queues) in databases {
            match poll_database(broker, context, &database, &mut queues).await {
                // The next full poll reports the cause. Until then, old numbers must not look current.
                Err(error) if concerns_only(&database, context.link.options().database(), &error) => {
                    queues.iter().for_each(|(_, queue)| {
                        context.board.set_depth(context.listener, &queue.app.name, None, None)
                    });
                }
                polled => polled?,
            }
        }

        *self = Self::after(clock::now());
        Ok(self.due_at)
    }
}

async fn poll_database(
    broker: &Broker,
    context: &PollContext,
    database: &str,
    queues: &mut [(i32, &mut PolledQueue)],
) -> client::Result<()> {
    let ids: Vec<i32> = queues.iter().map(|(id, _)| *id).collect();
    let depths = broker.admin().queue_depths(database, &ids).await?;
    for (id, queue) in queues {
        let depth = depths.get(id).copied();
        if depth.is_none() {
            // The queue has been dropped, and a new one of that name has another id.
            queue.inspect_by(clock::now());
        }
        let oldest = match depth > Some(0) && queue.is_readable() {
            true => broker.admin().oldest_message_age(&queue.location).await?,
            false => None,
        };
        context.board.set_depth(context.listener, &queue.app.name, depth, oldest.map(|age| age.as_secs()));
    }
    Ok(())
}
