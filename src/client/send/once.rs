//! Deduplicated sending: each message is sent once even if the call is repeated. Its identifier is recorded in the same
//! transaction as its SEND (`sql/07-sending.sql`).
//!
//! After an unknown outcome or a crash, call again with the same identifiers. Messages that were already sent are
//! reported as such and skipped.

use uuid::Uuid;

use super::dialog_pool::{BorrowedSlot, Destination, DialogPool, MAX_ATTEMPTS};
use crate::client::connect::Connection;
use crate::client::conversation::validation::Rejections;
use crate::client::conversation::{self, outcome};
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::random_fraction;
use crate::client::statements::{self, SEND_SIZES, Scope};
use crate::client::values::{Backoff, ConversationHandle, OutgoingMessage};

/// The outcome of a message that was sent under an identifier.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum SendOnce {
    /// It was sent now.
    Sent,
    /// An earlier call has sent a message under this identifier; nothing was sent now.
    AlreadySent,
    /// It was not sent, and its identifier is free.
    Failed(Error),
}

impl DialogPool {
    /// Sends messages in order on one dialog of the pool, each unless a message with its identifier was sent
    /// before. One transaction, up to 100 messages a round trip. Identifiers are compared over all
    /// destinations of the database.
    ///
    /// Two calls with one identifier at the same time: the second waits for the first and then returns
    /// `AlreadySent`.
    ///
    /// # Errors
    /// As [`Sender::send_all`](crate::Sender::send_all).
    /// After [`CommitUnknown`](ErrorKind::CommitUnknown) call again: that is
    /// what this is for. `ObjectMissing` when the table is missing. Dropping the future leaves it unknown
    /// whether the messages were sent.
    pub async fn send_once(
        &self,
        destination: &Destination,
        messages: &[(Uuid, OutgoingMessage)],
    ) -> Result<Vec<SendOnce>> {
        if messages.is_empty() {
            return Ok(Vec::new());
        }
        let mut slot = self.borrow_slot(destination).await?;
        slot.sending(messages.iter().map(|(_, message)| message));
        let mut attempt = 0;
        loop {
            attempt += 1;
            let outcomes = match self.attempt_once(&mut slot, messages).await {
                Err(error) if error.is_rejected_by_old_primary() && attempt < MAX_ATTEMPTS => continue,
                outcomes => outcomes?,
            };
            let again = attempt < MAX_ATTEMPTS && outcomes.iter().any(is_repeated);
            if !again {
                slot.committed();
                return Ok(outcomes);
            }
            if outcomes.iter().any(is_over) {
                let dialog = slot.dialog()?;
                slot.replace(dialog).await?;
            } else {
                tokio::time::sleep(Backoff::reconnect().delay(attempt, random_fraction())).await;
            }
        }
    }

    /// Sends everything in one transaction. If a dead dialog rejects a message, the transaction is rolled back, and the
    /// next attempt sends everything in order.
    async fn attempt_once(
        &self,
        slot: &mut BorrowedSlot,
        messages: &[(Uuid, OutgoingMessage)],
    ) -> Result<Vec<SendOnce>> {
        let mut session = self.sessions().get().await?;
        session.begin().await?;
        let dialog = slot.dialog()?;
        let sent = send_chunks(&mut *session, Scope::Joined, dialog, messages).await;
        let keep = sent.as_ref().is_ok_and(|sent| !sent.rolled_back && !sent.outcomes.iter().any(is_over));
        if keep {
            session.commit().await?;
        } else if session.is_clean() {
            session.rollback_if_open().await?;
        }
        let sent = sent?;
        Ok(if keep { sent.outcomes } else { undone(sent.outcomes) })
    }
}

/// The result of one transaction.
#[derive(Debug)]
pub(super) struct Attempt {
    pub(crate) outcomes: Vec<SendOnce>,
    /// Whether the transaction can only be rolled back, or was.
    pub(crate) rolled_back: bool,
}

/// Sends in the open transaction of a connection.
pub(super) async fn send_chunks(
    connection: &mut impl Connection,
    scope: Scope,
    dialog: ConversationHandle,
    messages: &[(Uuid, OutgoingMessage)],
) -> Result<Attempt> {
    conversation::check_bodies(connection, messages.iter().map(|(_, message)| message))?;
    let mut attempt = Attempt { outcomes: Vec::new(), rolled_back: false };
    for chunk in messages.chunks(SEND_SIZES[SEND_SIZES.len() - 1]) {
        let bodies: Vec<&OutgoingMessage> = chunk.iter().map(|(_, message)| message).collect();
        let rejections = Rejections::find(connection, &bodies).await?;
        let chunk = rejections.others(chunk);
        let response = connection.run(&statements::send_once(scope, dialog, &chunk)).await?;
        let answer =
            conversation::read_answer(connection, scope, chunk.len(), response).map_err(|error| {
                error.during(format!("sending once on {dialog} (tables of sql/07-sending.sql)"))
            })?;
        let answer = rejections.add_to(answer);
        attempt.outcomes.extend(answer.outcomes.into_iter().map(read));
        attempt.rolled_back = answer.rolled_back;
        if answer.rolled_back {
            let rest = messages.len() - attempt.outcomes.len();
            attempt.outcomes.extend(std::iter::repeat_n(SendOnce::Sent, rest));
            break;
        }
    }
    Ok(attempt)
}

/// Error number 0 marks a message that was sent before.
fn read(outcome: outcome::SendOutcome) -> SendOnce {
    match outcome.into_result() {
        Ok(()) => SendOnce::Sent,
        Err(error) if error.server_number() == Some(0) => SendOnce::AlreadySent,
        Err(error) => SendOnce::Failed(error),
    }
}

/// Marks the sent messages as failed, because their transaction was rolled back.
fn undone(outcomes: Vec<SendOnce>) -> Vec<SendOnce> {
    let undo = |outcome| match outcome {
        SendOnce::Sent => SendOnce::Failed(Error::new(
            ErrorKind::TransactionDoomed,
            "not sent: the transaction was rolled back",
        )),
        other => other,
    };
    outcomes.into_iter().map(undo).collect()
}

fn is_over(outcome: &SendOnce) -> bool {
    matches!(outcome, SendOnce::Failed(error) if error.dialog_is_over())
}

fn is_repeated(outcome: &SendOnce) -> bool {
    let SendOnce::Failed(error) = outcome else { return false };
    error.dialog_is_over() || error.kind() == ErrorKind::Transient
}
