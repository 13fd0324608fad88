//! Message bodies as readable text, and edited text as a body again. Pure.

use aws_lc_rs::digest::{SHA256, digest};
use quick_xml::events::{BytesText, Event};

use crate::cli::preview::hex_lines;
use crate::client::{Body, Envelope, SentAs, Text, detect, redeclare_encoding};
use crate::printable;

/// A larger body is neither indented nor editable.
pub(super) const EDITABLE_BYTES: usize = 256 << 10;
/// Deeper levels are not indented further, which bounds the size of the result.
const DEEPEST_INDENT: usize = 24;

/// A body as a page shows it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Readable {
    /// Such as "JSON, utf-8".
    pub(super) format: String,
    /// The headers of its envelope.
    pub(super) headers: Vec<(String, String)>,
    pub(super) text: String,
    pub(super) is_cut: bool,
}

/// Indents JSON and XML, writes binary data in hexadecimal, and cuts the result after `limit` characters.
pub(super) fn readable(body: &Body, limit: usize) -> Readable {
    let (envelope, content) = open(body);
    let (format, text) = match detect::read(content.as_bytes()) {
        _ if content.is_empty() => ("empty".to_owned(), String::new()),
        Some(Text { text, charset, .. }) => {
            let indented = (content.len() <= EDITABLE_BYTES).then(|| indent(&text)).flatten();
            let (kind, text) = indented.unwrap_or_else(|| ("text", text.chars().take(limit + 1).collect()));
            (format!("{kind}, {charset}"), text)
        }
        None => ("binary".to_owned(), hex_lines(&content.as_bytes()[..content.len().min(limit)])),
    };
    let end = text.char_indices().nth(limit).map(|(end, _)| end);
    let headers = envelope.iter().flat_map(Envelope::headers);
    let header = |(name, value): (&str, &[u8])| {
        (name.to_owned(), str::from_utf8(value).map_or_else(|_| hex::encode(value), str::to_owned))
    };
    Readable {
        format,
        headers: headers.map(header).collect(),
        text: printable::lines(&text[..end.unwrap_or(text.len())].replace("\r\n", "\n")).to_string(),
        is_cut: end.is_some(),
    }
}

/// A body as it appears in the edit form.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Editable {
    pub(super) text: String,
    pub(super) is_hex: bool,
}

/// `None` for a body that is too large.
pub(super) fn editable(body: &Body) -> Option<Editable> {
    let (_, content) = open(body);
    (content.len() <= EDITABLE_BYTES).then(|| match editable_text(&content) {
        Some(text) => Editable { text: text.text.into_owned(), is_hex: false },
        None => Editable { text: hex_lines(content.as_bytes()), is_hex: true },
    })
}

/// The body for the text of a form. It keeps the envelope, encoding and line endings of `old`. JSON and XML
/// must stay well-formed.
pub(super) fn edited(old: &Body, text: &str) -> Result<Body, String> {
    let (envelope, content) = open(old);
    let bytes = match editable_text(&content) {
        Some(like) => check_format(text, &like.text).and_then(|()| encode(text, &like))?,
        None => hex::decode(text.split_whitespace().collect::<String>())
            .map_err(|error| format!("the body must be pairs of hexadecimal digits: {error}"))?,
    };
    let Some(envelope) = envelope else { return Ok(Body::bytes(bytes)) };
    let new = Envelope::without_headers(Body::bytes(bytes));
    let new = envelope.headers().try_fold(new, |new, (name, value)| new.header(name, value));
    new.map(Body::from).map_err(|error| error.to_string())
}

fn check_format(new: &str, old: &str) -> Result<(), String> {
    match indent(old) {
        Some(("JSON", _)) => serde_json::from_str::<serde::de::IgnoredAny>(new)
            .map(drop)
            .map_err(|error| format!("the body was JSON, and this text is not valid JSON: {error}")),
        Some(_) if !new.contains('<') || indent_xml(new).is_none() => {
            Err("the body was XML, and this text is not well-formed XML".to_owned())
        }
        _ => Ok(()),
    }
}

/// A hash of the body, so that one edit does not silently overwrite another.
pub(super) fn version(body: &Body) -> String {
    hex::encode(digest(&SHA256, body.as_bytes()))
}

/// Splits a body into its envelope and content. A damaged envelope counts as content.
fn open(body: &Body) -> (Option<Envelope>, Body) {
    let envelope = Envelope::read(body).ok().flatten();
    let content = envelope.as_ref().map_or(body, Envelope::body).clone();
    (envelope, content)
}

/// The text of a body, if submitting it unchanged in a form would reproduce the same bytes, apart from a wrong XML
/// declaration, which an edit corrects.
fn editable_text(content: &Body) -> Option<Text<'_>> {
    let empty = Text { text: "".into(), charset: crate::client::Charset::Utf8, has_mark: false };
    let text = if content.is_empty() { empty } else { detect::read(content.as_bytes())? };
    let submitted =
        text.text.replace("\r\n", "\n").replace('\r', "\n").replace('\n', "\r\n").replace('\0', "\u{fffd}");
    let bytes = encode(&submitted, &text).ok()?;
    let corrected = redeclare_encoding(&text.text, text.charset);
    let is_only_corrected =
        corrected != text.text && text.charset.read(&bytes).is_some_and(|saved| saved.text == corrected);
    (bytes == content.as_bytes() || is_only_corrected).then_some(text)
}

/// A form submits every line break as CR LF.
fn encode(submitted: &str, like: &Text<'_>) -> Result<Vec<u8>, String> {
    let text =
        if like.text.contains("\r\n") { submitted.to_owned() } else { submitted.replace("\r\n", "\n") };
    let sent_as = if like.has_mark { SentAs::Marked(like.charset) } else { SentAs::Chosen(like.charset) };
    sent_as.encode(&text).map(Body::into_bytes).map_err(|error| error.to_string())
}

fn indent(text: &str) -> Option<(&'static str, String)> {
    match text.trim_start().chars().next()? {
        '{' | '[' => Some(("JSON", indent_json(text)?)),
        '<' => Some(("XML", indent_xml(text)?)),
        _ => None,
    }
}

/// Indents JSON by changing only white space. Parsing and reserializing would round large numbers, sort keys and drop
/// duplicate keys.
fn indent_json(text: &str) -> Option<String> {
    serde_json::from_str::<serde::de::IgnoredAny>(text).ok()?;

    let mut indented = String::new();
    let mut depth = 0;
    let mut is_in_string = false;
    let mut is_escaped = false;
    let mut previous = ' ';
    for character in text.chars() {
        if is_in_string {
            is_in_string = is_escaped || character != '"';
            is_escaped = !is_escaped && character == '\\';
        } else if character.is_whitespace() {
            continue;
        } else {
            let has_opened = matches!(previous, '{' | '[');
            let closes = matches!(character, '}' | ']');
            depth = depth + usize::from(has_opened) - usize::from(closes);
            if has_opened != closes || previous == ',' {
                indented.push('\n');
                indented.push_str(&"  ".repeat(depth.min(DEEPEST_INDENT)));
            } else if previous == ':' {
                indented.push(' ');
            }
            is_in_string = character == '"';
            previous = character;
        }
        indented.push(character);
    }

    Some(indented)
}

fn indent_xml(text: &str) -> Option<String> {
    let mut reader = quick_xml::Reader::from_str(text);
    let mut writer = quick_xml::Writer::new_with_indent(Vec::new(), b' ', 2);
    let mut depth = 0;
    let mut text_start = 0;

    loop {
        let text_end = usize::try_from(reader.buffer_position()).ok()?;
        let event = reader.read_event().ok()?;
        match event {
            // Text and its entity references are written together, before the next tag.
            Event::Text(_) | Event::GeneralRef(_) => continue,
            Event::Start(_) if depth == DEEPEST_INDENT => return None,
            Event::Start(_) => depth += 1,
            Event::End(_) => depth = depth.checked_sub(1)?,
            _ => {}
        }

        let between = text.get(text_start..text_end)?;
        if !between.trim().is_empty() {
            writer.write_event(Event::Text(BytesText::from_escaped(between))).ok()?;
        }
        if matches!(event, Event::Eof) {
            return String::from_utf8(writer.into_inner()).ok().filter(|_| depth == 0);
        }

        writer.write_event(event).ok()?;
        text_start = usize::try_from(reader.buffer_position()).ok()?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::TextEncoding;

    fn shown(body: &Body) -> String {
        readable(body, 1_000).text
    }

    #[test]
    fn json_is_indented_without_changing_a_value() {
        let body = Body::utf16(r#"{"z":12345678901234567890.10, "a":[1,{}],"s":"x\\\",{ :"}"#);
        let expected = "{\n  \"z\": 12345678901234567890.10,\n  \"a\": [\n    1,\n    {}\n  ],\n  \"s\": \"x\\\\\\\",{ :\"\n}";
        assert_eq!(shown(&body), expected);
        assert_eq!(shown(&Body::utf8("{\"not\": json}")), "{\"not\": json}");
    }

    #[test]
    fn xml_is_indented_without_changing_its_text() {
        let body = Body::utf8("<a x=\"1\"> <b>R &amp; D &lt;</b><c/></a>");
        assert_eq!(shown(&body), "<a x=\"1\">\n  <b>R &amp; D &lt;</b>\n  <c/>\n</a>");
        assert_eq!(shown(&Body::utf8("<open><tag>")), "<open><tag>");
    }

    #[test]
    fn long_and_binary_bodies_are_cut() {
        let binary = readable(&Body::bytes([0, 0, 0, 42, 0xff, 1].repeat(1_000)), 20);
        assert_eq!((binary.text.as_str(), binary.is_cut), ("00 00 00 2a ff 01 00", true));
        let text = readable(&Body::utf8("größer als ".repeat(100_000)), 6);
        assert_eq!((text.text.as_str(), text.is_cut), ("größer", true));
        assert_eq!(editable(&Body::utf8("x".repeat(EDITABLE_BYTES + 1))), None);
    }

    #[test]
    fn a_form_that_is_submitted_unchanged_keeps_every_byte() {
        let envelope = Envelope::new(Body::utf16("hello\nworld")).header("key", "7").unwrap();
        for body in [
            Body::utf8("\nfirst\nsecond\n"),
            Body::utf8("first\r\nsecond"),
            Body::utf8("mixed\r\nline\nendings\r"),
            Body::text("<a>Köln</a>", TextEncoding::MarkedUtf16),
            Body::bytes(*b"K\xf6ln"),
            Body::bytes(42_i32.to_be_bytes()),
            Body::empty(),
            envelope.into(),
        ] {
            let submitted = editable(&body).unwrap().text.replace("\r\n", "\n").replace(['\r', '\n'], "\r\n");
            assert_eq!(edited(&body, &submitted).unwrap(), body);
        }
    }

    #[test]
    fn an_edit_does_not_break_json_or_xml_but_can_repair_them() {
        assert!(edited(&Body::utf8("{\"a\":1}"), "{\"a\":").unwrap_err().contains("not valid JSON"));
        assert!(edited(&Body::utf8("<a/>"), "<a>").unwrap_err().contains("not well-formed XML"));
        assert_eq!(edited(&Body::utf8("{\"a\":"), "{\"a\":1}").unwrap(), Body::utf8("{\"a\":1}"));
    }

    #[test]
    fn an_edit_keeps_the_encoding_or_is_rejected() {
        assert_eq!(edited(&Body::utf16("hello"), "bye").unwrap(), Body::utf16("bye"));
        assert_eq!(edited(&Body::utf16("hello"), "歯").unwrap().to_text().unwrap(), "歯");
        let from_tsql = crate::client::Charset::Utf16.encode("<?xml version='1.0' encoding='utf-8'?><a/>");
        assert!(!editable(&Body::bytes(from_tsql.unwrap())).unwrap().is_hex);
        let declared = Body::xml("<?xml version='1.0' encoding='windows-1252'?><a>Köln</a>").unwrap();
        assert!(edited(&declared, "<a>Киев</a>").unwrap_err().contains("has no character"));
        assert!(edited(&Body::bytes(42_i32.to_be_bytes()), "2a f").unwrap_err().contains("hexadecimal"));
    }
}
