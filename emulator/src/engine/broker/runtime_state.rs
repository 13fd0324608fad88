//! The broker's in-memory state, which lasts between calls and is never rolled back: queue monitors, waiting receivers
//! and counters.
//!
//! None of it is durable. After a restart it starts empty and is rebuilt from the stored state.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::activation::{Monitor, Tasks};
use super::delivery::late_errors::LateError;
use super::delivery::remote::Transport;
use super::error_record::ErrorRecord;
use super::held_events::HeldEvents;
use super::subscriptions::Subscriptions;
use crate::engine::instance::core::Core;
use crate::engine::state::ids::{QueueKey, ServiceId, SessionId};
use crate::error::SqlError;
use crate::value::Timestamp;

/// Counts of broker activity since the instance started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BrokerCounters {
    /// BEGIN DIALOG statements.
    pub begin_dialogs: u64,
    /// Messages sent by SEND, one per handle.
    pub sends: u64,
    /// Completed RECEIVE statements.
    pub receives: u64,
    /// Messages they returned.
    pub messages_received: u64,
    /// Messages put into a queue, from any source.
    pub messages_delivered: u64,
    /// END CONVERSATION statements.
    pub conversations_ended: u64,
    /// Messages that had to go into a transmission queue.
    pub messages_held: u64,
    /// QUEUE_ACTIVATION events, one per subscriber.
    pub activation_events: u64,
    /// Queues disabled by poison message handling.
    pub queues_disabled: u64,
    /// Explicit transactions committed.
    pub commits: u64,
    /// Explicit transactions rolled back by a statement or request.
    pub rollbacks: u64,
}

/// What a session is waiting for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WaitFor {
    /// Any group of the queue.
    Any,
    /// A conversation, by its handle.
    Conversation(Uuid),
    /// A conversation group.
    Group(Uuid),
}

/// A session in WAITFOR over a queue.
#[derive(Debug)]
pub(crate) struct Waiter {
    /// The session.
    pub(crate) session: SessionId,
    /// What it waits for.
    pub(crate) wants: WaitFor,
    /// The service of the conversation or group it waits for.
    pub(crate) service: Option<ServiceId>,
    /// It was woken and has not run again yet.
    pub(crate) woken: bool,
    /// The error that it must return when it runs again.
    pub(crate) error: Option<SqlError>,
}

/// The broker's in-memory state.
#[derive(Debug, Default)]
pub(crate) struct BrokerState {
    /// Monitors of the queues that have activation or a QUEUE_ACTIVATION notification.
    pub(crate) monitors: BTreeMap<QueueKey, Monitor>,
    /// The queues whose monitors must be evaluated: they are new, have seen a RECEIVE, or had unread messages when they
    /// were last evaluated. No other monitor has a deadline.
    pub(crate) monitors_to_judge: BTreeSet<QueueKey>,
    /// Sessions that wait on a queue, the longest waiting in front.
    pub(crate) waiters: BTreeMap<QueueKey, Vec<Waiter>>,
    /// Consecutive roll backs of transactions that had received from the queue (U-34).
    pub(crate) roll_backs: BTreeMap<QueueKey, u32>,
    /// Endpoints whose timer, lifetime or error is waiting for their queue to be enabled.
    pub(crate) overdue: BTreeSet<Uuid>,
    /// Counts.
    pub(crate) counters: BrokerCounters,
    /// The Error messages so far, if a test has asked for them.
    pub(crate) error_record: ErrorRecord,
    /// Activated procedures.
    pub(crate) tasks: Tasks,
    /// Pending errors for the senders of rejected messages.
    pub(crate) late_errors: Vec<LateError>,
    /// Events that a fault plan holds back.
    pub(crate) held_events: HeldEvents,
    /// Query notification subscriptions.
    pub(crate) subscriptions: Subscriptions,
    /// Whether a fault plan holds acknowledgements back.
    pub(crate) withholds_acknowledgements: bool,
    /// Traffic to other servers.
    pub(crate) transport: Transport,
    /// Version of the catalogs that monitors and waiting messages were last compared with.
    pub(crate) seen_catalog: u64,
    /// When waiting messages were last tried.
    pub(crate) settled_at: Option<Timestamp>,
    /// Whether a transaction that changed the catalogs has just committed, so that its changes now take effect.
    pub(crate) catalog_changed: bool,
}

impl Core {
    /// Counts of broker activity since the instance started.
    pub(crate) fn broker_counters(&self) -> BrokerCounters {
        self.broker.counters
    }
}

/// A snapshot of the broker's in-memory state, taken before a tentative operation.
#[derive(Debug)]
pub(crate) struct Remembered {
    counters: BrokerCounters,
    overdue: BTreeSet<Uuid>,
    late_errors: usize,
    packets: usize,
    error_events: usize,
}

impl BrokerState {
    /// Takes a snapshot of the parts that delivering a message changes.
    pub(crate) fn remember(&self) -> Remembered {
        Remembered {
            counters: self.counters,
            overdue: self.overdue.clone(),
            late_errors: self.late_errors.len(),
            packets: self.transport.outbox.len(),
            error_events: self.error_record.len(),
        }
    }

    /// Restores a snapshot, discarding the changes made since.
    pub(crate) fn recall(&mut self, remembered: Remembered) {
        self.counters = remembered.counters;
        self.overdue = remembered.overdue;
        self.late_errors.truncate(remembered.late_errors);
        self.transport.outbox.truncate(remembered.packets);
        self.error_record.truncate(remembered.error_events);
    }

    /// Copies from `other` the state that belongs to its stored queues and conversations, and drops the subscriptions,
    /// the simulated faults and the record of errors. Waiting sessions, running procedures and counters are kept.
    pub(crate) fn copy_stored_parts(&mut self, other: &BrokerState) {
        *self = BrokerState {
            monitors: other.monitors.clone(),
            monitors_to_judge: other.monitors_to_judge.clone(),
            roll_backs: other.roll_backs.clone(),
            overdue: other.overdue.clone(),
            late_errors: other.late_errors.clone(),
            waiters: std::mem::take(&mut self.waiters),
            tasks: std::mem::take(&mut self.tasks),
            counters: self.counters,
            ..BrokerState::default()
        };
    }

    /// Whether a session is waiting on the queue for any group. Such sessions suppress activation (spec 5.2).
    pub(crate) fn has_open_waiter(&self, queue: QueueKey) -> bool {
        self.waiters.get(&queue).is_some_and(|waiters| waiters.iter().any(|it| it.wants == WaitFor::Any))
    }

    /// Sets the error that the sessions waiting for a conversation or group of a service will return (U-06).
    pub(crate) fn interrupt(&mut self, queue: QueueKey, service: ServiceId, error: &SqlError) {
        for waiter in self.waiters.get_mut(&queue).into_iter().flatten() {
            if waiter.service == Some(service) {
                waiter.error = Some(error.clone());
            }
        }
    }

    /// Takes a session out of the queue's waiters.
    pub(crate) fn leave(&mut self, queue: QueueKey, session: SessionId) -> Option<Waiter> {
        let waiters = self.waiters.get_mut(&queue)?;
        let at = waiters.iter().position(|waiter| waiter.session == session)?;
        let waiter = waiters.remove(at);
        if waiters.is_empty() {
            self.waiters.remove(&queue);
        }
        Some(waiter)
    }

    /// Removes a session from the waiters of every queue.
    pub(crate) fn leave_all(&mut self, session: SessionId) {
        let queues: Vec<QueueKey> = self.waiters.keys().copied().collect();
        for queue in queues {
            self.leave(queue, session);
        }
    }
}
