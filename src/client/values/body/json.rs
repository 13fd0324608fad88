//! JSON bodies, by serde.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Body, Charset};
use crate::client::error::{Error, Result};

impl Body {
    /// A value as JSON in UTF-8. Use [`json_utf16`](Self::json_utf16) if T-SQL reads it. Feature `json`.
    ///
    /// ```
    /// # fn main() -> Result<(), ssbroker::Error> {
    /// use ssbroker::Body;
    ///
    /// let body = Body::json(&("teapot", 2))?;
    /// assert_eq!(body.as_bytes(), br#"["teapot",2]"#);
    /// let (what, count): (String, u32) = body.to_json()?;
    /// assert_eq!((what.as_str(), count), ("teapot", 2));
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// [`ErrorKind::Value`](crate::client::ErrorKind::Value) when the value cannot be written: a map whose
    /// keys are not strings, or a failing `Serialize` implementation.
    pub fn json<T: Serialize + ?Sized>(value: &T) -> Result<Self> {
        json_text(value).map(Self::utf8)
    }

    /// A value as JSON in UTF-16, so that T-SQL reads it with `CAST(message_body AS nvarchar(max))` and then
    /// `OPENJSON` or `JSON_VALUE`. Feature `json`.
    ///
    /// # Errors
    /// As [`json`](Self::json).
    pub fn json_utf16<T: Serialize + ?Sized>(value: &T) -> Result<Self> {
        json_text(value).map(Self::utf16)
    }

    /// Reads the body as JSON in UTF-8 or in UTF-16, which T-SQL's `FOR JSON` gives. An
    /// [`Envelope`](crate::client::Envelope) is unpacked, and half of a surrogate pair in UTF-16 becomes U+FFFD. Feature
    /// `json`.
    ///
    /// # Errors
    /// [`ErrorKind::BodyUnreadable`](crate::client::ErrorKind::BodyUnreadable) with the type that was asked
    /// for, what is wrong, and the line and column where.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(delivery: ssbroker::Delivery) -> ssbroker::Result<()> {
    /// let quantities: Vec<u32> = delivery.message().body.to_json()?;
    /// # Ok(()) }
    /// ```
    pub fn to_json<T: DeserializeOwned>(&self) -> Result<T> {
        let content = self.content()?;
        if content.is_empty() {
            return Err(Error::unreadable(format!(
                "the body is empty, not json for the type {}",
                kind::<T>()
            )));
        }
        let charset = Charset::shown_by_document(content).unwrap_or(Charset::Utf8);
        let read = charset.read(content).ok_or_else(|| {
            Error::unreadable(
                "the body is not json in utf-8 or utf-16; if it is varchar, name its code page with `to_text_in` and parse \
                 that text, or send it as nvarchar",
            )
        })?;
        serde_json::from_str(&read.text).map_err(|error| {
            Error::unreadable(format!("the body is not valid json for the type {}: {error}", kind::<T>()))
                .with_other_shape(serde_json::from_str::<serde::de::IgnoredAny>(&read.text).is_ok())
        })
    }
}

fn json_text<T: Serialize + ?Sized>(value: &T) -> Result<String> {
    serde_json::to_string(value).map_err(|error| {
        Error::value(format!("a value of type {} cannot be written as json: {error}", kind::<T>()))
    })
}

impl Serialize for Charset {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Charset {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

/// The name of a type without its path.
fn kind<T: ?Sized>() -> &'static str {
    let name = std::any::type_name::<T>();
    if name.contains(['<', '(', '[']) { name } else { name.rsplit("::").next().unwrap_or(name) }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::client::values::{Envelope, TextEncoding};

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Order {
        id: u32,
        item: String,
    }

    #[test]
    fn a_value_is_read_back_in_every_encoding_programs_send_json_in() {
        let order = Order { id: 7, item: "größe".to_owned() };
        let body = Body::json(&order).unwrap();
        let text = body.to_utf8().unwrap().to_owned();
        assert_eq!(text, r#"{"id":7,"item":"größe"}"#);
        for encoding in
            [TextEncoding::Utf8, TextEncoding::MarkedUtf8, TextEncoding::Utf16, TextEncoding::MarkedUtf16]
        {
            assert_eq!(Body::text(&text, encoding).to_json::<Order>().unwrap(), order);
        }
        for charset in [Charset::Utf8, Charset::Utf16, Charset::Utf16Be] {
            let body = Body::text_in(&text, charset).unwrap();
            assert_eq!(body.to_json::<Order>().unwrap(), order, "{charset}");
            assert_eq!(Body::from(Envelope::new(body)).to_json::<Order>().unwrap(), order, "{charset}");
            assert_eq!(Body::text_in("10", charset).unwrap().to_json::<u8>().unwrap(), 10, "{charset}");
        }
        assert_eq!(Body::json_utf16(&order).unwrap(), Body::utf16(&text));
        let czech = Body::bytes(*b"\"H\xf8ivna\"");
        assert!(czech.to_json::<String>().unwrap_err().to_string().contains("`to_text_in`"));
    }

    #[test]
    fn a_float_keeps_its_last_bit() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..1_000 {
            let number = random.f64() * 1_000.0 / 7.0;
            let read: f64 = Body::json(&number).unwrap().to_json().unwrap();
            assert_eq!(read.to_bits(), number.to_bits(), "{number}");
        }
    }

    #[test]
    fn an_error_names_the_type_the_fault_and_its_place() {
        let error = |text: &str| Body::utf8(text).to_json::<Order>().unwrap_err().to_string();
        assert!(
            error("{\"id\": 7}")
                .contains("not valid json for the type Order: missing field `item` at line 1")
        );
        assert!(error("{\n \"id\": \"x\"").contains("line 2"));
        assert!(error("").contains("the body is empty"));
        let refused = Body::json(&BTreeMap::from([((1, 2), 3)])).unwrap_err();
        assert!(refused.to_string().contains("key must be a string"), "{refused}");
    }
}
