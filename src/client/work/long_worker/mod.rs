//! The long worker, for handlers that run too long for an open transaction.
//!
//! Messages move from the queue into the table `ssbroker.work_items`, and that move is committed immediately. So no
//! conversation group stays locked and no transaction stays open. The work runs under a lease, which a heartbeat
//! extends. If the holder dies, the lease expires and another worker takes over the item. `storing.rs` fills the table,
//! and `items.rs` processes it. Leases work as they do for jobs (`engine/jobs`).

mod any_handler;
mod items;
mod storing;

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use super::control::{Control, WorkerHandle};
use super::needed_tables::missing_table;
use super::reader::read_queue;
use super::running::Running;
use super::settings::Settings;
use super::tasks::{StopReason, Tasks, supervise};
use crate::client::connect::SessionPool;
use crate::client::engine::DeliveryRef;
use crate::client::engine::{HandlerError, PoisonAction, PoisonPolicy};
use crate::client::error::Result;
use crate::client::values::{Message, QueueName};

use any_handler::AnyLongHandler;
use items::ItemWorker;
use storing::Storer;

/// Handles messages in two steps: long work without a transaction, and then a short transaction.
///
/// The work happens at least once: when a process dies or loses its lease, it is done again elsewhere with
/// [`WorkItem::attempt`] above 1. What `complete` does in the database happens exactly once.
pub trait LongHandler: Send + Sync + 'static {
    /// The value that `work` passes to `complete`.
    type Output: Send;

    /// Does the work, which may take any amount of time. No transaction is open. The future is dropped if the lease is
    /// lost or a shutdown exceeds its budget.
    fn work(&self, item: &WorkItem) -> impl Future<Output = Result<Self::Output, HandlerError>> + Send;

    /// Completes the work in a transaction that also removes the message from the table. Use it to reply, write
    /// business data or end the conversation.
    fn complete(
        &self,
        output: Self::Output,
        delivery: &mut DeliveryRef<'_>,
    ) -> impl Future<Output = Result<(), HandlerError>> + Send;
}

/// A stored message under a lease.
#[derive(Debug)]
pub struct WorkItem {
    pub(super) attempt: u32,
    pub(super) last_reason: Option<String>,
    pub(super) message: Message,
}

impl WorkItem {
    /// The message, which is an application message or a conversation timer.
    #[must_use]
    pub fn message(&self) -> &Message {
        &self.message
    }

    /// The number of this attempt, starting at 1. If it is above 1, some or all of the work may already have been done.
    #[must_use]
    pub fn attempt(&self) -> u32 {
        self.attempt
    }

    /// Reads the body as JSON, as [`Body::to_json`](crate::client::Body::to_json) does. Feature `json`.
    ///
    /// # Errors
    /// The body is not valid JSON for this type.
    #[cfg(feature = "json")]
    pub fn json<T: serde::de::DeserializeOwned>(&self) -> Result<T> {
        self.message.read_body(crate::client::values::Body::to_json)
    }

    /// Why the last attempt failed, if a reason was recorded.
    #[must_use]
    pub fn last_reason(&self) -> Option<&str> {
        self.last_reason.as_deref()
    }
}

/// A worker that moves messages into a table and processes them there. Start it with [`run`](LongWorker::run).
///
/// Order within a conversation group is kept: only the oldest item of a group is ever under lease.
#[must_use = "a worker does nothing before `run`"]
pub struct LongWorker<H> {
    sessions: SessionPool,
    queue: Result<QueueName>,
    handler: H,
    settings: Settings,
    lease: Duration,
    control: Arc<Control>,
}

impl<H: LongHandler> LongWorker<H> {
    pub(crate) fn new(sessions: SessionPool, queue: Result<QueueName>, handler: H) -> Self {
        let settings = Settings::default();
        let control = Arc::new(Control::new());
        Self { sessions, queue, handler, settings, lease: Duration::from_secs(60), control }
    }

    /// How many items are worked on at the same time (default: 1).
    pub fn tasks(mut self, count: usize) -> Self {
        self.settings.readers = count.max(1);
        self
    }

    /// How long a lease lasts without a heartbeat, at least 1 s. Default: 60 s. Heartbeats come three times as often.
    /// After a crash, the items of that process wait this long.
    pub fn lease(mut self, span: Duration) -> Self {
        self.lease = span.max(Duration::from_secs(1));
        self
    }

    /// What happens to messages whose work fails. Default: three attempts, then the dead-letter queue. Every
    /// attempt counts, those of dead processes included. Later attempts follow the policy's delay and schedule,
    /// or else exponential backoff from one second; the item keeps its position in its conversation group meanwhile.
    pub fn poison(mut self, policy: PoisonPolicy) -> Self {
        self.settings.poison = policy;
        self
    }

    /// Stops the worker once the queue has had no message for this long and no item is left. Until then the worker
    /// keeps reading the queue, however long an item waits for its next attempt.
    pub fn drain_then_exit(mut self, idle: Duration) -> Self {
        self.settings.idle = Some(idle);
        self
    }

    /// How long the work in flight may take after a shutdown is requested (default: 30 s). After that it is cancelled,
    /// and its items are released immediately without counting an attempt.
    pub fn shutdown_budget(mut self, budget: Duration) -> Self {
        self.settings.shutdown_budget = budget;
        self
    }

    /// How long the work on one item may take, apart from its completion. Then it is dropped, which counts as
    /// a failed attempt. By default there is no limit.
    pub fn work_timeout(mut self, limit: Duration) -> Self {
        self.settings.handler_timeout = Some(limit);
        self
    }

    /// How long one statement of a completion may take; see
    /// [`Worker::statement_timeout`](super::Worker::statement_timeout).
    pub fn statement_timeout(mut self, limit: Duration) -> Self {
        self.settings.statement_timeout = Some(limit);
        self
    }

    /// How long a shutdown may take before the service manager kills it; see
    /// [`Worker::stopped_within`](super::Worker::stopped_within).
    pub fn stopped_within(mut self, limit: Duration) -> Self {
        self.settings.stopped_within = Some(limit);
        self
    }

    /// Skips the completion of messages that were already completed, as
    /// [`Worker::skip_repeated`](super::Worker::skip_repeated) does. Their work may still be done twice.
    pub fn skip_repeated(mut self, remember: Duration) -> Self {
        self.settings.remembers_handled = Some(remember);
        self
    }

    /// Returns a handle to pause, resume or stop this worker while it runs, and to read its statistics.
    #[must_use]
    pub fn handle(&self) -> WorkerHandle {
        WorkerHandle::new(Arc::clone(&self.control))
    }

    /// Runs until `shutdown` is ready, [`WorkerHandle::stop`] is called, nothing is left to do, or an error occurs that
    /// retrying does not fix.
    ///
    /// # Errors
    /// As [`Worker::run_until`](super::Worker::run_until).
    ///
    /// # Cancellation
    /// Dropping the future drops the work in flight. Its items become available again when their leases expire.
    pub async fn run(self, shutdown: impl Future<Output = ()>) -> Result<StopReason> {
        if self.settings.poison.action() != PoisonAction::Park {
            return Err(missing_table("dead_letters")
                .during("a long worker needs PoisonAction::Park, which dead-letters failed messages"));
        }
        let Self { sessions, queue, handler, settings, lease, control } = self;
        settings.check()?;
        let mut needed_tables = vec!["work_items", "dead_letters"];
        needed_tables.extend(settings.remembers_handled.map(|_| "handled_messages"));
        let for_engine = settings.for_long_worker(queue?, lease);
        let worker = Arc::new(Running { sessions, settings, control, for_engine, needed_tables });
        let tasks = spawn_tasks(&worker, Arc::new(handler));
        supervise(tasks, &worker.control, settings.shutdown_budget, shutdown).await
    }
}

/// Starts the tasks. This is not generic, so it is compiled once and not for each handler.
fn spawn_tasks(worker: &Arc<Running>, handler: Arc<dyn AnyLongHandler>) -> Tasks {
    let mut tasks = Tasks::default();
    tasks.readers.spawn(read_queue(Arc::clone(worker), Box::new(Storer(Arc::clone(worker)))));
    for _ in 0..worker.settings.readers {
        let items = read_queue(Arc::clone(worker), Box::new(ItemWorker::new(worker, &handler)));
        tasks.helpers.spawn(tasks.pools.record(items));
    }
    tasks.cleanups.spawn(Arc::clone(worker).clean_up());
    tasks.cleanups.spawn(Arc::clone(worker).report_hanging_handlers());
    tasks
}
