//! The handle of a running worker, to pause, resume and stop it, and what its tasks share for that.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{OnceCell, watch};
use tokio_util::sync::CancellationToken;

use super::running_handlers::RunningHandlers;
use crate::client::engine::{Counters, Engine, WorkerHealth, WorkerStats};
use crate::client::runtime::Instant;

/// Controls a worker from outside; made by [`Worker::handle`](super::Worker::handle). Clones control the same worker.
#[derive(Clone, Debug)]
pub struct WorkerHandle(Arc<Control>);

impl WorkerHandle {
    pub(super) fn new(control: Arc<Control>) -> Self {
        Self(control)
    }

    /// Takes no new messages until [`resume`](Self::resume). Batches in flight are finished.
    pub fn pause(&self) {
        self.0.paused.send_replace(true);
    }

    /// Takes messages again.
    pub fn resume(&self) {
        self.0.paused.send_replace(false);
    }

    /// Whether it is paused.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        *self.0.paused.borrow()
    }

    /// Stops the worker as its shutdown future does: no further handler starts, and the finished ones are
    /// committed.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// let worker = broker.worker("dbo.OrderQueue", async |_delivery: ssbroker::Delivery| Ok(()));
    /// let handle = worker.handle();
    /// let running = tokio::spawn(worker.run_forever());
    /// handle.stop();
    /// println!("{:?}", running.await);
    /// # Ok(()) }
    /// ```
    pub fn stop(&self) {
        self.0.stop.cancel();
    }

    /// What the worker has done so far.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(handle: ssbroker::client::workers::WorkerHandle) -> ssbroker::Result<()> {
    /// let stats = handle.stats();
    /// println!("{} messages in {} batches", stats.messages, stats.batches);
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn stats(&self) -> WorkerStats {
        self.0.counters.read()
    }

    /// Whether the worker can handle messages at this moment. This sends no request.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(handle: ssbroker::client::workers::WorkerHandle) {
    /// let status = if handle.health().can_receive() { 200 } else { 503 };
    /// # }
    /// ```
    #[must_use]
    pub fn health(&self) -> WorkerHealth {
        let mut health = self.0.engine.get().map(|engine| engine.health()).unwrap_or_default();
        health.is_paused |= self.is_paused();
        health.has_hanging_handler = self.0.handlers.any_hangs();
        health
    }
}

/// What all parts of a worker share to be steered and counted.
#[derive(Debug)]
pub(super) struct Control {
    /// No new messages any more.
    pub(super) stop: CancellationToken,
    /// Handlers are cancelled.
    pub(super) cut: CancellationToken,
    /// The queue is drained: helpers end when they have nothing left to do.
    pub(super) drained: CancellationToken,
    pub(super) paused: watch::Sender<bool>,
    activity: Mutex<Activity>,
    pub(super) handlers: RunningHandlers,
    /// Whether an error has been logged, and no reader has recovered since.
    pub(super) is_retrying: AtomicBool,
    pub(super) counters: Arc<Counters>,
    /// The first task that reaches the server creates the engine, and then cancels `started`.
    pub(super) engine: OnceCell<Arc<Engine>>,
    pub(super) started: CancellationToken,
}

impl Control {
    pub(super) fn new() -> Self {
        Self {
            stop: CancellationToken::new(),
            cut: CancellationToken::new(),
            drained: CancellationToken::new(),
            paused: watch::Sender::new(false),
            activity: Mutex::new(Activity { in_flight: 0, last: Instant::now() }),
            handlers: RunningHandlers::default(),
            is_retrying: AtomicBool::new(false),
            counters: Arc::default(),
            engine: OnceCell::new(),
            started: CancellationToken::new(),
        }
    }

    /// Whether new messages may be taken right now.
    pub(super) fn is_taking(&self) -> bool {
        !self.stop.is_cancelled() && !*self.paused.borrow()
    }

    /// Time that was lost to an error is not time in which nothing came.
    pub(super) fn restart_idle_time(&self) {
        self.with_activity(|activity| activity.last = Instant::now());
    }

    /// How long a reader waits for a message before it asks whether the worker is idle: until that can be so.
    pub(super) fn time_until_idle(&self, idle: Duration) -> Duration {
        let rest = self.quiet_since().map_or(idle, |since| idle.saturating_sub(since.elapsed()));
        if rest.is_zero() { idle } else { rest }
    }

    /// Since when no reader has had a message, if that is at least this long.
    pub(super) fn quiet_for(&self, idle: Duration) -> Option<Instant> {
        self.quiet_since().filter(|since| since.elapsed() >= idle)
    }

    /// Since when no message is in flight; `None` while one is.
    fn quiet_since(&self) -> Option<Instant> {
        self.with_activity(|activity| (activity.in_flight == 0).then_some(activity.last))
    }

    /// The lock is held for one look; what a panicking thread left is still whole.
    fn with_activity<T>(&self, look: impl FnOnce(&mut Activity) -> T) -> T {
        look(&mut self.activity.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Ready when the worker is paused.
    pub(super) async fn until_paused(&self) {
        // The sender lives as long as this does.
        let _ = self.paused.subscribe().wait_for(|paused| *paused).await;
    }

    /// Ready when the worker is not paused, or is to stop.
    pub(super) async fn until_resumed(&self) {
        let mut paused = self.paused.subscribe();
        tokio::select! {
            biased;
            _ = paused.wait_for(|paused| !*paused) => {}
            () = self.stop.cancelled() => {}
        }
    }
}

/// How many batches or items are in flight, and when the last one was.
#[derive(Debug)]
struct Activity {
    in_flight: usize,
    last: Instant,
}

/// Something that is in flight, until this is dropped.
pub(super) struct Busy(Arc<Control>);

impl Busy {
    pub(super) fn new(control: &Arc<Control>) -> Self {
        control.with_activity(|activity| activity.in_flight += 1);
        Self(Arc::clone(control))
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.with_activity(|activity| {
            activity.in_flight -= 1;
            activity.last = Instant::now();
        });
    }
}
