//! One reader of a worker: receive, have the messages handled, commit with the next receive.
//!
//! `handle_batch.rs` runs the handlers of a batch, `failed_message.rs` settles a message that failed.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::batch_size::BatchSize;
use super::control::InHand;
use super::handler::Handler;
use super::shared::{Ended, Shared, Taken};
use super::stats::{count, count_many};
use super::tasks::Step;
use crate::client::error::{ErrorKind, Result};
use crate::client::receive::{Batch, Receiver};
use crate::client::statements::Selection;

pub(super) struct Reader<H> {
    shared: Arc<Shared<H>>,
    receiver: Receiver,
    size: BatchSize,
    source: Source,
    /// Whether the queue was found, so that it is known to have existed.
    has_looked: bool,
    /// The batch that came with the last commit.
    next: Option<Batch>,
}

/// Where a reader takes messages from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    Queue,
    /// The messages put off, which wait in the table `ssbroker.retries`.
    Retries,
}

/// What a reader finds when it looks for messages.
enum Found {
    Batch(Batch),
    /// Nothing for as long as the reader waited.
    Nothing,
    End(Ended),
}

impl<H: Handler> Step for Reader<H> {
    /// Takes a batch, unless one came with the last commit, and works on it.
    async fn step(&mut self) -> Result<Option<Ended>> {
        let batch = match self.next.take() {
            Some(batch) => batch,
            None => match self.receive().await? {
                Found::Batch(batch) => batch,
                Found::Nothing => return Ok(None),
                Found::End(ended) => return Ok(Some(ended)),
            },
        };
        self.next = self.process(batch).await?;
        Ok(None)
    }
}

impl<H: Handler> Reader<H> {
    pub(super) fn new(shared: Arc<Shared<H>>, receiver: Receiver, source: Source) -> Self {
        let size = shared.settings.first_size();
        Self { shared, receiver, size, source, has_looked: false, next: None }
    }

    async fn receive(&mut self) -> Result<Found> {
        self.shared.control.until_resumed().await;
        if self.shared.control.stop.is_cancelled() {
            return Ok(Found::End(Ended::Stopped));
        }
        self.receiver.set_max_messages(self.size.get());
        if let Some(conversation) = self.shared.take_urgent() {
            return match self.receiver.try_next(Selection::Conversation(conversation), 1).await {
                Ok(urgent) => Ok(urgent.map_or(Found::Nothing, Found::Batch)),
                // Somebody has ended it, and its messages went with it.
                Err(error) if error.dialog_is_over() => Ok(Found::Nothing),
                Err(error) => Err(error),
            };
        }
        match self.source {
            Source::Queue => self.receive_from_queue().await,
            Source::Retries => self.receive_retry().await,
        }
    }

    async fn receive_from_queue(&mut self) -> Result<Found> {
        if !self.has_looked {
            let ready = self.receiver.try_next(Selection::NextGroup, self.size.get()).await?;
            self.has_looked = true;
            return Ok(ready.map_or(Found::Nothing, Found::Batch));
        }
        let control = &self.shared.control;
        let idle = self.shared.settings.idle;
        let limit = idle.map(|idle| control.time_until_idle(idle));
        let batch = tokio::select! {
            biased;
            () = control.stop.cancelled() => return Ok(Found::End(Ended::Stopped)),
            () = control.until_paused() => return Ok(Found::Nothing),
            () = control.drained.cancelled() => return Ok(Found::End(Ended::Idle)),
            batch = next_within(&mut self.receiver, limit) => batch?,
        };
        match (batch, idle) {
            (Some(batch), _) => Ok(Found::Batch(batch)),
            (None, Some(idle)) if self.shared.is_drained(idle).await? => {
                control.drained.cancel();
                Ok(Found::End(Ended::Idle))
            }
            (None, _) => Ok(Found::Nothing),
        }
    }

    async fn receive_retry(&mut self) -> Result<Found> {
        if self.shared.control.drained.is_cancelled() {
            return Ok(Found::End(Ended::Idle));
        }
        if let Some(batch) = self.receiver.try_next(Selection::DueRetries, 1).await? {
            return Ok(Found::Batch(batch));
        }
        self.shared.until_next_retry().await.map(|()| Found::Nothing)
    }

    /// Works on a batch and commits; answers the batch that came with the commit. Unless more is wanted, none
    /// is taken.
    async fn process(&mut self, batch: Batch) -> Result<Option<Batch>> {
        let _in_hand = InHand::new(&self.shared.control);
        let _claim = self.shared.claims.claim(batch.messages()).await;
        let begun = Instant::now();
        let mut taken = Taken::default();
        let outcome = self.shared.work_on(batch, &mut taken).await;
        if outcome.is_err() || taken.is_cut {
            self.shared.uncount(&taken).await;
        }
        let Some(batch) = outcome? else { return Ok(None) };
        let committed = if self.shared.control.is_taking() && self.source == Source::Queue {
            batch.commit_and_take(self.size.get()).await
        } else {
            batch.commit().await.map(|()| None)
        };
        let next = match committed {
            Err(error) if error.kind() == ErrorKind::TransactionDoomed => {
                return self.shared.fail_commit(&taken, &error).await.map(|()| None);
            }
            committed => committed?,
        };
        self.size.learn(taken.messages.len(), begun.elapsed());
        self.shared.failed.committed(&taken.messages);
        if taken.puts_off {
            self.shared.put_off.notify_one();
        }
        count(&self.shared.control.counters.batches);
        count_many(&self.shared.control.counters.messages, taken.messages.len());
        Ok(next)
    }
}

async fn next_within(receiver: &mut Receiver, idle: Option<Duration>) -> Result<Option<Batch>> {
    match idle {
        Some(limit) => receiver.next_within(limit).await,
        None => receiver.next().await.map(Some),
    }
}
