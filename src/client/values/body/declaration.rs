//! The encoding that an XML document declares. Pure.

use std::ops::Range;

/// The encoding in the XML declaration, if there is one.
pub(super) fn declared_encoding(document: &str) -> Option<&str> {
    Some(&document[position_of_encoding(document)?])
}

/// Makes a document that is about to be written in `charset` declare that encoding. Any other text, and a document
/// that declares none, stays as it is.
pub(crate) fn redeclare_encoding(mut document: String, charset: super::Charset) -> String {
    let is_other = |name: &Range<usize>| !document[name.clone()].eq_ignore_ascii_case(charset.name());
    if let Some(name) = position_of_encoding(&document).filter(is_other) {
        document.replace_range(name, charset.name());
    }
    document
}

fn position_of_encoding(document: &str) -> Option<Range<usize>> {
    document.strip_prefix("<?xml").filter(|rest| rest.starts_with(char::is_whitespace))?;
    let declaration = &document[..document.find("?>")?];
    let value = declaration.split_once("encoding")?.1.trim_start().strip_prefix('=')?.trim_start();
    let quote = value.chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
    let start = declaration.len() - value.len() + 1;
    Some(start..start + value[1..].split(quote).next()?.len())
}

#[cfg(test)]
mod tests {
    use super::super::Charset;
    use super::redeclare_encoding;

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
