//! Finds the encoding of a body that names none. Pure.
//!
//! A byte order mark decides. Without one, XML is in the code page that it declares, unless it is also UTF-8 with another
//! text. Any other body is UTF-8 or UTF-16LE, whichever gives ordinary text. No code page is guessed.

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

/// Reads a body as text. Returns `None` if it has no reading, or two.
pub(crate) fn read(bytes: &[u8]) -> Option<Text<'_>> {
    match declared_code_page(bytes) {
        Some(declared) => read_document(bytes, declared),
        None => read_unicode(bytes, None).or_else(|| declared_charset(bytes)?.read(bytes)),
    }
}

/// Like [`read`], but uses the expected encoding for a body that could be both or is neither.
pub(crate) fn read_expecting(bytes: &[u8], expected: Charset) -> Option<Text<'_>> {
    if let Some(declared) = declared_code_page(bytes) {
        // The declaration is in single bytes, so the body is not UTF-16.
        return read_document(bytes, declared)
            .or_else(|| expected.read(bytes).filter(|_| !expected.is_utf16()));
    }
    read_unicode(bytes, Some(expected)).or_else(|| expected.read(bytes)).or_else(|| read(bytes))
}

/// The code page that a document declares, if the document is unreadable only because it is valid UTF-8 too.
pub(super) fn contested_code_page(bytes: &[u8]) -> Option<Charset> {
    let declared = declared_code_page(bytes)?;
    (declared.read(bytes).is_some() && read_document(bytes, declared).is_none()).then_some(declared)
}

/// A body with a byte order mark does not begin with a declaration, so it has none.
fn declared_code_page(bytes: &[u8]) -> Option<Charset> {
    declared_charset(bytes).filter(|charset| charset.is_code_page())
}

/// Many senders write UTF-8 under an old declaration, so the declaration alone cannot decide.
fn read_document(bytes: &[u8], declared: Charset) -> Option<Text<'_>> {
    match (Charset::Utf8.read(bytes), declared.read(bytes)) {
        // A reply takes the encoding of its message, and UTF-8 has every character.
        (Some(utf8), Some(as_declared)) if utf8.text == as_declared.text => Some(utf8),
        // ISO-2022-JP writes all of its characters with the bytes of ASCII.
        (_, as_declared) if bytes.is_ascii() => as_declared,
        (Some(_), Some(_)) => None,
        (utf8, as_declared) => utf8.or(as_declared),
    }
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

/// Whether the text stays in one block of 256 characters below U+2000, apart from Latin letters, accents and
/// punctuation. Ethiopic fills two blocks, which count as one.
fn is_one_alphabet(text: &str) -> bool {
    let is_shared =
        |it: &char| matches!(it, '\0'..='\u{36f}' | '\u{1e00}'..='\u{1eff}' | '\u{2000}'..='\u{2026}');
    let block_of = |letter: char| match letter {
        '\u{1200}'..='\u{139f}' => 0x12,
        _ => u32::from(letter) >> 8,
    };

    let mut blocks = text.chars().filter(|it| !is_shared(it)).map(block_of);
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

/// Whether UTF-8 wins a tie: it has two bytes, or consists of words, numbers and their usual separators. ASCII letters
/// beside another script are what Japanese names in UTF-16 look like.
fn is_plain(text: &str) -> bool {
    let is_usual = |it: char| it.is_alphanumeric() || " -_.,:/@|\\'\"=+#".contains(it);
    let mixes_scripts =
        text.contains(|it: char| it.is_ascii_alphabetic()) && text.contains(|it| it > '\u{24f}');
    text.len() <= 2 || (text.trim_end().chars().all(is_usual) && !mixes_scripts)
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
    fn a_declared_code_page_is_never_read_as_other_text() {
        let document =
            |name: &str, word: &str| format!("<?xml version='1.0' encoding='{name}'?><a>{word}</a>");
        for (declared, written_in, word, is_readable) in [
            ("gb2312", "gb2312", "小说", false),
            ("windows-1252", "utf-8", "Zoë", false),
            ("gb2312", "gb2312", "订单", true),
            ("iso-2022-jp", "iso-2022-jp", "注文", true),
            ("windows-1252", "utf-8", "Zoe", true),
            ("us-ascii", "utf-8", "Zoë", true),
        ] {
            let text = document(declared, word);
            let bytes = written_in.parse::<Charset>().unwrap().encode(&text).unwrap();
            let expected = is_readable.then_some(text.as_str());

            assert_eq!(read(&bytes).map(|it| it.text).as_deref(), expected, "{text}");
            assert_eq!(
                read_expecting(&bytes, Charset::Utf16).map(|it| it.text).as_deref(),
                expected,
                "{text}"
            );
        }

        let sent_as_string = document("windows-1252", "Zoë");
        assert_eq!(read_expecting(sent_as_string.as_bytes(), Charset::Utf8).unwrap().text, sent_as_string);
    }

    #[test]
    fn a_bare_nvarchar_word_is_its_text_or_unreadable() {
        let found_in_utf16 = |word: &str| found(&Charset::Utf16.encode(word).unwrap()).map(|(text, _)| text);
        for word in ["Đức", "Đồng", "İsveçrə", "Вʼєтнам", "Смирно́в", "ፖርቱጋል"]
        {
            assert_eq!(found_in_utf16(word).as_deref(), Some(word));
        }
        for name in ["高橋", "佐野", "中野", "藤原", "黑山"] {
            assert_eq!(found_in_utf16(name), None, "{name}");
        }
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
