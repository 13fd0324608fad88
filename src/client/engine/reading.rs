//! The interface that the engine's loop and its hosts use for both queue readers and job readers.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use tokio_util::sync::CancellationToken;

use super::consumer::Consumer;
use super::reader::Reader;
use super::shared::Engine;
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::receive::Batch;

/// Finds work for one handler at a time. Only `process` must not be cancelled.
#[async_trait]
pub(crate) trait Reading: Sized + Send {
    /// A batch or a job. Dropping it returns the batch to the queue or releases the job.
    type Work: Send;

    async fn open(engine: Arc<Engine>, sessions: SessionPool) -> Result<Self>;

    /// Gives the reader the stop signal of its loop.
    fn follow_stop(&mut self, _stop: &CancellationToken) {}

    fn engine(&self) -> &Arc<Engine>;

    /// Finds out without waiting for messages whether the queue can be read.
    async fn check(&mut self) -> Result<Option<Self::Work>>;

    /// Waits for work. Returns `None` once no work is left and none has arrived for `limit`.
    async fn next(&mut self, limit: Option<Duration>) -> Result<Option<Self::Work>>;

    /// Runs the consumer on the work and settles it.
    async fn process(&mut self, work: Self::Work, consumer: &mut dyn Consumer) -> Result<()>;

    /// Releases what the reader has taken in advance.
    async fn release(&mut self) -> Result<()>;

    /// Whether another reader of the consumer has yet to find the queue empty.
    fn any_expects_messages(&self) -> bool {
        false
    }

    /// Whether an idle reader may exit. If so, the finished conversations are ended first.
    async fn is_drained(&mut self) -> Result<bool>;

    /// Ends the conversations that have nothing left, for a reader that is about to exit.
    async fn finish(&mut self);

    /// Releases whatever the reader holds, and closes its connections.
    async fn close(self);
}

#[async_trait]
impl Reading for Reader {
    type Work = Batch;

    async fn open(engine: Arc<Engine>, sessions: SessionPool) -> Result<Self> {
        Reader::open(engine, sessions).await
    }

    fn engine(&self) -> &Arc<Engine> {
        Reader::engine(self)
    }

    async fn check(&mut self) -> Result<Option<Batch>> {
        Reader::check(self).await
    }

    async fn next(&mut self, limit: Option<Duration>) -> Result<Option<Batch>> {
        Reader::next(self, limit).await
    }

    async fn process(&mut self, batch: Batch, consumer: &mut dyn Consumer) -> Result<()> {
        Reader::process(self, batch, consumer).await
    }

    async fn release(&mut self) -> Result<()> {
        Reader::release(self).await
    }

    fn any_expects_messages(&self) -> bool {
        Reader::any_expects_messages(self)
    }

    async fn is_drained(&mut self) -> Result<bool> {
        Reader::is_drained(self).await
    }

    async fn finish(&mut self) {
        Reader::finish(self).await
    }

    async fn close(self) {
        Reader::close(self).await
    }
}
