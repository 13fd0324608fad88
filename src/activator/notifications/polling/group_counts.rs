//! Counts the conversation groups of a queue when the supervisor asks, for `scale = "backlog"`.
//!
//! Each notification service has a task for this, which opens a connection of its own while it counts. So a slow count
//! delays neither the polls nor the listener, which both use the service's pooled connection.

use super::PollContext;
use crate::activator::connections::{Health, Link};
use crate::activator::inbox::Receipt;
use crate::activator::launch::{Source, Target};
use crate::activator::supervisor::{CountRequest, FeedEvent};
use crate::activator::text::errors;
use crate::admin::queues::ReadyGroups;
use crate::client::runtime::HashMap;
use crate::client::{self, QueueLocation, QueueName};
use tokio::sync::mpsc::UnboundedReceiver;

/// What is kept between the counts of one application.
#[derive(Default)]
struct Memory {
    health: Health,
    previous: ReadyGroups,
}

/// Answers requests until it is stopped.
pub(super) async fn run(context: PollContext, mut requests: UnboundedReceiver<CountRequest>) {
    let mut memories: HashMap<String, Memory> = HashMap::default();
    let mut waiting = Vec::new();

    while requests.recv_many(&mut waiting, usize::MAX).await > 0 {
        // Requests pile up behind a slow count, and only the latest of each application matters.
        let latest: HashMap<_, _> = waiting.drain(..).map(|request| (request.app.clone(), request)).collect();
        let link = Link::new(context.link.options().clone());

        for (app, request) in latest {
            let memory = memories.entry(app).or_default();
            context.stop.run_until_cancelled(answer(&context, &link, &request, memory)).await;
        }
    }
}

async fn answer(context: &PollContext, link: &Link, request: &CountRequest, memory: &mut Memory) {
    let Source { listener, target } = request.source.clone();
    match count(link, &target).await {
        Ok(groups) => {
            memory.health.works();
            let wanted = request.wanted(&groups, &memory.previous);
            memory.previous = groups;
            let backlog = FeedEvent::Backlog { listener, target, wanted };
            context.events.report(backlog, Receipt::none()).await;
        }
        Err(error) => {
            if memory.health.fails(&error) {
                tracing::warn!(
                    target: "activator", app = request.app,
                    "cannot count the backlog of queue {target}, so a notification adds only one process: {}",
                    errors::chain(&error)
                );
            }
        }
    }
}

async fn count(link: &Link, target: &Target) -> client::Result<ReadyGroups> {
    let queue = QueueName::in_schema(&target.schema, &target.queue)?;
    link.broker().await?.admin().ready_groups(&QueueLocation::in_database(&target.database, queue)).await
}
