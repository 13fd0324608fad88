//! Writes a value into a connection string or URL so that it is read back unchanged.

use super::connection_string::Quoting;
use super::keyword_table::{Keyword, lookup};
use super::url;

/// The value as it must be written between `before` and `after`: quoted, in braces or percent-encoded. `None`
/// if it would be only part of a setting's value, where quotes do not work.
pub(crate) fn embed_value(before: &str, value: &str, after: &str) -> Option<String> {
    let quoting = match url::scheme(before) {
        Some((_, rest)) if url::has_properties(rest) => Quoting::Braces,
        Some(_) => return Some(url::encode(value)),
        None => Quoting::of(&format!("{before}{after}")),
    };
    let after = after.trim_start();
    let is_whole = before.trim_end().ends_with('=') && (after.is_empty() || after.starts_with(';'));
    is_whole.then(|| quoting.write(value))
}

/// Whether the value that follows `before` is that of `Access Token`.
pub(crate) fn expects_access_token(before: &str) -> bool {
    let keyword = before.trim_end().strip_suffix('=').and_then(|text| text.rsplit([';', '?', '&']).next());
    keyword.and_then(lookup) == Some(Keyword::AccessToken)
}
