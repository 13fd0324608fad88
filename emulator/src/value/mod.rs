//! Values and their SQL types, as expressions return them, columns store them and TDS carries them.
//!
//! A value carries the information that cannot be derived from its bytes: a text knows whether it is Unicode and its
//! collation, a decimal its scale. Declared types ([`SqlType`]) belong to columns, variables and expressions. This
//! module is independent of T-SQL, the engine and TDS. Conversions between types are in `relational::convert`.

mod best_fit;
mod byte_length;
mod collation;
mod decimal;
mod named_collation;
mod text;
mod time;
mod types;
mod uuid_order;

use bytes::Bytes;
use uuid::Uuid;

pub(crate) use byte_length::{decimal_len, time_len};
pub use collation::Collation;
pub use decimal::Decimal;
pub(crate) use named_collation::{NamedCollation, trimmed};
pub use text::Text;
pub use time::{Date, DateTime, DateTime2, DateTimeOffset, Time, Timestamp};
pub use types::{Column, Length, SqlType};
pub(crate) use uuid_order::uuid_order;

/// One SQL value. `Null` has no type of its own: its type is that of the expression, column or variable that holds it.
#[derive(Debug, Clone, PartialEq, Default)]
pub enum Value {
    /// NULL of any type.
    #[default]
    Null,
    /// `bit`
    Bit(bool),
    /// `tinyint`
    TinyInt(u8),
    /// `smallint`
    SmallInt(i16),
    /// `int`
    Int(i32),
    /// `bigint`
    BigInt(i64),
    /// `decimal` and `numeric`
    Decimal(Decimal),
    /// `money` and `smallmoney`, in ten-thousandths
    Money(i64),
    /// `real`
    Real(f32),
    /// `float`
    Float(f64),
    /// `char`, `varchar`, `nchar`, `nvarchar`, `text`, `ntext`
    Text(Text),
    /// `binary`, `varbinary`, `image`, `rowversion`
    Binary(Bytes),
    /// `uniqueidentifier`
    Uuid(Uuid),
    /// `date`
    Date(Date),
    /// `time`
    Time(Time),
    /// `datetime` and `smalldatetime`, which both count from 1900
    DateTime(DateTime),
    /// `datetime2`
    DateTime2(DateTime2),
    /// `datetimeoffset`
    DateTimeOffset(DateTimeOffset),
    /// `xml`: the serialised text, without an encoding declaration
    Xml(Text),
}

impl Value {
    /// An `nvarchar` in the default collation.
    pub fn nvarchar(text: &str) -> Value {
        Value::Text(Text::unicode(text))
    }

    /// A `varchar` in the default collation; characters outside its code page become `?`.
    pub fn varchar(text: &str) -> Value {
        Value::Text(Text::code_page(text))
    }

    /// The value of an identity column as a number.
    pub(crate) fn whole_number(&self) -> Option<i64> {
        match self {
            Value::TinyInt(number) => Some((*number).into()),
            Value::SmallInt(number) => Some((*number).into()),
            Value::Int(number) => Some((*number).into()),
            Value::BigInt(number) => Some(*number),
            Value::Decimal(Decimal { unscaled, scale: 0 }) => i64::try_from(*unscaled).ok(),
            _ => None,
        }
    }

    /// `true` for NULL.
    pub fn is_null(&self) -> bool {
        matches!(self, Value::Null)
    }
}

impl From<Uuid> for Value {
    fn from(value: Uuid) -> Value {
        Value::Uuid(value)
    }
}

impl From<i32> for Value {
    fn from(value: i32) -> Value {
        Value::Int(value)
    }
}

impl From<i64> for Value {
    fn from(value: i64) -> Value {
        Value::BigInt(value)
    }
}

impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Value {
        value.map_or(Value::Null, Into::into)
    }
}
