//! Activation: which queues are monitored, and what happens when a monitor requests a reader (spec 5).
//!
//! The pure [`Monitor`] makes the decision. This module gives it the current state and turns its result into events and
//! activation requests. It is independent of message delivery.

mod monitor;
mod tasks;

pub(crate) use monitor::MonitorState;
pub(crate) use monitor::{CompletedReceive, Monitor, QueueView};
pub(crate) use tasks::Tasks;
pub(crate) use tasks::{ActivationRequest, TaskEnd, TaskRow};

use super::event_notifications::QUEUE_ACTIVATION;
use crate::engine::instance::core::Core;
use crate::engine::state::definitions::NotificationScope;
use crate::engine::state::ids::{ObjectId, QueueKey};
use crate::engine::state::queue::QueueState;
use crate::stack::with_room;
use crate::value::Timestamp;

/// A row of `sys.dm_broker_queue_monitors` (spec 5.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MonitorRow {
    /// The queue.
    pub queue: QueueKey,
    /// `state`
    pub state: MonitorState,
    /// `last_empty_rowset_time`, UTC; U-30: the view shows local server time.
    pub last_empty_rowset_time: Option<Timestamp>,
    /// `last_activated_time`, also in UTC.
    pub last_activated_time: Option<Timestamp>,
    /// `tasks_waiting`
    pub tasks_waiting: usize,
}

impl Core {
    /// The queue monitors, in order of their queues.
    pub(crate) fn monitors(&self) -> Vec<MonitorRow> {
        self.broker.monitors.iter().map(|(queue, monitor)| self.monitor_row(*queue, monitor)).collect()
    }

    /// The monitors of the queues with this id, across all databases.
    pub(in crate::engine) fn monitors_of(&self, queue: ObjectId) -> Vec<MonitorRow> {
        let queues = self.state.databases.keys().map(|database| QueueKey::new(*database, queue));
        queues.filter_map(|queue| Some(self.monitor_row(queue, self.broker.monitors.get(&queue)?))).collect()
    }

    fn monitor_row(&self, queue: QueueKey, monitor: &Monitor) -> MonitorRow {
        MonitorRow {
            queue,
            state: monitor.state(),
            last_empty_rowset_time: monitor.last_empty(),
            last_activated_time: monitor.last_activated(),
            tasks_waiting: self.broker.waiters.get(&queue).map_or(0, Vec::len),
        }
    }

    /// Reports completed receives to the monitors.
    pub(super) fn note_receives(&mut self, receives: &[(QueueKey, CompletedReceive)], now: Timestamp) {
        for (queue, receive) in receives {
            if let Some(monitor) = self.broker.monitors.get_mut(queue) {
                monitor.received(*receive, now);
                self.broker.monitors_to_judge.insert(*queue);
            }
        }
    }

    /// Creates monitors for queues that now need one and removes those no longer needed (spec 5.1). U-36: a queue that
    /// was disabled restarts as INACTIVE.
    pub(super) fn compare_monitors(&mut self, now: Timestamp) {
        let timeout = self.options.notified_timeout;
        for queue in std::mem::take(&mut self.state.redefined_queues) {
            if self.is_monitored(queue) {
                self.broker.monitors.entry(queue).or_insert_with(|| Monitor::new(now, timeout));
                self.broker.monitors_to_judge.insert(queue);
                continue;
            }
            self.broker.monitors.remove(&queue);
            // A notification takes effect when its transaction commits. The commit changes no catalog entry, so check
            // the queue again later.
            if !self.notifications_of(queue.database, NotificationScope::Queue(queue.object)).is_empty() {
                self.state.redefined_queues.insert(queue);
            }
        }
    }

    /// Evaluates the monitors that may have to act, and requests readers where they are needed. U-32: if the queue was
    /// not empty when its monitor was created, the monitor requests a reader immediately.
    pub(super) fn judge_monitors(&mut self, now: Timestamp) {
        let filled = std::mem::take(&mut self.state.filled_queues).into_iter();
        self.broker.monitors_to_judge.extend(filled.filter(|queue| self.broker.monitors.contains_key(queue)));
        for queue in self.broker.monitors_to_judge.clone() {
            let view = self.queue_view(queue);
            let monitor = self.broker.monitors.get_mut(&queue);
            if !view.unread || monitor.is_none() {
                self.broker.monitors_to_judge.remove(&queue);
            }
            if monitor.is_some_and(|monitor| monitor.judge(view, now)) {
                // Committing a notification evaluates all monitors again, so a burst of notifications recurses.
                with_room(|| self.call_for_reader(queue, now));
            }
        }
    }

    /// The next time a monitor must be evaluated even if nothing happens.
    pub(super) fn monitor_deadline(&self) -> Option<Timestamp> {
        let deadline = |queue: &QueueKey| self.broker.monitors.get(queue)?.deadline(self.queue_view(*queue));

        self.broker.monitors_to_judge.iter().filter_map(deadline).min()
    }

    fn call_for_reader(&mut self, queue: QueueKey, now: Timestamp) {
        let activation = self.state.queue_def(queue).and_then(|def| def.activation.clone());
        match activation.filter(|activation| activation.enabled) {
            Some(activation) => self.call_for_task(queue, &activation),
            None => self.post_queue_event(queue, QUEUE_ACTIVATION, now),
        }
    }

    fn queue_view(&self, queue: QueueKey) -> QueueView {
        let unread =
            self.state.queues.get(&queue).map(QueueState::ready).is_some_and(|ready| !ready.is_empty());
        let activated = self.broker.tasks.is_running_for(queue);
        QueueView { unread, waiter: self.broker.has_open_waiter(queue), activated }
    }

    fn is_monitored(&self, queue: QueueKey) -> bool {
        let Some(def) = self.state.queue_def(queue) else { return false };
        let activated = || {
            let activation = def.activation.as_ref();
            activation.is_some_and(|activation| activation.enabled && activation.max_readers > 0)
        };
        self.state.database(queue.database).is_some_and(|database| database.def.broker_enabled)
            && def.receive_enabled
            && def.enqueue_enabled
            && (activated() || self.has_subscriber(queue, QUEUE_ACTIVATION))
    }
}
