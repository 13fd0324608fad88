//! The tables of attempts, dead letters and handled messages, for programs that have their own receive loop.
//! A [`Worker`](crate::client::Worker) writes them by itself.

use uuid::Uuid;

use super::batch::Batch;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::inspect::queue::find_in_catalog;
use crate::client::statements::{self, Failed};
use crate::client::values::{ConversationHandle, DeadLetterCause, Message, Results, Row};

impl Batch {
    /// Returns how often each message of a conversation has failed, by sequence number. Messages that have never failed
    /// are omitted.
    ///
    /// # Errors
    /// Server errors; [`ErrorKind::ObjectMissing`] without the tables. Cancelling is safe.
    pub async fn attempts_on(&mut self, conversation: ConversationHandle) -> Result<Vec<(i64, u32)>> {
        let results = self.run(statements::attempts_on(conversation)).await?;
        let counted = |row: Row| {
            let attempts = u32::try_from(row.get::<i32>("attempts")?).unwrap_or(0);
            Ok((row.get("message_sequence_number")?, attempts))
        };
        results.into_rows().into_iter().map(counted).collect()
    }

    /// Counts a failed attempt of a message, and stores up to 2,000 UTF-16 units of the reason. This takes effect when
    /// the batch is committed.
    ///
    /// # Errors
    /// As [`attempts_on`](Self::attempts_on). Cancelling is safe: the statement may still run, and takes effect if the
    /// batch is committed.
    pub async fn count_attempt(&mut self, message: &Message, reason: impl Into<String>) -> Result<()> {
        let statement = statements::count_attempt(message, Some(self.queue()), &reason.into());
        self.on_session(move |session| Box::pin(async move { session.execute(&statement).await.map(drop) }))
            .await
    }

    /// Deletes the attempt count of a message that was eventually handled.
    ///
    /// # Errors
    /// As [`attempts_on`](Self::attempts_on). Cancelling is safe: the statement may still run, and takes effect if the
    /// batch is committed.
    pub async fn forget_attempts(&mut self, message: &Message) -> Result<()> {
        self.run(statements::forget_attempts(message)).await.map(drop)
    }

    /// Moves a received message to `ssbroker.dead_letters`; `attempts`, `cause` and up to 2,000 UTF-16 units
    /// of `reason` are kept with it. This takes effect when the batch is committed.
    ///
    /// A later [`undo`](Self::undo) keeps the dead letter **and all work before it**, because undoing the letter would lose
    /// its message. So store the dead letters before any work that you may want to undo.
    ///
    /// A [`Receiver`](crate::Receiver) gets the message back only through `ssbroker dlq requeue --from`, or
    /// [`resurrect`](crate::client::DeadLetters::resurrect).
    ///
    /// # Errors
    /// As [`attempts_on`](Self::attempts_on). Cancelling is safe: the statement may still run, and takes effect if the
    /// batch is committed.
    pub async fn dead_letter(
        &mut self,
        message: Message,
        attempts: u32,
        cause: DeadLetterCause,
        reason: impl Into<String>,
    ) -> Result<()> {
        let queue = self.queue().to_owned();
        let reason = reason.into();
        let mut failed = Failed { message, queue, attempts, retries: 0, reason };
        let lacks_schema = self.queue_name().schema().is_none();
        self.kept(move |session| {
            Box::pin(async move {
                // Workers and commands find a dead letter by the catalog's name of its queue.
                if lacks_schema && let Some(found) = find_in_catalog(session, &failed.queue).await? {
                    failed.queue = found.quoted();
                }
                session.execute(&statements::park(&failed, cause.as_str())).await.map(drop)
            })
        })
        .await
    }

    /// Records in the receiving transaction that the message with this id is handled, for this queue. Returns false if
    /// the id was recorded before, in which case the caller should skip the message. If another open transaction has
    /// just recorded the same id, this waits for it.
    ///
    /// [`Worker::skip_repeated`](crate::client::Worker::skip_repeated) does this for messages with an
    /// envelope.
    ///
    /// # Errors
    /// Server errors; [`ErrorKind::ObjectMissing`] without the table of `sql/12-handled-messages.sql`. Cancelling is
    /// safe: the id may still be recorded, which takes effect if the batch is committed.
    pub async fn note_handled(&mut self, id: Uuid) -> Result<bool> {
        let statement = statements::note_handled(self.queue(), id).into_owned();
        read_noted(self.run(statement).await)
    }
}

/// Reads the result of `note_handled`.
pub(crate) fn read_noted(results: Result<Results>) -> Result<bool> {
    let results =
        results.map_err(|error| error.during("recording a message in ssbroker.handled_messages"))?;
    let row = results.first_row().ok_or_else(|| {
        Error::new(ErrorKind::Protocol, "the server did not say whether a message was handled before")
    })?;
    Ok(row.get::<i32>("noted")? != 0)
}
