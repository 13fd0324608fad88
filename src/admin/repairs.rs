//! The methods of [`Admin`] with which an operator reads and changes stored messages.
//!
//! Each change returns false, and does nothing, if its row is gone or is no longer in the state that the change is for.

use std::collections::HashMap;

use super::statements::repairs as texts;
pub(crate) use super::statements::repairs::{RowChange, Start, StoredTable};
use super::{Admin, Selector};
use crate::admin::jobs::JOB_BATCH;
use crate::client::DeadLetter;
use crate::client::conversation::require_valid;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::send::UnsentMessage;
use crate::client::statements::Statement;
use crate::client::values::{Body, MessageTypeName, OutgoingMessage, Row, ServiceName};

/// How many dead letters one request sends again. Their bodies can be in memory together.
const LETTERS_CHECKED_AT_ONCE: usize = 32;

const HASH_BYTES: usize = 32;

/// The messages of one queue that wait in a table for another attempt.
#[derive(Clone, Debug)]
pub(crate) struct RetryCount {
    /// Quoted as in T-SQL.
    pub(crate) queue: String,
    pub(crate) count: i64,
    /// Their most common error. Empty if it is not known.
    pub(crate) reason: String,
}

impl Admin<'_> {
    /// The selected dead letters, without their bodies.
    pub(crate) async fn list_dead_letters(
        self,
        selector: &Selector,
        start: Start,
        limit: u32,
    ) -> Result<Vec<DeadLetter>> {
        self.rows_of(&texts::list(StoredTable::DeadLetters, selector, start, limit), DeadLetter::from_row)
            .await
    }

    /// The same for unsent messages.
    pub(crate) async fn list_unsent(
        self,
        selector: &Selector,
        start: Start,
        limit: u32,
    ) -> Result<Vec<UnsentMessage>> {
        self.rows_of(&texts::list(StoredTable::Unsent, selector, start, limit), UnsentMessage::from_row).await
    }

    /// The first bytes of the bodies of these rows, each with its id.
    pub(crate) async fn body_starts(self, table: StoredTable, ids: &[i64]) -> Result<Vec<(i64, Body)>> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let start = |row: Row| {
            Ok((row.get("id")?, Body::bytes(row.get::<Option<Vec<u8>>>("start")?.unwrap_or_default())))
        };
        self.rows_of(&texts::previews(table, ids), start).await
    }

    /// Counts the rows of `ssbroker.retries` for each queue.
    pub(crate) async fn count_retries(self) -> Result<Vec<RetryCount>> {
        self.rows_of(&texts::count_retries(), retry_count).await
    }

    /// Counts the requeued letters in `ssbroker.dead_letters` for each queue. This reads the whole table.
    pub(crate) async fn count_requeued(self) -> Result<Vec<RetryCount>> {
        self.rows_of(&texts::count_requeued(), retry_count).await
    }

    /// Changes the first of these rows in order, as many as one request finishes in about a second. Returns for each of
    /// those whether it was changed. There must be at least one id.
    ///
    /// An error belongs to the first row, and the others are untouched. Only a lost response leaves them unknown.
    pub(crate) async fn change_next_rows(self, ids: &[i64], change: RowChange) -> Result<Vec<bool>> {
        let batch = &ids[..ids.len().min(JOB_BATCH as usize)];
        self.outcomes_of(&texts::change_rows(batch, change), batch.len()).await
    }

    /// Like [`change_next_rows`](Self::change_next_rows), but it sends each dead letter again, on a new dialog from the
    /// service `from`. A body that the target would reject is an error, and its letter stays.
    pub(crate) async fn send_next_letters(self, ids: &[i64], from: &str) -> Result<Vec<bool>> {
        let from = ServiceName::new(from)?;
        let batch = &ids[..ids.len().min(LETTERS_CHECKED_AT_ONCE)];
        let send = async {
            let hashes = self.check_letters(batch).await?;
            let valid = &batch[..hashes.len()];
            self.outcomes_of(&texts::send_again(valid, from.as_str(), hashes.concat()), valid.len()).await
        };
        send.await.map_err(|error| error.during(format_args!("sending dead letter {} again", ids[0])))
    }

    /// Returns a hash for each letter before the first one that its target would reject. Fails if that is the very first.
    async fn check_letters(self, ids: &[i64]) -> Result<Vec<Vec<u8>>> {
        let rows = self.rows(&texts::validated_letters(ids)).await?;
        let mut validated = rows.into_iter().map(validated_letter).collect::<Result<HashMap<_, _>>>()?;

        let mut session = self.session().await?;
        let mut hashes = Vec::new();
        for id in ids {
            let Some((message, hash)) = validated.remove(id) else {
                hashes.push(vec![0; HASH_BYTES]);
                continue;
            };
            match require_valid(&mut *session, &[&message]).await {
                Ok(()) => hashes.push(hash),
                Err(error) if hashes.is_empty() => return Err(error),
                Err(_) => break,
            }
        }
        Ok(hashes)
    }

    async fn outcomes_of(self, statement: &Statement<'_>, rows: usize) -> Result<Vec<bool>> {
        let row = self.only_row(statement).await;
        let outcomes: Vec<u8> = row.map_err(Error::into_commit_outcome)?.get("outcomes")?;

        if !(1..=rows).contains(&outcomes.len()) {
            let text = format!("the server returned {} outcomes for {rows} rows", outcomes.len());
            return Err(Error::new(ErrorKind::Protocol, text));
        }
        Ok(outcomes.into_iter().map(|outcome| outcome == 1).collect())
    }

    /// Replaces a body, unless it was requeued or differs from `old`.
    pub(crate) async fn replace_stored_body(
        self,
        table: StoredTable,
        id: i64,
        old: &Body,
        new: &Body,
    ) -> Result<bool> {
        let statement = texts::replace_body(table, id, old, new);
        let results = self.session().await?.execute(&statement).await.map_err(Error::into_commit_outcome)?;
        Ok(results.row_counts().iter().sum::<u64>() > 0)
    }

    async fn rows_of<T>(self, statement: &Statement<'_>, read: fn(Row) -> Result<T>) -> Result<Vec<T>> {
        self.rows(statement).await?.into_iter().map(read).collect()
    }
}

/// The id of a letter, with its message and the hash of its body.
fn validated_letter(row: Row) -> Result<(i64, (OutgoingMessage, Vec<u8>))> {
    let message_type = MessageTypeName::new(row.get::<String>("message_type_name")?)?;
    let body = Body::bytes(row.get::<Vec<u8>>("message_body")?);
    Ok((row.get("id")?, (OutgoingMessage::new(message_type, body), row.get("body_hash")?)))
}

fn retry_count(row: Row) -> Result<RetryCount> {
    let reason = row.get::<Option<String>>("reason")?.unwrap_or_default();
    Ok(RetryCount { queue: row.get("queue")?, count: row.get("count")?, reason })
}
