//! The interface that the engine's loop and its hosts use for both queue readers and job readers.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::consumer::Consumer;
use super::reader::Reader;
use super::shared::Engine;
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::receive::Batch;

/// Finds work for one handler at a time. Only `process` must not be cancelled.
pub(crate) trait Reading: Sized + Send {
    /// A batch or a job. Dropping it returns the batch to the queue or releases the job.
    type Work: Send;

    fn open(engine: Arc<Engine>, sessions: SessionPool) -> impl Future<Output = Result<Self>> + Send;

    /// Gives the reader the stop signal of its loop.
    fn follow_stop(&mut self, _stop: &CancellationToken) {}

    fn engine(&self) -> &Arc<Engine>;

    /// Finds out without waiting for messages whether the queue can be read.
    fn check(&mut self) -> impl Future<Output = Result<Option<Self::Work>>> + Send;

    /// Waits for work. Returns `None` once no work is left and none has arrived for `limit`.
    fn next(&mut self, limit: Option<Duration>) -> impl Future<Output = Result<Option<Self::Work>>> + Send;

    /// Runs the consumer on the work and settles it.
    fn process(
        &mut self,
        work: Self::Work,
        consumer: &mut impl Consumer,
    ) -> impl Future<Output = Result<()>> + Send;

    /// Releases what the reader has taken in advance.
    fn release(&mut self) -> impl Future<Output = Result<()>> + Send;

    /// Whether another reader of the consumer has yet to find the queue empty.
    fn any_expects_messages(&self) -> bool {
        false
    }

    /// Whether an idle reader may exit. If so, the finished conversations are ended first.
    fn is_drained(&mut self) -> impl Future<Output = Result<bool>> + Send;

    /// Ends the conversations that have nothing left, for a reader that is about to exit.
    fn finish(&mut self) -> impl Future<Output = ()> + Send;

    /// Releases whatever the reader holds, and closes its connections.
    fn close(self) -> impl Future<Output = ()> + Send;
}

impl Reading for Reader {
    type Work = Batch;

    async fn open(engine: Arc<Engine>, sessions: SessionPool) -> Result<Self> {
        Reader::open(engine, sessions).await
    }

    fn engine(&self) -> &Arc<Engine> {
        Reader::engine(self)
    }

    fn check(&mut self) -> impl Future<Output = Result<Option<Batch>>> + Send {
        Reader::check(self)
    }

    fn next(&mut self, limit: Option<Duration>) -> impl Future<Output = Result<Option<Batch>>> + Send {
        Reader::next(self, limit)
    }

    fn process(
        &mut self,
        batch: Batch,
        consumer: &mut impl Consumer,
    ) -> impl Future<Output = Result<()>> + Send {
        Reader::process(self, batch, consumer)
    }

    fn release(&mut self) -> impl Future<Output = Result<()>> + Send {
        Reader::release(self)
    }

    fn any_expects_messages(&self) -> bool {
        Reader::any_expects_messages(self)
    }

    fn is_drained(&mut self) -> impl Future<Output = Result<bool>> + Send {
        Reader::is_drained(self)
    }

    fn finish(&mut self) -> impl Future<Output = ()> + Send {
        Reader::finish(self)
    }

    fn close(self) -> impl Future<Output = ()> + Send {
        Reader::close(self)
    }
}
