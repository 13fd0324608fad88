//! SQL values inside XQuery: `sql:variable` and `sql:column`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::documents::Documents;
use crate::error::SqlError;
use crate::relational::convert::{convert, display};
use crate::relational::types::{is_date_or_time, is_integer, type_name};
use crate::value::{SqlType, Value};
use crate::xquery::{Atomic, Item, ItemType, Shape, Textual};

/// The static XQuery type of a SQL value.
///
/// # Errors
/// 9344 for types that have no XQuery equivalent, 40510 for `datetimeoffset`.
pub(crate) fn shape_of(ty: SqlType) -> Result<Shape, SqlError> {
    let item = match ty {
        SqlType::Xml => ItemType::Xml,
        SqlType::Bit => ItemType::Boolean,
        SqlType::Decimal { .. } | SqlType::Money | SqlType::SmallMoney => ItemType::Decimal,
        SqlType::Real | SqlType::Float => ItemType::Double,
        SqlType::UniqueIdentifier => ItemType::String,
        SqlType::DateTimeOffset(_) => {
            return Err(SqlError::unsupported("datetimeoffset in sql:variable() and sql:column()"));
        }
        SqlType::SqlVariant | SqlType::Text | SqlType::NText | SqlType::Image => {
            let name = type_name(ty);
            let text = format!(
                "XQuery: the SQL type '{name}' is not supported with sql:column() and sql:variable()."
            );
            return Err(SqlError::new(9344, text));
        }
        ty if is_integer(ty) => ItemType::Integer,
        ty if is_date_or_time(ty) => ItemType::Moment,
        ty if ty.is_binary() => ItemType::Binary,
        _ => ItemType::String,
    };
    Ok(Shape::one(item))
}

/// Converts SQL values to XQuery items. NULL becomes an empty sequence.
///
/// # Errors
/// 9400 and related errors for an xml value that is not valid xml.
pub(super) fn items(values: Vec<Value>, documents: &mut Documents) -> Result<Vec<Vec<Item>>, SqlError> {
    let mut all = Vec::with_capacity(values.len());
    for value in values {
        let item = match &value {
            Value::Xml(_) => documents.node(&value)?.map(Item::Node),
            other => atomic(other).map(Item::Atomic),
        };
        all.push(item.into_iter().collect());
    }
    Ok(all)
}

fn atomic(value: &Value) -> Option<Atomic> {
    Some(match value {
        Value::Null | Value::Xml(_) => return None,
        Value::Bit(value) => Atomic::Boolean(*value),
        Value::TinyInt(value) => Atomic::integer((*value).into()),
        Value::SmallInt(value) => Atomic::integer((*value).into()),
        Value::Int(value) => Atomic::integer((*value).into()),
        Value::BigInt(value) => Atomic::integer((*value).into()),
        Value::Decimal(value) => Atomic::decimal(&value.to_string())?,
        Value::Money(value) => Atomic::decimal(&money(*value))?,
        Value::Real(value) => Atomic::double(value.to_string().parse().ok()?),
        Value::Float(value) => Atomic::double(*value),
        Value::Text(text) => Atomic::String(text.to_string()),
        Value::Uuid(_) => Atomic::String(display(value)),
        Value::Binary(bytes) => Atomic::Textual(Textual::Binary, STANDARD.encode(bytes)),
        moment => Atomic::Textual(Textual::Moment, with_fraction(moment)?),
    })
}

/// Ten-thousandths as a number with four digits after its point.
pub(crate) fn money(value: i64) -> String {
    let sign = if value < 0 { "-" } else { "" };
    format!("{sign}{}.{:04}", value.unsigned_abs() / 10_000, value.unsigned_abs() % 10_000)
}

/// A date or time as XML and JSON write it; a fraction of zeros is left out.
pub(crate) fn iso_text(value: &Value) -> Option<String> {
    let Value::Text(text) = convert(value.clone(), SqlType::varchar(40), Some(126), true).ok()? else {
        return None;
    };
    let text = text.to_string();
    let Some((before, after)) = text.split_once('.') else { return Some(text) };
    let digits = after.find(|c: char| !c.is_ascii_digit()).unwrap_or(after.len());
    let (fraction, zone) = after.split_at(digits);
    let is_zero = fraction.chars().all(|c| c == '0');
    Some(if is_zero { format!("{before}{zone}") } else { text })
}

/// A date or time with all the digits of its type, as expressions see it.
fn with_fraction(value: &Value) -> Option<String> {
    let Value::Text(text) = convert(value.clone(), SqlType::varchar(40), Some(126), true).ok()? else {
        return None;
    };
    let text = text.to_string();
    let lacks = matches!(value, Value::DateTime(_)) && !text.contains('.');
    Some(if lacks { format!("{text}.000") } else { text })
}

/// The bytes of a base64 text.
pub(super) fn from_base64(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text).ok()
}
