//! Reads text of any length line by line. Memory use depends only on the longest line.

use std::io::{self, Read};

use encoding_rs::Decoder;

use super::{NotText, Piece, line_end};
use crate::client::Charset;

/// How many bytes are read at once.
const CHUNK: usize = 64 << 10;

/// Why the next line cannot be read.
#[derive(Debug)]
pub(crate) enum LineError {
    Io(io::Error),
    NotText(NotText),
    /// The line is longer than the limit.
    TooLong,
}

/// The lines of a stream.
pub(crate) struct LineReader<R> {
    source: R,
    limit: u64,
    decoder: Decoder,
    /// `None` until the first text has been read.
    line_end: Option<char>,
    chunk: Vec<u8>,
    /// Decoded text. The part before `start` has been returned, and the part before `searched` has no line end.
    text: String,
    start: usize,
    searched: usize,
    /// What follows `text`: more input, nothing, or an invalid character.
    rest: Rest,
    line: u64,
}

enum Rest {
    More,
    Nothing,
    Invalid(String),
}

impl<R: Read> LineReader<R> {
    /// A reader of lines that have at most `limit` bytes in UTF-8.
    pub(crate) fn new(source: R, named: Option<Charset>, limit: u64) -> Self {
        Self {
            source,
            limit,
            decoder: named.unwrap_or(Charset::Utf8).encoding().new_decoder(),
            line_end: None,
            chunk: vec![0; CHUNK],
            text: String::new(),
            start: 0,
            searched: 0,
            rest: Rest::More,
            line: 0,
        }
    }

    /// The number of the line that [`next_line`](Self::next_line) last returned or failed on, counted from 1.
    pub(crate) fn line(&self) -> u64 {
        self.line
    }

    /// The next line without its line end, or `None` after the last. All lines before an error are returned.
    pub(crate) fn next_line(&mut self) -> Result<Option<&str>, LineError> {
        self.line += 1;
        let end = loop {
            if let Some(at) = self.text[self.searched..].find(self.line_end.unwrap_or('\n')) {
                break self.searched + at;
            }
            self.searched = self.text.len();
            // The last byte may be the CR of a CRLF.
            if (self.searched - self.start).saturating_sub(1) as u64 > self.limit {
                return Err(LineError::TooLong);
            }
            match &self.rest {
                Rest::More => self.fill().map_err(LineError::Io)?,
                Rest::Nothing if self.start == self.text.len() => return Ok(None),
                Rest::Nothing => break self.text.len(),
                Rest::Invalid(reason) => {
                    return Err(LineError::NotText(NotText { line: self.line, reason: reason.clone() }));
                }
            }
        };

        let line = &self.text[self.start..end];
        let line = line.strip_suffix('\r').unwrap_or(line);
        self.start = self.text.len().min(end + 1);
        self.searched = self.start;
        if line.len() as u64 > self.limit { Err(LineError::TooLong) } else { Ok(Some(line)) }
    }

    /// Drops the text that has been returned and decodes the next chunk.
    fn fill(&mut self) -> io::Result<()> {
        self.text.drain(..self.start);
        self.searched -= std::mem::take(&mut self.start);

        let length = loop {
            match self.source.read(&mut self.chunk) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                read => break read?,
            }
        };
        let is_last = length == 0;
        let piece = Piece::decode(&mut self.decoder, &self.chunk[..length], is_last);
        self.text.push_str(&piece.text);
        self.rest = match piece.problem {
            Some(reason) => Rest::Invalid(reason),
            None if is_last => Rest::Nothing,
            None => Rest::More,
        };

        if self.line_end.is_none() && !self.text.is_empty() {
            // A CR at the end of the chunk may be the first half of a CRLF.
            self.line_end = Some(line_end(self.text.trim_end_matches('\r')));
        }
        Ok(())
    }
}
