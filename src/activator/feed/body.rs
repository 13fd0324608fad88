//! Message bodies as the feed protocol and the command line write them: as text where the client library reads
//! text, and otherwise as base64. Pure.

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};

use super::envelope_headers::EnvelopeHeaders;
use crate::activator::config::BodyEncoding;
use crate::activator::text::{content_type, file};
use crate::client::{Body, Charset, Envelope, SentAs, Text, detect};

/// How the encoding of a body is found.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Decoding {
    /// Use the `charset` of the envelope, or else detect the encoding from the bytes of the body.
    #[default]
    Detect,
    /// Use the encoding that the user has named.
    Named(BodyEncoding),
    /// Use this encoding, unless the bytes show another.
    Expected(Charset),
}

impl From<Option<BodyEncoding>> for Decoding {
    fn from(named: Option<BodyEncoding>) -> Self {
        named.map_or(Self::Detect, Self::Named)
    }
}

/// A body whose envelope, if it had one, is unpacked.
pub(crate) struct Content<'a> {
    headers: Option<Vec<(String, Vec<u8>)>>,
    bytes: &'a [u8],
    decoding: Decoding,
}

impl<'a> Content<'a> {
    /// Unpacks a body. A damaged envelope is not unpacked, and the whole body is written as base64.
    pub(crate) fn of(body: &'a Body, decoding: Decoding) -> Self {
        let as_bytes = Decoding::Named(BodyEncoding::Bytes);
        match body.unpack() {
            Ok((headers, bytes)) if decoding != as_bytes => Self { headers, bytes, decoding },
            _ => Self { headers: None, bytes: body.as_bytes(), decoding: as_bytes },
        }
    }

    /// The first value of a header of the envelope, if it is text.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        let (_, value) = self.headers.as_ref()?.iter().find(|(other, _)| other == name)?;
        std::str::from_utf8(value).ok()
    }

    /// All headers of the envelope, in their order.
    pub(crate) fn headers(&self) -> &[(String, Vec<u8>)] {
        self.headers.as_deref().unwrap_or_default()
    }

    /// Whether a body that is not text comes as a surprise.
    pub(crate) fn is_meant_as_text(&self) -> bool {
        self.decoding != Decoding::Named(BodyEncoding::Bytes)
    }

    pub(crate) fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// The fields for a line that holds the body itself.
    pub(crate) fn into_fields(self) -> BodyFields {
        self.into_fields_with(None)
    }

    /// Like `into_fields`, but if `file` is given, the fields refer to that file instead of holding the body.
    pub(super) fn into_fields_with(self, file: Option<&Path>) -> BodyFields {
        let inline = || match self.text() {
            Some(Text { text, charset, has_mark }) => {
                FedBody::Text { text: text.into_owned(), encoding: charset, bom: has_mark }
            }
            None => FedBody::Base64 { base64: STANDARD.encode(self.bytes) },
        };
        let in_file = |path: &Path| {
            let text = self.text();
            FedBody::File {
                file: path.display().to_string(),
                encoding: text.as_ref().map(|text| text.charset),
                bom: text.is_some_and(|text| text.has_mark),
            }
        };
        let body = file.map(in_file).or_else(|| (!self.bytes.is_empty()).then(inline));
        BodyFields { headers: self.headers.map(EnvelopeHeaders::new), body }
    }

    /// The default encoding of replies: the encoding of this body, or UTF-16 if this body is not text.
    pub(crate) fn encoding_of_replies(&self) -> SentAs {
        match (self.decoding, self.text().map(|read| read.charset)) {
            (Decoding::Named(BodyEncoding::Text(named)), _) => SentAs::Named(named),
            // T-SQL cannot read big-endian text.
            (_, None | Some(Charset::Utf16Be)) => SentAs::DEFAULT,
            (_, Some(charset)) => SentAs::Chosen(charset),
        }
    }

    /// The body as text, if it is text.
    pub(crate) fn text(&self) -> Option<Text<'a>> {
        match self.decoding {
            Decoding::Detect => self.declared_text().or_else(|| detect::read(self.bytes)),
            Decoding::Named(BodyEncoding::Text(charset)) => charset.read(self.bytes),
            Decoding::Named(BodyEncoding::Bytes) => None,
            Decoding::Expected(charset) => detect::read_expecting(self.bytes, charset),
        }
    }

    /// The body in the `charset` of its envelope, if it is valid in that.
    fn declared_text(&self) -> Option<Text<'a>> {
        let mut parts = content_type::parts(self.header(Envelope::CONTENT_TYPE)?);
        let declared: Charset = parts.find_map(content_type::as_charset)?.parse().ok()?;
        let file::Decoded { text, charset, has_mark } = file::decode(self.bytes, Some(declared)).ok()?;
        Some(Text { text: text.into(), charset, has_mark })
    }
}

/// The fields `body` and `headers` of a line.
#[derive(Debug, Serialize)]
pub(crate) struct BodyFields {
    #[serde(skip_serializing_if = "Option::is_none")]
    headers: Option<EnvelopeHeaders>,
    /// `None` for an empty body. Shell handlers rely on this being the last field.
    body: Option<FedBody>,
}

impl BodyFields {
    /// Whether there is a body, and it is not text.
    pub(super) fn is_binary(&self) -> bool {
        matches!(self.body, Some(FedBody::Base64 { .. } | FedBody::File { encoding: None, .. }))
    }
}

/// A body on its way to the handler.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
enum FedBody {
    Text {
        /// The text, without a byte order mark.
        text: String,
        encoding: Charset,
        /// Whether the body begins with a byte order mark.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        bom: bool,
    },
    Base64 {
        base64: String,
    },
    /// The body is in a file, which the handler may use until it has answered.
    File {
        /// The absolute path.
        file: String,
        /// The encoding of the file, if it holds text.
        #[serde(skip_serializing_if = "Option::is_none")]
        encoding: Option<Charset>,
        /// Whether the file begins with a byte order mark.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        bom: bool,
    },
}

/// A body on its way from the handler.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
pub(crate) enum AnsweredBody {
    /// `{"text":"..","encoding":"utf-8"}`; the encoding may be left out.
    Text(TextBody),
    /// `{"base64":".."}`.
    Base64(Base64Body),
}

/// Text in an answer.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TextBody {
    text: String,
    encoding: Option<Charset>,
    /// Whether to write a byte order mark.
    #[serde(default)]
    bom: bool,
}

/// Bytes in an answer.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Base64Body {
    base64: String,
}

impl AnsweredBody {
    /// The bytes to send. `default` is the encoding of text that names none.
    pub(crate) fn to_bytes(&self, default: SentAs) -> Result<Vec<u8>, String> {
        match self {
            Self::Text(TextBody { text, encoding, bom }) => {
                let sent_as = encoding.map_or(default, SentAs::Named);
                let sent_as = if *bom { SentAs::Marked(sent_as.charset()) } else { sent_as };
                sent_as.encode(text).map(Body::into_bytes).map_err(|error| error.to_string())
            }
            Self::Base64(Base64Body { base64 }) => {
                STANDARD.decode(base64).map_err(|error| format!("the base64 of a body is not valid: {error}"))
            }
        }
    }

    /// The bytes of a reply to a message in this encoding. Text that names no encoding and does not fit into the
    /// message's code page is sent as UTF-16, since the handler has done nothing wrong.
    pub(super) fn into_reply(self, of_message: SentAs) -> Result<Vec<u8>, String> {
        self.to_bytes(of_message).or_else(|_| self.to_bytes(SentAs::DEFAULT))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{AnsweredBody, Body, BodyEncoding, Charset, Content, Decoding, SentAs};
    use crate::client::Envelope;

    const UTF8: SentAs = SentAs::Chosen(Charset::Utf8);

    fn utf16(text: &str) -> Vec<u8> {
        Body::utf16(text).into_bytes()
    }

    fn fields(body: impl Into<Body>, decoding: Decoding) -> Value {
        serde_json::to_value(Content::of(&body.into(), decoding).into_fields()).unwrap()
    }

    fn fed(bytes: &[u8]) -> String {
        serde_json::to_string(&Content::of(&bytes.into(), Decoding::Detect).into_fields().body).unwrap()
    }

    #[test]
    fn a_named_encoding_is_not_second_guessed_and_invalid_bytes_are_base64() {
        let body = |bytes: &[u8], charset| {
            fields(bytes, Decoding::Named(BodyEncoding::Text(charset)))["body"].take()
        };
        assert_eq!(body(b"ok", Charset::Utf16), json!({"text": "歯", "encoding": "utf-16"}));
        assert_eq!(
            body(b"\xc3\xa4", Charset::Windows1252),
            json!({"text": "Ã¤", "encoding": "windows-1252"})
        );
        assert_eq!(body(b"\xe4", Charset::Utf8), json!({"base64": "5A=="}));
        assert_eq!(body(b"abc", Charset::Utf16), json!({"base64": "YWJj"}));
        assert_eq!(fields(b"abc", Decoding::Named(BodyEncoding::Bytes)), json!({"body": {"base64": "YWJj"}}));
    }

    #[test]
    fn an_envelope_is_unpacked_unless_it_is_damaged_or_bytes_are_asked_for() {
        let envelope = Envelope::new(Body::utf16("да")).identified(uuid::Uuid::nil());
        let envelope = envelope.header("to", "a").unwrap().header("key", [0xff]).unwrap().header("to", "b");
        let packed = Body::from(envelope.unwrap());
        assert_eq!(
            fields(packed.clone(), Decoding::Detect),
            json!({
                "body": {"text": "да", "encoding": "utf-16"},
                "headers": {"message-id": uuid::Uuid::nil().to_string(), "to": ["a", "b"], "key": {"base64": "/w=="}},
            })
        );
        let damaged = Body::from(&packed.as_bytes()[..packed.len() - 1]);
        for (body, decoding) in [(damaged, Decoding::Detect), (packed, Decoding::Named(BodyEncoding::Bytes))]
        {
            let fields = fields(body.clone(), decoding);
            let answered: AnsweredBody = serde_json::from_value(fields["body"].clone()).unwrap();
            assert_eq!(answered.to_bytes(UTF8).unwrap(), body.as_bytes());
            assert_eq!(fields.get("headers"), None);
        }
    }

    #[test]
    fn every_body_is_read_back_byte_for_byte() {
        let pieces: [&[u8]; 12] = [
            b"",
            b"\xff\xfe",
            b"\xfe\xff",
            b"\xef\xbb\xbf",
            b"a\0",
            b"\0a",
            b"K\xf6ln",
            b"\x81",
            b"\x80",
            b"\xc3\xa4",
            b"\x3d\xd8",
            b"\r\n",
        ];
        let named = ["utf-16", "utf-8", "windows-1252", "windows-1250", "bytes"];
        let named = named.map(|name| Decoding::Named(BodyEncoding::parse(name).unwrap()));
        for decoding in named.into_iter().chain([Decoding::Detect]) {
            for number in 1..pieces.len().pow(3) {
                let bytes = [number % 12, number / 12 % 12, number / 144].map(|at| pieces[at]).concat();
                let answered: AnsweredBody =
                    serde_json::from_value(fields(&bytes[..], decoding)["body"].take()).unwrap();
                assert_eq!(answered.to_bytes(UTF8).unwrap(), bytes, "{decoding:?}");
            }
        }
    }

    #[test]
    fn a_reply_leaves_the_code_page_of_its_message_only_when_it_has_to() {
        let reply = |json| {
            serde_json::from_value::<AnsweredBody>(json)
                .unwrap()
                .into_reply(SentAs::Named(Charset::Windows1252))
        };
        assert_eq!(reply(json!({"text": "ö"})), Ok(vec![0xf6]));
        assert_eq!(reply(json!({"text": "я"})), Ok(utf16("я")));
        assert!(reply(json!({"text": "я", "encoding": "windows-1252"})).unwrap_err().contains("'я'"));
    }

    #[test]
    fn text_is_text_and_says_what_it_was() {
        let marked = [&b"\xff\xfe"[..], &utf16("ä")].concat();
        for (bytes, expected) in [
            (&b"{\"a\":1}"[..], r#"{"text":"{\"a\":1}","encoding":"utf-8"}"#),
            (b"\xef\xbb\xbf<a/>", r#"{"text":"<a/>","encoding":"utf-8","bom":true}"#),
            (&utf16("<a/>"), r#"{"text":"<a/>","encoding":"utf-16"}"#),
            (&utf16("Grüße\n😀"), r#"{"text":"Grüße\n😀","encoding":"utf-16"}"#),
            (&marked, r#"{"text":"ä","encoding":"utf-16","bom":true}"#),
            (b"", "null"),
        ] {
            assert_eq!(fed(bytes), expected);
        }
    }

    #[test]
    fn anything_else_is_base64() {
        for (bytes, expected) in [
            (&b"\x00"[..], "AA=="),
            (b"M\xfcller", "TfxsbGVy"),
            (b"\xff\xfe\x00\xd8", "//4A2A=="),
            (b"\xff\xfea", "//5h"),
            (b"abc\xff\x00", "YWJj/wA="),
        ] {
            assert_eq!(fed(bytes), format!(r#"{{"base64":"{expected}"}}"#), "{bytes:?}");
        }
    }

    #[test]
    fn answers_become_the_bytes_they_mean() {
        let bytes = |json: &str, default| {
            serde_json::from_str::<AnsweredBody>(json).unwrap().to_bytes(SentAs::Chosen(default))
        };
        assert_eq!(bytes(r#"{"text":"ä"}"#, Charset::Utf16), Ok(vec![0xe4, 0]));
        assert_eq!(bytes(r#"{"text":"ä"}"#, Charset::Utf8), Ok(vec![0xc3, 0xa4]));
        assert_eq!(bytes(r#"{"text":"a","encoding":"utf-8"}"#, Charset::Utf16), Ok(vec![b'a']));
        for (json, expected) in [
            (r#"{"text":"歯"}"#, &b"\xff\xfeok"[..]),
            (r#"{"text":"歯","bom":true}"#, b"\xff\xfeok"),
            (r#"{"text":"歯","encoding":"utf-16"}"#, b"ok"),
        ] {
            assert_eq!(bytes(json, Charset::Utf16).unwrap(), expected);
        }
        assert_eq!(bytes(r#"{"base64":"AQI="}"#, Charset::Utf8), Ok(vec![1, 2]));
        assert!(bytes(r#"{"base64":"?"}"#, Charset::Utf8).unwrap_err().contains("base64"));
    }

    #[test]
    fn an_answer_with_anything_else_in_it_is_refused() {
        for json in [
            r#"{"text":"a","base64":"AA=="}"#,
            r#"{"file":"/x"}"#,
            r#"{"text":"a","encoding":"ebcdic"}"#,
            "{}",
        ] {
            assert!(serde_json::from_str::<AnsweredBody>(json).is_err(), "{json}");
        }
    }
}
