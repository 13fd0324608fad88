//! The SENDs of a transaction together with its COMMIT, as one request.
//!
//! A SEND locks its dialog until the commit. In one request, no such lock waits for the client, which may be frozen.

use std::time::Duration;

use super::super::jobs::Completion;
use super::super::packed::{READ_HANDLE, READ_RUN, SEND_NEXT, VARIABLES};
use super::super::receiving::{BEFORE_HANDLING, BEFORE_RECEIVE};
use super::super::{LockWait, Statement};
use crate::client::values::{ConversationHandle, OutgoingMessage};

/// The messages that a transaction sends on one dialog.
#[derive(Debug)]
pub(crate) struct DialogSends<'m> {
    pub(crate) dialog: ConversationHandle,
    pub(crate) messages: Vec<&'m OutgoingMessage>,
    /// Whether they can use another dialog if this one is locked. If so, they wait for the lock only briefly.
    pub(crate) can_move: bool,
}

/// Sends in the given order and commits. It waits for a locked dialog for `wait`, or without a limit. The rows say
/// what happened:
///
/// - None: the transaction is nested or doomed, and nothing was done.
/// - `unusable`, the index of each dialog that has ended or failed. Nothing was sent or locked. This is checked only
///   if `checks_dialogs`.
/// - `position`, `error_number` and `error_message`: this message, counted over all dialogs, was rejected. The earlier
///   ones are rolled back, but their dialogs stay locked.
/// - `failure` and `error_message`: the completion of a job has failed, and everything is rolled back.
/// - `is_committed`, after the rows of a completion. An empty transaction is then open, with the savepoints of a batch unless
///   it was a job's, because `sp_executesql`
///   raises error 266 if the transaction count changes.
pub(crate) fn send_and_commit(
    (dialogs, checks_dialogs): (&[DialogSends<'_>], bool),
    wait: Option<Duration>,
    completion: Option<&Completion>,
) -> Statement<'static> {
    let wait = wait.map_or(-1, |wait| i32::try_from(wait.as_millis()).unwrap_or(i32::MAX));
    let (mut statement, mut steps) = (Statement::new(""), String::new());
    if !dialogs.is_empty() {
        (statement, steps) = (bind_dialogs(statement, dialogs, checks_dialogs), send_on_dialogs(wait));
    }
    if let Some(completion) = completion {
        let (bound, text) = completion.add_to(statement);
        (statement, steps) = (bound, format!("{steps} SET LOCK_TIMEOUT {wait}; {text}"));
    }
    let mut text = format!(
        "SET NOCOUNT ON; IF @@TRANCOUNT <> 1 OR XACT_STATE() <> 1 RETURN; {steps} SET LOCK_TIMEOUT -1; COMMIT \
         TRANSACTION; SELECT 1 AS is_committed; BEGIN TRANSACTION;"
    );
    if completion.is_none() {
        text += &format!(" SAVE TRANSACTION {BEFORE_RECEIVE}; SAVE TRANSACTION {BEFORE_HANDLING};");
    }
    Statement { text: text.into(), ..statement }
}

fn send_on_dialogs(wait: i32) -> String {
    let hardly_wait = LockWait::Commit.setting();
    format!(
        "{VARIABLES} DECLARE @is_usable bit = 1; WHILE @position < @checks BEGIN SELECT {READ_HANDLE}; IF NOT EXISTS \
         (SELECT 1 FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle AND state IN ('SO', \
         'CO')) BEGIN SET @is_usable = 0; SELECT @position AS unusable; END; SET @position += 1; END; IF @is_usable = 0 \
         RETURN; SET @position = 0; SAVE TRANSACTION ssb_before_messages; BEGIN TRY WHILE @position < @count BEGIN \
         {READ_RUN} IF SUBSTRING(@can_move, @position + 1, 1) = 0x01 {hardly_wait}ELSE SET LOCK_TIMEOUT {wait}; WHILE \
         @position < @run_end BEGIN {SEND_NEXT} END; END; END TRY BEGIN CATCH SELECT @position - 1 AS position, \
         ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message; IF XACT_STATE() = 1 ROLLBACK TRANSACTION \
         ssb_before_messages; RETURN; END CATCH;"
    )
}

fn bind_dialogs(
    statement: Statement<'static>,
    dialogs: &[DialogSends<'_>],
    checks_dialogs: bool,
) -> Statement<'static> {
    let each =
        || dialogs.iter().flat_map(|sends| sends.messages.iter().map(move |message| (sends, *message)));
    let sends: Vec<_> = each().map(|(sends, message)| (sends.dialog, message)).collect();
    let checks = if checks_dialogs { dialogs.len() } else { 0 };
    statement
        .bind_sends(&sends)
        .bind_binary("@can_move", each().map(|(sends, _)| u8::from(sends.can_move)).collect())
        .bind_handles(dialogs.iter().map(|sends| sends.dialog))
        .bind_int("@checks", i32::try_from(checks).unwrap_or(i32::MAX))
}
