//! Works off stored messages, one at a time: claim an item, do the work under its lease, and have the delivery
//! engine complete or fail it in a transaction.

use std::sync::Arc;
use std::time::Duration;

use tracing::Instrument as _;

use super::super::control::{Busy, Control};
use super::super::handled_messages::is_repeated;
use super::super::running::Running;
use super::super::settings::Settings;
use super::{LongHandler, WorkItem, lease};
use crate::client::connect::SessionPool;
use crate::client::engine::{
    Consumer, DeliveryRef, Engine, ErrorRun, Exit, FailedAttempt, Reaction, call_handler,
};
use crate::client::error::Result;
use crate::client::receive::{Receive, Receiver};
use crate::client::runtime::random_fraction;
use crate::client::statements::{self, Selection};
use crate::client::telemetry;
use crate::client::values::MessageKind;

/// The shortest wait before the next poll: another task may be about to claim the item that is due.
const SHORTEST_POLL: Duration = Duration::from_millis(50);
/// The longest wait before the next poll: items that another process stored are not announced.
const LONGEST_POLL: Duration = Duration::from_secs(5);

struct ItemWorker<H> {
    sessions: SessionPool,
    /// For the completing transactions only.
    receiver: Receiver,
    engine: Arc<Engine>,
    handler: Arc<H>,
    settings: Settings,
    span: Duration,
    control: Arc<Control>,
}

/// The consumer for one item, whose work has ended.
struct Completion<'a, H: LongHandler> {
    handler: &'a H,
    settings: &'a Settings,
    control: &'a Control,
    /// The result of the work; `None` for an EndDialog or Error message, which needs none.
    worked: Option<Result<H::Output, FailedAttempt>>,
}

/// Works off items until the worker stops, is idle or fails. `span` is the length of a lease.
pub(super) async fn work_off_items<H: LongHandler>(
    worker: Arc<Running>,
    handler: Arc<H>,
    span: Duration,
) -> Result<Exit> {
    let (stop, mut errors, mut opened) = (&worker.control.stop, ErrorRun::default(), None::<ItemWorker<H>>);
    loop {
        let stepped = match &mut opened {
            Some(items) => items.step().await,
            None => match stop.run_until_cancelled(ItemWorker::open(&worker, &handler, span)).await {
                Some(items) => items.map(|items| opened = Some(items)).map(|()| None),
                None => Ok(Some(Exit::Stopped)),
            },
        };
        match stepped {
            Ok(Some(exit)) => return Ok(exit),
            Ok(None) if errors.count > 0 => worker.recovered(std::mem::replace(&mut errors, ErrorRun::NONE)),
            Ok(None) => errors = ErrorRun::NONE,
            Err(error) => {
                let Reaction::Retry(backoff) = worker.react(&error, errors) else { return Err(error) };
                stop.run_until_cancelled(tokio::time::sleep(errors.add(backoff, random_fraction()))).await;
            }
        }
    }
}

impl<H: LongHandler> ItemWorker<H> {
    async fn open(worker: &Running, handler: &Arc<H>, span: Duration) -> Result<Self> {
        let (engine, settings) = (Arc::clone(worker.engine().await?), worker.settings);
        let receive = Receive::new(worker.sessions.clone(), Ok(engine.settings.queue.clone()));
        let receiver =
            settings.statement_timeout.into_iter().fold(receive, Receive::statement_timeout).open().await?;
        let (sessions, control) = (worker.sessions.clone(), Arc::clone(&worker.control));
        Ok(Self { sessions, receiver, engine, handler: Arc::clone(handler), settings, span, control })
    }

    /// Works on the next item, or waits until one may be free.
    async fn step(&mut self) -> Result<Option<Exit>> {
        self.control.until_resumed().await;
        let order = tokio::select! {
            biased;
            () = self.control.stop.cancelled() => return Ok(Some(Exit::Stopped)),
            order = self.engine.until_admitted() => order,
            () = self.control.drained.cancelled() => return Ok(Some(Exit::Idle)),
        };
        match lease::claim(&self.sessions, &self.engine.queue, self.span, order).await? {
            Some(item) => self.work_on(item).await.map(|()| None),
            None => self.wait().await,
        }
    }

    /// Waits until an item may be free; ends when the worker has found that nothing is left.
    async fn wait(&self) -> Result<Option<Exit>> {
        if self.control.drained.is_cancelled() {
            return Ok(Some(Exit::Idle));
        }
        let stored = self.control.stored.notified();
        let due = lease::next_item(&self.sessions, &self.engine.queue).await?.unwrap_or(LONGEST_POLL);
        tokio::select! {
            biased;
            () = tokio::time::sleep(due.clamp(SHORTEST_POLL, LONGEST_POLL)) => {}
            () = stored => {}
            () = self.control.stop.cancelled() => {}
            () = self.control.drained.cancelled() => {}
        }
        Ok(None)
    }

    async fn work_on(&mut self, mut item: WorkItem) -> Result<()> {
        let _busy = Busy::new(&self.control);
        let (id, lease, policy) = (item.id, item.lease, self.settings.poison);
        let most =
            policy.max_attempts().saturating_add(policy.retries().map_or(0, |schedule| schedule.most()));
        let is_exhausted = item.attempt > most;
        item.attempt = item.attempt.saturating_add(self.engine.uncounted_attempts(&item.message));
        let worked = if is_exhausted {
            Some(Err(FailedAttempt::interrupted(item.last_reason())))
        } else if item.message.ends_conversation() {
            None
        } else {
            let span = telemetry::handle_span(&self.engine.queue, &item.message);
            let work = self.handler.work(&item).instrument(span);
            tokio::select! {
                biased;
                worked = call_handler(self.settings.handler_timeout, work) => Some(worked),
                () = lease::beat(&self.sessions, id, lease, self.span) => {
                    lease_lost(&self.engine, id);
                    return Ok(());
                }
                () = self.control.cut.cancelled() => return self.release(&item).await,
            }
        };
        let completed = self.complete(&item, worked).await;
        if completed.is_err() {
            // Otherwise the item would wait for its lease to run out.
            self.release(&item).await?;
        }
        self.control.stored.notify_waiters();
        completed
    }

    async fn complete(
        &mut self,
        item: &WorkItem,
        worked: Option<Result<H::Output, FailedAttempt>>,
    ) -> Result<()> {
        let selection = Selection::WorkItem { id: item.id, lease: item.lease };
        let Some(batch) = self.receiver.try_next(selection, 1).await? else {
            lease_lost(&self.engine, item.id);
            return Ok(());
        };
        let mut completion =
            Completion { handler: &*self.handler, settings: &self.settings, control: &self.control, worked };
        self.engine.process(&self.sessions, batch, &mut completion).await
    }

    /// Frees an item without counting the attempt.
    async fn release(&self, item: &WorkItem) -> Result<()> {
        let mut session = self.sessions.get().await?;
        session.execute(&statements::return_work_item(item.id, item.lease)).await.map(drop)
    }
}

fn lease_lost(engine: &Engine, item: i64) {
    telemetry::lease_lost(&engine.queue);
    tracing::warn!(item, "the lease on a work item was lost; this worker abandons the item");
}

impl<H: LongHandler> Consumer for Completion<'_, H> {
    async fn handle(&mut self, delivery: &mut DeliveryRef<'_>) -> Result<(), FailedAttempt> {
        let Some(output) = self.worked.take().transpose()? else {
            if let MessageKind::Error(error) = &delivery.message.kind {
                let conversation = delivery.message.conversation;
                tracing::warn!(%conversation, code = error.code, text = error.description, "a conversation failed");
            }
            return Ok(());
        };
        if self.settings.remembers_handled.is_some() && is_repeated(delivery, &self.control.counters).await? {
            return Ok(());
        }
        let span = telemetry::handle_span(&delivery.scope.queue, delivery.message);
        let _running = self.control.handlers.begin(delivery.message);
        call_handler(None, self.handler.complete(output, delivery).instrument(span)).await
    }
}
