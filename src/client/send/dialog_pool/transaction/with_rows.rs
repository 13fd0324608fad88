//! Sending in a transaction of our own that also changes rows: identifiers, delayed messages or unsent messages.
//!
//! Such a transaction is often rolled back. So its dialog is begun and repaired between the attempts, where no rollback
//! can undo what the pool has recorded.

use crate::client::connect::Session;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::send::dialog_pool::send::{MAX_ATTEMPTS, pause};
use crate::client::send::dialog_pool::slots::BorrowedSlot;

/// The content of the transaction.
pub(crate) trait RowWork: Sync {
    type Outcome: Send;

    /// Changes the rows in the open transaction, and sends with [`BorrowedSlot::opening`].
    fn attempt(
        &self,
        session: &mut Session,
        slot: &mut BorrowedSlot,
    ) -> impl Future<Output = Result<Attempt<Self::Outcome>>> + Send;
}

pub(crate) enum Attempt<T> {
    Commit(T),
    /// The caller gets the outcome, unless another attempt can avoid the error.
    RollBack(T, Error),
}

impl BorrowedSlot {
    /// Runs the work in a transaction. It starts over after a deadlock, a failover, or the repair of a dialog.
    pub(crate) async fn send_with<W: RowWork>(mut self, work: &W) -> Result<W::Outcome> {
        let mut attempts = 0;
        loop {
            let (outcome, cause) = match self.run_transaction(work).await {
                Ok(Attempt::Commit(outcome)) => {
                    self.committed();
                    return Ok(outcome);
                }
                Ok(Attempt::RollBack(outcome, cause)) => (Ok(outcome), cause),
                Err(cause) if cause.dialog_is_over() => {
                    let error =
                        Error::new(ErrorKind::Transient, "each new dialog has ended or failed at once");
                    (Err(error.with_cause(cause.clone())), cause)
                }
                Err(cause) => (Err(cause.clone()), cause),
            };

            attempts += 1;
            if attempts == MAX_ATTEMPTS {
                return outcome;
            }
            if cause.dialog_is_over() {
                let dialog = self.dialog()?;
                self.replace(dialog).await?;
            } else if cause.kind() == ErrorKind::Transient || cause.is_rejected_by_old_primary() {
                pause(attempts - 1).await;
            } else {
                return outcome;
            }
        }
    }

    async fn run_transaction<W: RowWork>(&mut self, work: &W) -> Result<Attempt<W::Outcome>> {
        let mut session = self.sessions().get().await?;
        session.begin().await?;
        let attempt = work.attempt(&mut session, self).await;
        if matches!(attempt, Ok(Attempt::Commit(_))) {
            session.commit().await?;
            return attempt;
        }

        self.note_nothing_sent();
        if session.is_clean() {
            session.rollback_if_open().await?;
        }
        attempt
    }
}
