//! A shorter statement for the usual case of many messages that have the same type and a body. It is a third as long
//! as the general one, and has half as many parameters.
//!
//! The messages use the last slots, so that no slot needs a check for being used. One TRY in a loop surrounds them
//! all. A rejected message is reported, and the loop continues after it.

use std::borrow::Cow;
use std::fmt::Write;
use std::sync::LazyLock;

use super::sending::SEND_SIZES;
use super::{Argument, Statement};
use crate::client::values::OutgoingMessage;

/// The text for each of the usual sizes, and the names of their bodies. Formatting them for every request would take
/// a third of a sender's time.
static TEXTS: LazyLock<[String; SEND_SIZES.len()]> = LazyLock::new(|| SEND_SIZES.map(text_of_slots));
static BODY_NAMES: LazyLock<[String; SEND_SIZES[SEND_SIZES.len() - 1]]> =
    LazyLock::new(|| std::array::from_fn(body_name));

/// Whether the messages all have the same type and a body, so that this module's statement can send them.
pub(super) fn are_alike(messages: &[&OutgoingMessage]) -> bool {
    let is_first = |message: &&OutgoingMessage| message.message_type == messages[0].message_type;
    !messages.is_empty() && messages.iter().all(|message| is_first(message) && !message.body.is_empty())
}

/// `@position` must already be declared. Returns a row for each message that failed, as described at `send_batch`.
pub(super) fn push_slots(text: &mut String, slots: usize) {
    match SEND_SIZES.iter().position(|size| *size == slots) {
        Some(index) => text.push_str(&TEXTS[index]),
        None => text.push_str(&text_of_slots(slots)),
    }
}

fn body_name(slot: usize) -> String {
    format!("@b{slot}")
}

fn text_of_slots(slots: usize) -> String {
    let mut text = String::new();
    let mut push = |piece: std::fmt::Arguments<'_>| {
        let pushed = text.write_fmt(piece);
        debug_assert!(pushed.is_ok(), "writing to a string cannot fail");
    };
    if slots == 1 {
        push(format_args!(
            " BEGIN TRY SET @position = 0; {SEND} (@b0); {CATCH} @position AS position, {ERROR}"
        ));
        return text;
    }
    push(format_args!(" SET @position = {slots} - @count; WHILE @position < {slots} BEGIN BEGIN TRY"));
    for slot in 0..slots {
        let next = slot + 1;
        push(format_args!("\nIF @position = {slot} BEGIN SET @position = {next}; {SEND} (@b{slot}); END;"));
    }
    push(format_args!(" {CATCH} @position - {} + @count AS position, {ERROR} END;", slots + 1));
    text
}

const SEND: &str = "SEND ON CONVERSATION @handle MESSAGE TYPE @type";
const CATCH: &str = "END TRY BEGIN CATCH SELECT";
const ERROR: &str = "ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message, XACT_STATE() AS \
     transaction_state; END CATCH;";

/// Binds `@type`, which all messages share, and the bodies as `@b0` and so on. The unused slots before the first
/// message are NULL.
pub(super) fn bind_slots<'a>(
    statement: Statement<'a>,
    messages: &[&'a OutgoingMessage],
    slots: usize,
) -> Statement<'a> {
    let message_type = messages.first().map_or("", |message| message.message_type.as_str());
    let unused = (messages.len()..slots).map(|_| Argument::NoBytes);
    let bodies = messages.iter().map(|message| Argument::Bytes(message.body.as_bytes()));
    unused.chain(bodies).enumerate().fold(
        statement.bind("@type", "nvarchar(128)", Argument::Text(message_type)),
        |statement, (slot, body)| {
            let name = BODY_NAMES.get(slot).map_or_else(|| Cow::from(body_name(slot)), Cow::from);
            statement.bind(name, "varbinary(max)", body)
        },
    )
}
