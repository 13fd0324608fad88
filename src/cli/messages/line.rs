//! A message as one line of JSON.

use serde::Serialize;

use crate::activator::{BodyFields, Content, Decoding, Header};
use crate::client::Message;

#[derive(Serialize)]
struct Line<'a> {
    #[serde(flatten)]
    header: Header<'a>,
    #[serde(flatten)]
    body: BodyFields,
}

/// Formats a message as JSON, without a trailing newline.
pub(super) fn line(message: &Message, decoding: Decoding) -> String {
    let line = Line { header: Header::of(message), body: Content::of(&message.body, decoding).into_fields() };
    serde_json::to_string(&line).expect("texts and numbers are always JSON")
}
