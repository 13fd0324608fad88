//! The text of a statement as events show it: without passwords.

/// The text with `******` for every password in it.
pub(super) fn without_passwords(text: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.to_ascii_uppercase().find("PASSWORD") {
        let (before, after) = rest.split_at(at + "PASSWORD".len());
        kept.push_str(before);
        rest = after;
        let value = after.trim_start().strip_prefix('=').map(str::trim_start);
        let quoted = value.and_then(|value| value.trim_start_matches(['N', 'n']).strip_prefix('\''));
        if let Some(quoted) = quoted {
            kept.push_str(" = '******'");
            rest = behind_string(quoted);
        }
    }
    kept.push_str(rest);
    kept
}

/// Returns the text after a string literal whose opening quote has already been removed.
fn behind_string(text: &str) -> &str {
    let mut rest = text;
    while let Some(at) = rest.find('\'') {
        rest = &rest[at + 1..];
        match rest.strip_prefix('\'') {
            Some(doubled) => rest = doubled,
            None => return rest,
        }
    }
    ""
}
