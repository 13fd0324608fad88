//! Conversions to `xml`: decodes the value's characters and converts them to the stored form.
//!
//! A value may be a fragment (several roots, bare text or empty). The XML declaration is checked and dropped.
//! Whitespace between elements is dropped too, unless CONVERT uses style 1.

use super::Target;
use crate::error::SqlError;
use crate::relational::errors;
use crate::relational::types::{type_name, type_of};
use crate::value::{Text, Value};
use crate::xml::{Whitespace, encoding, parse, written};

/// The value as `xml`; 9400 to 9465 with line and character when it is not well formed.
pub(super) fn to_xml(value: Value, target: &Target) -> Result<Value, SqlError> {
    let text = match value {
        Value::Xml(_) => return Ok(value),
        Value::Text(text) => characters(&text)?,
        Value::Binary(bytes) => encoding::characters(&bytes)?,
        other => return Err(errors::explicit_not_allowed(type_of(&other).map_or("NULL", type_name), "xml")),
    };
    let whitespace = match target.style {
        0 => Whitespace::Drop,
        1 => Whitespace::Keep,
        2 | 3 => return Err(SqlError::unsupported("CONVERT to xml with a DTD (styles 2 and 3)")),
        style => return Err(errors::bad_xml_style(style)),
    };
    Ok(Value::Xml(Text::unicode(&written(&parse(&text, whitespace)?))))
}

fn characters(text: &Text) -> Result<String, SqlError> {
    let characters = text.to_string();
    if text.is_unicode() {
        encoding::check_unicode(&characters)?;
        return Ok(characters);
    }
    Ok(encoding::characters_of_code_page(characters, &text.bytes())?)
}
