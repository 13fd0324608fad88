//! Chooses what becomes of a message after its last attempt. Without a dead-letter table it stays in its queue, unless its
//! sender has a copy or the policy discards it. It also stays if the server rejects its dead letter.

use super::super::failure::{Decision, Disposal};
use super::BatchRun;
use crate::client::error::{CREATE_TABLES, Error, ErrorKind, Result};
use crate::client::receive::Batch;
use crate::client::runtime::Instant;
use crate::client::statements::guard::keeps_rejected;
use crate::client::statements::{self, Statement, consuming};
use crate::client::values::Message;

impl BatchRun<'_> {
    /// Does nothing unless the failed message has had its last attempt.
    pub(super) async fn choose_disposal(&mut self, batch: &mut Batch) -> Result<()> {
        let message = match &self.failure {
            Some(failure) if matches!(failure.verdict.decision, Decision::GiveUp(_)) => {
                &self.messages[failure.position]
            }
            _ => return Ok(()),
        };
        let settings = &self.engine.settings;
        let has_table = self.has_dead_letters(batch).await?;

        // The policy's action is for failures of the handler. A crash may have had any cause, so it discards nothing.
        let mut disposal = if settings.retries.counting.is_launched()
            && self.engine.state().failures.has_crashed(message.key())
        {
            without_loss(has_table)
        } else {
            settings.retries.disposal(message, has_table)
        };

        // The caller of a request has a copy, and waits for the error.
        if disposal == Disposal::Keep
            && message.is_user_message()
            && batch.run(keeps_rejected(message.conversation)).await?.first_row().is_none()
        {
            disposal = Disposal::EndConversation;
        }

        if settings.notifies_sender && disposal == Disposal::DeadLetter {
            let is_alone = batch.run(consuming::has_carried_one_request(message.conversation)).await?;
            if let Some(failure) = &mut self.failure {
                failure.notifies_sender = message.is_user_message() && is_alone.first_row().is_some();
            }
        }
        self.set_disposal(disposal);
        Ok(())
    }

    /// Dead-letters or keeps the failed message instead, because its conversation cannot be ended.
    pub(super) async fn dead_letter_instead(&mut self, batch: &mut Batch) -> Result<()> {
        let has_table = self.has_dead_letters(batch).await?;
        self.set_disposal(without_loss(has_table));
        Ok(())
    }

    /// Checks for the tables again, because they may have been created in the meantime.
    async fn has_dead_letters(&mut self, batch: &mut Batch) -> Result<bool> {
        self.engine.note_tables(&batch.run(Statement::look(statements::MESSAGE_TABLES)).await?)
    }

    fn set_disposal(&mut self, disposal: Disposal) {
        if disposal == Disposal::Keep {
            self.keep_failed(None);
        } else if let Some(failure) = &mut self.failure {
            failure.disposal = Some(disposal);
        }
    }

    /// Leaves the failed message where it is, to be tried again later. `rejection` is the server's answer to its dead
    /// letter, if there is a table for that.
    pub(super) fn keep_failed(&mut self, rejection: Option<&Error>) {
        let Some(failure) = &mut self.failure else { return };
        let queue = &*self.engine.queue;
        let message = &self.messages[failure.position];
        let error = explain_kept(message, queue, &failure.attempt.reason, rejection);
        let is_new = !self.engine.state().failures.is_kept(message.key());
        if is_new {
            tracing::error!(queue, %error, "a message holds up its conversation group, and is tried again later");
        }

        failure.disposal = None;
        failure.verdict = self.engine.state().failures.keep(message, failure.verdict, error, Instant::now());
    }
}

fn without_loss(has_dead_letters: bool) -> Disposal {
    if has_dead_letters { Disposal::DeadLetter } else { Disposal::Keep }
}

fn explain_kept(message: &Message, queue: &str, reason: &str, rejection: Option<&Error>) -> Error {
    let cause = match rejection {
        Some(error) => format!("the server has rejected its dead letter: {error:?}"),
        None => format!(
            "there is no dead-letter table that this login can write. Create the table with {CREATE_TABLES}, \
             sql/05-dead-letters.sql or broker.ensure_tables(&[Table::DeadLetters]); if it exists, add the login's user \
             to the role ssbroker_consumer"
        ),
    };
    let text = format!(
        "message {} of conversation {} (type {}) cannot be handled: {reason}. It stays on queue {queue}, because {cause}",
        message.sequence_number, message.conversation, message.message_type
    );
    Error::new(ErrorKind::Handler, text).on_conversation(message.conversation)
}
