//! The steps that run before COMMIT in the request that commits a job: checking the lease, deleting the row, sending
//! the replies and ending the conversation.

use super::super::consuming::keep_undelivered;
use super::super::guard::{EndOptions, EndRule, end_guarded};
use super::super::packed::{READ_RUN, SEND_NEXT, VARIABLES};
use super::super::{Argument, Statement};
use super::LeaseKey;
use crate::client::error::server_codes;
use crate::client::values::{ConversationHandle, Message, OutgoingMessage, QueueName, SqlValue};

/// The number of the error by which the request reports that another process has the job.
pub(crate) const LEASE_IS_LOST: u32 = 50_901;
/// The number of the error by which the request reports that the handler has asked to end a shared dialog with an
/// error.
pub(crate) const DIALOG_IS_SHARED: u32 = 50_902;

/// The steps that complete one job. Each is a statement with its own variables.
#[derive(Debug)]
pub(crate) struct Completion {
    key: LeaseKey,
    /// The cause, the reason and the number of attempts, if the job becomes a dead letter.
    dead_letter: Option<(&'static str, String, u32)>,
    sends: Option<Statement<'static>>,
    end: Option<Statement<'static>>,
}

impl Completion {
    pub(crate) fn new(key: LeaseKey) -> Self {
        Self { key, dead_letter: None, sends: None, end: None }
    }

    pub(crate) fn dead_letter(&mut self, cause: &'static str, reason: &str, attempts: u32) {
        self.dead_letter = Some((cause, reason.to_owned(), attempts));
    }

    /// A reply whose conversation is over returns a row with `kept`. Any other message that is rejected fails the job.
    pub(crate) fn send(&mut self, received: &Message, sends: &[(ConversationHandle, &OutgoingMessage)]) {
        let is_over = [server_codes::CONVERSATION_NOT_FOUND, server_codes::CANNOT_SEND_IN_STATE];
        let text = |text: &str| Argument::Value(SqlValue::from(text));
        self.sends = (!sends.is_empty()).then(|| {
            Statement::new(format!(
                "{VARIABLES} DECLARE @code int; WHILE @position < @count BEGIN {READ_RUN} BEGIN TRY {SEND_NEXT} END TRY \
                 BEGIN CATCH SET @code = ERROR_NUMBER(); IF @handle <> @own OR XACT_STATE() <> 1 OR @code NOT IN ({}, \
                 {}) THROW; {} END CATCH; END;",
                is_over[0], is_over[1], keep_undelivered()
            ))
            .bind_sends(sends)
            .bind_handle("@own", received.conversation)
            .bind("@from", "nvarchar(256)", text(&received.service))
            .bind("@contract", "nvarchar(256)", text(&received.contract))
        });
    }

    /// Returns the row of [`end_guarded`], or none if the guard fails. The conversation stays open while it has other
    /// jobs. With `fails_if_shared`, a shared dialog fails the job.
    pub(crate) fn end(
        &mut self,
        (queue, conversation): (&QueueName, ConversationHandle),
        rule: &EndRule,
        fails_if_shared: bool,
    ) {
        let options =
            EndOptions { spares_shared: true, waiting_table: Some("work_items"), ..EndOptions::default() };
        let mut end = end_guarded(queue, conversation, rule, options).into_owned();
        if fails_if_shared {
            let check =
                format!(" IF @outcome = 'shared' THROW {DIALOG_IS_SHARED}, N'The dialog is shared.', 1;");
            end.text.to_mut().push_str(&check);
        }
        self.end = Some(end);
    }

    /// Adds the parameters of the steps to a statement, and returns their text.
    ///
    /// After an error they return a row with `failure` and `error_message`, and end the request. They roll the
    /// transaction back first, so that none of its locks waits for the client, and begin an empty one.
    pub(in super::super) fn add_to(&self, statement: Statement<'static>) -> (Statement<'static>, String) {
        let row = "FROM [ssbroker].[work_items] WHERE id = @id AND lease = @lease;";
        let (mut statement, mut steps) = (statement.bind_lease(self.key.0, self.key.1), String::new());
        if let Some((cause, reason, attempts)) = &self.dead_letter {
            let columns = "queue_name, service_name, service_contract_name, message_type_name, conversation_handle, \
                           conversation_group_id, message_sequence_number, message_body";
            steps += &format!(
                "INSERT INTO [ssbroker].[dead_letters] (parked, attempts, cause, reason, {columns}) SELECT \
                 SYSUTCDATETIME(), @attempts, @cause, @reason, {columns} {row} "
            );
            statement = statement
                .bind_int("@attempts", i32::try_from(*attempts).unwrap_or(i32::MAX))
                .bind("@cause", "nvarchar(32)", Argument::Text(cause))
                .bind("@reason", "nvarchar(2000)", Argument::Value(reason.as_str().into()));
        }
        steps += &format!("DELETE {row} IF @@ROWCOUNT = 0 THROW {LEASE_IS_LOST}, N'The lease is lost.', 1;");
        if let Some(sends) = &self.sends {
            steps += &format!(" {}", statement.call(sends, "sends"));
        }
        if let Some(end) = &self.end {
            steps += &format!(
                " BEGIN TRY {} END TRY BEGIN CATCH IF XACT_STATE() <> 1 OR ERROR_NUMBER() = {DIALOG_IS_SHARED} THROW; END \
                 CATCH;",
                statement.call(end, "end")
            );
        }
        let text = format!(
            "BEGIN TRY {steps} END TRY BEGIN CATCH SELECT ERROR_NUMBER() AS failure, ERROR_MESSAGE() AS error_message; IF \
             @@TRANCOUNT > 0 ROLLBACK TRANSACTION; BEGIN TRANSACTION; RETURN; END CATCH;"
        );
        (statement, text)
    }
}
