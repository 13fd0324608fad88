//! Explains the mistakes that are common in TOML: a Windows value in double quotes, and text that was pasted
//! from a document.
//!
//! Pure. No message repeats a value, because it may be a connection string.

use std::ops::Range;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// The fix for a backslash that TOML has read as an escape.
pub(crate) const USE_SINGLE_QUOTES: &str =
    "in double quotes a backslash starts an escape, so write a value with backslashes in single quotes";

/// The keys whose value is a path or a connection string, in which no control character is intended.
const WITHOUT_CONTROLS: [&str; 6] = ["ca", "command", "connection", "dir", "file", "work_dir"];

/// The hint for a syntax error at this offset.
pub(crate) fn syntax_hint(text: &str, offset: usize) -> Option<&'static str> {
    let start = text.get(..offset)?.rfind('\n').map_or(0, |newline| newline + 1);
    let line = text[start..].lines().next().unwrap_or_default();

    let has_backslash = line.contains('\\') && (line.contains('"') || !line.contains('\''));
    if has_backslash || text[..start].lines().any(loses_closing_quote) {
        return Some(USE_SINGLE_QUOTES);
    }

    if line.contains(['“', '”', '„', '‘', '’', '«', '»']) {
        Some("replace the typographic quotes with straight ones")
    } else if line.contains(['\u{a0}', '\u{202f}']) {
        Some("replace the non-breaking space with an ordinary one")
    } else {
        line.starts_with("```").then_some("remove this line of Markdown")
    }
}

/// Whether a backslash escapes a closing quote, as in `"C:\"`. That causes errors on the following lines too.
fn loses_closing_quote(line: &str) -> bool {
    let line = line.replace(r"\\", "");
    let escaped_quotes = line.matches("\\\"").count();
    let unescaped_quotes = line.matches('"').count() - escaped_quotes;
    escaped_quotes > 0 && unescaped_quotes % 2 == 1 && !line.trim_start().starts_with('#')
}

/// A string in double quotes that is valid, but may have lost a backslash.
pub(crate) struct Misread {
    pub(crate) span: Range<usize>,
    /// Whether it is a path or a connection string with a control character. Other text can have one on purpose.
    pub(crate) deserves_warning: bool,
}

/// Finds all such strings. `document` is the parsed `text`.
pub(crate) fn misread_strings(text: &str, document: &DeTable<'_>) -> Vec<Misread> {
    let values_of = |(key, value): (&Spanned<std::borrow::Cow<'_, str>>, &Spanned<DeValue<'_>>)| {
        misread_in(text, value, WITHOUT_CONTROLS.contains(&key.get_ref().as_ref()))
    };
    document.iter().flat_map(values_of).collect()
}

fn misread_in(text: &str, value: &Spanned<DeValue<'_>>, is_path: bool) -> Vec<Misread> {
    match value.get_ref() {
        DeValue::Table(table) => misread_strings(text, table),
        DeValue::Array(array) => array.iter().flat_map(|element| misread_in(text, element, false)).collect(),
        DeValue::String(_) => {
            let written = text.get(value.span()).and_then(|it| it.strip_prefix('"')).unwrap_or_default();
            let has_control = has_control_escape(written);
            let is_network_path = written.strip_prefix(r"\\").is_some_and(|rest| !rest.starts_with('\\'));
            let deserves_warning = has_control && (is_path || has_control_after_drive(written));
            let misread = Misread { span: value.span(), deserves_warning };
            Vec::from_iter((has_control || is_network_path).then_some(misread))
        }
        _ => Vec::new(),
    }
}

fn has_control_escape(written: &str) -> bool {
    let single_backslashes = written.replace(r"\\", "/");
    single_backslashes.split('\\').skip(1).any(|rest| rest.starts_with(['b', 'e', 'f', 'n', 'r', 't', 'x']))
}

/// A drive letter stands alone, as in `--out=C:\temp`, or follows a one-letter option, as in `-oC:\temp`.
fn has_control_after_drive(written: &str) -> bool {
    written.match_indices(':').any(|(at, _)| {
        let (before, after) = written.split_at(at);
        let rest = before.trim_end_matches(char::is_alphanumeric);
        let is_drive = before.ends_with(|letter: char| letter.is_ascii_alphabetic())
            && (before.len() - rest.len() == 1 || (before.len() - rest.len() == 2 && rest.ends_with('-')));
        is_drive && after[1..].starts_with(['\\', '/']) && has_control_escape(after)
    })
}

#[cfg(test)]
mod tests {
    use super::super::super::{Fault, Reading, Target, convert};
    use std::path::Path;

    /// The errors, or else the warnings, of a configuration with these keys in its application.
    fn problems(keys: &str) -> Result<Vec<String>, Vec<String>> {
        let text = format!(
            "[[notification]]\nname = '//n'\nconnection = 'Server=x;Database=Db'\n\
             [[app]]\nname = 'a'\non = {{ schema = 'dbo', queue = 'q' }}\n{keys}\n"
        );
        let messages = |faults: &[Fault]| faults.iter().map(|fault| fault.message.clone()).collect();
        convert(Path::new("a.toml"), text.as_bytes(), Reading::default(), Some(Target::Toml))
            .map(|converted| messages(&converted.remarks))
            .map_err(|error| messages(error.faults()))
    }

    fn all_have_hint(messages: &[String]) -> bool {
        !messages.is_empty() && messages.iter().all(|message| message.matches("single quotes").count() == 1)
    }

    #[test]
    fn every_error_that_a_backslash_causes_has_the_hint() {
        for keys in [
            r#"command = "C:\tools\run.exe""#,
            r#"command = "C:\Users\ann\a.exe""#,
            r#"command = "C:\Program Files\a.exe""#,
            "command = 'a'\nwork_dir = \"D:\\\"",
            "command = 'a'\nargs = [\"D:\\\", \"b\"]\nmax = 2\n[log]\nlevel = 'info'",
            "command = 'a'\nargs = [\"\"\"\nC:\\Data\n\"\"\"]",
            "command = 'a'\nkind = \"a\\tb\"",
        ] {
            let errors = problems(keys).unwrap_err();
            assert!(all_have_hint(&errors), "{keys}: {errors:?}");
        }
    }

    #[test]
    fn other_errors_have_no_hint() {
        for keys in [
            r#"command = "C:x\\a.exe""#,
            r"command = 'C:x\tools'",
            "command = 'a'\nargs = [\"\\t\"]\nmax = ?",
        ] {
            let errors = problems(keys).unwrap_err();
            assert!(!errors.concat().contains("single quotes"), "{keys}: {errors:?}");
        }
    }

    #[test]
    fn a_control_character_in_a_path_is_a_warning_that_repeats_no_value() {
        for keys in [
            r#"args = ["C:\temp\reports"]"#,
            r#"args = ["--out=d:\\data\temp"]"#,
            r#"args = ["-oC:\temp"]"#,
            r#"env = { OUT = "C:\temp" }"#,
            r#"work_dir = "data\temp""#,
        ] {
            let warnings = problems(&format!("command = 'a'\n{keys}")).unwrap();
            assert!(all_have_hint(&warnings) && !warnings.concat().contains("emp"), "{keys}: {warnings:?}");
        }
    }

    #[test]
    fn a_script_and_a_correct_path_get_no_warning() {
        let arguments = r#"["if ready:\n\trun()", "C:\\temp\\reports", 'C:\temp', "\\d+"]"#;
        assert_eq!(problems(&format!("command = 'a'\nargs = {arguments}")), Ok(Vec::new()));
    }

    #[test]
    fn the_remains_of_a_pasted_document_are_named() {
        assert!(problems("command = “a”").unwrap_err()[0].contains("typographic quotes"));
        assert!(problems("command =\u{a0}'a'").unwrap_err()[0].contains("non-breaking space"));
        assert!(problems("command = 'a'\n```").unwrap_err()[0].contains("Markdown"));
    }
}
