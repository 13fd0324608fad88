//! Recognises text that may contain a password, so that no message repeats it.

/// Parts of the keywords whose values are secrets, in lower case.
const SECRET_WORDS: [&str; 4] = ["pass", "pwd", "secret", "token"];

/// Whether the keyword of a secret appears in the text, also misspelled or without its `=`.
pub(super) fn mentions_secret(text: &str) -> bool {
    let text = text.to_lowercase();
    SECRET_WORDS.iter().any(|word| text.contains(word))
}

/// Whether the text contains `Password=` or a similar setting, or a URL with a login.
pub(super) fn contains_secret(text: &str) -> bool {
    let text = text.to_lowercase();
    let ends_in_keyword = |before: &str| {
        // The last letters suffice, and also match `Pasword`.
        let before = before.trim_end();
        let start = before.char_indices().rev().take(8).last().map_or(0, |(at, _)| at);
        ["pas", "pwd", "secret", "token"].iter().any(|word| before[start..].contains(word))
    };
    text.match_indices('=').any(|(at, _)| ends_in_keyword(&text[..at]))
        || text.split_once("://").is_some_and(|(_, rest)| rest.contains('@'))
}

/// Whether a word of a command line or the text of a file may contain a password. When in doubt, it returns true.
pub(crate) fn may_contain_secret(text: &str) -> bool {
    contains_secret(text)
        || text.split_once('=').is_some_and(|(name, _)| mentions_secret(name))
        || text.split_once(':').is_some_and(|(_, rest)| rest.contains('@'))
        || ["mssql", "sqlserver"].iter().any(|scheme| {
            text.split_once("://").is_some_and(|(before, _)| before.to_lowercase().contains(scheme))
        })
}
