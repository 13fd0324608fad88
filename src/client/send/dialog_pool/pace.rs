//! Waiting for a pool's rate limit.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

use tokio::task::unconstrained;
use tokio::time::{Sleep, sleep};

use super::pool::Pool;
use crate::client::runtime::Instant;

impl Pool {
    /// Waits until this many messages may be sent.
    pub(super) async fn keep_pace(&self, messages: usize) {
        if let Some(wait) = self.reserve(messages) {
            wait.await;
        }
    }

    /// Like [`keep_pace`](Self::keep_pace), and then sends. Tasks whose waits end together run in any order, so each
    /// call also waits until the one before it has taken its place.
    pub(super) async fn paced<T>(&self, messages: usize, send: impl Future<Output = T>) -> T {
        let wait = self.reserve(messages);
        let in_order = self.pacing.lock().await;
        if let Some(wait) = wait {
            wait.await;
        }

        let mut send = pin!(send);
        let first_poll = unconstrained(poll_fn(|context| Poll::Ready(send.as_mut().poll(context)))).await;
        drop(in_order);
        match first_poll {
            Poll::Ready(sent) => sent,
            Poll::Pending => send.await,
        }
    }

    fn reserve(&self, messages: usize) -> Option<Sleep> {
        self.options.rate?;
        let wait = self.state().bucket.as_mut()?.take(messages, Instant::now());
        (!wait.is_zero()).then(|| sleep(wait))
    }
}
