//! Tests of the reader of text files.

use std::io::{self, Read};

use super::{LineError, LineReader, decode, read_at_most};

/// The text in UTF-8, and with a byte order mark in UTF-8, UTF-16LE and UTF-16BE.
fn in_unicode(text: &str) -> [Vec<u8>; 4] {
    let marked = format!("\u{feff}{text}");
    [
        text.into(),
        marked.as_bytes().to_vec(),
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ]
}

fn error(bytes: &[u8]) -> String {
    decode(bytes, None).unwrap_err().to_string()
}

/// A pipe that delivers one byte for each read.
struct Trickle<'a>(&'a [u8]);

impl Read for Trickle<'_> {
    fn read(&mut self, target: &mut [u8]) -> io::Result<usize> {
        self.0.read(&mut target[..1])
    }
}

fn lines(source: impl Read, limit: u64) -> (Vec<String>, Option<LineError>) {
    let (mut reader, mut lines) = (LineReader::new(source, None, limit), Vec::new());
    loop {
        match reader.next_line() {
            Ok(Some(line)) => lines.push(line.to_owned()),
            end => return (lines, end.err()),
        }
    }
}

#[test]
fn every_unicode_form_gives_the_same_text() {
    for text in ["", "x", "<a>Zoë 😀</a>", "\r\n# comment\r\n", "пароль", "7\x012\x015\n", "\u{fffd}"]
    {
        for bytes in in_unicode(text) {
            assert_eq!(decode(&bytes, None).unwrap().text, text, "{bytes:x?}");
        }
    }
}

#[test]
fn an_invalid_byte_is_an_error_that_names_its_line() {
    assert_eq!(error(b"a\r\nb\r\nZo\xeb\r\n"), "line 3: it is not UTF-8 text");
    assert_eq!(error(b"\xef\xbb\xbfa\rb\xff"), "line 2: it is not UTF-8 text");
    assert_eq!(error(b"\xff\xfe<\0x"), "line 1: it is not UTF-16LE text");
    assert_eq!(error(b"\xff\xfe\n\0\x00\xd8"), "line 2: it is not UTF-16LE text");
    assert_eq!(error(b"<?xml version='1.0' encoding='gbk'?>\n\xff"), "line 2: it is not GBK text");
}

#[test]
fn unmarked_utf_16_and_utf_32_are_an_error() {
    for (bytes, line) in
        [(&b"G\0O\0"[..], 1), (b"\0G\0O", 1), (b"\xff\xfe\0\0a\0\0\0", 1), (b"GO\nG\0O\0", 2)]
    {
        assert!(error(bytes).starts_with(&format!("line {line}: it has a NUL character")), "{bytes:x?}");
    }
}

#[test]
fn a_code_page_is_read_where_it_is_declared_or_named() {
    for (name, word, text) in
        [("iso-8859-1", &b"Zo\xeb \x80"[..], "Zoë €"), ("cp932", b"\x92\x8d\x95\xb6", "注文")]
    {
        assert_eq!(decode(word, Some(name.parse().unwrap())).unwrap().text, text, "{name}");
        let head = format!("<?xml version=\"1.0\" encoding='{name}' ?><a>");
        assert_eq!(decode(&[head.as_bytes(), word].concat(), None).unwrap().text, format!("{head}{text}"));
    }
    assert_eq!(decode(b"G\0O\0", Some("utf-16le".parse().unwrap())).unwrap().text, "GO");
}

#[test]
fn a_mark_takes_precedence_over_a_code_page() {
    let text = "<?xml version='1.0' encoding='windows-1252'?><a>Zoë</a>";
    for bytes in &in_unicode(text)[1..] {
        assert_eq!(decode(bytes, None).unwrap().text, text);
        assert_eq!(decode(bytes, Some("1252".parse().unwrap())).unwrap().text, text);
    }
}

#[test]
fn lines_are_the_same_in_every_form_and_however_they_arrive() {
    let expected = ["{}", "", "Zoë 😀 \u{a0a}"];
    for end in ["\n", "\r\n", "\r"] {
        for text in [expected.join(end), expected.join(end) + end] {
            for bytes in in_unicode(&text) {
                assert_eq!(lines(&bytes[..], 20).0, expected, "{bytes:x?}");
                if end != "\r" {
                    assert_eq!(lines(Trickle(&bytes), 20).0, expected, "{bytes:x?}");
                }
            }
        }
    }
}

#[test]
fn the_lines_before_an_invalid_one_are_returned() {
    let bytes = ["Zoë\n".repeat(30_000).as_bytes(), b"Zo\xeb\nmore\n"].concat();
    let (read, end) = lines(&bytes[..], 10);
    assert_eq!(read.len(), 30_000);
    let Some(LineError::NotText(error)) = end else { panic!("{end:?}") };
    assert_eq!(error.to_string(), "line 30001: it is not UTF-8 text");
}

#[test]
fn endless_input_stops_at_the_limit() {
    assert!(matches!(lines(io::repeat(b'x'), 100_000), (_, Some(LineError::TooLong))));
    assert!(matches!(lines(io::repeat(0), 100_000), (_, Some(LineError::NotText(_)))));
    let (read, end) = lines(Trickle(b"12345\r\n123456\r\n"), 5);
    assert!(read == ["12345"] && matches!(end, Some(LineError::TooLong)));
    assert_eq!(read_at_most(io::repeat(0), 10).unwrap(), None);
    assert_eq!(read_at_most(&b"12"[..], 2).unwrap(), Some(b"12".to_vec()));
}
