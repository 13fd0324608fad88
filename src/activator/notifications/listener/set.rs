//! The listeners of all notification services. They can be started and stopped individually, or stopped together.

use super::Listener;
use crate::activator::config::Config;
use crate::activator::connections::{Link, Links};
use crate::activator::inbox::EventSender;
use crate::activator::monitoring::status::{Board, FullPolls, ListenerState};
use crate::activator::notifications::polling::Pollers;
use crate::activator::notifications::reenabling::Reenabling;
use crate::activator::tasks::guarded;
use crate::client::runtime::HashMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

/// How long the listeners may take to commit their in-flight notifications after everything else has stopped.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(2);

/// The listener tasks. Dropping this stops them all, and their in-flight messages are delivered again.
pub(crate) struct Listeners {
    tasks: JoinSet<()>,
    /// By position of the service in the configuration.
    stops: HashMap<usize, CancellationToken>,
    all: CancellationToken,
    events: EventSender,
    board: Board,
    reenabling: Reenabling,
    /// The pollers, one for each listener, which use its connection.
    pollers: Pollers,
    links: Links,
}

impl fmt::Debug for Listeners {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Listeners").field("listening", &self.stops.len()).finish_non_exhaustive()
    }
}

impl Listeners {
    /// Creates an empty set. The listeners send notifications to `events`, and report their state to `board`.
    pub(crate) fn new(
        config: Arc<Config>,
        events: EventSender,
        board: Board,
        reenabling: Reenabling,
    ) -> Self {
        Self {
            tasks: JoinSet::new(),
            stops: HashMap::default(),
            all: CancellationToken::new(),
            pollers: Pollers::new(config, board.clone(), reenabling.clone(), events.clone()),
            events,
            board,
            reenabling,
            links: Links::default(),
        }
    }

    /// Starts listening on `service` at position `index`, replacing any earlier listener there.
    pub(crate) fn start(&mut self, index: usize, service: &str, link: Link) {
        self.stop(index);
        let stop = self.all.child_token();
        self.board.listener(index, ListenerState::Connecting, None);
        self.pollers.start(index, service, link.clone());
        self.links.set(service, link.clone());
        self.tasks.spawn(listen(
            index,
            service.to_owned(),
            link,
            self.events.clone(),
            self.board.clone(),
            self.reenabling.clone(),
            stop.clone(),
        ));
        self.stops.insert(index, stop);
        // Remove the tasks that have ended, so that they do not accumulate.
        while self.tasks.try_join_next().is_some() {}
    }

    /// Stops listening on the service at position `index`. The listener finishes its batch in flight.
    pub(crate) fn stop(&mut self, index: usize) {
        if let Some(stop) = self.stops.remove(&index) {
            stop.cancel();
            self.pollers.stop(index);
            self.board.listener(index, ListenerState::Disabled, None);
        }
    }

    /// Passes a changed configuration to the pollers.
    pub(crate) fn configure(&self, config: Arc<Config>) {
        self.pollers.configure(config);
    }

    /// The connections, for tasks other than listening.
    pub(crate) fn links(&self) -> Links {
        self.links.clone()
    }

    /// The tasks that poll the queues.
    pub(crate) fn pollers(&self) -> &Pollers {
        &self.pollers
    }

    /// Returns a handle that requests a poll of every queue.
    pub(crate) fn full_polls(&self) -> FullPolls {
        self.pollers.full_polls()
    }

    /// Stops all listeners. Unread notifications stay on their queues for another activator or the next start.
    pub(crate) fn stop_all(&mut self) {
        self.all.cancel();
        self.pollers.stop_all();
    }

    /// Lets the listeners commit their batches in flight. A listener that does not finish in time is dropped, and its
    /// notifications are redelivered.
    pub(crate) async fn finish(mut self) {
        self.stop_all();
        let all = async { while self.tasks.join_next().await.is_some() {} };
        if tokio::time::timeout(COMMIT_TIMEOUT, all).await.is_err() {
            tracing::warn!(target: "activator", "a listener did not stop and is abandoned");
        }
    }
}

/// Listens until it is stopped. An internal error returns the messages in flight to the queue, and ends neither the
/// daemon nor the listener.
async fn listen(
    index: usize,
    service: String,
    link: Link,
    events: EventSender,
    board: Board,
    reenabling: Reenabling,
    stop: CancellationToken,
) {
    let begin = || {
        let board = board.clone();
        let reenabling = reenabling.clone();
        Listener::new(index, &service, link.clone(), board, reenabling, events.clone(), stop.clone()).run()
    };
    let tell = |fault: &JoinError| {
        let reason = format!("an internal error: {fault}");
        tracing::error!(target: "activator", service, "listening failed with {reason}; restarting it");
        board.listener(index, ListenerState::Failing, Some(reason));
    };
    guarded::run_again(stop.clone(), begin, tell).await;
}
