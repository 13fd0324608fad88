//! Character strings as UTF-16 code units, which is what SQL Server stores and compares.
//!
//! Code-page text (`char`, `varchar`) is kept as UTF-16 too; its bytes are made on demand (code page 1252).

use std::cmp::Ordering;
use std::sync::Arc;

use super::best_fit::substitute;
use super::collation::Collation;
use super::named_collation::NamedCollation;

/// A character string. Unpaired surrogates survive: a body cast to `nvarchar` and back keeps its bytes.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Text {
    units: Arc<[u16]>,
    unicode: bool,
    collation: Collation,
}

impl Text {
    /// Unicode text in the default collation.
    pub fn unicode(text: &str) -> Text {
        Text { units: units_of(text), unicode: true, collation: Collation::DEFAULT }
    }

    /// Code-page text in the default collation; a character that code page 1252 lacks becomes a similar character or
    /// `?`.
    pub fn code_page(text: &str) -> Text {
        let (bytes, _, lossy) = encoding_rs::WINDOWS_1252.encode(text);
        if lossy {
            let replaced: String =
                text.chars().map(|c| if in_code_page(c) { c } else { substitute(c) }).collect();
            return Text::from_units(replaced.encode_utf16().collect(), false);
        }
        Text::from_code_page_bytes(&bytes)
    }

    /// Text from code units.
    pub fn from_units(units: Vec<u16>, unicode: bool) -> Text {
        Text { units: units.into(), unicode, collation: Collation::DEFAULT }
    }

    /// Unicode text from UTF-16LE bytes; an odd last byte is taken as the low half of a unit, as the server
    /// does.
    pub fn from_utf16_bytes(bytes: &[u8]) -> Text {
        let (pairs, rest) = bytes.as_chunks::<2>();
        let pairs = pairs.iter().map(|pair| u16::from_le_bytes(*pair));
        let mut units: Vec<u16> = pairs.collect();
        units.extend(rest.iter().map(|low| u16::from(*low)));
        Text::from_units(units, true)
    }

    /// Code-page text from bytes of code page 1252.
    pub fn from_code_page_bytes(bytes: &[u8]) -> Text {
        let (text, _) = encoding_rs::WINDOWS_1252.decode_without_bom_handling(bytes);
        Text { units: units_of(&text), unicode: false, collation: Collation::DEFAULT }
    }

    /// The same text in another collation.
    pub fn with_collation(mut self, collation: Collation) -> Text {
        self.collation = collation;
        self
    }

    /// The code units.
    pub fn units(&self) -> &[u16] {
        &self.units
    }

    /// The text as a `String`. More direct than `to_string`.
    pub(crate) fn to_utf8(&self) -> String {
        let mut bytes = vec![0; self.units.len() * 3];
        let length = encoding_rs::mem::convert_utf16_to_utf8(&self.units, &mut bytes);
        bytes.truncate(length);
        String::from_utf8(bytes).expect("the conversion makes UTF-8 of whatever it is given")
    }

    /// Whether this is `nchar`, `nvarchar` or `ntext`.
    pub fn is_unicode(&self) -> bool {
        self.unicode
    }

    /// The collation comparisons use.
    pub fn collation(&self) -> Collation {
        self.collation
    }

    /// The bytes as stored and sent: UTF-16LE for Unicode text, code page 1252 otherwise.
    pub fn bytes(&self) -> Vec<u8> {
        if self.unicode {
            return self.units.iter().flat_map(|unit| unit.to_le_bytes()).collect();
        }
        encoding_rs::WINDOWS_1252.encode(&self.to_string()).0.into_owned()
    }

    /// Compares using the collation of `self`, ignoring trailing blanks as SQL comparison does.
    pub fn compare(&self, other: &Text) -> Ordering {
        NamedCollation::from(self.collation).compare(&self.units, &other.units)
    }
}

impl std::fmt::Display for Text {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.to_utf8())
    }
}

/// ASCII needs no decoding, and only one allocation.
fn units_of(text: &str) -> Arc<[u16]> {
    if text.is_ascii() { text.bytes().map(u16::from).collect() } else { text.encode_utf16().collect() }
}

fn in_code_page(c: char) -> bool {
    !encoding_rs::WINDOWS_1252.encode(c.encode_utf8(&mut [0; 4])).2
}
