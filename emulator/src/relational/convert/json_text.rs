//! Formats SQL values for JSON and XML output.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::{convert, display};
use crate::json::escape;
use crate::relational::xml::{iso_text, money};
use crate::value::{SqlType, Value};

/// A value as JSON text; `None` for NULL. `slash`: whether slashes are escaped, as FOR JSON and JSON_MODIFY
/// do.
pub(crate) fn json_text(value: &Value, slash: bool) -> Option<String> {
    let plain = plain_text(value)?;
    Some(match value {
        Value::Bit(value) => value.to_string(),
        Value::TinyInt(_) | Value::SmallInt(_) | Value::Int(_) | Value::BigInt(_) => plain,
        Value::Decimal(_) | Value::Money(_) | Value::Real(_) | Value::Float(_) => plain,
        _ => {
            let mut text = String::with_capacity(plain.len() + 2);
            escape(&plain, slash, &mut text);
            text
        }
    })
}

/// A value as FOR XML writes it, before its markup characters are escaped; `None` for NULL.
pub(crate) fn plain_text(value: &Value) -> Option<String> {
    Some(match value {
        Value::Null => return None,
        Value::Bit(value) => u8::from(*value).to_string(),
        Value::Money(value) => money(*value),
        Value::Real(_) => scientific(value, 1),
        Value::Float(_) => scientific(value, 2),
        Value::Binary(bytes) => STANDARD.encode(bytes),
        Value::Date(_)
        | Value::Time(_)
        | Value::DateTime(_)
        | Value::DateTime2(_)
        | Value::DateTimeOffset(_) => iso_text(value).unwrap_or_default(),
        other => display(other),
    })
}

/// All digits of the type, with an exponent.
fn scientific(value: &Value, style: i32) -> String {
    convert(value.clone(), SqlType::varchar(40), Some(style), true)
        .map_or_else(|_| String::new(), |text| display(&text))
}
