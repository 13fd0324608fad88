//! The reader of text files: configurations, secrets, scripts, bodies, snapshots and JSON lines.
//!
//! A byte order mark decides. Without one, a file is in the encoding that the caller or its XML declaration names, or else
//! in UTF-8. [`decode`] converts a whole file, and [`LineReader`] streams input of any length. Line ends are kept. This
//! module does not know what the text means, and its errors never quote the text.

mod lines;
#[cfg(test)]
mod tests;

use std::fmt;
use std::io::{self, Read};

use encoding_rs::{Decoder, DecoderResult};

pub(crate) use lines::{LineError, LineReader};

use crate::client::{Charset, declared_charset};

/// Decoded text and the encoding that its bytes had.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Decoded {
    /// The text, without its byte order mark.
    pub(crate) text: String,
    pub(crate) charset: Charset,
    pub(crate) has_mark: bool,
}

/// The bytes are not text in the encoding in which they were read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotText {
    line: u64,
    reason: String,
}

impl NotText {
    /// The line of the first invalid byte, counted from 1.
    pub(crate) fn line(&self) -> u64 {
        self.line
    }

    /// Adds a suggested fix.
    pub(crate) fn suggesting(mut self, fix: &str) -> Self {
        self.reason = format!("{}; {fix}", self.reason);
        self
    }
}

impl fmt::Display for NotText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.reason)
    }
}

impl std::error::Error for NotText {}

/// Reads `source` to its end. Returns `None` as soon as it has more than `limit` bytes.
pub(crate) fn read_at_most(source: impl Read, limit: u64) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    let read = source.take(limit.saturating_add(1)).read_to_end(&mut bytes)?;
    Ok((read as u64 <= limit).then_some(bytes))
}

/// Decodes a whole file. A byte order mark takes precedence over `named`.
pub(crate) fn decode(bytes: &[u8], named: Option<Charset>) -> Result<Decoded, NotText> {
    let charset = named.or_else(|| declared_charset(bytes)).unwrap_or(Charset::Utf8);
    let mut decoder = charset.encoding().new_decoder();
    let Piece { text, problem } = Piece::decode(&mut decoder, bytes, true);
    if let Some(reason) = problem {
        return Err(NotText { line: text.matches(line_end(&text)).count() as u64 + 1, reason });
    }
    Ok(Decoded {
        text,
        charset: Charset::of(decoder.encoding()),
        has_mark: Charset::marked_in(bytes).is_some(),
    })
}

/// The text of some bytes of a file, up to the first problem.
struct Piece {
    text: String,
    problem: Option<String>,
}

impl Piece {
    fn decode(decoder: &mut Decoder, bytes: &[u8], is_last: bool) -> Self {
        let longest = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
        let mut text = String::with_capacity(longest.unwrap_or_default());
        let (result, _) = decoder.decode_to_string_without_replacement(bytes, &mut text, is_last);

        let problem = if let Some(at) = text.find('\0') {
            text.truncate(at);
            Some(
                "it has a NUL character, as UTF-16 without a byte order mark, UTF-32 and binary data do"
                    .to_owned(),
            )
        } else if result == DecoderResult::InputEmpty {
            None
        } else {
            Some(format!("it is not {} text", decoder.encoding().name()))
        };
        Self { text, problem }
    }
}

/// The character that ends the lines of `text`: CR in a file that has no LF, as classic Mac OS wrote them.
pub(crate) fn line_end(text: &str) -> char {
    if !text.contains('\n') && text.contains('\r') { '\r' } else { '\n' }
}

/// Converts lines that end in a bare CR, for parsers that accept only LF and CRLF.
pub(crate) fn with_line_feeds(text: String) -> String {
    if line_end(&text) == '\r' { text.replace('\r', "\n") } else { text }
}
