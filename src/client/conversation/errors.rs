//! Error messages that no code of the user gets: they are logged, and stored where `doctor` reports them.
//!
//! The procedure `ssbroker_internal.keep_error` decides which of them are stored. It needs the open endpoint, so it runs
//! in the receiving transaction, before the conversation is ended.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use crate::client::connect::Session;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::Instant;
use crate::client::statements;
use crate::client::values::{Body, ConversationHandle, ErrorBody, Message, MessageKind, Row};

/// How long errors are only logged after the procedure has ended a transaction.
const PAUSE: Duration = Duration::from_secs(60);

/// Stores the errors of one consumer or dialog pool.
#[derive(Clone, Debug, Default)]
pub(crate) struct ErrorKeeper {
    /// When the procedure last ended a transaction with a failure that is likely to repeat.
    failed_at: Arc<Mutex<Option<Instant>>>,
}

impl ErrorKeeper {
    /// Stores an Error message in the open transaction, and ignores any other message. A failure is logged.
    ///
    /// # Errors
    /// The transaction or the connection is lost. The error is retryable, and a failure that is likely to repeat does
    /// not affect the next attempt.
    pub(crate) async fn keep(&self, session: &mut Session, message: &Message) -> Result<()> {
        let MessageKind::Error(_) = message.kind else { return Ok(()) };
        self.store(session, message.conversation, &message.body, false).await
    }

    /// Like [`keep`](Self::keep), for the body of an Error message.
    pub(crate) async fn keep_body(
        &self,
        session: &mut Session,
        conversation: ConversationHandle,
        body: &Body,
    ) -> Result<()> {
        self.store(session, conversation, body, false).await
    }

    /// Lets the procedure look for an Error message that waits as a job or a retry, and store it.
    pub(crate) async fn keep_waiting(
        &self,
        session: &mut Session,
        conversation: ConversationHandle,
    ) -> Result<()> {
        self.store(session, conversation, &Body::empty(), true).await
    }

    /// Like [`keep`](Self::keep), for a conversation that stays open. Its pending messages then cannot take the error
    /// to `ssbroker.unsent`, so they do not exempt it.
    pub(crate) async fn keep_while_open(&self, session: &mut Session, message: &Message) -> Result<()> {
        let MessageKind::Error(_) = message.kind else { return Ok(()) };
        self.store(session, message.conversation, &message.body, true).await
    }

    /// Stores an error for the user who has to end its conversation, even if a handler has got it.
    pub(super) async fn keep_for_owner(
        &self,
        session: &mut Session,
        conversation: ConversationHandle,
        error: &ErrorBody,
    ) -> Result<()> {
        let text = error.description.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        let xml = format!("<Error><Code>{}</Code><Description>{text}</Description></Error>", error.code);
        self.store(session, conversation, &Body::utf16(&xml), true).await
    }

    async fn store(
        &self,
        session: &mut Session,
        conversation: ConversationHandle,
        body: &Body,
        stays_open: bool,
    ) -> Result<()> {
        let error = &ErrorBody::read(body);
        if self.is_paused() {
            log_unstored(conversation, error, "storing an error has just rolled back a transaction");
            return Ok(());
        }

        match session.execute(&statements::guard::keep_error(conversation, body, stays_open)).await {
            Ok(results) => {
                results.first_row().into_iter().for_each(|row| log_store_failure(conversation, error, row));
                Ok(())
            }
            Err(failure) if failure.is_retryable() || failure.server().is_none() => Err(failure),
            Err(failure) => {
                log_unstored(conversation, error, &failure.to_string());
                if session.has_usable_transaction().await {
                    return Ok(());
                }
                *self.failed_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
                let text = "storing the error of a conversation has rolled back the transaction";
                Err(Error::new(ErrorKind::Transient, text).with_cause(failure))
            }
        }
    }

    /// Whether errors are only logged at the moment.
    pub(crate) fn is_paused(&self) -> bool {
        self.failed_at.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|at| at.elapsed() < PAUSE)
    }
}

/// Whether Service Broker itself has sent this Error message. Only such an error is exempt because of pending messages.
pub(crate) fn is_from_broker(message: &Message) -> bool {
    matches!(&message.kind, MessageKind::Error(error) if error.code < 0)
}

/// Logs an error that no code of the user gets.
pub(crate) fn log(conversation: ConversationHandle, error: &ErrorBody) {
    tracing::warn!(%conversation, code = error.code, text = error.description, "a conversation failed");
}

/// Logs the Error messages that an end with an error has deleted, if the guard's row has any.
pub(super) fn log_deleted(conversation: ConversationHandle, row: &Row) {
    let read = |column: &str| Some(ErrorBody::read(&Body::bytes(row.get::<Option<Vec<u8>>>(column).ok()??)));
    if let Some(error) = read("error_body") {
        log(conversation, &error);
        log_store_failure(conversation, &error, row);
    }
    if let Some(error) = read("later_error") {
        log(conversation, &error);
    }
}

fn log_store_failure(conversation: ConversationHandle, error: &ErrorBody, row: &Row) {
    if let Ok(Some(failure)) = row.get::<Option<String>>("store_failure") {
        log_unstored(conversation, error, &failure);
    }
}

fn log_unstored(conversation: ConversationHandle, error: &ErrorBody, failure: &str) {
    tracing::error!(
        %conversation, code = error.code, error = failure,
        "the error of a conversation could not be stored"
    );
}
