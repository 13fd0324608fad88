//! Reduces the reason of a failure to a pattern, which the messages with the same cause share. Pure.

use axum::http::StatusCode;

pub(super) use crate::diagnosis::summary;

/// A number after one of these words is an error code rather than, say, an order or customer id.
const CODE_WORDS: [&str; 15] = [
    "answered",
    "code",
    "err",
    "errno",
    "error",
    "exit",
    "hresult",
    "http",
    "msg",
    "responded",
    "returned",
    "signal",
    "sqlstate",
    "state",
    "status",
];
/// Words that may appear between a code word and its number.
const FILLERS: [&str; 4] = ["is", "number", "was", "with"];

/// The summary with `#` for each number and hexadecimal id, except for error codes. So "order 17 has no address" and
/// "order 18 has no address" have one pattern, and "code 4001" and "code 5003" have two.
pub(super) fn pattern(summary: &str) -> String {
    let is_separator = |character: char| !character.is_alphanumeric() && character != '-';
    let (mut pattern, mut rest, mut expects_code) = (String::new(), summary, false);
    for piece in summary.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        rest = &rest[piece.len()..];
        let is_number = word.trim_start_matches('-').starts_with(|first: char| first.is_ascii_digit());
        let is_id = word.len() >= 8 && word.chars().all(|it| it.is_ascii_hexdigit() || it == '-');
        // The longest codes are those of Windows, such as -2147467259.
        let is_code = (expects_code && is_number && word.len() <= 11) || is_http_status(word, rest);
        pattern.push_str(if (is_number || is_id) && !is_code { "#" } else { word });
        // The pattern must survive a round trip through a form, which would change line breaks and NUL.
        pattern.extend(piece[word.len()..].chars().map(|it| if it.is_control() { ' ' } else { it }));
        let word = word.to_lowercase();
        if !word.is_empty() && !FILLERS.contains(&word.as_str()) {
            expects_code =
                CODE_WORDS.contains(&word.as_str()) || word.ends_with("code") || word.ends_with("exception");
        }
    }
    pattern
}

/// Whether the text is like "503 Service Unavailable".
fn is_http_status(word: &str, rest: &str) -> bool {
    let name = StatusCode::from_bytes(word.as_bytes()).ok().and_then(|status| status.canonical_reason());
    name.is_some_and(|name| rest.trim_start_matches('(').starts_with(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_ids_do_not_split_a_group_but_codes_and_exceptions_do() {
        for (reason, expected) in [
            ("order 17 has quantity -3.\nat line 4", "order # has quantity #."),
            ("no customer e58ed763-928c-4155-bee9-fdbaaadc15f3 in utf-8", "no customer # in utf-8"),
            ("Größe\t12ms\0", "Größe # "),
            ("", ""),
            (
                "order 404 was rejected with code 4001 after 3 s",
                "order # was rejected with code 4001 after # s",
            ),
            (
                "{\"error_code\": 17, \"statusCode\": 9, \"id\": 5}",
                "{\"error_code\": 17, \"statusCode\": 9, \"id\": #}",
            ),
            ("Msg 2627, key (12); SqlException (0x80131904)", "Msg 2627, key (#); SqlException (0x80131904)"),
            ("order 7: 503 Service Unavailable", "order #: 503 Service Unavailable"),
            (
                "Traceback (most recent call last):\n  File \"a.py\", line 3\nKeyError: 'price'\n",
                "KeyError: 'price'",
            ),
            (
                "Traceback (most recent call last):\n  File \"a.py\", line 3\nshop.SoldOut: 4",
                "shop.SoldOut: #",
            ),
            (
                "job 3 failed\n\tat A.b\nCaused by: java.io.IOException: disk",
                "job # failed … Caused by: java.io.IOException: disk",
            ),
        ] {
            assert_eq!(pattern(&summary(reason)), expected);
        }
    }
}
