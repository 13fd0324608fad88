//! A handle that asks a running daemon to reload its configuration.

use tokio::sync::{mpsc, oneshot};

/// How many requests can wait before a caller blocks.
const CAPACITY: usize = 8;

/// Asks a running [`Activator`](crate::activator::Activator) to read its configuration again. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ReloadHandle {
    requests: mpsc::Sender<ReloadRequest>,
}

/// What has become of a request to read the configuration again.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reloaded {
    /// It means the same as before.
    Unchanged,
    /// It is in effect; the log says what changed.
    Applied,
    /// It cannot be used, for these reasons, and nothing has changed.
    Refused(Vec<String>),
}

/// One request, with the channel for its outcome.
pub(crate) type ReloadRequest = oneshot::Sender<Reloaded>;

impl ReloadHandle {
    /// A handle and where its requests arrive.
    pub(crate) fn new() -> (Self, mpsc::Receiver<ReloadRequest>) {
        let (requests, arriving) = mpsc::channel(CAPACITY);
        (Self { requests }, arriving)
    }

    /// Asks, and waits for the outcome. Dropping the future leaves the request in force.
    pub async fn reload(&self) -> Reloaded {
        let nobody = || {
            Reloaded::Refused(vec!["the activator is not running, or has no configuration file".to_owned()])
        };
        let (reply, outcome) = oneshot::channel();
        if self.requests.send(reply).await.is_err() {
            return nobody();
        }
        outcome.await.unwrap_or_else(|_gone| nobody())
    }
}
