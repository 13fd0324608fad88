//! The queue monitor: the state machine that decides when a queue needs another reader (spec 5.2, 5.3).
//!
//! It is pure: the caller passes in what happened and the state of the queue, and it returns whether subscribers must
//! be notified.

use std::time::Duration;

use crate::value::Timestamp;

/// How long receives may continue without an empty result before another reader is requested (spec 5.2 b).
const GROWTH_THRESHOLD: Duration = Duration::from_secs(5);

/// The three states of `sys.dm_broker_queue_monitors`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MonitorState {
    /// Nothing to receive.
    Inactive,
    /// Subscribers were notified and no session has received since.
    Notified,
    /// A session is receiving from the queue.
    ReceivesOccurring,
}

impl MonitorState {
    /// The state as the view spells it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            MonitorState::Inactive => "INACTIVE",
            MonitorState::Notified => "NOTIFIED",
            MonitorState::ReceivesOccurring => "RECEIVES_OCCURRING",
        }
    }
}

/// A snapshot of the queue, with the facts that a monitor needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct QueueView {
    /// Whether any group has a waiting message with status 1.
    pub(crate) unread: bool,
    /// Whether a session waits in RECEIVE without WHERE or in GET CONVERSATION GROUP.
    pub(crate) waiter: bool,
    /// Whether a procedure that the queue has activated is running.
    pub(crate) activated: bool,
}

impl QueueView {
    pub(super) fn wants_reader(self) -> bool {
        self.unread && !self.waiter
    }
}

/// A completed RECEIVE or GET CONVERSATION GROUP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CompletedReceive {
    /// Whether it returned nothing.
    pub(crate) empty: bool,
    /// Whether it named a conversation or group. A filtered receive does not show that the queue is being served (spec
    /// 5.3, 8).
    pub(crate) filtered: bool,
}

/// The monitor of one queue.
#[derive(Debug, Clone)]
pub(crate) struct Monitor {
    state: MonitorState,
    /// Depending on the state, the start of the growth timer or the time of the last notification.
    since: Timestamp,
    last_empty: Option<Timestamp>,
    last_activated: Option<Timestamp>,
    notified_timeout: Option<Duration>,
}

impl Monitor {
    /// Creates a monitor for a queue that has not been evaluated yet. `notified_timeout` is how long NOTIFIED lasts
    /// without a RECEIVE before the queue is evaluated again; `None` means forever (U-20).
    pub(crate) fn new(now: Timestamp, notified_timeout: Option<Duration>) -> Monitor {
        Monitor {
            state: MonitorState::Inactive,
            since: now,
            last_empty: None,
            last_activated: None,
            notified_timeout,
        }
    }

    /// The present state.
    pub(crate) fn state(&self) -> MonitorState {
        self.state
    }

    /// When a RECEIVE last came back empty.
    pub(crate) fn last_empty(&self) -> Option<Timestamp> {
        self.last_empty
    }

    /// When a reader was last requested.
    pub(crate) fn last_activated(&self) -> Option<Timestamp> {
        self.last_activated
    }

    /// Records a completed RECEIVE. Call this before the queue is evaluated again.
    pub(crate) fn received(&mut self, receive: CompletedReceive, now: Timestamp) {
        // U-31: a RECEIVE with WHERE also leaves the NOTIFIED state, but it does not prove that the queue is empty.
        if self.state != MonitorState::ReceivesOccurring {
            self.state = MonitorState::ReceivesOccurring;
            self.since = now;
        }
        if receive.empty && !receive.filtered {
            self.since = now;
            self.last_empty = Some(now);
        }
    }

    /// Evaluates the queue after a change or after time has passed. Returns `true` if another reader is needed, in
    /// which case the caller notifies all subscribers.
    #[must_use]
    pub(crate) fn judge(&mut self, queue: QueueView, now: Timestamp) -> bool {
        if self.state == MonitorState::ReceivesOccurring && !queue.unread {
            self.state = MonitorState::Inactive;
        }
        let fire = queue.wants_reader() && self.next_call(queue).is_some_and(|moment| now >= moment);
        if fire {
            // U-39: a repeated request for readers leads to NOTIFIED, as the first request does.
            self.state = MonitorState::Notified;
            self.since = now;
            self.last_activated = Some(now);
        }
        fire
    }

    /// When the queue must be evaluated again even if nothing happens to it.
    pub(crate) fn deadline(&self, queue: QueueView) -> Option<Timestamp> {
        if queue.wants_reader() { self.next_call(queue) } else { None }
    }

    /// The earliest time at which a needed reader is requested.
    fn next_call(&self, queue: QueueView) -> Option<Timestamp> {
        match self.state {
            // While activated procedures run, another one joins them after five seconds at the earliest
            // (M110).
            MonitorState::Inactive => {
                let last = self.last_activated.filter(|_| queue.activated);
                Some(last.map_or(self.since, |last| last.plus(GROWTH_THRESHOLD)))
            }
            MonitorState::Notified => self.notified_timeout.map(|limit| self.since.plus(limit)),
            MonitorState::ReceivesOccurring => Some(self.since.plus(GROWTH_THRESHOLD)),
        }
    }
}

#[cfg(test)]
#[path = "monitor_tests.rs"]
mod tests;
