//! Quotes the words of the shell commands that messages suggest.

use std::fmt::Display;

use super::is_control;

/// The text as one word for a POSIX shell, in quotes unless it needs none.
///
/// Control characters cannot be shown or pasted, so a word with one is written as `$'..'` with escapes.
pub(crate) fn shell_word(text: impl Display) -> String {
    let text = text.to_string();
    if !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || "_-./:,+".contains(c)) {
        return text;
    }
    if !text.contains(is_control) {
        return format!("'{}'", text.replace('\'', r"'\''"));
    }
    let escaped = |character: char| match character {
        '\'' | '\\' => format!("\\{character}"),
        _ if is_control(character) => {
            character.to_string().bytes().map(|byte| format!("\\{byte:03o}")).collect()
        }
        _ => character.to_string(),
    };
    format!("$'{}'", text.chars().map(escaped).collect::<String>())
}

/// An option with its value. A value that starts with `-` is joined to it, or it would be read as another option.
pub(crate) fn shell_option(name: &str, value: impl Display) -> String {
    let value = value.to_string();
    format!("--{name}{}{}", if value.starts_with('-') { '=' } else { ' ' }, shell_word(value))
}

/// `ssbroker` with a subcommand, its operands and its options, which are already quoted. If an operand starts with `-`,
/// the options come first, and `--` ends them.
pub(crate) fn shell_command(subcommand: &str, operands: &[&str], options: &str) -> String {
    let words = operands.iter().map(shell_word).collect::<Vec<_>>().join(" ");
    let parts = match operands.iter().any(|operand| operand.starts_with('-')) {
        true => vec!["ssbroker", subcommand, options, "--", &words],
        false => vec!["ssbroker", subcommand, &words, options],
    };
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::{shell_command, shell_option, shell_word};

    #[test]
    fn a_name_that_starts_with_a_hyphen_is_not_read_as_an_option() {
        assert_eq!(shell_command("watch reload", &["a b"], "--yes"), "ssbroker watch reload 'a b' --yes");
        assert_eq!(
            shell_command("watch reload", &["-a b"], "--yes"),
            "ssbroker watch reload --yes -- '-a b'"
        );
        assert_eq!(shell_command("send", &["a", "-b"], ""), "ssbroker send -- a -b");
        assert_eq!([shell_option("as", "a"), shell_option("as", "-a b")], ["--as a", "--as='-a b'"]);
    }

    #[test]
    fn a_word_is_quoted_where_a_shell_would_change_it() {
        for (text, word) in [
            ("dbo.Orders", "dbo.Orders"),
            ("", "''"),
            ("[dbo].[a b]", "'[dbo].[a b]'"),
            ("$(id) `id` *", "'$(id) `id` *'"),
            ("O'Brien", r"'O'\''Brien'"),
            ("a'\\\u{1b}1\u{202e}", r"$'a\'\\\0331\342\200\256'"),
        ] {
            assert_eq!(shell_word(text), word);
        }
    }
}
