//! Goes on after a rollback to a savepoint has failed, and its request has rolled back the whole transaction instead.
//!
//! Microsoft does not document that a savepoint survives a reset of the session. A handler also removes ours if it
//! rolls back to an earlier savepoint of its own.

use std::time::Duration;

use super::super::location::Location;
use super::BatchRun;
use super::fail::Failure;
use crate::client::error::{Error, Result};
use crate::client::receive::Batch;
use crate::client::runtime::{Instant, random_fraction};

impl BatchRun<'_> {
    /// Counts the attempt of the message whose work was to be undone, if there is one.
    pub(super) async fn savepoint_lost(&mut self, batch: Batch, error: Error) -> Result<()> {
        if self.messages.len() > 1 {
            self.engine.state().parallelism.lost_savepoint = Some(Instant::now());
        }

        let Some(failure) = self.failure.take() else { return self.lost_without_failure(batch, error).await };
        tracing::warn!(queue = &*self.engine.queue, %error, "a savepoint is missing, so the transaction was rolled back");
        self.not_committed();
        self.failure = Some(self.decide_again(failure));

        // Another replica may have the message already, so counting must not wait for anything else.
        let (given_back, recorded) = tokio::join!(biased; batch.give_back(), self.record_elsewhere());
        if self.location != Location::Queue {
            self.engine.check_tables_in(Duration::ZERO);
        }
        given_back.and(recorded)
    }

    /// As after a failed commit, an attempt counts only if a single message was handled.
    async fn lost_without_failure(&mut self, batch: Batch, error: Error) -> Result<()> {
        let held = self.held;
        if held == 1 && self.handled == 1 {
            self.note_failure(0, error.clone().into());
            return self.abandon(batch, error).await;
        }

        self.not_committed();
        batch.give_back().await?;
        self.handle_alone(held, &error).await
    }

    /// The first verdict has assumed that the transaction commits.
    fn decide_again(&self, failure: Failure) -> Failure {
        let verdict = self.engine.state().failures.rolled_back_after_verdict(
            &self.messages[failure.position],
            failure.grounds,
            &failure.attempt.reason,
            self.full_rollback(),
            Instant::now(),
            random_fraction(),
        );
        Failure { verdict, disposal: None, ..failure }
    }
}
