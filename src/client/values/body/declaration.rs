//! The encoding that an XML document declares. Pure.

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
    Some(&document[position_of_encoding(document)?])
}

/// Makes a document that is about to be written in `charset` declare that encoding. Any other text, and a document
/// that declares none, stays as it is.
pub(crate) fn redeclare_encoding(mut document: String, charset: Charset) -> String {
    let is_other = |name: &Range<usize>| !document[name.clone()].eq_ignore_ascii_case(charset.name());
    if let Some(name) = position_of_encoding(&document).filter(is_other) {
        document.replace_range(name, charset.name());
    }
    document
}

fn position_of_encoding(document: &str) -> Option<Range<usize>> {
    let declaration = declaration(document)?.strip_suffix("?>")?;
    let value = declaration.split_once("encoding")?.1.trim_start().strip_prefix('=')?.trim_start();
    let quote = value.chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
    let start = declaration.len() - value.len() + 1;
    Some(start..start + value[1..].split(quote).next()?.len())
}

#[cfg(test)]
mod tests {
    use super::{Charset, redeclare_encoding};

    #[test]
    fn only_the_encoding_of_the_declaration_is_replaced() {
        let redeclared = |text: &str| redeclare_encoding(text.to_owned(), Charset::Utf8);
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
        ] {
            assert_eq!(redeclared(kept), kept);
        }
    }
}
