//! Turns a message into a signed request. Pure: the time is passed in.
//!
//! Every header value that comes from a message is parsed or percent-encoded, so a message cannot add a header.

use super::media_type::MediaType;
use crate::activator::config::{HttpFormat, HttpSettings};
use crate::activator::feed::{Content, rfc3339};
use crate::client::{Charset, Envelope, Message, TraceContext, redeclare_encoding};
use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{HeaderName, HeaderValue};
use hyper::{HeaderMap, Method, Request};
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, percent_encode, utf8_percent_encode};
use serde::de::IgnoredAny;
use uuid::Uuid;

const USER_AGENT: &str = concat!("ssbroker/", env!("CARGO_PKG_VERSION"));
/// A longer value of an envelope is left out, because servers limit the size of headers.
const LONGEST_VALUE: usize = 512;
/// The limits for the other headers of an envelope. Common servers accept 100 headers and 8 KiB in all.
const MAX_FORWARDED_HEADERS: usize = 50;
const MAX_FORWARDED_BYTES: usize = 4096;
/// The headers of an envelope that are not forwarded with a prefix, because they have a header of their own.
const MAPPED: [&str; 5] = [
    Envelope::CONTENT_TYPE,
    Envelope::KEY,
    Envelope::MESSAGE_ID,
    Envelope::TRACEPARENT,
    Envelope::TRACESTATE,
];

/// What is percent-encoded in a header value, as the HTTP binding of CloudEvents defines it.
const IN_VALUE: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'%');
const IN_NAME: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');
/// Usual service names, such as `//shop/orders`, already are URI references.
const IN_URI: &AsciiSet = &IN_NAME.remove(b'~').remove(b'/').remove(b':');

/// A message on its way to the endpoint.
pub(super) struct Outgoing<'a> {
    message: &'a Message,
    content: &'a Content<'a>,
    attempt: u32,
    /// The body as UTF-8, if it is text.
    text: Option<String>,
}

impl<'a> Outgoing<'a> {
    pub(super) fn new(message: &'a Message, content: &'a Content<'a>, attempt: u32) -> Self {
        let text = text_of(content).map(|text| redeclare_encoding(&text, Charset::Utf8).into_owned());
        Self { message, content, attempt, text }
    }

    /// Whether the body is text or empty.
    pub(super) fn is_text(&self) -> bool {
        self.text.is_some() || self.message.body.is_empty()
    }

    /// Whether the body is not text, although neither the configuration nor its envelope says so.
    pub(super) fn is_unreadable(&self) -> bool {
        !self.is_text() && self.content.is_meant_as_text() && !is_declared_binary(self.content)
    }

    /// Whether the posted bytes differ from the text that a feed would pass, or a feed would pass none. Such bytes can be
    /// valid UTF-8 by chance, and an envelope can declare any type for them, so an endpoint cannot find that out by itself.
    fn is_binary(&self) -> bool {
        let bytes = self.content.bytes();
        self.text.is_none()
            && !bytes.is_empty()
            && self.content.text().is_none_or(|read| read.text.as_bytes() != bytes)
    }

    /// The request at `timestamp`, in seconds since 1970.
    pub(super) fn into_request(self, settings: &HttpSettings, timestamp: u64) -> Request<Full<Bytes>> {
        let Self { message, content, attempt, .. } = self;
        // A requeued dead letter keeps both parts.
        let id = format!("msg_{}_{}", message.conversation.as_uuid().simple(), message.sequence_number);
        let trace = content.header(Envelope::TRACEPARENT).and_then(|text| text.parse::<TraceContext>().ok());
        let trace_state = content.header(Envelope::TRACESTATE).filter(|state| trace.is_some() && fits(state));
        let message_id = content.header(Envelope::MESSAGE_ID).and_then(|text| text.parse::<Uuid>().ok());
        let key = content.header(Envelope::KEY).map(percent_encoded).filter(|key| fits(key));
        let content_type = self.content_type();
        let is_binary = self.is_binary();
        let body = self.text.map_or_else(|| Bytes::copy_from_slice(content.bytes()), Bytes::from);

        let mut headers = HeaderMap::with_capacity(16);
        let mut set = |name: &'static str, value: Option<String>| {
            headers.extend(
                value
                    .and_then(|value| HeaderValue::try_from(value).ok())
                    .map(|value| (HeaderName::from_static(name), value)),
            );
        };
        set("user-agent", Some(USER_AGENT.to_owned()));
        set("content-type", content_type);
        // hyper omits it for an empty body, and some servers then answer 411.
        set("content-length", Some(body.len().to_string()));
        set("webhook-timestamp", Some(timestamp.to_string()));
        set("webhook-signature", signatures(&settings.keys, &id, timestamp, &body));
        set("ssbroker-binary", is_binary.then(|| "true".to_owned()));
        set("ssbroker-conversation", Some(message.conversation.as_uuid().to_string()));
        set("ssbroker-key", key.clone());
        set("ssbroker-sequence", Some(message.sequence_number.to_string()));
        set("ssbroker-type", Some(percent_encoded(&message.message_type)));
        set("ssbroker-attempt", Some(attempt.to_string()));
        set("ssbroker-message-id", message_id.map(|id| id.to_string()));
        set("traceparent", trace.map(|trace| trace.traceparent()));
        set("tracestate", trace_state.map(str::to_owned));
        if settings.format == HttpFormat::CloudEvents {
            set("ce-specversion", Some("1.0".to_owned()));
            set("ce-id", Some(id.clone()));
            set(
                "ce-source",
                Some(percent_encoded(&utf8_percent_encode(&message.service, IN_URI).to_string())),
            );
            set("ce-type", Some(percent_encoded(&message.message_type)));
            set("ce-time", message.enqueued_at.map(rfc3339));
            set("ce-partitionkey", key);
        }
        set("webhook-id", Some(id));
        forward_headers(content, &mut headers);
        headers.extend(settings.headers.clone());

        let mut request = Request::new(Full::new(body));
        (*request.method_mut(), *request.uri_mut()) = (Method::POST, settings.url.clone());
        *request.headers_mut() = headers;
        request
    }

    /// The type that the envelope declares, or else the one that the body looks like.
    fn content_type(&self) -> Option<String> {
        let declared =
            self.content.header(Envelope::CONTENT_TYPE).filter(|name| fits(name) && name.contains('/'));
        let Some(text) = self.text.as_deref().filter(|text| !text.is_empty()) else {
            let binary = (!self.content.bytes().is_empty()).then_some("application/octet-stream");
            return declared.or(binary).map(str::to_owned);
        };
        Some(MediaType::parse(declared.unwrap_or_else(|| guess_media_type(text))).in_utf8())
    }
}

/// The body if it is text, and its envelope does not declare a binary type.
fn text_of(content: &Content<'_>) -> Option<String> {
    if is_declared_binary(content) {
        return None;
    }
    Some(content.text()?.text.into_owned())
}

fn is_declared_binary(content: &Content<'_>) -> bool {
    content.header(Envelope::CONTENT_TYPE).map(MediaType::parse).is_some_and(|declared| {
        let names_charset = declared.charset().is_some_and(|name| name.parse::<Charset>().is_ok());
        !declared.is_textual() && !names_charset
    })
}

/// Adds the other headers of the envelope. Their prefix keeps a message from setting one such as `authorization`.
fn forward_headers(content: &Content<'_>, headers: &mut HeaderMap) {
    let mut count = 0;
    let mut bytes = 0;
    let mut omitted = 0_usize;
    for (name, value) in content.headers().iter().filter(|(name, _)| !MAPPED.contains(&name.as_str())) {
        let name = format!("ssbroker-header-{}", utf8_percent_encode(name, IN_NAME));
        let value = percent_encode(value, IN_VALUE).to_string();
        let size = name.len() + value.len();
        match (HeaderName::try_from(name), HeaderValue::try_from(value)) {
            (Ok(name), Ok(value)) if count < MAX_FORWARDED_HEADERS && bytes + size <= MAX_FORWARDED_BYTES => {
                headers.append(name, value);
                count += 1;
                bytes += size;
            }
            _ => omitted += 1,
        }
    }
    if omitted > 0 {
        headers.insert("ssbroker-headers-omitted", omitted.into());
    }
}

fn guess_media_type(text: &str) -> &'static str {
    let text = text.trim();
    if text.starts_with(['{', '[']) && serde_json::from_str::<IgnoredAny>(text).is_ok() {
        "application/json"
    } else if text.starts_with('<') && text.ends_with('>') {
        "application/xml"
    } else {
        "text/plain"
    }
}

/// Whether a value of an envelope can be a header value as it is.
fn fits(value: &str) -> bool {
    value.len() <= LONGEST_VALUE && value.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic())
}

/// The value of `webhook-signature`, as Standard Webhooks defines it.
fn signatures(keys: &[Vec<u8>], id: &str, timestamp: u64, body: &[u8]) -> Option<String> {
    let sign = |key: &Vec<u8>| {
        let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key));
        context.update(format!("{id}.{timestamp}.").as_bytes());
        context.update(body);
        format!("v1,{}", STANDARD.encode(context.sign()))
    };
    (!keys.is_empty()).then(|| keys.iter().map(sign).collect::<Vec<_>>().join(" "))
}

fn percent_encoded(text: &str) -> String {
    utf8_percent_encode(text, IN_VALUE).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::activator::feed::{Decoding, samples};
    use crate::client::Body;

    fn headers(message: &Message) -> HeaderMap {
        let settings = HttpSettings::new("http://127.0.0.1/".parse().unwrap(), false);
        let settings = HttpSettings { format: HttpFormat::CloudEvents, ..settings };
        let content = Content::of(&message.body, Decoding::Detect);
        Outgoing::new(message, &content, 1).into_request(&settings, 0).into_parts().0.headers
    }

    /// The example that the Standard Webhooks libraries test with.
    #[test]
    fn the_signature_matches_the_published_example() {
        let key = STANDARD.decode("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap();
        let signed =
            signatures(&[key], "msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330, br#"{"test": 2432232314}"#);
        assert_eq!(signed.unwrap(), "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
    }

    #[test]
    fn names_and_envelope_values_cannot_add_a_header() {
        let line = "a/b\r\nx-added: ü";
        let names = [Envelope::CONTENT_TYPE, Envelope::TRACEPARENT, Envelope::TRACESTATE, "x-added"];
        let envelope =
            names.iter().fold(Envelope::new(Body::utf8("text")), |it, name| it.header(*name, line).unwrap());
        let (message_type, service) = (line.to_owned(), "a b".to_owned());
        let headers =
            headers(&Message { message_type, service, body: envelope.into(), ..samples::message(1) });
        assert_eq!(headers["ssbroker-type"], "a/b%0D%0Ax-added:%20%C3%BC");
        assert_eq!(headers["ce-source"], "a%2520b");
        assert_eq!(headers["content-type"], "application/octet-stream");
        assert!(names[1..].iter().all(|name| !headers.contains_key(*name)), "{headers:?}");
        assert_eq!(headers["ssbroker-header-x-added"], headers["ssbroker-type"]);
    }

    #[test]
    fn headers_beyond_the_limits_are_counted_instead_of_sent() {
        let envelope = Envelope::new("text").header("large", vec![b'x'; 5000]).unwrap().header("a: ä", [255]);
        let envelope = (0..60).fold(envelope.unwrap(), |it, _| it.header("small", "x").unwrap());
        let headers = headers(&Message { body: envelope.into(), ..samples::message(1) });
        assert_eq!(headers["ssbroker-header-a%3a%20%c3%a4"], "%FF");
        assert_eq!(headers.get_all("ssbroker-header-small").iter().count(), 49);
        assert_eq!(headers["ssbroker-headers-omitted"], "12");
    }

    #[test]
    fn the_content_type_is_declared_or_follows_the_body() {
        let declared = |name| Body::from(Envelope::new(Body::utf16("a;b")).content_type(name).unwrap());
        for (body, expected, length) in [
            (Body::utf16(r#"{"a":"ä"}"#), "application/json", "10"),
            (Body::utf16("{not json}"), "text/plain; charset=utf-8", "10"),
            (Body::utf16("<a/>"), "application/xml; charset=utf-8", "4"),
            (Body::bytes([1, 0, 255]), "application/octet-stream", "3"),
            (declared("text/csv; charset=utf-16"), "text/csv; charset=utf-8", "3"),
            (declared("application/yaml; charset=utf-16"), "application/yaml; charset=utf-8", "3"),
            (declared("application/pdf; charset=binary"), "application/pdf; charset=binary", "6"),
            (declared("application/x-protobuf"), "application/x-protobuf", "6"),
        ] {
            let headers = headers(&Message { body, ..samples::message(1) });
            assert_eq!([&headers["content-type"], &headers["content-length"]], [expected, length]);
        }
    }
}
