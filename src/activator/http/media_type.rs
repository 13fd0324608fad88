//! The value of a `Content-Type`, and the text of a body that has one. Pure.

use crate::activator::text::content_type::{self, as_charset};
use crate::activator::text::file;
use crate::client::Charset;

/// A media type with its parameters as they were written.
#[derive(Debug, Clone)]
pub(super) struct MediaType<'a> {
    name: &'a str,
    parameters: Vec<&'a str>,
}

impl<'a> MediaType<'a> {
    pub(super) fn parse(value: &'a str) -> Self {
        let mut parts = content_type::parts(value);
        Self {
            name: parts.next().unwrap_or_default(),
            parameters: parts.filter(|it| !it.is_empty()).collect(),
        }
    }

    pub(super) fn is_textual(&self) -> bool {
        let name = self.name.to_ascii_lowercase();
        name.starts_with("text/") || ["json", "xml", "urlencoded"].iter().any(|suffix| name.ends_with(suffix))
    }

    pub(super) fn is_html(&self) -> bool {
        ["text/html", "application/xhtml+xml"].iter().any(|name| self.name.eq_ignore_ascii_case(name))
    }

    pub(super) fn charset(&self) -> Option<&'a str> {
        self.parameters.iter().find_map(|parameter| as_charset(parameter))
    }

    /// Reads a body by its byte order mark, the `charset`, its XML declaration, or else as UTF-8.
    pub(super) fn decode(&self, body: &[u8]) -> Result<String, String> {
        let named =
            self.charset().map(str::parse::<Charset>).transpose().map_err(|error| error.to_string())?;
        file::decode(body, named).map(|decoded| decoded.text).map_err(|error| error.to_string())
    }

    /// The value for the same text in UTF-8. JSON is always UTF-8, so it gets no `charset` that it did not have.
    pub(super) fn in_utf8(&self) -> String {
        let names_charset = self.charset().is_some() || !self.name.to_ascii_lowercase().ends_with("json");
        let others = self.parameters.iter().copied().filter(|parameter| as_charset(parameter).is_none());
        let parts = [self.name].into_iter().chain(others).chain(names_charset.then_some("charset=utf-8"));
        parts.collect::<Vec<_>>().join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::MediaType;

    #[test]
    fn a_quoted_parameter_hides_what_it_contains() {
        let written = MediaType::parse(r#"text/x;a="\";charset=no";;CHARSET = "cp850" ;b=1"#);
        assert_eq!(written.charset(), Some("cp850"));
        assert_eq!(written.in_utf8(), r#"text/x; a="\";charset=no"; b=1; charset=utf-8"#);
    }
}
