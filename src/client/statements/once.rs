//! The statements that send each message once, by its identifier (`sql/07-sending.sql`).

use std::fmt::Write;

use uuid::Uuid;

use super::sending::push_guard;
use super::{Argument, Opening, SEND_SIZES, Scope, Statement};
use crate::client::values::{ConversationHandle, OutgoingMessage, SqlValue};

/// Sends up to 100 messages inside the open transaction, and skips those whose identifier was sent before. On the
/// caller's connection ([`Scope::Guest`]) it first checks that sending is possible. It also turns `XACT_ABORT` off
/// there, because a duplicate identifier must not doom the caller's transaction.
///
/// Parameters: `@handle`, `@count`, and the identifier, type and body of each message as `@i0`, `@t0`, `@b0`, and so
/// on. Returns one row (`position`, `error_number`, `error_message`) for each message that was not sent now, with
/// number 0 if it was sent before. A final row has `rolled_back` and `conversation_handle`.
pub(crate) fn send_once<'a>(
    scope: Scope,
    handle: ConversationHandle,
    messages: &[&'a (Uuid, OutgoingMessage)],
) -> Statement<'a> {
    let slots = SEND_SIZES.iter().copied().find(|size| *size >= messages.len()).unwrap_or(messages.len());
    let mut text = String::from(
        "SET NOCOUNT ON; DECLARE @position int, @noted bit, @number int, @words nvarchar(4000);",
    );
    if scope == Scope::Guest {
        text.push_str(" SET XACT_ABORT OFF;");
        push_guard(&mut text, Opening::Existing(handle));
    }
    (0..slots).for_each(|slot| push_identified(&mut text, slot));
    text.push_str(
        "\nSELECT CASE WHEN XACT_STATE() = 1 THEN 0 ELSE 1 END AS rolled_back, @handle AS \
     conversation_handle;",
    );
    let statement = Statement::new(text)
        .bind_handle("@handle", handle)
        .bind_int("@count", i32::try_from(messages.len()).unwrap_or(i32::MAX));
    (0..slots)
        .fold(statement, |statement, slot| bind_identified(statement, slot, messages.get(slot).copied()))
}

/// The identifier is inserted before the SEND. If two sessions send it at the same time, the second waits and then
/// finds the row. If the SEND fails, the row is deleted again.
fn push_identified(text: &mut String, slot: usize) {
    let pushed = write!(
        text,
        "\nSET @position = {slot}; SET @noted = 0; IF @position < @count BEGIN TRY INSERT INTO \
         [ssbroker].[sent_messages] (message_id, conversation_handle, sent) VALUES (@i{slot}, @handle, \
         SYSUTCDATETIME()); SET @noted = 1; IF @b{slot} IS NULL BEGIN SET @position = {slot}; SEND ON \
         CONVERSATION @handle MESSAGE TYPE @t{slot}; END ELSE BEGIN SET @position = {slot}; SEND ON \
         CONVERSATION @handle MESSAGE TYPE @t{slot} (@b{slot}); END; END TRY BEGIN CATCH SELECT @number = \
         ERROR_NUMBER(), @words = ERROR_MESSAGE(); IF @noted = 0 AND @number IN (2601, 2627) SELECT \
         @position AS position, 0 AS error_number, NULL AS error_message; ELSE SELECT @position AS position, \
         @number AS error_number, @words AS error_message; IF @noted = 1 AND XACT_STATE() = 1 DELETE FROM \
         [ssbroker].[sent_messages] WHERE message_id = @i{slot}; END CATCH;"
    );
    debug_assert!(pushed.is_ok(), "writing to a string cannot fail");
}

fn bind_identified<'a>(
    statement: Statement<'a>,
    slot: usize,
    message: Option<&'a (Uuid, OutgoingMessage)>,
) -> Statement<'a> {
    let (id, name, body) = match message {
        Some((id, message)) if message.body.is_empty() => {
            (SqlValue::Uuid(*id), message.message_type.as_str(), Argument::NoBytes)
        }
        Some((id, message)) => {
            (SqlValue::Uuid(*id), message.message_type.as_str(), Argument::Bytes(message.body.as_bytes()))
        }
        None => (SqlValue::Null, "", Argument::NoBytes),
    };
    statement
        .bind(format!("@i{slot}"), "uniqueidentifier", Argument::Value(id))
        .bind(format!("@t{slot}"), "nvarchar(128)", Argument::Text(name))
        .bind(format!("@b{slot}"), "varbinary(max)", body)
}

/// Deletes up to `most` identifiers of messages that were sent more than `older_than_seconds` ago. Returns one row:
/// `pruned`.
pub(crate) fn prune_sent(older_than_seconds: i32, most: i32) -> Statement<'static> {
    Statement::new(
        "SET NOCOUNT ON; DELETE TOP (@most) FROM [ssbroker].[sent_messages] WHERE sent < DATEADD(second, \
         -@seconds, SYSUTCDATETIME()); SELECT @@ROWCOUNT AS pruned;",
    )
    .bind_int("@most", most)
    .bind_int("@seconds", older_than_seconds)
}
