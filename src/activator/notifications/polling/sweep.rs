//! Finds the messages that wait in a queue without a handler, and asks for a launch.
//!
//! SQL Server compiles and caches each different text. So the queues are polled in fixed groups, whichever of them have
//! handlers, and a queue that cannot wait for the next sweep is polled alone.

use super::findings;
use super::missing_handler::NextStep;
use super::polled_queue::PolledQueue;
use super::{FULL, PollContext, Poller, SWEEP};
use crate::activator::inbox::Until;
use crate::activator::supervisor::Event;
use crate::activator::tasks::beat;
use crate::activator::tasks::clock;
use crate::client::{self, Broker, ErrorKind, MonitorState, QueueLocation};
use std::time::Instant;

/// How many applications share a statement. A queue that becomes unreadable changes only the text of its group.
const GROUP: usize = 100;

impl Poller {
    /// Checks all queues, once a second.
    pub(super) async fn sweep_if_due(&mut self, broker: &Broker) -> client::Result<()> {
        let now = clock::now();
        if now < self.sweep_at {
            return Ok(());
        }

        for group in self.queues.chunks_mut(GROUP) {
            if group.iter().all(|queue| queue.is_inspected) {
                sweep_group(broker, &self.context, group).await?;
            }
        }
        self.sweep_at = beat::after(clock::now(), SWEEP);
        self.queue_due_at = now;
        Ok(())
    }

    /// Checks the queues whose handlers have changed, and those that have asked for a check at this time.
    pub(super) async fn check_between_sweeps(&mut self, broker: &Broker) -> client::Result<()> {
        let (revision, changed) = self.context.board.changed_since(self.revision);
        self.revision = revision;
        for app in changed {
            if let Some(queue) = self.queues.iter_mut().find(|queue| queue.app.name == app) {
                queue.check(broker, &self.context, None).await?;
                self.queue_due_at = self.queue_due_at.min(queue.due_at());
            }
        }

        let now = clock::now();
        if self.queue_due_at <= now {
            // A check that is due with the next sweep needs no request of its own.
            for at in self.positions(|queue| queue.check_at <= now && queue.check_at < self.sweep_at) {
                self.queues[at].check(broker, &self.context, None).await?;
            }
            self.queue_due_at = self.queues.iter().map(PolledQueue::due_at).min().unwrap_or(now + FULL);
        }
        Ok(())
    }
}

async fn sweep_group(
    broker: &Broker,
    context: &PollContext,
    group: &mut [PolledQueue],
) -> client::Result<()> {
    let is_swept = |queue: &PolledQueue| queue.is_readable() && queue.app.kind.http().is_none();
    let mut answers = Vec::new();
    if group.iter().any(|queue| is_swept(queue) && queue.is_idle(&context.board)) {
        let locations: Vec<QueueLocation> =
            group.iter().filter(|queue| is_swept(queue)).map(|queue| queue.location.clone()).collect();
        match broker.ready_queues(&locations).await {
            Ok(ready) => answers = ready,
            // One queue may be gone, locked or on an unreadable replica. Polling each alone shows which.
            Err(error)
                if error.kind() == ErrorKind::Failover
                    || (error.server_number().is_some() && !error.is_connection_lost()) =>
            {
                return poll_each(broker, context, group).await;
            }
            Err(error) => return Err(error),
        }
    }

    let mut answers = answers.into_iter();
    for queue in group {
        let ready = if is_swept(queue) { answers.next() } else { None };
        queue.check(broker, context, ready).await?;
    }
    Ok(())
}

/// Polls the busy queues too, because one of them may be what fails the group's statement.
async fn poll_each(broker: &Broker, context: &PollContext, group: &mut [PolledQueue]) -> client::Result<()> {
    for queue in group {
        match queue.poll_alone(broker).await {
            Ok(ready) => queue.check(broker, context, ready).await?,
            Err(error) => queue.set_aside(context, error)?,
        }
    }
    Ok(())
}

impl PolledQueue {
    fn due_at(&self) -> Instant {
        self.check_at.min(self.inspect_at)
    }

    /// Whether a message is ready; `None` if the login may not read the queue.
    async fn poll_alone(&self, broker: &Broker) -> client::Result<Option<bool>> {
        if self.is_readable() { broker.has_ready_messages(&self.location).await.map(Some) } else { Ok(None) }
    }

    /// Checks whether the queue needs a first or a further handler. `swept` is the sweep's answer, if there is one.
    async fn check(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        swept: Option<bool>,
    ) -> client::Result<()> {
        self.check_at = clock::now() + FULL;
        let checked = self.try_check(broker, context, swept).await;
        checked.or_else(|error| self.set_aside(context, error))
    }

    async fn try_check(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        swept: Option<bool>,
    ) -> client::Result<()> {
        if self.is_idle(&context.board) {
            self.find_missing_handler(broker, context, swept).await?;
        } else if let Some(again) = self.scale(broker, context).await? {
            self.check_at = again;
        }
        if let Some(id) = self.counted_as.filter(|_| self.target.is_some()) {
            self.held.sample(broker, &self.app, id).await?;
        }
        self.probe(broker, context).await
    }

    async fn find_missing_handler(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        swept: Option<bool>,
    ) -> client::Result<()> {
        self.scaling.rest();
        let handlers = context.board.handlers(&self.app.name);
        let has_exited = self.missing_handler.has_new_launch(handlers);
        let ready = match swept {
            // The handler may have taken the message after the sweep saw it.
            Some(ready) if !(ready && has_exited) => Some(ready),
            _ => self.poll_alone(broker).await?,
        };
        if ready == Some(true)
            && !has_exited
            && let Some(end) = self.missing_handler.backoff_end(clock::now())
        {
            self.check_at = end;
            return Ok(());
        }

        let swept = self.add_monitor_state(ready, broker).await?;
        // A message may have arrived between the handler's last RECEIVE and its exit.
        let has_received = has_exited
            && swept.monitor == Some(Some(MonitorState::Notified))
            && self.was_notified_since(handlers.launched_at, broker).await?;
        if context.board.handlers(&self.app.name) != handlers {
            // The poll is outdated, and the change causes another check.
            return Ok(());
        }

        if has_received {
            self.missing_handler.discount_exits(handlers);
        }
        self.missing_handler.count_notifications(context.board.notifications(&self.app.name));
        match self.missing_handler.judge(&swept, handlers, clock::now()) {
            NextStep::Fine => {}
            NextStep::PollAgain(at) => self.check_at = at,
            NextStep::Launch => self.ask_for_launch(broker, context, swept.monitor.flatten()).await,
        }
        Ok(())
    }

    async fn ask_for_launch(
        &mut self,
        broker: &Broker,
        context: &PollContext,
        monitor: Option<MonitorState>,
    ) {
        let Some(target) = self.target.clone() else { return };
        if self.warned.iter().any(|id| findings::explains_silence(*id))
            || !context.board.acts_on_notifications(context.listener, &self.app.name)
        {
            self.missing_handler.expect_no_notification();
        }
        // An error leaves the question open, and must not prevent the launch.
        if self.missing_handler.is_lost()
            && monitor == Some(MonitorState::Notified)
            && (broker.admin().may_have_other_listener().await.unwrap_or(true)
                || context.has_unread_events(broker).await)
        {
            self.missing_handler.expect_no_notification();
        }

        let event = Event::Reconcile { listener: context.listener, target };
        // Sending fails only if the event loop has ended. No receipt is needed, because the next poll shows the result.
        let _ = context.events.send(event, Until::Safe).await.map(drop);
        if !findings::explain_launch(&self.warned, &self.missing_handler) {
            self.inspect_by(clock::now() + SWEEP);
        }
    }
}
