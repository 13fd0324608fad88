//! Cleans up after the transaction of a batch is lost.

use std::time::Duration;

use super::super::failure::{Counted, Decision};
use super::super::location::Location;
use super::BatchRun;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::receive::Batch;
use crate::client::runtime::Instant;
use crate::client::statements;

impl BatchRun<'_> {
    /// Abandons the transaction after an error. If a handler's failure has ended it, that failure is counted on
    /// another connection. A lost connection is not the message's fault, unless its statement took too long or
    /// broke the connection.
    pub(super) async fn abandon(&mut self, batch: Batch, error: Error) -> Result<()> {
        if let Some(cause) = batch.transaction().broken_by_user() {
            return Box::pin(self.blame_statement(batch, cause)).await;
        }

        let is_lost = error.is_connection_lost() || error.kind() == ErrorKind::Closed;
        let is_rolled_back = batch.has_timed_out() || (batch.is_over() && !is_lost);
        if is_lost && !is_rolled_back {
            self.note_lost_connection();
        }
        if is_rolled_back && self.keeps_failed() {
            return self.keep_after_rollback(batch).await;
        }

        let held = self.held;
        self.not_committed();
        if is_rolled_back && self.undecided.is_some() {
            tracing::warn!(queue = &*self.engine.queue, %error, "the handler's transaction was rolled back");
            // Another replica may have the message already, so counting must not wait for anything else.
            let (given_back, counted) = tokio::join!(biased; batch.give_back(), self.count_rollback());
            return given_back.and(counted);
        }
        // If this fails, the connection is closed and the server returns the messages.
        let _ = batch.give_back().await;
        if is_rolled_back && held > 1 && !error.is_retryable() {
            return self.handle_alone(held, &error).await;
        }
        self.record_elsewhere().await.and(Err(error))
    }

    /// Whether the failed message stays because its dead letter cannot be stored.
    fn keeps_failed(&self) -> bool {
        let returned = self.failure.as_ref().filter(|failure| failure.verdict.decision == Decision::Return);
        returned.is_some_and(|it| self.engine.state().failures.is_kept(self.messages[it.position].key()))
    }

    /// Defers a message whose rejected dead letter has ended the transaction. The next batch would take it again otherwise.
    async fn keep_after_rollback(&mut self, batch: Batch) -> Result<()> {
        let failure = self.failure.take();
        self.not_committed();
        self.failure = failure;

        // Another replica may have the message already, so recording must not wait for anything else.
        let (given_back, recorded) = tokio::join!(biased; batch.give_back(), self.record_elsewhere());
        given_back.and(recorded)
    }

    /// Counts a statement that has broken its own connection like a deadlock, because it would do so for ever.
    async fn blame_statement(&mut self, batch: Batch, cause: Error) -> Result<()> {
        let (first, last) = self.effects.last_to_run().into_inner();
        self.not_committed();
        if first != last {
            let _ = batch.give_back().await;
            return self.handle_alone(last + 1, &cause).await;
        }

        if self.undecided.as_ref().is_none_or(|(position, _)| *position != first) {
            self.note_failure(first, cause.into());
        }
        if let Some((_, attempt)) = &mut self.undecided {
            attempt.is_transient = true;
        }
        let (given_back, counted) = tokio::join!(biased; batch.give_back(), self.count_rollback());
        given_back.and(counted)
    }

    /// Handles a failed commit. If the handlers left the transaction unusable and the batch had only one message, the
    /// failure is counted against that message.
    pub(super) async fn commit_failed(&mut self, error: Error) -> Result<()> {
        if error.is_connection_lost() {
            self.note_lost_connection();
        }
        let held = self.held;
        let handled = self.handled;
        self.not_committed();
        if error.kind() != ErrorKind::TransactionDoomed {
            let recorded = self.record_elsewhere().await;
            if error.kind() == ErrorKind::CommitUnknown {
                self.held = held;
                self.handled = handled;
                // Any other error would report these messages as certainly committed.
                return Err(error);
            }
            return recorded.and(Err(error));
        }
        if held != 1 {
            return self.handle_alone(held, &error).await;
        }
        self.note_failure(0, error.into());
        self.count_rollback().await
    }

    /// Each call of a handler has an attempt id. A handler that fails counts too, because its reply may have been the
    /// first request to find the connection closed.
    fn note_lost_connection(&self) {
        self.engine.note_lost_transaction(&self.messages[..self.attempt_ids.len()]);
    }

    /// It is unknown which of these messages caused the failure, so none is counted and each is handled alone next.
    pub(super) async fn handle_alone(&mut self, count: usize, error: &Error) -> Result<()> {
        tracing::warn!(queue = &*self.engine.queue, %error, "the work of the handlers cannot be committed");
        self.suspect_of_rollback(count);
        self.record_elsewhere().await
    }

    /// Records a rollback that one of the first `count` messages has caused.
    pub(super) fn suspect_of_rollback(&self, count: usize) {
        if let Some(first) = self.messages.first().filter(|_| self.can_disable_queue()) {
            self.engine.state().failures.rolled_back_without_verdict(first, Instant::now());
        }
        self.suspect(0..count);
    }

    async fn count_rollback(&mut self) -> Result<()> {
        // If rollbacks can disable the queue, there is no time to read the table, and every rollback counts anyway. The
        // next attempt then reads the counts of other replicas.
        let needs_row = self.shares_delay() || (self.in_ledger > 0 && self.counts_in_table());
        let read = self.undecided.as_ref().filter(|_| needs_row && !self.engine.detects_poison());
        let in_table = match read.map(|(position, _)| statements::read_attempts(&self.messages[*position])) {
            Some(statement) => Counted::read(&self.sessions.get().await?.execute(&statement).await?)?,
            None => Counted::default(),
        };
        self.decide(in_table, self.full_rollback());
        self.record_elsewhere().await?;
        if self.location != Location::Queue {
            self.engine.check_tables_in(Duration::ZERO);
        }
        Ok(())
    }

    /// Records the failure and corrects the attempts that were counted in advance. This uses another connection,
    /// because the transaction is lost.
    pub(super) async fn record_elsewhere(&mut self) -> Result<()> {
        let mut statements = self.close_ledger();
        statements.extend(self.failure.iter().flat_map(|failure| self.record_return(failure)));
        if statements.is_empty() {
            return Ok(());
        }
        let mut session = self.sessions.get().await?;
        for statement in &statements {
            session.execute(statement).await?;
        }
        Ok(())
    }
}
