//! Decodes the bytes of an XML value into characters.
//!
//! A byte order mark determines the encoding. Without one, bytes that begin with a UTF-16 `<` are UTF-16. Otherwise the
//! declared encoding applies, or UTF-8. This is an assumption: the documentation ("Create instances of XML data")
//! promises UTF-16 only with a mark, but scripts cast the body of `SEND .. (N'<a/>')`, which has none (M045).

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

use super::fault::XmlFault;

/// Decodes bytes into characters.
///
/// # Errors
/// 9401 for an unknown encoding, 9402 for a declaration that contradicts the bytes, 9420 for bytes that are not valid
/// characters.
pub(crate) fn characters(bytes: &[u8]) -> Result<String, XmlFault> {
    let marked = Encoding::for_bom(bytes);
    let (apparent, body) = match marked {
        Some((encoding, mark)) => (Some(encoding), &bytes[mark..]),
        None if bytes.starts_with(b"<\0") => (Some(UTF_16LE), bytes),
        None if bytes.starts_with(b"\0<") => (Some(UTF_16BE), bytes),
        None => (None, bytes),
    };
    if let Some(encoding) = apparent {
        let text = decoded(encoding, body)?;
        return match declared(&text)? {
            Some(named) if is_utf16(named) != is_utf16(encoding) => Err(contradiction(&text)),
            _ => Ok(text),
        };
    }
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(LONGEST_DECLARATION)]);
    match declared(&head)? {
        Some(named) if is_utf16(named) => Err(contradiction(&head)),
        named => decoded(named.unwrap_or(UTF_8), bytes),
    }
}

/// Decodes code-page text. An XML declaration may specify a different encoding for its bytes.
///
/// # Errors
/// As [`characters`].
pub(crate) fn characters_of_code_page(text: String, bytes: &[u8]) -> Result<String, XmlFault> {
    if declared(&text)?.is_some() { characters(bytes) } else { Ok(text) }
}

/// Checks that Unicode text does not declare a different encoding.
///
/// # Errors
/// 9401, 9402
pub(crate) fn check_unicode(text: &str) -> Result<(), XmlFault> {
    match declared(text)? {
        Some(named) if !is_utf16(named) => Err(contradiction(text)),
        _ => Ok(()),
    }
}

/// The `<?xml ...?>` at the very start.
pub(super) fn declaration(text: &str) -> Option<&str> {
    let rest = text.strip_prefix("<?xml")?;
    if !rest.starts_with([' ', '\t', '\r', '\n']) {
        return None;
    }
    rest.find("?>").map(|end| &text[.."<?xml".len() + end + 2])
}

/// How many bytes are searched for a declaration.
const LONGEST_DECLARATION: usize = 1000;

fn is_utf16(encoding: &'static Encoding) -> bool {
    encoding == UTF_16LE || encoding == UTF_16BE
}

fn decoded(encoding: &'static Encoding, bytes: &[u8]) -> Result<String, XmlFault> {
    let text = encoding.decode_without_bom_handling_and_without_replacement(bytes);
    text.map(String::from).ok_or_else(|| XmlFault::at(9420, 1, 1, "illegal xml character"))
}

/// The encoding that a declaration names.
fn declared(text: &str) -> Result<Option<&'static Encoding>, XmlFault> {
    let text = text.strip_prefix('\u{FEFF}').unwrap_or(text);
    let Some(declaration) = declaration(text) else { return Ok(None) };
    let Some(name) = pseudo_attribute(declaration, "encoding") else { return Ok(None) };
    let found = Encoding::for_label(name.as_bytes());
    found.map(Some).ok_or_else(|| at_end_of(declaration, 9401, "unrecognized encoding"))
}

fn contradiction(text: &str) -> XmlFault {
    let text = text.strip_prefix('\u{FEFF}').unwrap_or(text);
    at_end_of(declaration(text).unwrap_or_default(), 9402, "unable to switch the encoding")
}

fn at_end_of(declaration: &str, number: i32, what: &str) -> XmlFault {
    let lines = declaration.matches('\n').count() as u32;
    let last = declaration.rsplit('\n').next().unwrap_or_default();
    XmlFault::at(number, lines + 1, last.chars().count() as u32, what)
}

fn pseudo_attribute<'t>(declaration: &'t str, name: &str) -> Option<&'t str> {
    let after = &declaration[declaration.find(name)? + name.len()..];
    let after = after.trim_start().strip_prefix('=')?.trim_start();
    let quote = after.chars().next().filter(|c| matches!(c, '"' | '\''))?;
    after[1..].split(quote).next()
}
