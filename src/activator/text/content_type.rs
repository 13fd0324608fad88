//! The syntax of a `Content-Type`, which envelopes and HTTP share. Pure.

/// The name of the media type, followed by its parameters as they were written.
pub(crate) fn parts(value: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let mut is_escaped = false;
    let is_separator = move |character: char| {
        is_quoted ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && is_quoted && !is_escaped;
        character == ';' && !is_quoted
    };
    value.split(is_separator).map(str::trim)
}

/// The value of a parameter whose name is `charset`.
pub(crate) fn as_charset(parameter: &str) -> Option<&str> {
    let (name, value) = parameter.split_once('=')?;
    name.trim().eq_ignore_ascii_case("charset").then(|| value.trim().trim_matches(['"', '\'']))
}
