//! Finds the encoding of a body that names none. Pure.
//!
//! A byte order mark decides. Without one, the body is UTF-8 or UTF-16LE, whichever gives ordinary text. If neither
//! does, or both do, only an XML declaration can still name the encoding. No code page is guessed.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use encoding_rs::{BIG5, EUC_JP, EUC_KR, Encoding, GBK};

use super::charset::{Charset, Text};
use super::declaration::declared_charset;

/// The everyday characters of four East Asian standards, each of which has them in its first rows. They are listed once,
/// because encoding a single character takes microseconds.
static EVERYDAY: LazyLock<[BTreeSet<char>; 4]> = LazyLock::new(|| {
    [first_rows(GBK, 0xd7), first_rows(BIG5, 0xc6), first_rows(EUC_JP, 0xcf), first_rows(EUC_KR, 0xc8)]
});

/// Reads a body as text. Returns `None` if it is not UTF-8 or UTF-16, or could be both.
pub(crate) fn read(bytes: &[u8]) -> Option<Text<'_>> {
    read_unicode(bytes, None).or_else(|| declared_charset(bytes)?.read(bytes))
}

/// Like [`read`], but uses the expected encoding for a body that could be both or is neither.
pub(crate) fn read_expecting(bytes: &[u8], expected: Charset) -> Option<Text<'_>> {
    read_unicode(bytes, Some(expected)).or_else(|| expected.read(bytes)).or_else(|| read(bytes))
}

fn read_unicode(bytes: &[u8], expected: Option<Charset>) -> Option<Text<'_>> {
    if let Some(charset) = Charset::marked_in(bytes) {
        return charset.read(bytes);
    }

    let utf8 = Charset::Utf8.read(bytes).filter(|read| is_ordinary_utf8(&read.text));
    let utf16 = Charset::Utf16.read(bytes).filter(|read| is_ordinary_utf16(&read.text));
    match (utf8, utf16) {
        (Some(utf8), Some(utf16)) if utf8.text.contains(is_control) => Some(utf16),
        (Some(utf8), Some(_)) if expected.is_none() && is_plain(&utf8.text) => Some(utf8),
        (Some(_), Some(_)) => None,
        (utf8, utf16) => utf8.or(utf16),
    }
}

fn is_control(character: char) -> bool {
    character.is_control() && !matches!(character, '\t' | '\n' | '\r' | '\x1b')
}

fn is_ordinary_utf8(text: &str) -> bool {
    !text.contains('\0') && !text.starts_with(is_control)
}

/// Numbers and text in a code page are often valid UTF-16 too, so validity is not enough.
fn is_ordinary_utf16(text: &str) -> bool {
    let begins_with_ascii = text.starts_with(|first: char| first.is_ascii());
    !text.contains('\0')
        && (begins_with_ascii || text.contains(' ') || is_one_alphabet(text) || is_everyday_east_asian(text))
}

/// Whether the text stays in one block of 256 characters below U+2000, apart from Latin-1 and punctuation.
fn is_one_alphabet(text: &str) -> bool {
    let letters = text.chars().filter(|it| !matches!(it, '\0'..='\u{ff}' | '\u{2000}'..='\u{2026}'));
    let mut blocks = letters.map(|letter| u32::from(letter) >> 8);
    blocks.next().is_none_or(|first| first < 0x20 && blocks.all(|block| block == first))
}

/// Whether the text has only ASCII, emoji and the everyday characters of one standard.
fn is_everyday_east_asian(text: &str) -> bool {
    let others = text.chars().filter(|it| !matches!(it, '\0'..='\u{7f}' | '\u{1f000}'..='\u{1ffff}'));
    EVERYDAY.iter().any(|standard| others.clone().all(|character| standard.contains(&character)))
}

/// The characters of a standard's rows up to `last_row`, without those for private use.
fn first_rows(standard: &'static Encoding, last_row: u8) -> BTreeSet<char> {
    let first_cell = if standard == BIG5 { 0x40 } else { 0xa1 };
    let codes = (0xa1..=last_row).flat_map(|row| (first_cell..=0xfe).map(move |cell| [row, cell]));
    let decode =
        |code: [u8; 2]| standard.decode_without_bom_handling_and_without_replacement(&code)?.chars().next();
    codes.filter_map(decode).filter(|character| !matches!(character, '\u{e000}'..='\u{f8ff}')).collect()
}

/// Whether UTF-8 wins a tie: it has two bytes, or consists of words, numbers and their usual separators.
fn is_plain(text: &str) -> bool {
    let is_usual = |it: char| it.is_alphanumeric() || " -_.,:/@|\\'\"=+#".contains(it);
    text.len() <= 2 || text.trim_end().chars().all(is_usual)
}

#[cfg(test)]
mod tests {
    use super::{Charset, read, read_expecting};

    fn found(bytes: &[u8]) -> Option<(String, Charset)> {
        read(bytes).map(|read| (read.text.into_owned(), read.charset))
    }

    #[test]
    fn ordinary_text_is_read_without_a_mark() {
        let in_both =
            ["ok", "order-17", r#"["zzzzzzzz"]"#, "Ärger", "да", "สวัสดี", "订单已付款", "주문 완료", "👍"];
        for text in in_both.into_iter().chain(["注文を確認しました", "8=FIX.4.2\x019=65\x0135=A\x01"])
        {
            for charset in [Charset::Utf8, Charset::Utf16] {
                assert_eq!(found(&charset.encode(text).unwrap()), Some((text.to_owned(), charset)));
            }
        }
    }

    #[test]
    fn binary_data_code_pages_and_ambiguous_bodies_are_not_text() {
        let guid = 0x6f96_19ff_8b86_d011_b42d_01c0_4fc9_64fe_u128.to_be_bytes();
        let gzip = b"\x1f\x8b\x08\0\0\0\0\0\0\x03";
        for bytes in
            [&42_i32.to_be_bytes()[..], &guid, gzip, b"H\xf8ivna", b"M\xfcller", b"`O}Y", b"\xff\xfea"]
        {
            assert_eq!(found(bytes), None, "{bytes:x?}");
        }
    }

    #[test]
    fn a_mark_or_an_xml_declaration_names_the_encoding() {
        assert_eq!(found(b"\xff\xfeok"), Some(("歯".to_owned(), Charset::Utf16)));
        assert_eq!(found(b"\xfe\xff\0a"), Some(("a".to_owned(), Charset::Utf16Be)));
        let (text, charset) =
            found(b"<?xml version='1.0' encoding='windows-1250'?><a>H\xf8ivna</a>").unwrap();
        assert!(text.ends_with("<a>Hřivna</a>") && charset.name() == "windows-1250", "{text}");
    }

    #[test]
    fn an_expected_encoding_decides_only_what_the_bytes_leave_open() {
        for (bytes, expected, text) in [
            (&b"ok"[..], Charset::Utf16, "歯"),
            (b"`O}Y", Charset::Utf16, "你好"),
            (b"`O}Y", Charset::Utf8, "`O}Y"),
            (b"{\"a\":12}", Charset::Utf16, "{\"a\":12}"),
            (b"o\0k\0", Charset::Utf8, "ok"),
        ] {
            assert_eq!(read_expecting(bytes, expected).unwrap().text, text);
        }
    }
}
