//! Reads and writes the tables of remembered requests, `ssbroker.waiters` and `ssbroker.waiter_messages`
//! (`sql/09-waiters.sql`).

use std::time::Duration;

use super::outcome::{Arrived, Outcome, Until, is_reply};
use crate::client::connect::SessionPool;
use crate::client::engine::DeliveryRef;
use crate::client::error::{CREATE_TABLES, Error, ErrorKind, Result};
use crate::client::receive::Batch;
use crate::client::statements::{self, Statement};
use crate::client::values::{
    Body, ConversationHandle, ErrorBody, Message, Results, Row, SqlDateTime, truncate_utf16,
};

/// A request that was remembered and is not settled yet.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct UnfinishedRequest {
    /// Its conversation, for [`Requester::attach`](super::Requester::attach).
    pub conversation: ConversationHandle,
    /// The note that the caller stored with it.
    pub note: Option<String>,
    /// When it was sent, in UTC.
    pub created: SqlDateTime,
    /// The deadline for its reply, in UTC.
    pub deadline: SqlDateTime,
    /// Whether a message has arrived or the conversation has ended.
    pub is_answered: bool,
}

/// The stored state of one request.
#[derive(Clone, Debug)]
pub(super) struct Record {
    /// The stored messages in the order of arrival, without those that the waiter consumed itself.
    messages: Vec<Arrived>,
    pub(super) is_ended: bool,
    error: Option<ErrorBody>,
}

impl Record {
    /// The outcome of the request, if it has one. The first message that counts as the reply decides, and those before
    /// it are progress.
    pub(super) fn outcome(self, until: &Until) -> Option<Outcome> {
        let mut messages = self.messages.into_iter();
        let reply = messages.find(|message| is_reply(until, &message.message_type, &message.body));
        match reply {
            Some(mut reply) => {
                reply.behind = messages.collect();
                Some(Outcome::Replied(reply))
            }
            None => self.is_ended.then(|| self.error.map_or(Outcome::Ended, Outcome::Failed)),
        }
    }

    /// The number of the last message, -1 when there is none.
    pub(super) fn seen(&self) -> i64 {
        self.messages.last().map_or(-1, |message| message.sequence_number)
    }
}

/// Checks that the tables exist.
pub(super) async fn verify(sessions: &SessionPool) -> Result<()> {
    let results = sessions.get().await?.execute(&Statement::look(statements::WAITERS_TABLES)).await?;
    for table in ["waiters", "waiter_messages"] {
        if results.first_row().is_none_or(|row| !matches!(row.get::<Option<i32>>(table), Ok(Some(_)))) {
            let text = format!(
                "the table ssbroker.{table} is missing: run sql/09-waiters.sql or {CREATE_TABLES}, or do not \
                 remember requests; if it exists, add the login's user to the role ssbroker_sender"
            );
            return Err(Error::new(ErrorKind::ObjectMissing, text));
        }
    }
    Ok(())
}

/// Reads the stored state of a request.
pub(super) async fn read(sessions: &SessionPool, conversation: ConversationHandle) -> Result<Option<Record>> {
    record(&execute(sessions, &statements::read_request(conversation)).await?.into_rows())
}

/// Deletes a request unless a message after `seen` has arrived or its conversation has ended. Returns whether it was
/// deleted.
pub(super) async fn give_up(
    sessions: &SessionPool,
    conversation: ConversationHandle,
    seen: i64,
) -> Result<bool> {
    count(&execute(sessions, &statements::give_up_waiting(conversation, seen)).await?, "forgotten")
}

/// Deletes a request. Returns whether it existed.
pub(super) async fn forget(sessions: &SessionPool, conversation: ConversationHandle) -> Result<bool> {
    count(&execute(sessions, &statements::forget_request(conversation)).await?, "forgotten")
}

/// Runs a caller's statement on the tables. It can deadlock with the reader of the replies, and is then repeated.
async fn execute(sessions: &SessionPool, statement: &Statement<'_>) -> Result<Results> {
    const MOST_DEADLOCKS: u32 = 20;
    let mut deadlocks = 0;
    loop {
        match sessions.get().await?.execute(statement).await {
            Err(error) if error.kind() == ErrorKind::Transient && deadlocks < MOST_DEADLOCKS => {
                deadlocks += 1
            }
            results => return results,
        }
    }
}

/// Deletes up to `most` requests whose deadline passed more than `older_than` ago. Returns how many were deleted.
pub(crate) async fn forget_old_requests(
    sessions: &SessionPool,
    older_than: Duration,
    most: u32,
) -> Result<u64> {
    let seconds = i32::try_from(older_than.as_secs()).unwrap_or(i32::MAX);
    let statement = statements::forget_old_requests(seconds, i32::try_from(most).unwrap_or(i32::MAX));
    let results = sessions.get().await?.execute(&statement).await.map_err(Error::into_commit_outcome)?;
    let forgotten: i32 = results.first_row().map_or(Ok(0), |row| row.get("forgotten"))?;
    Ok(u64::try_from(forgotten).unwrap_or(0))
}

/// The unsettled requests of one requester, the oldest first.
pub(super) async fn unfinished(sessions: &SessionPool, requester: &str) -> Result<Vec<UnfinishedRequest>> {
    let results = execute(sessions, &statements::unfinished_requests(requester)).await?;
    results.into_rows().iter().map(unfinished_request).collect()
}

/// The statement that stores how a request ended, in the receiving transaction.
pub(super) fn outcome_statement(conversation: ConversationHandle, outcome: &Outcome) -> Statement<'static> {
    match outcome {
        Outcome::Replied(Arrived { sequence_number, message_type, body, .. }) => {
            statements::store_reply(conversation, *sequence_number, message_type, body, true)
        }
        Outcome::Failed(error) => {
            // An error body in a foreign format can be longer than the column.
            statements::conclude_request(conversation, error.code, truncate_utf16(&error.description, 3_000))
        }
        Outcome::Ended => statements::conclude_request(conversation, 0, ""),
    }
}

/// Stores a message that has no waiter in this process. Returns false if its request is not remembered. The end of a
/// conversation is stored later, when nothing else is left to read.
pub(super) async fn store_unattended(delivery: &DeliveryRef<'_>) -> Result<bool> {
    let Message { conversation, sequence_number, message_type, body, .. } = delivery.message;
    if !delivery.message.is_user_message() {
        return count(&delivery.scope.store(statements::is_remembered(*conversation)).await?, "requests");
    }
    let statement = statements::store_reply(*conversation, *sequence_number, message_type, body, false);
    count(&delivery.scope.store(statement).await?, "stored")
}

/// Whether the table has a message of this request, which its caller may take for the reply.
pub(super) async fn has_messages(batch: &mut Batch, conversation: ConversationHandle) -> Result<bool> {
    let rows = batch.run(statements::read_request(conversation)).await?.into_rows();
    Ok(record(&rows)?.is_some_and(|record| !record.messages.is_empty()))
}

/// Whether a statement that returns its row count affected a row.
pub(super) fn count(results: &Results, column: &str) -> Result<bool> {
    let row = results
        .first_row()
        .ok_or_else(|| Error::new(ErrorKind::Protocol, "the server did not say how many rows it changed"))?;
    Ok(row.get::<i32>(column)? > 0)
}

fn record(rows: &[Row]) -> Result<Option<Record>> {
    let Some(first) = rows.first() else { return Ok(None) };
    let messages: Result<Vec<_>> = rows.iter().filter_map(|row| arrived(row).transpose()).collect();
    let code: Option<i32> = first.get("error_code")?;
    let text: Option<String> = first.get("error_text")?;
    let error = code.filter(|code| *code != 0 || text.as_ref().is_some_and(|text| !text.is_empty()));
    Ok(Some(Record {
        messages: messages?,
        is_ended: first.get("is_ended")?,
        error: error.map(|code| ErrorBody { code, description: text.unwrap_or_default() }),
    }))
}

/// Parses the message of a row. A request without messages has one row with NULL columns, which gives `None`.
fn arrived(row: &Row) -> Result<Option<Arrived>> {
    let Some(sequence_number) = row.get("message_sequence_number")? else { return Ok(None) };
    let body: Option<Vec<u8>> = row.get("message_body")?;
    let message_type = row.get("message_type_name")?;
    let body = body.map_or(Body::empty(), Body::bytes);
    Ok(Some(Arrived { sequence_number, message_type, body, behind: Vec::new() }))
}

fn unfinished_request(row: &Row) -> Result<UnfinishedRequest> {
    Ok(UnfinishedRequest {
        conversation: row.get("conversation_handle")?,
        note: row.get("note")?,
        created: row.get("created")?,
        deadline: row.get("deadline")?,
        is_answered: row.get::<i32>("is_answered")? != 0,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    /// A record of messages of these types, numbered from 4.
    fn record(types: &[&str], is_ended: bool, code: i32) -> Record {
        let error = (code != 0).then(|| ErrorBody { code, description: "no".to_owned() });
        let message = |(text, sequence_number): (&&str, i64)| Arrived {
            sequence_number,
            message_type: (*text).to_owned(),
            body: Body::empty(),
            behind: Vec::new(),
        };
        Record { messages: types.iter().zip(4..).map(message).collect(), is_ended, error }
    }

    fn outcome(types: &[&str], is_ended: bool, code: i32) -> Option<Outcome> {
        let until: Until = Arc::new(|message_type, _| message_type == "reply");
        record(types, is_ended, code).outcome(&until)
    }

    #[test]
    fn a_kept_reply_counts_before_the_end_behind_it_and_progress_does_not() {
        assert!(matches!(outcome(&["reply"], false, 0), Some(Outcome::Replied(_))));
        assert!(matches!(outcome(&["reply"], true, -8489), Some(Outcome::Replied(_))));
        assert!(matches!(outcome(&["progress"], true, 7), Some(Outcome::Failed(_))));
        assert_eq!(outcome(&[], true, 0), Some(Outcome::Ended));
        assert_eq!(outcome(&["progress"], false, 0), None);
        assert_eq!((record(&[], false, 0).seen(), record(&["a", "b"], false, 0).seen()), (-1, 5));
    }

    #[test]
    fn the_first_kept_message_that_counts_is_the_reply_and_the_rest_stays_with_it() {
        let Some(Outcome::Replied(reply)) = outcome(&["progress", "reply", "more", "reply"], false, 0) else {
            panic!("there is a reply")
        };
        let numbers: Vec<i64> = reply.behind.iter().map(|message| message.sequence_number).collect();
        assert_eq!((reply.sequence_number, numbers), (5, vec![6, 7]));
    }
}
