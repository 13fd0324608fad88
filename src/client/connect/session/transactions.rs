//! The transaction of a session and its isolation level. Whether one is open is what the server has last reported.

use super::direct::{self, Descriptor, Direct};
use super::{Response, Session, bounded, driver_requests};
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::{self, isolation::IsolationLevel};

impl Session {
    /// Whether the session is clean and has a transaction open, ours or a user's. This sends no request.
    pub(crate) fn in_transaction(&mut self) -> bool {
        self.transaction().is_some()
    }

    /// The open transaction. If that cannot be known, the session is not clean afterwards.
    pub(super) fn transaction(&mut self) -> Option<Descriptor> {
        if !self.is_clean() {
            return None;
        }
        let known = self.direct.as_ref().and_then(Direct::transaction);
        let descriptor = known.or_else(|| direct::transaction_of(&mut self.driver, &self.stream));
        if descriptor.is_none() {
            self.condemn();
        }
        descriptor.filter(|descriptor| *descriptor != Descriptor::default())
    }

    /// Begins a transaction by a transaction-manager request.
    pub(crate) async fn begin(&mut self) -> Result<()> {
        self.begin_at(IsolationLevel::default()).await
    }

    pub(super) async fn begin_at(&mut self, level: IsolationLevel) -> Result<()> {
        let timeout = self.start_at(level).await?;
        let outcome = bounded(timeout, driver_requests::acknowledged(self.driver.begin_transaction())).await;
        self.finish(outcome, "BEGIN TRANSACTION")?.into_results().map(drop)
    }

    /// Checks whether a transaction is open and not doomed. Returns false if the check fails.
    pub(crate) async fn has_usable_transaction(&mut self) -> bool {
        self.usable_transactions().await > 0
    }

    /// Checks whether a commit can succeed: the transaction is usable, and no other is open inside it.
    pub(crate) async fn can_commit(&mut self) -> bool {
        self.usable_transactions().await == 1
    }

    async fn usable_transactions(&mut self) -> i32 {
        let Ok(results) = self.batch(statements::TRANSACTION_STATE).await else { return 0 };
        results.first_row().and_then(|row| row.get("usable_transactions").ok()).unwrap_or(0)
    }

    /// Sets a savepoint.
    pub(crate) async fn save(&mut self, savepoint: &str) -> Result<()> {
        self.batch(&statements::save_transaction(savepoint)).await.map(drop)
    }

    /// Commits. This succeeds only if the server's count has gone from 1 to 0. When the answer is lost the error is
    /// `CommitUnknown`.
    pub(crate) async fn commit(&mut self) -> Result<()> {
        let timeout = self.start_with_driver().await?;
        let outcome = bounded(timeout, driver_requests::acknowledged(self.driver.commit_transaction())).await;
        let committed = self.finish(outcome, "COMMIT").and_then(Response::into_results);
        committed.map_err(Error::into_commit_outcome)?;
        if self.in_transaction() {
            self.rollback_if_open().await?;
            let text = "a procedure or trigger has left a nested transaction open, so nothing was committed";
            return Err(Error::new(ErrorKind::TransactionDoomed, text));
        }
        Ok(())
    }

    /// Rolls back if the server still has a transaction open for us; it may have ended one by itself.
    pub(crate) async fn rollback_if_open(&mut self) -> Result<()> {
        self.batch(statements::SESSION_CHECK).await.map(drop)
    }

    /// Rolls back to a savepoint; the transaction and its conversation group locks stay. After an error nothing is left
    /// to commit, even if the server has rejected the request without running it.
    pub(crate) async fn rollback_to(&mut self, savepoint: &str) -> Result<()> {
        let outcome = self.batch(&statements::rollback_to(savepoint)).await;
        if outcome.is_err() && self.in_transaction() && self.rollback_if_open().await.is_err() {
            self.condemn();
        }
        outcome.map(drop)
    }

    /// Sets the level for the next request, unless the session has it. Every request names its level, so neither the
    /// library's statements nor the next borrower's inherit a user's. Locks that were taken at another level stay.
    pub(super) async fn use_isolation(&mut self, level: IsolationLevel) -> Result<()> {
        if self.isolation != level {
            Box::pin(self.change_isolation(level)).await?;
        }
        Ok(())
    }

    pub(super) async fn change_isolation(&mut self, level: IsolationLevel) -> Result<()> {
        let timeout = self.start()?;
        self.hand_back().await?;
        let request = driver_requests::batch(&mut self.driver, level.statement(), &self.arrival);
        let outcome = bounded(timeout, request).await;
        self.finish(outcome, level.statement())?.into_results()?;
        self.isolation = level;
        Ok(())
    }
}
