//! Checks and decodes the forms in which a body can be given: JSON, XML, hexadecimal and base64. Pure.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::client::checked_xml_depth;

/// Decodes hexadecimal digits, with or without `0x`. They may be wrapped or grouped.
pub(super) fn from_hex(text: &str) -> Result<Vec<u8>, String> {
    let words = text.split_whitespace();
    let digits: String = words
        .map(|word| word.strip_prefix("0x").or_else(|| word.strip_prefix("0X")).unwrap_or(word))
        .collect();
    hex::decode(digits).map_err(|error| format!("the body is not valid hexadecimal: {error}"))
}

/// Decodes base64, which may be wrapped.
pub(super) fn from_base64(text: &str) -> Result<Vec<u8>, String> {
    let digits: String = text.split_whitespace().collect();
    STANDARD.decode(digits).map_err(|error| format!("the body is not valid base64: {error}"))
}

/// Rejects text that is not one JSON value.
pub(super) fn check_json(text: &str, max_depth: usize) -> Result<(), String> {
    check_json_depth(text, max_depth)?;
    let parsed = serde_json::from_str::<serde::de::IgnoredAny>(text);
    parsed.map(drop).map_err(|error| format!("the body is not valid JSON: {error}"))
}

/// Rejects JSON whose arrays and objects are nested too deeply.
pub(super) fn check_json_depth(json: &str, max_depth: usize) -> Result<(), String> {
    let mut depth = 0_usize;
    let mut in_string = false;
    let mut bytes = json.bytes();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => in_string = !in_string,
            b'\\' => drop(bytes.next()),
            _ if in_string => {}
            b'[' | b'{' if depth == max_depth => return Err(too_deep(max_depth)),
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    Ok(())
}

/// Rejects text that is not an XML document.
pub(super) fn check_xml(document: &str, max_depth: usize) -> Result<(), String> {
    let invalid = |reason: &str| Err(format!("the body is not valid XML: {reason}"));
    match checked_xml_depth(document) {
        Err(problem) => invalid(&problem),
        Ok(Some(0)) => invalid("it has no element"),
        Ok(Some(depth)) if depth > max_depth => Err(too_deep(max_depth)),
        Ok(_) => Ok(()),
    }
}

fn too_deep(max_depth: usize) -> String {
    format!("the body is nested more than {max_depth} levels deep; raise the limit with --max-depth")
}
