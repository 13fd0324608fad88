//! A handle that asks a running daemon to reload its configuration.

use tokio::sync::{mpsc, oneshot};

/// How many requests can wait before a caller blocks.
const CAPACITY: usize = 8;

/// Asks a running [`Activator`](crate::activator::Activator) to read its configuration again. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ReloadHandle {
    requests: mpsc::Sender<ReloadRequest>,
}

/// The outcome of a request to reload the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reloaded {
    /// The configuration is equivalent to the current one.
    Unchanged,
    /// The new configuration is in effect. The log lists the changes.
    Applied,
    /// The configuration was rejected for these reasons, and nothing has changed.
    Refused(Vec<String>),
}

/// One request, with the channel for its outcome.
pub(crate) type ReloadRequest = oneshot::Sender<Reloaded>;

impl ReloadHandle {
    /// Creates a handle and the receiver of its requests.
    pub(crate) fn new() -> (Self, mpsc::Receiver<ReloadRequest>) {
        let (requests, arriving) = mpsc::channel(CAPACITY);
        (Self { requests }, arriving)
    }

    /// Requests a reload and waits for the outcome. Dropping the future does not cancel the request.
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
