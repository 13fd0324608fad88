//! The character encodings that message text can have, and the conversion between text and bytes. Pure.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

use crate::client::error::Error;

/// The bytes that code page 1252 leaves undefined. Decoders turn them into the control characters of the same
/// number.
const UNDEFINED_IN_1252: [u8; 5] = [0x81, 0x8d, 0x8f, 0x90, 0x9d];

/// The character encoding of a text body. Parse a name to get a code page other than 1252:
///
/// ```
/// let czech = "windows-1250".parse()?;
/// assert_eq!(ssbroker::Body::bytes(*b"H\xf8ivna").to_text_in(czech)?, "Hřivna");
/// # Ok::<_, ssbroker::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Charset {
    /// UTF-8, which includes ASCII and `varchar` with a UTF-8 collation.
    Utf8,
    /// UTF-16 little-endian, the encoding of `nvarchar` and `xml`.
    Utf16,
    /// UTF-16 big-endian, which Java writes by default.
    Utf16Be,
    /// Code page 1252, the encoding of `varchar` with a Latin1 collation.
    Windows1252,
    /// Another code page, parsed from its name.
    Other(CodePage),
}

/// A code page without a variant of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CodePage {
    name: &'static str,
    encoding: &'static Encoding,
}

impl Charset {
    // `encoding_rs` takes these two for code page 1252, and so would write characters that they lack.
    const ASCII: Self = Self::Other(CodePage { name: "us-ascii", encoding: &encoding_rs::UTF_8_INIT });
    const LATIN_1: Self =
        Self::Other(CodePage { name: "iso-8859-1", encoding: &encoding_rs::WINDOWS_1252_INIT });

    pub(crate) fn of(encoding: &'static Encoding) -> Self {
        let variants = [Self::Utf8, Self::Utf16, Self::Utf16Be, Self::Windows1252];
        let variant = variants.into_iter().find(|charset| charset.encoding() == encoding);
        variant.unwrap_or(Self::Other(CodePage { name: encoding.name(), encoding }))
    }

    pub(crate) fn encoding(self) -> &'static Encoding {
        match self {
            Self::Utf8 => UTF_8,
            Self::Utf16 => UTF_16LE,
            Self::Utf16Be => UTF_16BE,
            Self::Windows1252 => WINDOWS_1252,
            Self::Other(page) => page.encoding,
        }
    }

    pub(crate) fn is_utf16(self) -> bool {
        matches!(self, Self::Utf16 | Self::Utf16Be)
    }

    /// Whether it is neither UTF-8 nor UTF-16.
    pub(super) fn is_code_page(self) -> bool {
        matches!(self, Self::Windows1252 | Self::Other(_))
    }

    /// Returns the name that options, configuration files and JSON lines use, such as `utf-16`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Utf8 => "utf-8",
            Self::Utf16 => "utf-16",
            Self::Utf16Be => "utf-16be",
            Self::Windows1252 => "windows-1252",
            Self::Other(page) => page.name,
        }
    }

    /// The byte order mark, which is empty for a code page.
    pub(super) const fn mark(self) -> &'static [u8] {
        match self {
            Self::Utf8 => b"\xef\xbb\xbf",
            Self::Utf16 => b"\xff\xfe",
            Self::Utf16Be => b"\xfe\xff",
            Self::Windows1252 | Self::Other(_) => b"",
        }
    }

    /// The encoding whose byte order mark these bytes begin with.
    pub(crate) fn marked_in(bytes: &[u8]) -> Option<Self> {
        Encoding::for_bom(bytes).map(|(encoding, _)| Self::of(encoding))
    }

    /// The encoding that the start of a JSON or XML document shows: by a byte order mark, or by its first character. That
    /// is ASCII, and so has a zero beside it in UTF-16.
    pub(crate) fn shown_by_document(bytes: &[u8]) -> Option<Self> {
        match bytes {
            [_, 0, ..] => Some(Self::Utf16),
            [0, _, ..] => Some(Self::Utf16Be),
            _ => Self::marked_in(bytes),
        }
    }

    fn is_marked_in(self, bytes: &[u8]) -> bool {
        !self.mark().is_empty() && bytes.starts_with(self.mark())
    }

    /// Reads bytes in this encoding. Returns `None` if they are invalid in it, except for unpaired surrogates in JSON. A
    /// byte order mark decides between the two byte orders of UTF-16.
    pub(crate) fn read(self, bytes: &[u8]) -> Option<Text<'_>> {
        let charset =
            if self == Self::Utf16 && Self::Utf16Be.is_marked_in(bytes) { Self::Utf16Be } else { self };
        let has_mark = charset.is_marked_in(bytes);
        let unmarked = if has_mark { &bytes[charset.mark().len()..] } else { bytes };
        let text = charset.decode(unmarked).or_else(|| charset.decode_json_lossily(unmarked))?;
        Some(Text { text, charset, has_mark })
    }

    /// T-SQL can cut a text in the middle of an emoji, and FOR JSON keeps that half. It becomes U+FFFD, so that the rest
    /// of the document stays readable.
    fn decode_json_lossily(self, bytes: &[u8]) -> Option<Cow<'_, str>> {
        if self != Self::Utf16 || !begins_as_utf16_json(bytes) {
            return None;
        }
        let (text, _) = UTF_16LE.decode_without_bom_handling(bytes);
        // A fault at the very end is outside any string: the body itself was cut.
        (!text.ends_with(char::REPLACEMENT_CHARACTER)).then_some(text)
    }

    /// Decodes bytes that have no byte order mark.
    fn decode(self, bytes: &[u8]) -> Option<Cow<'_, str>> {
        match self {
            Self::Windows1252 if UNDEFINED_IN_1252.iter().any(|byte| bytes.contains(byte)) => None,
            Self::Other(_) if self == Self::ASCII && !bytes.is_ascii() => None,
            _ => self.encoding().decode_without_bom_handling_and_without_replacement(bytes),
        }
    }

    /// Encodes text without a byte order mark. The error is the first character that this encoding lacks.
    pub(crate) fn encode(self, text: &str) -> Result<Vec<u8>, char> {
        match self {
            Self::Utf8 => Ok(text.as_bytes().to_vec()),
            Self::Utf16 => Ok(text.encode_utf16().flat_map(u16::to_le_bytes).collect()),
            Self::Utf16Be => Ok(text.encode_utf16().flat_map(u16::to_be_bytes).collect()),
            Self::Windows1252 | Self::Other(_) => self.encode_exactly(text).ok_or_else(|| {
                let is_lacking = |it: &char| self.encode_exactly(it.encode_utf8(&mut [0; 4])).is_none();
                text.chars().find(is_lacking).unwrap_or(char::REPLACEMENT_CHARACTER)
            }),
        }
    }

    /// `encoding_rs` replaces a missing character by `&#..;` or by a similar one, so the bytes must read back.
    fn encode_exactly(self, text: &str) -> Option<Vec<u8>> {
        if self == Self::LATIN_1 && !encoding_rs::mem::is_str_latin1(text) {
            return None;
        }
        let (bytes, ..) = self.encoding().encode(text);
        let reads_back = self.decode(&bytes)? == text;
        reads_back.then(|| bytes.into_owned())
    }
}

/// Whether UTF-16LE opens an object or an array, and is ASCII up to its first string. Binary data can begin with a
/// bracket by chance, and must not be read with a loss.
fn begins_as_utf16_json(bytes: &[u8]) -> bool {
    let (units, _) = bytes.as_chunks::<2>();
    let ascii = units.iter().map_while(|&[low, high]| (high == 0 && low.is_ascii()).then_some(low));
    let mut start = ascii.skip_while(u8::is_ascii_whitespace);
    matches!(start.next(), Some(b'{' | b'[')) && start.any(|character| character == b'"')
}

/// Accepts the names of the [Encoding Standard](https://encoding.spec.whatwg.org/#names-and-labels), such as `shift_jis`,
/// and the numbers of Windows code pages, such as `1250` or `cp932`.
impl FromStr for Charset {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self, Error> {
        let labelled = |label: &str| match label {
            "us-ascii" | "ascii" => Some(Self::ASCII),
            "iso-8859-1" | "latin1" => Some(Self::LATIN_1),
            _ => Encoding::for_label_no_replacement(label.as_bytes()).map(Self::of),
        };

        let lower = name.trim().to_ascii_lowercase();
        let number = ["cp", "windows-", "ibm"].iter().find_map(|prefix| lower.strip_prefix(prefix));
        let found = match number.unwrap_or(&lower).parse::<u32>() {
            Ok(866) => labelled("ibm866"),
            Ok(932) => labelled("shift_jis"),
            Ok(936) => labelled("gbk"),
            Ok(949) => labelled("euc-kr"),
            Ok(950) => labelled("big5"),
            Ok(1200) => Some(Self::Utf16),
            Ok(1201) => Some(Self::Utf16Be),
            Ok(65_001) => Some(Self::Utf8),
            Ok(number @ 28_591..=28_606) => labelled(&format!("iso-8859-{}", number - 28_590)),
            Ok(number) => labelled(&format!("windows-{number}")).or_else(|| labelled(&lower)),
            Err(_) => labelled(&lower.replace("latin-", "latin").replace("utf16", "utf-16")),
        };

        found.ok_or_else(|| {
            Error::value(format!(
                "the encoding {name:?} is not supported; use a name such as utf-8, utf-16, windows-1252 or cp932"
            ))
        })
    }
}

impl fmt::Display for Charset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The text of a body, with all that is needed to write it again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Text<'a> {
    /// The text, without a byte order mark.
    pub(crate) text: Cow<'a, str>,
    pub(crate) charset: Charset,
    /// Whether the bytes begin with a byte order mark.
    pub(crate) has_mark: bool,
}

#[cfg(feature = "activator")]
impl Text<'_> {
    /// The bytes of this text if reading may have replaced an unpaired surrogate. Unlike the body, they are valid UTF-16.
    pub(crate) fn repaired_bytes(&self) -> Option<Vec<u8>> {
        if self.charset != Charset::Utf16 || !self.text.contains(char::REPLACEMENT_CHARACTER) {
            return None;
        }
        let mark = if self.has_mark { self.charset.mark() } else { &[][..] };
        Some([mark, self.charset.encode(&self.text).ok()?.as_slice()].concat())
    }
}

#[cfg(test)]
mod tests {
    use super::Charset;

    #[test]
    fn every_defined_byte_of_code_page_1252_is_written_as_it_was_read() {
        let defined: Vec<u8> =
            (0..=255).filter(|byte| Charset::Windows1252.read(&[*byte]).is_some()).collect();
        assert_eq!(defined.len(), 251);
        let text = Charset::Windows1252.read(&defined).unwrap().text;
        assert!(text.contains('€') && text.ends_with("þÿ"));
        assert_eq!(Charset::Windows1252.encode(&text), Ok(defined.clone()));
        assert_eq!(Charset::Windows1252.encode("Łódź"), Err('Ł'));
        assert_eq!(Charset::Windows1252.encode("\u{81}"), Err('\u{81}'));
    }

    #[test]
    fn a_code_page_is_named_in_any_usual_way() {
        for (names, bytes, text) in [
            ("windows-1250 CP1250 1250", &b"H\xf8ivna"[..], "Hřivna"),
            ("ISO-8859-1 latin-1 28591", b"Zo\xeb", "Zoë"),
            ("gb2312 936", b"\xb6\xa9\xb5\xa5", "订单"),
            ("Shift_JIS cp932", b"\x92\x8d\x95\xb6", "注文"),
            ("ks_c_5601-1987 949", b"\xc1\xd6\xb9\xae", "주문"),
            ("utf-16le utf16 1200", b"ok", "歯"),
        ] {
            for charset in names.split(' ').map(|name| name.parse::<Charset>().unwrap()) {
                assert_eq!(charset.read(bytes).unwrap().text, text);
                assert_eq!(charset.encode(text).unwrap(), bytes);
                assert_eq!(charset.name().parse::<Charset>().unwrap(), charset);
            }
        }
        assert_eq!("cp1252".parse::<Charset>().unwrap(), Charset::Windows1252);
        assert!(["ebcdic", "", "iso-2022-kr"].iter().all(|name| name.parse::<Charset>().is_err()));
    }

    #[test]
    fn a_missing_character_is_never_replaced() {
        for (name, lacking) in [("1250", 'я'), ("shift_jis", '¥'), ("ascii", 'ä'), ("iso-8859-1", '€')] {
            assert_eq!(name.parse::<Charset>().unwrap().encode(&format!("a{lacking}b")), Err(lacking));
        }
    }

    #[test]
    fn only_the_first_byte_order_mark_is_removed() {
        let read = Charset::Utf16.read(b"\xfe\xff\xfe\xff\0a").unwrap();
        assert_eq!((&*read.text, read.charset, read.has_mark), ("\u{feff}a", Charset::Utf16Be, true));
    }

    /// UTF-16LE in which `<` stands for the first half of a surrogate pair, and `>` for the second.
    fn with_halves(text: &str) -> Vec<u8> {
        let unit = |unit: u16| match u8::try_from(unit) {
            Ok(b'<') => 0xd83d,
            Ok(b'>') => 0xde00,
            _ => unit,
        };
        text.encode_utf16().map(unit).flat_map(u16::to_le_bytes).collect()
    }

    #[test]
    fn an_unpaired_surrogate_is_replaced_in_json_and_nowhere_else() {
        for (written, read) in [
            (r#"{"a":"Anna<","b":">x<<>"}"#, Some(r#"{"a":"Anna?","b":"?x?😀"}"#)),
            ("\u{feff}\r\n [1, \"<\"]", Some("\r\n [1, \"?\"]")),
            (r#"{"a":"Anna<"#, None),
            (r#"Anna "<" Berg"#, None),
            (r#"{<"}"#, None),
        ] {
            let bytes = with_halves(written);
            let text = Charset::Utf16.read(&bytes).map(|it| it.text.into_owned());
            assert_eq!(text, read.map(|it| it.replace('?', "\u{fffd}")), "{written}");
        }

        let with_odd_length = [with_halves(r#"{"a":"<"}"#), vec![0]].concat();
        assert_eq!(Charset::Utf16.read(&with_odd_length), None);
    }

    #[test]
    fn invalid_bytes_are_never_replaced() {
        for (charset, bytes) in
            [(Charset::Utf8, &b"K\xf6ln"[..]), (Charset::Utf16, b"abc"), (Charset::Utf16, b"a\0\0\xd8")]
        {
            assert_eq!(charset.read(bytes), None, "{charset} {bytes:?}");
        }
    }
}
