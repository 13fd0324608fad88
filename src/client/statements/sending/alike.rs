//! The part of a batch for messages that have the same type and a body (`sql/batch_alike.sql`).

use std::borrow::Cow;
use std::sync::LazyLock;

use super::super::template::template;
use super::super::{Argument, Statement};
use super::{SEND_SIZES, TextsBySize};
use crate::client::values::OutgoingMessage;

pub(super) static TEXTS: TextsBySize = TextsBySize::new(text_of_slots);
static BODY_NAMES: LazyLock<[String; SEND_SIZES[SEND_SIZES.len() - 1]]> =
    LazyLock::new(|| std::array::from_fn(body_name));

/// Whether the messages all have the same type and a body, so that this module's statement can send them.
pub(super) fn are_alike(messages: &[&OutgoingMessage]) -> bool {
    let is_first = |message: &&OutgoingMessage| message.message_type == messages[0].message_type;
    !messages.is_empty() && messages.iter().all(|message| is_first(message) && !message.body.is_empty())
}

fn body_name(slot: usize) -> String {
    format!("@b{slot}")
}

fn text_of_slots(slots: usize) -> String {
    if slots == 1 {
        return template!("sql/batch_single.sql").text().to_owned();
    }
    let send = |slot: usize| {
        let next = slot + 1;
        format!(
            "IF @position = {slot} BEGIN SET @position = {next}; SEND ON CONVERSATION @handle MESSAGE TYPE @type \
             (@b{slot}); END;"
        )
    };
    template!("sql/batch_alike.sql").fill(&[
        ("size", &slots.to_string()),
        ("size_plus_one", &(slots + 1).to_string()),
        ("sends", &(0..slots).map(send).collect::<Vec<_>>().join("\n")),
    ])
}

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
