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

/// A connection string with the settings of this string or URL, and with `keyword` set to `value`.
pub(crate) fn with_setting(text: &str, keyword: &str, value: &str) -> crate::client::error::Result<String> {
    let pairs = super::keywords::settings(text)?;
    // The name of a driver would change the rules of quoting.
    let kept = pairs
        .iter()
        .filter(|it| lookup(&it.keyword) != lookup(keyword) && !it.keyword.eq_ignore_ascii_case("driver"));
    let settings = kept.map(|it| (it.keyword.as_str(), it.value.as_str())).chain([(keyword, value)]);
    Ok(settings.map(|(keyword, value)| format!("{keyword}={};", Quoting::Quotes.write(value))).collect())
}

/// Whether the value that follows `before` is that of `Access Token`.
pub(crate) fn expects_access_token(before: &str) -> bool {
    let keyword = before.trim_end().strip_suffix('=').and_then(|text| text.rsplit([';', '?', '&']).next());
    keyword.and_then(lookup) == Some(Keyword::AccessToken)
}
