//! Decides how many messages of a batch may be handled now.

use std::time::Duration;

use super::super::location::Location;
use super::super::parallelism::Sharing;
use super::super::settings::Source;
use super::super::shared::Engine;
use super::BatchRun;
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::receive::Batch;
use crate::client::runtime::Instant;
use crate::client::send::dialog_pool::report_received_ends;
use crate::client::statements::group_locks;
use crate::client::values::{Backoff, GroupMark, Message};

/// The backoff between checks of replies that belong to a running requester.
const LEAVE_TO_REQUESTER: Backoff = Backoff::new(Duration::from_millis(4), Duration::from_secs(5));

/// How long a reader holds a batch that could cause the fifth rollback, before it returns the batch and tries again.
const WHILE_ENDANGERED: Duration = Duration::from_millis(50);

/// Counts a batch as one that may roll back, until it is dropped.
pub(super) struct Running<'a>(&'a Engine);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.state().failures.end_batch();
    }
}

impl Engine {
    /// Whether a batch holds replies to a requester that is running or may be reconnecting. If so, its group is
    /// deferred.
    pub(in super::super) async fn is_for_another_reader(
        &self,
        sessions: &SessionPool,
        batch: &Batch,
        messages: &[Message],
    ) -> Result<bool> {
        let Some(first) = messages.first().filter(|_| Location::of(batch.selection()) == Location::Queue)
        else {
            return Ok(false);
        };
        let is_request = GroupMark::of(first.group).is_some_and(GroupMark::is_for_requests);
        if !is_request || self.settings.source != Source::Queue {
            return Ok(false);
        }

        let results = sessions.get().await?.execute(&group_locks::is_group_held(first.group)).await?;
        let is_held = results.first_row().map(|row| row.get::<i32>("is_held")).transpose()? == Some(1);
        let wait = if is_held {
            let mut state = self.state();
            state.absent_requesters.forget(first.group);
            Some(LEAVE_TO_REQUESTER.delay(state.failures.left_to_requester(first.key()), 1.0))
        } else {
            let waiting: Vec<_> = messages.iter().map(|message| message.conversation).collect();
            self.state().absent_requesters.observe(first.group, &waiting, Instant::now())
        };
        Ok(wait.inspect(|wait| self.defer(first, *wait)).is_some())
    }
}

impl BatchRun<'_> {
    /// Returns the messages that may not be handled now to the queue. The result is the number of messages that remain
    /// in the batch.
    pub(super) async fn admit(&mut self, batch: &mut Batch) -> Result<usize> {
        if self.must_separate_groups()
            || self.engine.is_for_another_reader(self.sessions, batch, self.messages).await?
        {
            return Ok(0);
        }

        // A dead letter needs no handler, and its commit resets the server's count of rollbacks. So nothing holds it back.
        let has_verdict = self.has_verdict();
        if !self.start_running(has_verdict) {
            tokio::time::sleep(WHILE_ENDANGERED).await;
            return Ok(0);
        }

        let mut count = if has_verdict {
            1
        } else {
            self.engine.state().failures.admit(self.messages, self.location, Instant::now())
        };
        if count > 0 {
            Box::pin(report_received_ends(self.sessions, &self.messages[..count])).await?;
            if self.learn_attempts(batch).await? && self.defers_last_attempt(batch).await? {
                return Ok(0);
            }
        }
        if self.engine.sharing() == Sharing::Nothing {
            count = count.min(1);
        }
        count = self.isolated(count);
        // The groups that are left out would stay locked.
        if count < self.messages.len() && self.groups() > 1 {
            return Ok(0);
        }
        if count > 0 && self.engine.counts_in_advance() && !self.location.is_item() {
            count = self.open_ledger(batch, count).await?;
        }
        let count = self.consumer.begin(&self.messages[..count]).await.min(count);
        // Before any handler has used the transaction, shortening the batch undoes nothing.
        if 0 < count && count < self.held {
            self.held = if batch.keep_only(&self.messages[..count]).await? { count } else { 0 };
        }
        Ok(count.min(self.held))
    }

    /// Whether a rollback of this batch counts towards disabling the queue.
    pub(super) fn can_disable_queue(&self) -> bool {
        self.location == Location::Queue && self.engine.detects_poison()
    }

    /// Whether it is decided that the first message gets no further attempt.
    pub(super) fn has_verdict(&self) -> bool {
        self.engine.state().failures.has_verdict(self.messages[0].key())
    }

    /// Counts the batch as running, if rollbacks are limited. Returns false if its rollback could disable the queue.
    fn start_running(&mut self, has_verdict: bool) -> bool {
        let engine = self.engine;
        if !self.can_disable_queue() || !engine.state().failures.limits_rollbacks() {
            return true;
        }

        let may_start = engine.state().failures.start_batch(has_verdict, Instant::now());
        self.running = may_start.then(|| Running(engine));
        may_start
    }

    /// Whether the batch has several groups and one of them belongs to a sender or requester. A sender or requester
    /// waits for the lock on its group, and a handler may in turn be waiting for it.
    fn must_separate_groups(&self) -> bool {
        let mut groups = self.messages.chunk_by(|left, right| left.group == right.group);
        let has_owner = groups.any(|group| GroupMark::of(group[0].group).is_some());
        if has_owner {
            self.engine.state().parallelism.has_owned_groups = true;
        }
        has_owner && self.groups() > 1
    }

    /// Shortens the batch so that a message that has failed before is alone in it.
    pub(super) fn isolated(&self, count: usize) -> usize {
        self.engine.state().failures.isolated(&self.messages[..count])
    }
}
