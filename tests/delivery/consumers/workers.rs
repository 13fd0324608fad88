//! Consumers in this process: workers and long workers, and the healthy ones that drain the queues after a run.

use std::sync::Arc;
use std::time::Duration;

use ssbroker::client::{
    self, Backoff, Handler, HandlerError, LongHandler, MessageTypeName, PoisonAction, PoisonPolicy,
    RetrySchedule, StopReason, WorkItem, Worker, WorkerHandle,
};

use super::handler::{self, STORE, Work};
use super::{Stop, StopSignal};
use crate::delivery::scenario::{Action, Poison, Queue, Tables};
use crate::delivery::world::{REPLY, World, queue_name};

/// How the consumers sign the rows that they store.
pub(crate) const WORKER: &str = "worker";
const LONG_WORKER: &str = "long worker";

const IDLE: Duration = Duration::from_millis(30);

struct Handlers {
    world: Arc<World>,
    healthy: bool,
}

impl Handlers {
    async fn work_for(&self, consumer: &str, message: &client::Message) -> Work {
        if self.healthy {
            handler::healthy(&self.world, consumer, message)
        } else {
            handler::scripted(&self.world, consumer, message).await
        }
    }
}

impl LongHandler for Handlers {
    type Output = Work;

    async fn work(&self, item: &WorkItem) -> Result<Work, HandlerError> {
        let work = self.work_for(LONG_WORKER, item.message()).await;
        // Failures alternate between the two steps of a long handler.
        match work.result {
            Err(error) if item.message().sequence_number % 2 == 0 => Err(error),
            _ => Ok(work),
        }
    }

    async fn complete(&self, work: Work, delivery: &mut client::DeliveryRef<'_>) -> Result<(), HandlerError> {
        delivery.execute(STORE, &work.row).await?;
        if let Some(body) = work.reply {
            delivery.reply(&MessageTypeName::new(REPLY)?, body).await?;
        }
        work.result?;
        match work.action {
            Action::End => Ok(delivery.end().await?),
            Action::EndWithError => Ok(delivery.end_with_error(50, "the handler gives up").await?),
            _ => Ok(()),
        }
    }
}

fn worker(world: &Arc<World>, queue: Queue, healthy: bool) -> Worker<impl Handler> {
    let handlers = Arc::new(Handlers { world: Arc::clone(world), healthy });
    world.consumer_of(queue).worker(queue_name(queue), move |delivery: ssbroker::Delivery| {
        let handlers = Arc::clone(&handlers);
        async move {
            let work = handlers.work_for(WORKER, delivery.message()).await;
            if delivery.message().sequence_number % 2 == 0 {
                delivery.execute_deferred(STORE, &work.row).await?;
            } else {
                delivery.execute(STORE, &work.row).await?;
            }
            if let Some(body) = work.reply {
                delivery.reply(REPLY, body).await?;
            }
            work.result?;
            match work.action {
                Action::End => delivery.end().await,
                Action::EndWithError => delivery.end_with_error(50, "the handler gives up").await,
                _ => Ok(()),
            }
        }
    })
}

fn policy(poison: Poison) -> Option<PoisonPolicy> {
    let schedule = RetrySchedule::new(Backoff::new(Duration::from_millis(10), Duration::from_millis(50)), 3);
    match poison {
        Poison::Default => None,
        Poison::CountFirst => Some(PoisonPolicy::default().with_ledger()),
        Poison::RetryTable => Some(PoisonPolicy::default().with_retries(schedule)),
        Poison::EndConversation => Some(PoisonPolicy::new(3, PoisonAction::EndConversation)),
    }
}

pub(super) async fn run_worker(world: &Arc<World>, queue: Queue, signal: StopSignal) -> Result<(), String> {
    let mut worker = worker(world, queue, false);
    if let Some(settings) = world.scenario.settings {
        worker = worker.readers(settings.readers).max_messages(settings.batch);
    }
    // A launched worker also counts first, so it takes half of those scenarios.
    if world.scenario.poison() == Poison::CountFirst && world.scenario.seed.is_multiple_of(2) {
        worker = client::test_hooks::with_launch_defaults(worker);
    } else if let Some(policy) = policy(world.scenario.poison()) {
        worker = worker.poison(policy);
    }
    supervise(worker.handle(), worker.run_forever(), signal).await
}

/// A policy is always set, because the default one retries for a day.
pub(super) async fn run_jobs(world: &Arc<World>, queue: Queue, signal: StopSignal) -> Result<(), String> {
    let count = world.scenario.settings.map_or(8, |settings| settings.readers);
    let worker =
        worker(world, queue, false).poison(policy(world.scenario.poison()).unwrap_or_default()).jobs(count);
    supervise(worker.handle(), worker.run_forever(), signal).await
}

pub(super) async fn run_long_worker(
    world: &Arc<World>,
    queue: Queue,
    signal: StopSignal,
) -> Result<(), String> {
    let handlers = Handlers { world: Arc::clone(world), healthy: false };
    let mut worker = world.consumer_of(queue).long_worker(queue_name(queue), handlers);
    if let Some(settings) = world.scenario.settings {
        worker = worker.tasks(settings.readers);
    }
    // A long worker accepts only policies that dead-letter.
    if let Some(policy) = policy(world.scenario.poison()).filter(|each| each.action() == PoisonAction::Park) {
        worker = worker.poison(policy);
    }
    supervise(worker.handle(), worker.run(std::future::pending()), signal).await
}

async fn supervise(
    handle: WorkerHandle,
    run: impl Future<Output = ssbroker::Result<StopReason>>,
    signal: StopSignal,
) -> Result<(), String> {
    let killed = async {
        if signal.await == Ok(Stop::Graceful) {
            handle.stop();
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        result = run => result.map(drop).map_err(|error| error.to_string()),
        () = killed => Ok(()),
    }
}

/// Lets the leases of dead long workers run out now instead of after a minute.
pub(crate) async fn expire_leases(world: &World) {
    if world.scenario.tables == Tables::All {
        world
            .query_all("UPDATE ssbroker.work_items SET leased_until = SYSUTCDATETIME(), due = stored WHERE lease IS NOT NULL")
            .await;
    }
}

/// Runs healthy workers on a queue until they are idle. Work items go first, because they are older than the queue.
pub(crate) async fn drain(world: &Arc<World>, queue: Queue) -> ssbroker::Result<()> {
    let site = world.site_of(queue);
    if world.scenario.tables == Tables::All && site.count(&["ssbroker.work_items"]).await > 0 {
        expire_leases(world).await;
        let handlers = Handlers { world: Arc::clone(world), healthy: true };
        let worker = world.consumer_of(queue).long_worker(queue_name(queue), handlers);
        worker.drain_then_exit(IDLE).run(std::future::pending()).await?;
    }
    let mut worker = worker(world, queue, true).drain_then_exit(IDLE);
    if let Some(policy) = policy(world.scenario.poison()).filter(|each| each.retries().is_some()) {
        worker = worker.poison(policy);
    }
    worker.run_forever().await.map(drop)
}
