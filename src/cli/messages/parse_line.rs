//! Turns one line of `send --lines` into a message. Pure.
//!
//! An unknown key is an error, so a line never becomes an empty message by accident.

use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::body_forms::{check_json_depth, from_base64, from_hex};
use crate::activator::text::nearest::nearest;
use crate::activator::{AnsweredBody, HeaderValues};
use crate::cli::input::excerpt;
use crate::client::{Body, Charset, Envelope, MessageTypeName, OutgoingMessage, SentAs};

const LINE_FORM: &str = r#"write each line as {"body": BODY} or {"type": "NAME", "body": BODY}, where BODY is a string or any JSON"#;
const BODY_FORMS: &str = r#"write {"text": "..", "encoding": "utf-8"}, {"base64": ".."} or {"hex": ".."}, or put the JSON into a string"#;

/// The keys that make the message.
const KEYS: [&str; 3] = ["type", "body", "headers"];
/// Keys that `receive` and `peek` print. They are ignored if the line has a body.
const RECEIVED_KEYS: [&str; 7] =
    ["conversation", "group", "service", "contract", "sequence", "priority", "enqueued"];
/// Keys that `dlq show` and the feed protocol add. Users' own JSON has such keys too, so they are ignored only if the
/// line has a `conversation`.
const ADDED_KEYS: [&str; 8] = ["id", "parked", "queue", "attempts", "cause", "reason", "length", "attempt"];
/// A body that has only these keys describes bytes. Any other object is the user's JSON.
const BODY_KEYS: [&str; 5] = ["text", "encoding", "bom", "base64", "hex"];

/// The longest `headers` object, in bytes.
const LONGEST_HEADERS: usize = 16 << 20;

/// The options that apply to every line.
#[derive(Clone, Debug)]
pub(super) struct LineFormat {
    /// The message type for lines that do not specify one.
    pub(super) message_type: MessageTypeName,
    /// The encoding for text that does not specify one.
    pub(super) encoding: SentAs,
    pub(super) max_depth: usize,
}

impl LineFormat {
    /// The message of a line, or `None` for a blank line.
    pub(super) fn parse(&self, line: &str) -> Result<Option<OutgoingMessage>, String> {
        // Concatenated files have byte order marks in the middle, and DOS tools end a file with Ctrl-Z.
        let line = line.trim_matches(|it: char| it.is_whitespace() || matches!(it, '\u{feff}' | '\u{1a}'));
        if line.is_empty() {
            return Ok(None);
        }
        if !line.starts_with('{') {
            return Err(format!("it is not a JSON object; {LINE_FORM}"));
        }

        let fields = Fields::parse(line).map_err(|error| not_json(&error))?;
        check_keys(&fields)?;

        let message_type = match fields.value("type") {
            Some(name) => {
                MessageTypeName::new(string(name, "type")?).map_err(|it| excerpt(&it.to_string()))?
            }
            None => self.message_type.clone(),
        };

        let body = match fields.value("body") {
            Some(body) => self.body(body, fields.has("attempt"))?,
            None => Body::empty(),
        };
        let body = match fields.value("headers") {
            Some(headers) => pack(headers, body)?,
            None => body,
        };
        Ok(Some(OutgoingMessage::new(message_type, body)))
    }

    fn body(&self, json: &str, is_from_feed: bool) -> Result<Body, String> {
        if json.starts_with('"') {
            return self.encode(&string(json, "body")?);
        }
        if json.starts_with('{')
            && let Ok(fields) = Fields::parse(json)
        {
            if is_from_feed && fields.has("file") {
                return Err("its body is in a file; send that with --file".to_owned());
            }
            if describes_bytes(&fields) {
                return self.described(json, &fields).map(Body::bytes);
            }
        }
        // The JSON is sent as it was written, with its key order and its digits.
        check_json_depth(json, self.max_depth)?;
        self.encode(json)
    }

    fn described(&self, json: &str, fields: &Fields<'_>) -> Result<Vec<u8>, String> {
        let invalid = || format!("the body {} is not valid; {BODY_FORMS}", excerpt(json));
        match &fields.0[..] {
            [(key, digits)] if key == "base64" => from_base64(&string(digits.get(), key)?),
            [(key, digits)] if key == "hex" => from_hex(&string(digits.get(), key)?),
            // Parsing a huge array or object only to reject it would take many times its size in memory.
            all if all.iter().any(|(_, value)| value.get().starts_with(['[', '{'])) => Err(invalid()),
            _ => serde_json::from_str::<AnsweredBody>(json).map_err(|_| invalid())?.to_bytes(self.encoding),
        }
    }

    fn encode(&self, text: &str) -> Result<Body, String> {
        self.encoding.encode(text).map_err(|error| error.to_string())
    }
}

fn check_keys(fields: &Fields<'_>) -> Result<(), String> {
    let has_body = fields.has("body");
    let has_conversation = fields.has("conversation");
    // `dlq list` prints the length of a body in place of the body.
    let length = fields.value("length").filter(|_| has_conversation);
    if !has_body && length.is_some_and(|length| length != "0") {
        return Err(
            "it has no \"body\"; `ssbroker dlq show NUMBER` prints a dead letter with its body".to_owned()
        );
    }

    let is_printed = has_body || length.is_some();
    for (index, (key, _)) in fields.0.iter().enumerate() {
        let key = key.as_str();
        let is_ignored = RECEIVED_KEYS.contains(&key) || (has_conversation && ADDED_KEYS.contains(&key));
        if !(KEYS.contains(&key) || (is_printed && is_ignored)) {
            let hint = nearest(key, KEYS).map(|known| format!(" (did you mean {known:?}?)"));
            return Err(format!("unknown key {:?}{}; {LINE_FORM}", excerpt(key), hint.unwrap_or_default()));
        }
        if fields.0[..index].iter().any(|(earlier, _)| earlier == key) {
            return Err(format!("the key {key:?} appears twice"));
        }
    }
    Ok(())
}

/// Whether a body is one of [`BODY_FORMS`], possibly with a mistake, and not the user's own JSON.
fn describes_bytes(body: &Fields<'_>) -> bool {
    let is_misspelled_encoding = |key: &str, value: &RawValue| {
        nearest(key, ["encoding"]).is_some() && serde_json::from_str::<Charset>(value.get()).is_ok()
    };
    ["text", "base64", "hex"].iter().any(|key| body.has(key))
        && body.0.iter().all(|(key, value)| BODY_KEYS.contains(&&**key) || is_misspelled_encoding(key, value))
}

/// Puts the body into an envelope that has exactly these headers.
fn pack(headers: &str, body: Body) -> Result<Body, String> {
    let invalid = || r#""headers" must be an object such as {"name": "value"}"#.to_owned();
    if headers.len() > LONGEST_HEADERS {
        return Err(r#""headers" is larger than 16 MiB"#.to_owned());
    }
    let mut envelope = Envelope::without_headers(body);
    for (name, value) in Fields::parse(headers).map_err(|_| invalid())?.0 {
        let values = serde_json::from_str(value.get()).ok().and_then(HeaderValues::into_bytes);
        for value in values.ok_or_else(invalid)? {
            envelope = envelope.header(&name, value).map_err(|error| error.to_string())?;
        }
    }
    Ok(envelope.into())
}

fn string(json: &str, key: &str) -> Result<String, String> {
    serde_json::from_str(json).map_err(|_| format!("{key:?} must be a valid string, not {}", excerpt(json)))
}

/// The parser sees one line at a time, so its line number would mislead.
fn not_json(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let reason = text.rsplit_once(" at line ").map_or(&*text, |(reason, _)| reason);
    format!("invalid JSON at column {}: {reason}; each line must be one complete object", error.column())
}

/// The members of a JSON object in their order, with their values unparsed.
struct Fields<'a>(Vec<(String, &'a RawValue)>);

impl<'a> Fields<'a> {
    /// The maximum number of members in a line, a body description or an envelope.
    const MOST: usize = 1_000;

    fn parse(json: &'a str) -> serde_json::Result<Self> {
        serde_json::from_str(json)
    }

    fn has(&self, key: &str) -> bool {
        self.0.iter().any(|(name, _)| name == key)
    }

    /// The JSON of a member, unless it is missing or `null`.
    fn value(&self, key: &str) -> Option<&'a str> {
        self.0
            .iter()
            .find(|(name, _)| name == key)
            .map(|(_, value)| value.get())
            .filter(|json| *json != "null")
    }
}

impl<'de> Deserialize<'de> for Fields<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Fields(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Fields<'de> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some(member) = map.next_entry()? {
            if self.0.len() == Self::MOST {
                return Err(serde::de::Error::custom(format_args!("more than {} keys", Self::MOST)));
            }
            self.0.push(member);
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::{Charset, LineFormat, MessageTypeName, SentAs};

    fn format(charset: Charset) -> LineFormat {
        let encoding = SentAs::Chosen(charset);
        LineFormat { message_type: MessageTypeName::new("DEFAULT").unwrap(), encoding, max_depth: 3 }
    }

    fn body(line: &str) -> Vec<u8> {
        format(Charset::Utf8).parse(line).unwrap().unwrap().body.into_bytes()
    }

    #[test]
    fn json_is_sent_as_it_was_written() {
        for json in [
            r#"{"z": 1.10, "a": 123456789012345678901234567890}"#,
            r#"{"text":"hello","language":"en"}"#,
            r#"{"encoding":"utf-8"}"#,
            r#"{"file":"a.txt"}"#,
            r#"[[["\"[[["]]]"#,
            "{}",
            "7",
            "false",
        ] {
            assert_eq!(body(&format!(r#"{{"body": {json} }}"#)), json.as_bytes());
        }
    }

    #[test]
    fn text_has_the_encoding_of_its_line_or_else_of_the_option() {
        for (line, bytes) in [
            (r#"{"body":"\u00e4"}"#, &b"\xc3\xa4"[..]),
            (r#"{"body":{"text":"ä"}}"#, b"\xc3\xa4"),
            (r#"{"body":{"text":"ä","encoding":"utf-16"}}"#, b"\xe4\0"),
            (r#"{"body":{"base64":"AP\r\n8=\n"}}"#, b"\0\xff"),
            (r#"{"body":{"hex":"0x00 ff"}}"#, b"\0\xff"),
            (r#"{"body":null,"type":null}"#, b""),
            ("\u{feff}{}", b""),
        ] {
            assert_eq!(body(line), bytes, "{line}");
        }
        let message = format(Charset::Utf16).parse(r#"{"type":"//t","body":[]}"#).unwrap().unwrap();
        assert_eq!((message.message_type.as_str(), message.body.as_bytes()), ("//t", &b"[\0]\0"[..]));
    }

    #[test]
    fn the_lines_of_receive_and_dlq_show_are_accepted() {
        let common = r#""conversation":"c","group":"g","service":"s","contract":"c","type":"t","sequence":0,"body":{"base64":"AQ=="}"#;
        for own in [
            r#""priority":5,"enqueued":null"#,
            r#""id":1,"parked":"p","queue":"q","attempts":1,"cause":"c","reason":"r","length":1"#,
        ] {
            assert_eq!(body(&format!("{{{common},{own}}}")), [1]);
        }
    }

    #[test]
    fn headers_have_a_size_limit() {
        let headers = format!(r#"{{"a":"b"{}}}"#, " ".repeat(super::LONGEST_HEADERS));
        assert!(super::pack(&headers, super::Body::empty()).unwrap_err().contains("16 MiB"));
    }

    #[test]
    fn a_line_that_would_lose_data_is_an_error() {
        for (line, reason) in [
            (r#"{"id":7,"item":"teapot"}"#, r#"unknown key "id"; write each line as {"body": BODY}"#),
            (r#"{"id":7,"body":"x"}"#, r#"unknown key "id""#),
            (r#"{"priority":1,"service":"x"}"#, r#"unknown key "priority""#),
            (r#"{"Body":"x"}"#, r#"did you mean "body"?"#),
            (r#"{"body":"a","body":"b"}"#, "appears twice"),
            (r#"{"conversation":"c","length":4}"#, "dlq show"),
            (r#"{"conversation":"c","attempt":1,"body":{"file":"/f"}}"#, "--file"),
            (r#"{"body":{"text":1}}"#, r#"write {"text""#),
            (r#"{"body":{"text":[0,0]}}"#, r#"write {"text""#),
            (r#"{"body":{"text":"a","encodng":"utf-8"}}"#, r#"write {"text""#),
            (r#"{"body":{"text":"a","encoding":"ebcdic"}}"#, r#"write {"text""#),
            (r#"{"body":{"base64":"?"}}"#, "base64"),
            (r#"{"body":"\ud800"}"#, "valid string"),
            (r#"{"body":[[[[]]]]}"#, "--max-depth"),
            (r#"{"type":7}"#, "valid string"),
            (r#"{"body":"a"} {"body":"b"}"#, "invalid JSON at column 14"),
            (r#"["t",null]"#, "not a JSON object"),
        ] {
            let error = format(Charset::Utf8).parse(line).unwrap_err();
            assert!(error.contains(reason), "{line}: {error}");
        }
    }
}
