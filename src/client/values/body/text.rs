//! Writes text into a body and reads it back, in a named encoding or in the one that the bytes show.

use std::str;

use super::{Body, Charset, detect};
use crate::client::error::{Error, Result};

const UTF8_MARK: &[u8] = Charset::Utf8.mark();
const UTF16_MARK: &[u8] = Charset::Utf16.mark();

/// How text is written into a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TextEncoding {
    /// UTF-16LE without a byte order mark, as T-SQL sends an `nvarchar`.
    Utf16,
    /// UTF-16LE with a byte order mark, as `CAST(... AS xml)` expects.
    MarkedUtf16,
    /// UTF-8 without a byte order mark.
    Utf8,
    /// UTF-8 with a byte order mark, as some Windows programs write it.
    MarkedUtf8,
}

impl Body {
    /// Text in this encoding.
    #[must_use]
    pub fn text(text: &str, encoding: TextEncoding) -> Self {
        match encoding {
            TextEncoding::Utf16 => Self(utf16_bytes(text)),
            TextEncoding::MarkedUtf16 => Self([UTF16_MARK, &utf16_bytes(text)].concat()),
            TextEncoding::Utf8 => Self(text.as_bytes().to_vec()),
            TextEncoding::MarkedUtf8 => Self([UTF8_MARK, text.as_bytes()].concat()),
        }
    }

    /// Text as T-SQL sends an `nvarchar`: UTF-16LE without a byte order mark.
    /// `CAST(message_body AS nvarchar(max))` reads it.
    ///
    /// # Examples
    /// ```
    /// assert_eq!(ssbroker::Body::utf16("hi").as_bytes(), b"h\0i\0");
    /// ```
    #[must_use]
    pub fn utf16(text: &str) -> Self {
        Self::text(text, TextEncoding::Utf16)
    }

    /// Text as UTF-8.
    ///
    /// # Examples
    /// ```
    /// assert_eq!(ssbroker::Body::utf8("hi").as_bytes(), b"hi");
    /// ```
    #[must_use]
    pub fn utf8(text: impl Into<String>) -> Self {
        Self(text.into().into_bytes())
    }

    /// Text in this encoding, without a byte order mark. `CAST(message_body AS varchar(max))` reads
    /// [`Charset::Windows1252`] in a database with a Latin1 collation.
    ///
    /// # Errors
    /// [`ErrorKind::Value`](crate::client::ErrorKind::Value) if the encoding lacks a character of the text.
    pub fn text_in(text: &str, charset: Charset) -> Result<Self> {
        let lacks = |character| Error::value(format!("{charset} has no character {character:?}; use utf-16"));
        charset.encode(text).map(Self).map_err(lacks)
    }

    /// Reads the text of any usual sender: `nvarchar`, `xml`, `varchar` with a Latin1 or UTF-8 collation, and
    /// UTF-8 or UTF-16 with or without a byte order mark. An [`Envelope`](crate::client::Envelope) is unpacked.
    ///
    /// ```
    /// # fn main() -> Result<(), ssbroker::Error> {
    /// use ssbroker::Body;
    ///
    /// assert_eq!(Body::utf16("Привет").to_text()?, "Привет"); // SEND (N'Привет')
    /// assert_eq!(Body::bytes(*b"K\xf6ln").to_text()?, "Köln"); // SEND ('Köln')
    /// assert_eq!(Body::utf8("你好").to_text()?, "你好");
    /// assert!(Body::bytes(42_i32.to_be_bytes()).to_text().is_err()); // SEND (42)
    /// # Ok(()) }
    /// ```
    ///
    /// A message does not say what its encoding is, so this method works it out from the bytes. A few short bodies
    /// are text in two encodings: `ok` in UTF-8 has the bytes of `歯` in UTF-16, and is read as `ok`. If all senders
    /// use the same encoding, [`to_text_in`](Self::to_text_in) is exact.
    ///
    /// # Errors
    /// [`ErrorKind::BodyUnreadable`](crate::client::ErrorKind::BodyUnreadable) for binary data, for other code
    /// pages, if no encoding is clearly the best, and for a damaged envelope.
    pub fn to_text(&self) -> Result<String> {
        let content = self.content()?;
        detect::read(content).map(|read| read.text.into_owned()).ok_or_else(|| {
            Error::unreadable(format!(
                "the body ({} bytes) is not text, or its encoding is unclear; name the encoding with `to_text_in`",
                content.len()
            ))
        })
    }

    /// Reads text in this encoding, skipping a byte order mark. An [`Envelope`](crate::client::Envelope) is
    /// unpacked.
    ///
    /// # Errors
    /// [`ErrorKind::BodyUnreadable`](crate::client::ErrorKind::BodyUnreadable) if the bytes are invalid in that
    /// encoding, and for a damaged envelope.
    pub fn to_text_in(&self, charset: Charset) -> Result<String> {
        let read = charset.read(self.content()?).map(|read| read.text.into_owned());
        read.ok_or_else(|| Error::unreadable(format!("the body is not valid {charset}")))
    }

    /// Reads the body as UTF-16LE text, skipping a byte order mark.
    ///
    /// # Errors
    /// [`ErrorKind::BodyUnreadable`](crate::client::ErrorKind::BodyUnreadable) for an odd number of bytes or
    /// an unpaired surrogate.
    pub fn to_utf16(&self) -> Result<String> {
        let bytes = self.0.strip_prefix(UTF16_MARK).unwrap_or(&self.0);
        decode_utf16(bytes, u16::from_le_bytes)
    }

    /// Reads the body as UTF-8 text, skipping a byte order mark.
    ///
    /// # Errors
    /// [`ErrorKind::BodyUnreadable`](crate::client::ErrorKind::BodyUnreadable) when it is not UTF-8; the text
    /// gives the position of the first invalid byte.
    ///
    /// # Examples
    /// ```
    /// let body = ssbroker::Body::utf8("one teapot");
    /// assert_eq!(body.to_utf8()?, "one teapot");
    /// # Ok::<_, ssbroker::Error>(())
    /// ```
    pub fn to_utf8(&self) -> Result<&str> {
        let bytes = self.0.strip_prefix(UTF8_MARK).unwrap_or(&self.0);
        str::from_utf8(bytes).map_err(|error| {
            let at = error.valid_up_to();
            Error::unreadable(format!("the body is not utf-8: byte {at} is invalid")).with_cause(error)
        })
    }
}

/// Decodes UTF-16 in either byte order, without a mark.
pub(super) fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String> {
    if !bytes.len().is_multiple_of(2) {
        return Err(Error::unreadable(format!("the body is not utf-16: it has {} bytes", bytes.len())));
    }
    let units: Vec<u16> = bytes.chunks_exact(2).map(|pair| unit([pair[0], pair[1]])).collect();
    String::from_utf16(&units).map_err(|error| {
        Error::unreadable("the body is not utf-16: it has an unpaired surrogate").with_cause(error)
    })
}

fn utf16_bytes(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::error::ErrorKind;
    use crate::client::values::Envelope;

    #[test]
    fn text_is_read_back_in_the_encoding_it_was_written_in_with_and_without_a_mark() {
        for text in ["", "a", "größe 💡"] {
            for encoding in [TextEncoding::Utf16, TextEncoding::MarkedUtf16] {
                assert_eq!(Body::text(text, encoding).to_utf16().unwrap(), text);
            }
            for encoding in [TextEncoding::Utf8, TextEncoding::MarkedUtf8] {
                assert_eq!(Body::text(text, encoding).to_utf8().unwrap(), text);
            }
        }
        assert_eq!(Body::utf16("ab").as_bytes(), b"a\0b\0");
        assert_eq!(Body::text("a", TextEncoding::MarkedUtf16).as_bytes(), b"\xff\xfea\0");
        assert_eq!(Body::text("a", TextEncoding::MarkedUtf8).as_bytes(), b"\xef\xbb\xbfa");
    }

    #[test]
    fn text_is_read_from_any_usual_sender_and_out_of_an_envelope() {
        for charset in Charset::ALL {
            let body = Body::text_in("Grüße", charset).unwrap();
            for body in [Envelope::new(body.clone()).into(), body] {
                assert_eq!(body.to_text().unwrap(), "Grüße", "{charset}");
                assert_eq!(body.to_text_in(charset).unwrap(), "Grüße", "{charset}");
            }
        }
        assert_eq!(Body::empty().to_text().unwrap(), "");
        assert_eq!(Body::utf16("歯").to_text_in(Charset::Utf16).unwrap(), "歯");
    }

    #[test]
    fn text_is_never_mangled_to_avoid_an_error() {
        let binary = Body::bytes([0xff, 0, 1]);
        assert!(binary.to_text().unwrap_err().to_string().contains("`to_text_in`"));
        assert_eq!(binary.to_text_in(Charset::Utf8).unwrap_err().kind(), ErrorKind::BodyUnreadable);
        assert!(Body::text_in("Łódź", Charset::Windows1252).unwrap_err().to_string().contains("'Ł'"));
        let whole = Body::from(Envelope::new(Body::utf8("text")));
        let cut_off = Body::bytes(&whole.as_bytes()[..whole.len() - 1]);
        assert!(cut_off.to_text().unwrap_err().to_string().contains("truncated"));
    }

    #[test]
    fn what_is_not_the_named_encoding_is_refused_with_the_reason() {
        let text = |error: Error| error.to_string();
        assert!(text(Body::bytes(*b"abc").to_utf16().unwrap_err()).contains("3 bytes"));
        assert!(text(Body::bytes([0x00, 0xd8]).to_utf16().unwrap_err()).contains("surrogate"));
        assert!(text(Body::bytes([b'a', 0xff]).to_utf8().unwrap_err()).contains("byte 1"));
    }
}
