//! Sending the messages of a transaction and committing it, in one request.

use std::time::Duration;

use tracing::Instrument as _;

use super::bytes_of;
use crate::client::connect::{Connection, Response, Session};
use crate::client::error::{Error, Result, ServerError};
use crate::client::statements::slots::committing::{self, DialogSends};
use crate::client::telemetry;

/// What such a request has done.
#[derive(Debug)]
pub(crate) enum CommitAttempt {
    /// Everything is committed. The session has a new, empty transaction, which the caller must end.
    Committed,
    /// The transaction is nested or doomed, and nothing was done.
    Impossible,
    /// The dialogs with these indexes have ended or failed. Nothing was sent or locked.
    Unusable(Vec<usize>),
    /// The server rejected the message at this position, counted over all dialogs. None is sent, but the dialogs up to
    /// its own may be locked. The error may have ended the transaction.
    Rejected(usize, Error),
}

/// Sends and commits; see [`committing::send_and_commit`]. The caller has checked the bodies.
///
/// # Errors
/// `CommitUnknown` if the response was lost. After any other error nothing is committed.
pub(crate) async fn send_and_commit(
    session: &mut Session,
    dialogs: &[DialogSends<'_>],
    wait: Option<Duration>,
    checks_dialogs: bool,
) -> Result<CommitAttempt> {
    let count = dialogs.iter().map(|sends| sends.messages.len()).sum();
    let bytes = dialogs.iter().map(|sends| bytes_of(&sends.messages)).sum();
    let only_dialog = dialogs.first().filter(|_| dialogs.len() == 1).map(|sends| sends.dialog);
    let statement = committing::send_and_commit(dialogs, wait, checks_dialogs);
    let span = telemetry::send_span(only_dialog, count, bytes);
    // The session does not write a request after an earlier one has failed, so that outcome is known.
    let can_write = session.is_clean();
    let attempt = session.execute_directly(&statement).instrument(span).await.and_then(read_attempt);
    match &attempt {
        Ok(CommitAttempt::Committed) => telemetry::sent(count, bytes),
        Ok(CommitAttempt::Rejected(_, error)) if error.is_connection_lost() => session.discard(error),
        _ => {}
    }
    attempt.map_err(|error| if can_write { error.into_commit_outcome() } else { error })
}

/// The rows count before an error, which can follow the commit or repeat that the transaction is doomed.
fn read_attempt(response: Response) -> Result<CommitAttempt> {
    let mut unusable = Vec::new();
    for row in response.results.into_rows() {
        let number = |column| row.get::<i32>(column).map(i32::unsigned_abs);
        match row.columns().first().map(String::as_str) {
            Some("unusable") => unusable.push(number("unusable")? as usize),
            Some("position") => {
                let message = row.get::<Option<String>>("error_message")?.unwrap_or_default();
                let error = Error::from_server(ServerError::new(number("error_number")?, message));
                return Ok(CommitAttempt::Rejected(number("position")? as usize, error));
            }
            Some("is_committed") => return Ok(CommitAttempt::Committed),
            _ => {}
        }
    }
    match response.error {
        Some(error) => Err(error),
        None if unusable.is_empty() => Ok(CommitAttempt::Impossible),
        None => Ok(CommitAttempt::Unusable(unusable)),
    }
}
