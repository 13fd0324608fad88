//! The encoding that an XML document declares. Pure.

use std::borrow::Cow;
use std::ops::Range;

use super::Charset;

/// The XML declaration with which a document begins, if it has one.
pub(super) fn declaration(document: &str) -> Option<&str> {
    document.strip_prefix("<?xml").filter(|rest| rest.starts_with(char::is_whitespace))?;
    Some(&document[..document.find("?>")? + 2])
}

/// The encoding that these bytes declare, if the declaration is in single bytes.
pub(super) fn declared_in_bytes(bytes: &[u8]) -> Option<String> {
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(256)]);
    declared_encoding(&head).map(str::to_owned)
}

/// Like [`declared_in_bytes`], for a known encoding that can have written the declaration, which UTF-16 cannot.
pub(crate) fn declared_charset(bytes: &[u8]) -> Option<Charset> {
    declared_in_bytes(bytes)?.parse::<Charset>().ok().filter(|charset| !charset.is_utf16())
}

/// The encoding in the XML declaration, if there is one.
pub(super) fn declared_encoding(document: &str) -> Option<&str> {
    Some(&document[position_of(document, "encoding")?])
}

/// Makes a document that is about to be written in `charset` declare that encoding. Any other text stays as it is, and
/// so does a document whose declaration fits those bytes.
pub(crate) fn redeclare_encoding(text: &str, charset: Charset) -> Cow<'_, str> {
    // A string from a file can begin with that file's byte order mark, which is no part of the document.
    let document = text.strip_prefix('\u{feff}').unwrap_or(text);
    let name = charset.name();

    if let Some(declared) = position_of(document, "encoding") {
        if fits(&document[declared.clone()], document, charset) {
            return document.into();
        }
        return [&document[..declared.start], name, &document[declared.end..]].concat().into();
    }

    // A declaration without an encoding stands for UTF-8 or UTF-16.
    match position_of(document, "version") {
        Some(version) if charset.is_code_page() && !document.is_ascii() => {
            let (before, after) = document.split_at(version.end + 1);
            format!("{before} encoding=\"{name}\"{after}").into()
        }
        Some(_) => document.into(),
        None => text.into(),
    }
}

/// Whether a reader that believes the declared name gets the document from its bytes in `charset`.
fn fits(declared: &str, document: &str, charset: Charset) -> bool {
    let has_same_bytes = |other: Charset| other.encode(document) == charset.encode(document);

    declared.eq_ignore_ascii_case(charset.name())
        || (charset.is_utf16() && declared.eq_ignore_ascii_case(Charset::Utf16.name()))
        || declared.parse().is_ok_and(|other: Charset| other.is_code_page() && has_same_bytes(other))
}

/// Where the value of an attribute of the declaration is, without its quotes.
fn position_of(document: &str, attribute: &str) -> Option<Range<usize>> {
    let declaration = declaration(document)?.strip_suffix("?>")?;
    let value = declaration.split_once(attribute)?.1.trim_start().strip_prefix('=')?.trim_start();
    let quote = value.chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
    let start = declaration.len() - value.len() + 1;
    Some(start..start + value[1..].find(quote)?)
}

#[cfg(test)]
mod tests {
    use super::{Charset, redeclare_encoding};

    #[test]
    fn only_the_encoding_of_the_declaration_is_replaced() {
        let redeclared = |text: &str| redeclare_encoding(text, Charset::Utf8).into_owned();
        assert_eq!(
            redeclared("<?xml\nversion=\"1.0\" encoding = 'UCS-2' standalone='no'?><a encoding='ä'/>"),
            "<?xml\nversion=\"1.0\" encoding = 'utf-8' standalone='no'?><a encoding='ä'/>"
        );
        for kept in [
            "<?xml version='1.0' encoding='UTF-8'?><a/>",
            "<?xml version='1.0'?><a encoding='utf-16'/>",
            "<?xml-stylesheet encoding='utf-16'?><a/>",
            "<?xml encoding='utf-16'",
            "<?xml encoding=?>",
            "<?xml version='1.0' encoding='windows-1252'?><a>only ASCII</a>",
            "\u{feff}text",
        ] {
            assert_eq!(redeclared(kept), kept);
        }
    }

    #[test]
    fn a_code_page_is_declared_unless_the_document_has_a_name_for_it() {
        let gbk = "gbk".parse().unwrap();
        let by_another_name = "<?xml version='1.0' encoding='gb2312'?><a>小说</a>";
        assert_eq!(redeclare_encoding(by_another_name, gbk), by_another_name);
        assert_eq!(
            redeclare_encoding("\u{feff}<?xml version='1.0' standalone='no'?><a>小说</a>", gbk),
            "<?xml version='1.0' encoding=\"GBK\" standalone='no'?><a>小说</a>"
        );
    }
}
