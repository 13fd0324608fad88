//! Delayed sending: messages are stored in a table (`sql/08-delayed-messages.sql`) until they are due, and a pump sends
//! them.
//!
//! Service Broker has no delayed SEND. A row is deleted in the transaction that sends its message, so each is sent
//! exactly once even after a crash. The server's clock decides when a message is due. Any process may run the pump. If
//! several do, one works while the others wait. The pump of `sql/15-pump.sql` sends the messages that no process has
//! sent in time.

use std::future::Future;
use std::time::Duration;

use super::dialog_pool::{Attempt, BorrowedSlot, Destination, DialogPool, RowWork};
use super::store_delayed::{Delayed, store_delayed};
use crate::client::connect::Session;
use crate::client::connect::SessionPool;
use crate::client::conversation;
use crate::client::conversation::outcome::{SendOutcome, cause_of_roll_back};
use crate::client::error::{Error, ErrorKind, Result, server_codes};
use crate::client::runtime::{continue_in_task, random_fraction};
use crate::client::statements::{self, DialogSpec, Due, DuePage, Opening, Scope};
use crate::client::values::{Backoff, MessageTypeName, OutgoingMessage, Row, SqlValue};

/// The pump's longest sleep. If another process delays a message by less, it is sent at most this late.
const LONGEST_SLEEP: Duration = Duration::from_secs(1);

/// How long the pump waits before it retries, if the dialogs of all due messages are locked.
const WHILE_LOCKED: Duration = Duration::from_millis(100);

/// What one call of [`DialogPool::send_due`] did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct DueSent {
    /// Messages sent.
    pub sent: u64,
    /// Messages that were moved to the table of unsent messages, because the server rejected them, no dialog can be
    /// begun to their destination, or they require encryption and this pool does not.
    pub unsent: u64,
    /// How long until the next one is due; `None` when there is none.
    pub next: Option<Duration>,
}

impl DialogPool {
    /// Sends messages whose time has come: those of one destination, at most 100, in order of their times, in
    /// one transaction. Call it until it returns 0 sent and unsent. A message that can never be sent, for
    /// example because its contract does not exist, goes to the table of unsent messages with the reason and
    /// does not hold up the others. Neither does a message whose dialog is locked. A message with a key to a target
    /// that is not shared is left to the pump, which keeps its order.
    ///
    /// # Errors
    /// As [`Sender::send_all`](crate::Sender::send_all); the messages stay in the table. Dropping the future leaves it
    /// unknown whether they were sent; they are not sent twice.
    pub async fn send_due(&self) -> Result<DueSent> {
        self.note_sending_delayed();
        let pool = self.clone();
        continue_in_task(|_| async move { pool.send_next_due().await }).await
    }

    async fn send_next_due(&self) -> Result<DueSent> {
        let mut locked = Vec::new();
        // The messages of a locked dialog pile up, and can fill the first page. Those of other dialogs are newer.
        for page in [DuePage::Oldest, DuePage::Newest] {
            let due = read_due(&mut *self.sessions().get().await?, page).await?;
            if due.is_empty() {
                return Ok(DueSent { next: next_due(self.sessions()).await?, ..DueSent::default() });
            }
            for Kept { destination, .. } in &due {
                let dialog = self.lock_order(destination);
                if locked.contains(&dialog) {
                    continue;
                }
                match self.borrow_for_delayed(destination).await {
                    Ok(Some(slot)) => return self.send_due_on(slot, destination).await,
                    Ok(None) => locked.push(dialog),
                    Err(error) if is_for_good(&error) => {
                        return self.set_aside(destination, None, &error).await;
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(DueSent { next: Some(WHILE_LOCKED), ..DueSent::default() })
    }

    async fn send_due_on(&self, slot: BorrowedSlot, destination: &Destination) -> Result<DueSent> {
        match slot.send_with(&DueTo(destination)).await? {
            Outcome::Done(done) => Ok(DueSent { next: Some(Duration::ZERO), ..done }),
            Outcome::Refused(id, error) => self.set_aside(destination, id, &error).await,
        }
    }

    /// Sends messages as their time comes, until `stop` is done. A lost connection and the like are tried
    /// again with exponential backoff.
    ///
    /// Several processes may run this, and each message is still sent once. They share the dialog of each key,
    /// so its messages stay in the order of their times. It sends the messages of all pools on the dialogs of this one, so
    /// every pool that runs it needs [`encryption`](crate::client::PoolOptions::encryption) if any of them does.
    /// A pool without it moves a message that requires encryption to the unsent messages.
    ///
    /// # Errors
    /// Errors that a retry does not fix, such as a missing table. Dropping the future is safe.
    pub async fn run_delayed(&self, stop: impl Future<Output = ()>) -> Result<()> {
        tokio::pin!(stop);
        let mut failures = 0;
        loop {
            let pause = match self.send_due().await {
                Ok(done) => {
                    failures = 0;
                    done.next.unwrap_or(LONGEST_SLEEP).min(LONGEST_SLEEP)
                }
                Err(error) if error.is_retryable() || error.is_connection_lost() => {
                    tracing::warn!(%error, "sending delayed messages failed, trying again");
                    failures += 1;
                    Backoff::reconnect().delay(failures, random_fraction())
                }
                Err(error) => return Err(error),
            };
            tokio::select! {
                biased;
                () = &mut stop => return Ok(()),
                () = tokio::time::sleep(pause) => {}
            }
        }
    }

    /// Moves one due message, or all due messages of a destination, to the table of unsent messages.
    async fn set_aside(
        &self,
        destination: &Destination,
        only: Option<i64>,
        reason: &Error,
    ) -> Result<DueSent> {
        let spec = self.spec_of(destination);
        let mut session = self.sessions().get().await?;
        session.begin().await?;
        match move_to_unsent(&mut session, &spec, destination, only, reason).await {
            Ok(unsent) => {
                session.commit().await?;
                tracing::error!(to = %spec.to, unsent, %reason, "delayed messages cannot be sent");
                Ok(DueSent { unsent, next: Some(Duration::ZERO), ..DueSent::default() })
            }
            Err(error) => {
                if session.is_clean() {
                    session.rollback_if_open().await?;
                }
                Err(error)
            }
        }
    }

    /// Stores messages that have passed their checks, in one transaction.
    pub(super) async fn keep(
        &self,
        destination: &Destination,
        due: Due,
        messages: &[OutgoingMessage],
    ) -> Result<()> {
        let mut session = self.sessions().get().await?;
        let delayed: Vec<_> =
            messages.iter().map(|message| Delayed { pool: self, destination, due, message }).collect();
        session.begin().await?;
        if let Err(not_sent) = store_delayed(&mut session, &delayed).await {
            if session.is_clean() {
                session.rollback_if_open().await?;
            }
            return Err(not_sent.error);
        }
        session.commit().await
    }
}

pub(super) fn due_after(delay: Duration) -> Result<Due> {
    let seconds = i32::try_from(delay.as_secs())
        .map_err(|_too_long| Error::config(format!("a message cannot be delayed by {delay:?}")))?;
    Ok(Due { seconds, milliseconds: delay.subsec_millis().cast_signed() })
}

/// A stored delayed message.
struct Kept {
    id: i64,
    destination: Destination,
    message: OutgoingMessage,
    requires_encryption: bool,
}

enum Outcome {
    Done(DueSent),
    /// The message with this id doomed the transaction, and would do so again. Without an id, no dialog can be begun.
    Refused(Option<i64>, Error),
}

/// The due messages of one destination.
struct DueTo<'d>(&'d Destination);

impl RowWork for DueTo<'_> {
    type Outcome = Outcome;

    async fn attempt(&self, session: &mut Session, slot: &mut BorrowedSlot) -> Result<Attempt<Outcome>> {
        Ok(match send_claimed(session, slot, self.0).await? {
            Outcome::Refused(id, error) => Attempt::RollBack(Outcome::Refused(id, error.clone()), error),
            done => Attempt::Commit(done),
        })
    }
}

/// Whether the error is permanent: the server rejects the request itself, so a retry cannot help.
fn is_for_good(error: &Error) -> bool {
    use ErrorKind::{MessageRefused, ObjectMissing, PermissionDenied, Statement};
    error.server().is_some()
        && matches!(error.kind(), MessageRefused | ObjectMissing | PermissionDenied | Statement)
}

async fn read_due(session: &mut Session, page: DuePage<'_>) -> Result<Vec<Kept>> {
    let results = session.execute(&statements::due_messages(page)).await;
    let results = results.map_err(|error| error.during("reading ssbroker.delayed_messages"))?;
    results.into_rows().into_iter().map(kept).collect()
}

/// The oldest due messages of one destination. Only if the first page has none does the server search for them.
async fn read_due_to(
    session: &mut Session,
    spec: &DialogSpec,
    destination: &Destination,
) -> Result<Vec<Kept>> {
    for page in [DuePage::Oldest, DuePage::OldestOf(spec, destination.order_key())] {
        let mut due = read_due(session, page).await?;
        due.retain(|kept| kept.destination == *destination);
        if !due.is_empty() {
            return Ok(due);
        }
    }
    Ok(Vec::new())
}

async fn next_due(sessions: &SessionPool) -> Result<Option<Duration>> {
    let mut session = sessions.get().await?;
    let results = session.batch(statements::NEXT_DUE).await?;
    let wait: Option<i64> = results.first_row().map_or(Ok(None), |row| row.get("wait"))?;
    Ok(wait.map(|wait| Duration::from_millis(u64::try_from(wait).unwrap_or(0))))
}

/// Claims the due messages, sends those for this destination, and deletes their rows.
async fn send_claimed(
    session: &mut Session,
    slot: &mut BorrowedSlot,
    destination: &Destination,
) -> Result<Outcome> {
    let due = read_due_to(session, slot.spec(), destination).await?;
    let (unprotected, due): (Vec<_>, Vec<_>) =
        due.into_iter().partition(|kept| kept.requires_encryption && !slot.spec().encryption);
    let mut done = DueSent::default();
    if !unprotected.is_empty() {
        let reason = Error::config("a pool without `encryption` found the delayed message due");
        done.unsent = store_unsent(session, slot.spec(), &unprotected, &reason).await?;
        tracing::error!(to = %slot.spec().to, unsent = done.unsent, %reason, "delayed messages cannot be sent");
    }
    if due.is_empty() {
        return Ok(Outcome::Done(done));
    }

    let messages: Vec<&OutgoingMessage> = due.iter().map(|kept| &kept.message).collect();
    slot.sending(messages.iter().copied());
    let opening = slot.opening()?;
    let answer = match conversation::send_many(session, Scope::Joined, opening, &messages).await {
        Err(error) if matches!(opening, Opening::Begin(_)) && is_for_good(&error) => {
            return Ok(Outcome::Refused(None, error));
        }
        answer => answer?,
    };
    if let Some(error) =
        answer.outcomes.iter().filter_map(SendOutcome::error).find(|error| error.dialog_is_over())
    {
        return Err(error.clone());
    }
    if answer.rolled_back {
        return dooming(answer.outcomes, &due);
    }
    for (outcome, kept) in answer.outcomes.into_iter().zip(&due) {
        match outcome.into_result() {
            Ok(()) => done.sent += 1,
            Err(error) => {
                note_unsent(session, slot.spec(), kept, &error).await?;
                done.unsent += 1;
            }
        }
    }
    if done.sent == 0 {
        slot.note_nothing_sent();
    }
    delete(session, &due).await?;
    Ok(Outcome::Done(done))
}

/// Records the messages that are due but cannot be sent as unsent, and deletes their rows. Returns how many there were.
async fn move_to_unsent(
    session: &mut Session,
    spec: &DialogSpec,
    destination: &Destination,
    only: Option<i64>,
    reason: &Error,
) -> Result<u64> {
    let mut due = read_due_to(session, spec, destination).await?;
    due.retain(|kept| only.is_none_or(|only| only == kept.id));
    store_unsent(session, spec, &due, reason).await
}

async fn store_unsent(session: &mut Session, spec: &DialogSpec, due: &[Kept], reason: &Error) -> Result<u64> {
    for kept in due {
        note_unsent(session, spec, kept, reason).await?;
    }
    delete(session, due).await?;
    Ok(due.len() as u64)
}

async fn note_unsent(session: &mut Session, spec: &DialogSpec, kept: &Kept, error: &Error) -> Result<()> {
    let code = error.server_number().and_then(|number| i32::try_from(number).ok());
    let reason = error.to_string();
    let spec = DialogSpec { encryption: spec.encryption || kept.requires_encryption, ..spec.clone() };
    let sequence_number = kept.destination.order_key().is_none().then_some(0);
    let note = statements::note_unsent(&spec, None, sequence_number, &kept.message, code, &reason);
    let noted = session.execute(&note).await;
    noted.map(drop).map_err(|error| error.during("storing a rejected message in ssbroker.unsent"))
}

async fn delete(session: &mut Session, done: &[Kept]) -> Result<()> {
    let ids: Vec<i64> = done.iter().map(|kept| kept.id).collect();
    if ids.is_empty() {
        return Ok(());
    }
    session.execute(&statements::delete_delayed(&ids)).await.map(drop)
}

/// Finds the message that doomed the transaction. The messages after it only report that it was already doomed.
fn dooming(outcomes: Vec<SendOutcome>, due: &[Kept]) -> Result<Outcome> {
    let is_cause = |outcome: &&SendOutcome| {
        let error = outcome.error().filter(|error| is_for_good(error));
        error.is_some_and(|error| error.server_number() != Some(server_codes::TRANSACTION_DOOMED))
    };
    let cause = outcomes.iter().find(is_cause);
    match cause.and_then(|outcome| Some((due.get(outcome.index())?.id, outcome.error()?.clone()))) {
        Some((id, error)) => Ok(Outcome::Refused(Some(id), error)),
        None => Err(first_failure(outcomes)),
    }
}

fn first_failure(outcomes: Vec<SendOutcome>) -> Error {
    cause_of_roll_back(outcomes)
        .unwrap_or_else(|| Error::new(ErrorKind::TransactionDoomed, "the transaction was rolled back"))
}

fn kept(mut row: Row) -> Result<Kept> {
    let text = |row: &Row, column: &str| row.get::<String>(column);
    let mut destination = Destination::new(text(&row, "from_service_name")?, text(&row, "to_service_name")?)?;
    if let Some(contract) = row.get::<Option<String>>("contract_name")? {
        destination = destination.contract(contract)?;
    }
    if let Some(instance) = row.get::<Option<String>>("broker_instance")? {
        destination = destination.broker_instance(instance);
    }
    if let Some(key) = row.get::<Option<String>>("order_key")? {
        destination = destination.key(key);
    }

    let message_type = MessageTypeName::new(text(&row, "message_type_name")?)?;
    let body = match row.take("message_body")? {
        SqlValue::Bytes(bytes) => bytes,
        _ => Vec::new(),
    };

    let requires_encryption = row.get::<Option<bool>>("requires_encryption")? == Some(true);
    Ok(Kept {
        id: row.get("id")?,
        destination,
        message: OutgoingMessage::new(message_type, body),
        requires_encryption,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::error::ServerError;

    fn attempt(numbers: &[u32]) -> Result<Outcome> {
        let outcome = |(index, number): (usize, &u32)| match number {
            0 => SendOutcome::sent(index),
            _ => SendOutcome::failed(index, Error::from_server(ServerError::new(*number, ""))),
        };
        let message = OutgoingMessage::new(MessageTypeName::new("//t/m").unwrap(), Vec::new());
        let destination = Destination::new("//t/a", "//t/b").unwrap();
        let kept = |id| Kept {
            id,
            destination: destination.clone(),
            message: message.clone(),
            requires_encryption: false,
        };
        let due: Vec<Kept> = (10..).take(numbers.len()).map(kept).collect();
        dooming(numbers.iter().enumerate().map(outcome).collect(), &due)
    }

    #[test]
    fn the_message_that_doomed_a_transaction_is_named_and_not_those_behind_it() {
        for numbers in [[0, 9615, 3930], [3930, 9615, 3930]] {
            let Ok(Outcome::Refused(Some(id), error)) = attempt(&numbers) else { panic!("{numbers:?}") };
            assert_eq!((id, error.server_number()), (11, Some(9615)));
        }
    }

    #[test]
    fn a_transaction_that_lost_a_deadlock_is_no_messages_fault() {
        let Err(error) = attempt(&[0, 1205, 3930]) else { panic!("nothing is refused for good") };
        assert_eq!(error.kind(), ErrorKind::Transient);
        assert!(attempt(&[3930]).is_err());
    }
}
