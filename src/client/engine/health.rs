//! Whether a consumer can do its work at this moment.

use tokio::sync::watch;

use super::failure::RepeatedMessage;
use super::in_flight::first_of_each_conversation;
use super::shared::Engine;
use crate::client::error::Error;
use crate::client::receive::Connectivity;
use crate::client::runtime::Instant;
use crate::client::values::Message;

/// The state of a worker at one moment, for a readiness probe. [`WorkerHandle::health`](crate::client::WorkerHandle::health)
/// returns it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct WorkerHealth {
    /// Whether the worker is running and has a connection to its server.
    pub is_connected: bool,
    /// Whether it is paused, by its handle or because different messages have failed in a row. Jobs are only slowed
    /// down then.
    pub is_paused: bool,
    /// Whether its queue is disabled.
    pub is_queue_disabled: bool,
    /// Whether it is waiting for anything else to be fixed, such as a queue that was dropped.
    pub is_retrying: bool,
    /// Whether a handler has been running for more than ten minutes. The `work` of a long worker does not count.
    pub has_hanging_handler: bool,
}

impl WorkerHealth {
    /// Whether the worker can receive from its queue and is not paused. Bad messages can pause a worker, so prefer
    /// [`can_receive`](Self::can_receive) for the readiness probe of a process that also serves requests.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.can_receive() && !self.is_paused
    }

    /// Whether the worker can receive from its queue, paused or not.
    #[must_use]
    pub fn can_receive(&self) -> bool {
        self.is_connected && !self.is_queue_disabled && !self.is_retrying
    }
}

/// The connection state of one consumer's readers.
#[derive(Debug, Default)]
pub(super) struct Connections {
    readers: Vec<watch::Receiver<Connectivity>>,
    /// The last error, until a reader has received from the queue again.
    error: Option<Error>,
}

impl Connections {
    pub(super) fn add(&mut self, reader: watch::Receiver<Connectivity>) {
        self.readers.retain(is_open);
        self.readers.push(reader);
    }
}

fn is_open(reader: &watch::Receiver<Connectivity>) -> bool {
    reader.has_changed().is_ok()
}

impl Engine {
    pub(crate) fn health(&self) -> WorkerHealth {
        let state = self.state();
        let Connections { readers, error } = &state.connections;
        let is_connected = |reader| is_open(reader) && matches!(*reader.borrow(), Connectivity::Connected);
        let is_queue_disabled = error.as_ref().is_some_and(Error::queue_is_disabled);
        let is_lost = error.as_ref().is_some_and(Error::is_connection_lost);
        WorkerHealth {
            is_connected: !is_lost && readers.iter().any(is_connected),
            is_paused: state.failures.is_paused() || state.failures.slows_retries(Instant::now()),
            is_queue_disabled,
            is_retrying: error.is_some() && !is_queue_disabled,
            ..WorkerHealth::default()
        }
    }

    /// Records an error of a reader. A disabled queue is always logged, even after other errors, but only once for all
    /// readers.
    pub(super) fn note_error(&self, error: &Error) {
        let before = self.state().connections.error.replace(error.clone());
        if error.queue_is_disabled() && !before.is_some_and(|before| before.queue_is_disabled()) {
            let queue = &*self.queue;
            tracing::error!(
                queue,
                "the queue is disabled, so no message can be received; to enable it and keep rollbacks from disabling \
                 it, run: ALTER QUEUE {queue} WITH STATUS = ON, POISON_MESSAGE_HANDLING (STATUS = OFF);"
            );
        }
    }

    /// A message whose transaction keeps losing its connection, if there is one.
    pub(crate) fn repeated_message(&self) -> Option<RepeatedMessage> {
        let state = self.state();
        state.failures.repeated_message(|key| state.in_flight.contains(key), Instant::now())
    }

    /// Records that a transaction has lost its connection after the handlers of these messages were called.
    pub(super) fn note_lost_transaction(&self, messages: &[Message]) {
        let has_warned = self.repeated_message().is_some();
        for key in first_of_each_conversation(messages) {
            self.state().failures.lost_connection(key, Instant::now());
        }
        if let Some(RepeatedMessage { message: (conversation, sequence), losses }) = self.repeated_message()
            && !has_warned
        {
            tracing::warn!(
                queue = &*self.queue, %conversation, sequence,
                "a message has lost its connection {losses} times after its handler was called, and runs again each time; \
                 a proxy, gateway or firewall may have an idle limit that is shorter than the handler, so raise that \
                 limit, or run these messages as jobs, which keep no transaction open while they run"
            );
        }
    }

    /// Records that a reader has received from the queue without an error.
    pub(super) fn note_readable(&self) {
        self.state().connections.error = None;
    }
}
