//! Requests a poll of the queues before the status is shown.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

/// Asks for a full look; answered when it is done.
pub(crate) type LookRequest = oneshot::Sender<()>;

/// Asks every reconciler for a poll. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct Looks(Arc<Mutex<HashMap<usize, mpsc::Sender<LookRequest>>>>);

impl Looks {
    /// The reconciler of the notification service at position `index` takes requests here.
    pub(crate) fn add(&self, index: usize, requests: mpsc::Sender<LookRequest>) {
        self.with(|looks| looks.insert(index, requests));
    }

    /// Removes a reconciler that has stopped.
    pub(crate) fn remove(&self, index: usize) {
        self.with(|looks| looks.remove(&index));
    }

    /// Removes all reconcilers.
    pub(crate) fn clear(&self) {
        self.with(HashMap::clear);
    }

    /// Asks all of them and waits until each has looked. One that is busy or gone is not waited for.
    pub(crate) async fn now(&self) {
        let asked = self.with(|looks| looks.values().cloned().collect::<Vec<_>>());
        let mut answers = JoinSet::new();
        for look in asked {
            let (request, done) = oneshot::channel();
            if look.try_send(request).is_ok() {
                answers.spawn(done);
            }
        }
        while answers.join_next().await.is_some() {}
    }

    /// Asks all of them and waits for none.
    pub(crate) fn soon(&self) {
        for look in self.with(|looks| looks.values().cloned().collect::<Vec<_>>()) {
            // A reconciler with a pending request will poll anyway.
            let _ = look.try_send(oneshot::channel().0);
        }
    }

    fn with<T>(&self, use_them: impl FnOnce(&mut HashMap<usize, mpsc::Sender<LookRequest>>) -> T) -> T {
        use_them(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
