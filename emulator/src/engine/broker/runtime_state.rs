//! What the broker remembers between calls and no transaction may undo: queue monitors, waiting receivers,
//! counts.
//!
//! Nothing in here is durable: after a restart it starts empty and is built anew from the state.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::activation::{Monitor, Tasks};
use super::delivery::late_errors::LateError;
use super::delivery::remote::Transport;
use super::held_events::HeldEvents;
use super::subscriptions::Subscriptions;
use crate::engine::instance::core::Core;
use crate::engine::state::ids::{QueueKey, ServiceId, SessionId};
use crate::error::SqlError;
use crate::value::Timestamp;

/// How often things happened since the instance started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BrokerCounters {
    /// BEGIN DIALOG statements.
    pub begin_dialogs: u64,
    /// Messages sent by SEND, one per handle.
    pub sends: u64,
    /// RECEIVE statements that ran to their end.
    pub receives: u64,
    /// Messages they returned.
    pub messages_received: u64,
    /// Messages put into a queue, whoever made them.
    pub messages_delivered: u64,
    /// END CONVERSATION statements.
    pub conversations_ended: u64,
    /// Messages that had to go into a transmission queue.
    pub messages_held: u64,
    /// QUEUE_ACTIVATION events, one per subscriber.
    pub activation_events: u64,
    /// Queues switched off by the poison rule.
    pub queues_disabled: u64,
    /// Explicit transactions committed.
    pub commits: u64,
    /// Explicit transactions rolled back by a statement or request.
    pub rollbacks: u64,
}

/// What a waiting session asks for.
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
    /// What it has to answer when it runs again.
    pub(crate) error: Option<SqlError>,
}

/// Memory of the broker.
#[derive(Debug, Default)]
pub(crate) struct BrokerState {
    /// Monitors of the queues that have activation or a QUEUE_ACTIVATION notification.
    pub(crate) monitors: BTreeMap<QueueKey, Monitor>,
    /// The queues whose monitors have to be judged: they are new, have seen a RECEIVE, or had unread messages
    /// when they were last judged. No other monitor has a deadline.
    pub(crate) monitors_to_judge: BTreeSet<QueueKey>,
    /// Sessions that wait on a queue, the longest waiting in front.
    pub(crate) waiters: BTreeMap<QueueKey, Vec<Waiter>>,
    /// Consecutive roll backs of transactions that had received from the queue (U-34).
    pub(crate) roll_backs: BTreeMap<QueueKey, u32>,
    /// Endpoints whose timer, lifetime or error waits for their queue to be switched on.
    pub(crate) overdue: BTreeSet<Uuid>,
    /// Counts.
    pub(crate) counters: BrokerCounters,
    /// Activated procedures.
    pub(crate) tasks: Tasks,
    /// Errors on their way to the senders of refused messages.
    pub(crate) late_errors: Vec<LateError>,
    /// Events that a fault plan holds back.
    pub(crate) held_events: HeldEvents,
    /// Queries that are watched.
    pub(crate) subscriptions: Subscriptions,
    /// Whether a fault plan holds acknowledgements back.
    pub(crate) withholds_acknowledgements: bool,
    /// Traffic to other servers.
    pub(crate) transport: Transport,
    /// Version of the catalogs that monitors and waiting messages were last compared with.
    pub(crate) seen_catalog: u64,
    /// When waiting messages were last tried.
    pub(crate) settled_at: Option<Timestamp>,
    /// A transaction that changed the catalogs has just committed: what it changed counts from now on.
    pub(crate) catalog_changed: bool,
}

impl Core {
    /// How often things happened since the instance started.
    pub fn broker_counters(&self) -> BrokerCounters {
        self.broker.counters
    }
}

/// What the broker's memory held before something was tried.
#[derive(Debug)]
pub(crate) struct Remembered {
    counters: BrokerCounters,
    overdue: BTreeSet<Uuid>,
    late_errors: usize,
    packets: usize,
}

impl BrokerState {
    /// What delivering a message changes of this.
    pub(crate) fn remember(&self) -> Remembered {
        Remembered {
            counters: self.counters,
            overdue: self.overdue.clone(),
            late_errors: self.late_errors.len(),
            packets: self.transport.outbox.len(),
        }
    }

    /// Forgets what has happened since.
    pub(crate) fn recall(&mut self, remembered: Remembered) {
        self.counters = remembered.counters;
        self.overdue = remembered.overdue;
        self.late_errors.truncate(remembered.late_errors);
        self.transport.outbox.truncate(remembered.packets);
    }

    /// Takes over from `other` what belongs to its stored queues and conversations, and drops the subscriptions and
    /// simulated faults. Waiting sessions, running procedures and counters stay.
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

    /// Sessions that wait on the queue for any group; they suppress activation (spec 5.2).
    pub(crate) fn has_open_waiter(&self, queue: QueueKey) -> bool {
        self.waiters.get(&queue).is_some_and(|waiters| waiters.iter().any(|it| it.wants == WaitFor::Any))
    }

    /// Gives the sessions that wait for a conversation or group of a service an error to answer (U-06).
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

    /// Takes a session out of whatever queue it waits on.
    pub(crate) fn leave_all(&mut self, session: SessionId) {
        let queues: Vec<QueueKey> = self.waiters.keys().copied().collect();
        for queue in queues {
            self.leave(queue, session);
        }
    }
}
