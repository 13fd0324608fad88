//! Converts column and table names to element and attribute names. RAW and AUTO escape characters that are invalid in
//! XML names; PATH rejects them.

use crate::error::SqlError;
use crate::relational::errors;
use crate::xquery::Namespaces;

fn starts(c: char) -> bool {
    c.is_alphabetic() || c == '_'
}

fn goes_on(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '-' | '.')
}

/// A name with `_xHHHH_` for each character that XML names cannot have.
pub(super) fn encoded(name: &str) -> String {
    let mut text = String::with_capacity(name.len());
    let mut characters = name.chars().peekable();
    let mut first = true;
    while let Some(c) = characters.next() {
        let fits = if first { starts(c) } else { goes_on(c) || c == ':' };
        let looks_escaped = c == '_' && characters.peek() == Some(&'x');
        match u32::from(c) {
            code if fits && !looks_escaped => text.extend(char::from_u32(code)),
            code if code > 0xFFFF => text.push_str(&format!("_x{code:06X}_")),
            code => text.push_str(&format!("_x{code:04X}_")),
        }
        first = false;
    }
    text
}

/// Checks a name that was written for PATH, RAW or ROOT; `what` says which for the message.
///
/// # Errors
/// 6846 for a prefix that WITH XMLNAMESPACES has not declared, 6850 for a character that XML names cannot
/// have, 6867
pub(super) fn check(name: &str, whole: &str, what: &str, namespaces: &Namespaces) -> Result<(), SqlError> {
    let (prefix, local) = name.split_once(':').unwrap_or(("", name));
    if name == "xmlns" || prefix == "xmlns" {
        return Err(errors::xmlns_as_name());
    }
    let declared = prefix == "xml" || namespaces.0.iter().any(|(known, _)| known == prefix);
    if !prefix.is_empty() && !declared {
        return Err(errors::undeclared_xml_prefix(prefix, whole));
    }
    let mut characters = local.chars();
    let wrong = match characters.next() {
        None => Some(':'),
        Some(first) if !starts(first) => Some(first),
        Some(_) => characters.find(|c| !goes_on(*c)),
    };
    wrong.map_or(Ok(()), |c| Err(errors::bad_xml_name(what, whole, c)))
}
