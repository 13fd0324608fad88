//! Requests a poll of the queues before the status is shown.

use crate::client::runtime::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

/// A request for a full poll. The poller responds when the poll is done.
pub(crate) type FullPollRequest = oneshot::Sender<()>;

/// Asks every poller for a poll. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct FullPolls(Arc<Mutex<HashMap<usize, mpsc::Sender<FullPollRequest>>>>);

impl FullPolls {
    /// Registers the request channel of the poller of the notification service at position `index`.
    pub(crate) fn add(&self, index: usize, requests: mpsc::Sender<FullPollRequest>) {
        self.with(|pollers| pollers.insert(index, requests));
    }

    /// Removes a poller that has stopped.
    pub(crate) fn remove(&self, index: usize) {
        self.with(|pollers| pollers.remove(&index));
    }

    /// Removes all pollers.
    pub(crate) fn clear(&self) {
        self.with(HashMap::clear);
    }

    /// Asks all pollers to poll, and waits for them. It skips those whose request channel is full or closed.
    pub(crate) async fn now(&self) {
        let asked = self.with(|pollers| pollers.values().cloned().collect::<Vec<_>>());
        let mut answers = JoinSet::new();
        for poller in asked {
            let (request, done) = oneshot::channel();
            if poller.try_send(request).is_ok() {
                answers.spawn(done);
            }
        }
        while answers.join_next().await.is_some() {}
    }

    /// Asks all pollers to poll, without waiting.
    pub(crate) fn soon(&self) {
        for poller in self.with(|pollers| pollers.values().cloned().collect::<Vec<_>>()) {
            // A poller with a pending request will poll anyway.
            let _ = poller.try_send(oneshot::channel().0);
        }
    }

    fn with<T>(&self, use_them: impl FnOnce(&mut HashMap<usize, mpsc::Sender<FullPollRequest>>) -> T) -> T {
        use_them(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
