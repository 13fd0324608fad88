//! Splits a suggested fix into sentences to read and a command or T-SQL batch to copy. Pure.
//!
//! `doctor` and the activator write a fix as one text that can be pasted, with the explanation in a comment.

use crate::printable::shell_word;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Advice<'a> {
    /// The text to read before running the code. Advice without code is in `after`.
    pub(super) before: Option<String>,
    pub(super) code: Option<&'a str>,
    pub(super) after: Option<String>,
}

pub(super) fn split(cure: &str) -> Advice<'_> {
    let commented = cure.strip_prefix("/* ").and_then(|rest| rest.split_once(" */ "));
    let (before, rest) = commented.unwrap_or(("", cure));
    let keyword = rest.split(' ').next().unwrap_or_default();
    let is_sql =
        keyword.len() > 1 && keyword.bytes().all(|byte| byte.is_ascii_uppercase()) && rest.contains(';');
    let comment = match keyword {
        "ssbroker" if !rest.contains('`') || comment_in(rest, " # ", false).is_some() => {
            comment_in(rest, " # ", false)
        }
        _ if is_sql => comment_in(rest, " -- ", true),
        _ => return Advice { before: sentence(before), code: None, after: sentence(rest) },
    };
    let (code, after) = comment.unwrap_or((rest, ""));
    Advice { before: sentence(before), code: Some(code.trim_end()), after: sentence(after) }
}

/// Puts an application's name in place of `APP`, unless the name could end a comment or a command's backticks, or
/// looks like an option.
pub(super) fn for_application(cure: &str, app: &str) -> String {
    if app.contains(['*', '`']) || app.starts_with('-') {
        return cure.to_owned();
    }

    // The activator adds its state folder to the commands in its own warnings.
    let name = shell_word(app);
    cure.replace(" APP --state ", &format!(" {name} --state ")).replace(" APP`", &format!(" {name}`"))
}

/// The code and the comment at its end. A marker within a quoted name or a literal does not start a comment.
fn comment_in<'a>(text: &'a str, marker: &str, is_sql: bool) -> Option<(&'a str, &'a str)> {
    let mut closing = None;
    let mut characters = text.char_indices().peekable();
    while let Some((index, character)) = characters.next() {
        match (closing, character) {
            (None, '\'') => closing = Some('\''),
            (None, '[') if is_sql => closing = Some(']'),
            (None, '\\') if !is_sql => _ = characters.next(),
            // T-SQL doubles a bracket or a quote to keep it in the name.
            (Some(end), _) if end == character => {
                let is_doubled = is_sql && characters.next_if(|(_, next)| *next == end).is_some();
                closing = closing.filter(|_| is_doubled);
            }
            (None, _) => match text[index..].strip_prefix(marker) {
                Some(comment) if !comment.contains('\n') => return Some((&text[..index], comment)),
                _ => {}
            },
            (Some(_), _) => {}
        }
    }
    None
}

/// The text with a capital letter and a full stop. `None` if it is empty.
pub(super) fn sentence(text: &str) -> Option<String> {
    let text = text.trim();
    let mut characters = text.chars();
    let end = if text.ends_with(['.', ';', '?']) { "" } else { "." };
    Some(format!("{}{}{end}", characters.next()?.to_uppercase(), characters.as_str()))
}

#[cfg(test)]
mod tests {
    use super::{for_application, split};
    use crate::cli::recipe::recipe;
    use crate::diagnosis::recipes::poison_message;

    #[test]
    fn the_poison_recipe_is_a_list_that_names_its_application() {
        let general = poison_message("dbo.Orders");
        let text = for_application(&general, "no. 3. shop");
        let list = recipe(&text).unwrap();

        assert!(list.before.ends_with("dead letters:") && list.after.unwrap().starts_with("Do not end"));
        assert_eq!(list.steps.len(), 7);
        assert!(list.steps[1].starts_with("Pause") && list.steps[6].starts_with("Resume"));
        assert!(list.steps[1].contains("no. 3. shop") && list.steps[6].contains("no. 3. shop"));

        assert_eq!(for_application(&general, "a */ b"), general);
        assert_eq!(recipe("Set max to 1. Then wait."), None);
    }

    #[test]
    fn only_commands_and_statements_are_code() {
        for (cure, before, code, after) in [
            ("Start the queue's reader.", None, None, Some("Start the queue's reader.")),
            ("see the log; run `ssbroker doctor`", None, None, Some("See the log; run `ssbroker doctor`.")),
            (
                "ssbroker peek 'a # '\\''b'  # This shows it.",
                None,
                Some("ssbroker peek 'a # '\\''b'"),
                Some("This shows it."),
            ),
            (
                "/* First wait. */ USE [a]] -- b]; KILL 7;",
                Some("First wait."),
                Some("USE [a]] -- b]; KILL 7;"),
                None,
            ),
            ("PRINT 'it''s -- x'; -- it's done", None, Some("PRINT 'it''s -- x';"), Some("It's done.")),
            ("ssbroker doctor  # See `x`.", None, Some("ssbroker doctor"), Some("See `x`.")),
            ("", None, None, None),
        ] {
            let advice = split(cure);
            assert_eq!(
                (advice.before.as_deref(), advice.code, advice.after.as_deref()),
                (before, code, after)
            );
        }
    }
}
