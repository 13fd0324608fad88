//! Reads the body of an Error message (specification section 2.12).
//!
//! Its two elements are looked for by name: the layout is fixed, and a body that does not have it must not be
//! lost, so it is kept as the description.

use std::fmt;

use super::super::body::Body;
use crate::client::error::{Advice, server_codes};

/// The body of an Error message.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ErrorBody {
    /// Above 0: the peer's program ended the conversation with this code. Below 0: the broker's own error,
    /// negated. 0 when the body could not be read.
    pub code: i32,
    /// The text.
    pub description: String,
}

impl ErrorBody {
    /// Reads a body; one that has another layout becomes code 0 with its text as the description.
    #[must_use]
    pub fn read(body: &Body) -> Self {
        let text = body.decode_xml().or_else(|_| body.to_text());
        let text = text.unwrap_or_else(|_| String::from_utf8_lossy(body.as_bytes()).into_owned());
        let code = element(&text, "Code").and_then(|code| code.trim().parse().ok());
        // An old manual page calls the text `Message`; programs that followed it exist.
        match (code, element(&text, "Description").or_else(|| element(&text, "Message"))) {
            (Some(code), description) => {
                Self { code, description: description.map(unescape).unwrap_or_default() }
            }
            (None, _) => Self { code: 0, description: text },
        }
    }

    /// Whether the peer's program ended the conversation, rather than the broker.
    #[must_use]
    pub fn is_from_peer(&self) -> bool {
        self.code > 0
    }

    /// Returns the advice for a broker error, or `None` for an application's code or an unknown one.
    /// [`Advice::ReplaceDialog`] marks the errors that a new dialog fixes. The others recur until an administrator
    /// corrects the set-up, a permission or the message.
    #[must_use]
    pub fn advice(&self) -> Option<Advice> {
        let number = if self.code < 0 { self.code.unsigned_abs() } else { return None };
        server_codes::lookup(number).map(|code| code.advice)
    }

    /// Whether the unsent messages may be resent on a new dialog.
    #[must_use]
    pub fn is_resendable(&self) -> bool {
        server_codes::is_resendable(self.code)
    }
}

impl fmt::Display for ErrorBody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "conversation error {}: {}", self.code, self.description)
    }
}

impl std::error::Error for ErrorBody {}

/// The text between the start and end tag of an element without a prefix.
fn element<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let start = text.find(&format!("<{name}>"))? + name.len() + 2;
    let length = text[start..].find(&format!("</{name}>"))?;
    Some(&text[start..start + length])
}

/// Resolves the references in an element's text. A text that is not valid XML stays as it is.
fn unescape(text: &str) -> String {
    // The parser would drop a literal CR, and read a literal "<" as markup.
    let element = format!("<_>{}</_>", text.replace('\r', "&#13;").replace('<', "&lt;"));
    match roxmltree::Document::parse(&element) {
        Ok(document) => document.root_element().text().unwrap_or_default().to_owned(),
        Err(_) => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const XML: &str = "<?xml version=\"1.0\"?><Error \
                       xmlns=\"http://schemas.microsoft.com/SQL/ServiceBroker/Error\"><Code>-8490</Code><Description>no \
                       &lt;b&gt; &amp; &#39;c&#x27;\r\nhere</Description></Error>";

    #[test]
    fn code_and_description_are_read_from_utf_16_with_a_mark_and_from_utf_8() {
        let marked = Body::bytes([b"\xff\xfe", Body::utf16(XML).as_bytes()].concat());
        for body in [marked, Body::utf16(XML), Body::utf8(XML)] {
            let read = ErrorBody::read(&body);
            assert_eq!(read.code, -8490);
            assert_eq!(read.description, "no <b> & 'c'\r\nhere");
            assert!(!read.is_from_peer() && !read.is_resendable());
        }
    }

    /// The https form of the namespace is accepted here. As a message type name it is not a system message, because
    /// the server compares names byte by byte (specification, trap 1).
    #[test]
    fn c041_the_layout_of_the_old_manual_page_is_read_too_and_rubbish_has_no_code() {
        let old = "<Error xmlns=\"http://schemas.microsoft.com/SQL/ServiceBroker\"><Code>-8490</Code>\
                   <Message>no such service</Message></Error>";
        let read = ErrorBody::read(&Body::utf8(old));
        assert_eq!((read.code, read.description.as_str()), (-8490, "no such service"));
        let rubbish = ErrorBody::read(&Body::bytes([0xff, 0x00, 0x12]));
        assert_eq!(rubbish.code, 0);
    }

    #[test]
    fn a_description_with_an_invalid_reference_is_kept_as_it_is() {
        let read = ErrorBody::read(&Body::utf8("<Code>7</Code><Description>a &bad; one</Description>"));
        assert_eq!((read.code, read.description.as_str()), (7, "a &bad; one"));
    }

    #[test]
    fn a_body_of_another_layout_is_kept_as_the_description() {
        let read = ErrorBody::read(&Body::utf8("out of paper & ink"));
        assert_eq!((read.code, read.description.as_str()), (0, "out of paper & ink"));
    }
}
