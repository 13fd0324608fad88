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

/// The JSON properties whose quoted value names the cause, besides those that end with "code".
const CAUSE_KEYS: [&str; 7] = ["detail", "error", "message", "reason", "status", "title", "type"];
/// A longer quotation is the message of another error, and not a value.
const MAX_VALUE_WORDS: usize = 8;

/// What the summaries of one group have in common: all but their numbers, ids and quoted values.
pub(super) fn pattern(summary: &str) -> String {
    without_numbers(&without_quoted_values(summary))
}

/// The name of a group. It is the whole error while all members have the same one. Otherwise it keeps the quoted values
/// while all members share them, as in `KeyError: 'price'`.
#[derive(Debug, Default)]
pub(super) struct Label(Option<String>);

impl Label {
    pub(super) fn add(&mut self, summary: &str) {
        self.0 = Some(match &self.0 {
            Some(label) if without_numbers(label) != without_numbers(summary) => pattern(summary),
            Some(label) if label != summary => without_numbers(summary),
            _ => summary.to_owned(),
        });
    }

    pub(super) fn as_str(&self) -> &str {
        self.0.as_deref().unwrap_or_default()
    }
}

/// The text with `#` for each value in quotation marks or angle brackets.
fn without_quoted_values(text: &str) -> String {
    let mut result = String::new();
    let mut rest = text;
    while let Some(next) = rest.chars().next() {
        rest = &rest[next.len_utf8()..];
        let Some((quoted, close, after)) = quotation(&result, next, rest) else {
            result.push(next);
            continue;
        };
        let inner =
            if is_value(&result, quoted, after) { "#".to_owned() } else { without_quoted_values(quoted) };
        result.push(next);
        result.push_str(&inner);
        result.push(close);
        rest = after;
    }
    result
}

/// If `open` begins a quotation, returns its content, its closing mark and the text after it.
fn quotation<'a>(before: &str, open: char, rest: &'a str) -> Option<(&'a str, char, &'a str)> {
    let close = match open {
        '\'' | '"' | '`' => open,
        '‘' => '’',
        '“' => '”',
        '„' => '“',
        '«' => '»',
        '<' => '>',
        _ => return None,
    };
    // An apostrophe in a word, as in "can't" and "O'Brien", neither opens nor closes a quotation. Python and T-SQL put a
    // letter before some literals.
    let word = before.rsplit(|it: char| !it.is_ascii_alphanumeric()).next().unwrap_or_default();
    if !matches!(word, "" | "b" | "N") {
        return None;
    }
    let (quoted, after) = rest
        .match_indices(close)
        .map(|(at, mark)| (&rest[..at], &rest[at + mark.len()..]))
        .find(|(quoted, after)| {
            !quoted.ends_with('\\') && !after.starts_with(|it: char| it.is_ascii_alphanumeric())
        })?;
    // Apart from mail addresses, angle brackets hold markup or a cause, as in "<urlopen error timed out>".
    (open != '<' || quoted.contains('@')).then_some((quoted, close, after))
}

/// Whether a quotation is data of one message, as opposed to a JSON key, an error code or the text of another error.
fn is_value(before: &str, quoted: &str, after: &str) -> bool {
    let before = before.trim_end();
    let name = before.rsplit(|it: char| !it.is_alphanumeric()).find(|word| !word.is_empty());
    let name = name.unwrap_or_default().to_lowercase();
    let is_key = before.ends_with(['{', ',']) && after.starts_with(':') && !quoted.contains('@');
    let is_property = before.ends_with("\":") || before.ends_with("':");
    let is_cause =
        name == "code" || (is_property && (name.ends_with("code") || CAUSE_KEYS.contains(&&*name)));
    !is_key && !is_cause && quoted.split_whitespace().count() <= MAX_VALUE_WORDS
}

/// The summary with `#` for each number and hexadecimal id, except for error codes. So "order 17 has no address" and
/// "order 18 has no address" have one pattern, and "code 4001" and "code 5003" have two.
fn without_numbers(summary: &str) -> String {
    let is_separator = |character: char| !character.is_alphanumeric() && character != '-';
    let mut pattern = String::new();
    let mut rest = summary;
    let mut expects_code = false;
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
    fn quoted_values_and_frames_do_not_split_a_group_but_quoted_causes_do() {
        for (reason, expected) in [
            ("can't reach 'Ann O'Brien', and it's late", "can't reach '#', and it's late"),
            ("Error: \"a \\\" b\" or „Köln“ is <ann@example.com>", "Error: \"#\" or „#“ is <#>"),
            ("Rejected: {'ann@example.com': (550, b'ann')}", "Rejected: {'#': (#, b'#')}"),
            (r#"{"error": "no user 'ann'", "to": "ann"}"#, r##"{"error": "no user '#'", "to": "#"}"##),
            ("<urlopen error timed out> with code 'EPIPE'", "<urlopen error timed out> with code 'EPIPE'"),
            ("an open 'quote", "an open 'quote"),
            ("IOError: full\nStack trace:\n  at a\nKeyError: b", "IOError: full"),
        ] {
            assert_eq!(pattern(&summary(reason)), expected);
        }
    }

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
                "KeyError: '#'",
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

    #[test]
    fn a_label_hides_only_what_differs_within_its_group() {
        let mut label = Label::default();
        for (summary, expected) in [
            ("order 7 lacks 'price'", "order 7 lacks 'price'"),
            ("order 7 lacks 'price'", "order 7 lacks 'price'"),
            ("order 8 lacks 'price'", "order # lacks 'price'"),
            ("order 7 lacks 'price'", "order # lacks 'price'"),
            ("order 7 lacks 'name'", "order # lacks '#'"),
            ("order 7 lacks 'price'", "order # lacks '#'"),
        ] {
            label.add(summary);
            assert_eq!(label.as_str(), expected);
        }
    }
}
