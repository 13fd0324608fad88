//! The event of a watch: one changed row of a table.

use serde::de::value::MapDeserializer;
use serde::de::{DeserializeOwned, Error as _, IntoDeserializer, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

/// One change of a row, as `ssbroker watch` sends it. Read it with [`Body::to_json`](crate::Body::to_json).
/// Feature `json`.
///
/// `T` is the row. `B` is the row before the change: with `--capture tracking`, that has only the columns of the key,
/// so give it a type of its own. Events carry `bigint`, `decimal` and `money` as strings, which can be read into
/// strings or into numbers.
///
/// # Examples
/// ```
/// use ssbroker::Body;
/// use ssbroker::client::changes::{Change, Operation};
///
/// #[derive(serde::Deserialize)]
/// struct Order {
///     id: i64,
///     total: String,
/// }
///
/// let body = Body::utf16(
///     r#"{"op":"c","before":null,"after":{"id":"7","total":"9.50"},
///         "source":{"db":"Shop","schema":"dbo","table":"Orders","seq":1},"ts_ms":1767225600000}"#,
/// );
/// let change: Change<Order> = body.to_json()?;
/// assert_eq!((change.op, change.after.map(|order| order.id)), (Operation::Insert, Some(7)));
/// # Ok::<(), ssbroker::Error>(())
/// ```
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(bound(deserialize = "T: DeserializeOwned, B: DeserializeOwned"))]
#[non_exhaustive]
pub struct Change<T, B = T> {
    /// What happened.
    pub op: Operation,
    /// The row before an update or a delete. With `--capture tracking`, only a delete has it.
    #[serde(deserialize_with = "row")]
    pub before: Option<B>,
    /// The row after an insert or an update, or as the backfill read it.
    #[serde(deserialize_with = "row")]
    pub after: Option<T>,
    /// The columns whose values an update has changed. `None` for other events, and with `--capture tracking`.
    #[serde(default)]
    pub changed: Option<Vec<String>>,
    /// Where it happened.
    pub source: ChangeSource,
    /// When the change was captured, in milliseconds since 1970 by the server's clock.
    pub ts_ms: i64,
}

/// What a [`Change`] reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Deserialize)]
#[non_exhaustive]
pub enum Operation {
    /// `c`: the row was inserted.
    #[serde(rename = "c")]
    Insert,
    /// `u`: the row was updated. A changed key is a delete and an insert instead.
    #[serde(rename = "u")]
    Update,
    /// `d`: the row was deleted.
    #[serde(rename = "d")]
    Delete,
    /// `r`: the backfill has read this existing row.
    #[serde(rename = "r")]
    Read,
    /// `t`: the watch reloads. Delete the rows of your copy that have a lower [`seq`](ChangeSource::seq); all rows follow
    /// as [`Read`](Self::Read).
    #[serde(rename = "t")]
    Truncate,
}

/// The table of a [`Change`], and the position of the event.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct ChangeSource {
    /// The database.
    pub db: String,
    /// The schema of the table.
    pub schema: String,
    /// The name of the table.
    pub table: String,
    /// Identifies the event within its database, and grows with each event of a key. It has gaps. A retried or
    /// requeued event arrives late, so a copy must ignore one whose `seq` is not above that of its key and of the last `t`.
    pub seq: i64,
    #[serde(default)]
    snapshot: Option<String>,
}

impl ChangeSource {
    /// Whether this is the last row of a backfill or a reload. It is delivered after all the other rows.
    #[must_use]
    pub fn is_last_of_backfill(&self) -> bool {
        self.snapshot.as_deref() == Some("last")
    }
}

fn row<'de, D: Deserializer<'de>, T: DeserializeOwned>(deserializer: D) -> Result<Option<T>, D::Error> {
    Option::deserialize(ExactNumbers(Value::deserialize(deserializer)?)).map_err(D::Error::custom)
}

/// JSON in which a string is accepted where a number is asked for.
struct ExactNumbers(Value);

macro_rules! numbers {
    ($($method:ident $visit:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
            match &self.0 {
                Value::String(text) => match text.parse() {
                    Ok(number) => visitor.$visit(number),
                    Err(error) => Err(Self::Error::custom(format!("cannot read {text:?} as a number: {error}"))),
                },
                _ => self.0.$method(visitor),
            }
        }
    )*};
}

impl<'de> Deserializer<'de> for ExactNumbers {
    type Error = serde_json::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        match self.0 {
            Value::Object(columns) => {
                MapDeserializer::new(columns.into_iter().map(|(name, value)| (name, Self(value))))
                    .deserialize_any(visitor)
            }
            other => other.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        self.0.deserialize_enum(name, variants, visitor)
    }

    numbers! {
        deserialize_i8 visit_i8 deserialize_i16 visit_i16 deserialize_i32 visit_i32 deserialize_i64 visit_i64
        deserialize_i128 visit_i128 deserialize_u8 visit_u8 deserialize_u16 visit_u16 deserialize_u32 visit_u32
        deserialize_u64 visit_u64 deserialize_u128 visit_u128 deserialize_f32 visit_f32 deserialize_f64 visit_f64
    }

    serde::forward_to_deserialize_any! {
        bool char str string bytes byte_buf unit unit_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}

impl IntoDeserializer<'_, serde_json::Error> for ExactNumbers {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
