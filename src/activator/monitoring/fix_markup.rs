//! A suggested fix as HTML, for the status page and the console. Pure.

use crate::diagnosis::fix::{Fix, Part, Prose, Span};
use crate::printable;
use maud::{Markup, html};

/// How a page sets a statement or a command.
#[derive(Clone, Copy)]
pub(crate) struct CodeStyle {
    pub(crate) alone: fn(&str) -> Markup,
    pub(crate) in_sentence: fn(&str) -> Markup,
}

/// For a page without a script.
pub(super) const WITHOUT_BUTTONS: CodeStyle = CodeStyle { alone: preformatted, in_sentence: inline_code };

pub(crate) fn parts(fix: &Fix, style: CodeStyle) -> Markup {
    html! {
        @for part in fix.parts() {
            @match part {
                Part::Prose(prose) => p.advice { (inline(&prose.clone().into_sentence(), style)) },
                Part::Steps(steps) => {
                    p.advice { (with_code(&steps.introduction)) }
                    ol { @for item in &steps.items { li { (inline(item, style)) } } }
                    p.advice { (with_code(&steps.remark)) }
                },
                Part::Sql(statements) => ((style.alone)(statements)),
                Part::Command(command) => ((style.alone)(&command.line())),
            }
        }
    }
}

fn preformatted(text: &str) -> Markup {
    html! { div.code { pre { (printable::lines(text)) } } }
}

fn inline_code(text: &str) -> Markup {
    html! { code { (printable::lines(text)) } }
}

fn inline(prose: &Prose, style: CodeStyle) -> Markup {
    html! {
        @for span in prose.spans() {
            @match span {
                Span::Words(words) => (with_code(words)),
                Span::Code(code) => ((style.in_sentence)(code)),
                Span::Command(command) => ((style.in_sentence)(&command.line())),
            }
        }
    }
}

/// Sets words between backticks as code. Any other backtick belongs to a name, and stays.
pub(crate) fn with_code(text: &str) -> Markup {
    let text = printable::line(text);
    let mut pieces = Vec::new();
    let mut rest = &*text;
    while let Some((before, code, after)) = split_at_code(rest) {
        pieces.push((before, code));
        rest = after;
    }
    html! { @for (before, words) in pieces { (before) code { (words) } } (rest) }
}

/// The first words between backticks, with the text before and after them. Neither backtick may be within a word.
fn split_at_code(text: &str) -> Option<(&str, &str, &str)> {
    let mut backticks = text.match_indices('`').map(|(at, _)| at);
    let start = backticks.find(|&at| at == 0 || text[..at].ends_with([' ', '(']))?;
    let end =
        backticks.find(|&at| text[at + 1..].chars().next().is_none_or(|next| " .,;:)".contains(next)))?;
    Some((&text[..start], &text[start + 1..end], &text[end + 1..]))
}

#[cfg(test)]
mod tests {
    use super::{WITHOUT_BUTTONS, parts, with_code};
    use crate::diagnosis::fix::{self, Fix, commands, prose};
    use crate::diagnosis::recipes::poison_message;

    fn html(fix: &Fix) -> String {
        parts(fix, WITHOUT_BUTTONS).into_string()
    }

    #[test]
    fn only_commands_and_statements_are_code_whatever_their_words() {
        let batch = fix::after_note("first wait", &fix::sql("USE [a -- b]; KILL 7;"));
        assert_eq!(
            html(&batch),
            r#"<p class="advice">First wait.</p><div class="code"><pre>USE [a -- b]; KILL 7;</pre></div>"#
        );
        assert_eq!(
            html(&"KILL it; then: 1. wait".into()),
            r#"<p class="advice">KILL it; then: 1. wait.</p>"#
        );
        assert_eq!(
            html(&prose!["see `max`, or run ", commands::kick("<a`b>")].into()),
            r#"<p class="advice">See <code>max</code>, or run <code>ssbroker activator kick '&lt;a`b&gt;'</code>.</p>"#
        );
    }

    #[test]
    fn a_backtick_in_a_name_is_kept() {
        let steps = html(&poison_message("'a` b`'").into());
        assert!(steps.contains("<code>ssbroker peek 'a` b`'</code>"), "{steps}");
        assert!(steps.contains("<code>ssbroker dlq add 'a` b`' CONVERSATION SEQUENCE</code>"), "{steps}");

        assert_eq!(
            with_code("[a`b] and [`c`] wait; run `ssbroker peek 'a`b'`, or raise `max`").into_string(),
            "[a`b] and [`c`] wait; run <code>ssbroker peek 'a`b'</code>, or raise <code>max</code>"
        );
    }

    #[test]
    fn steps_are_a_list() {
        let recipe = Fix::from(poison_message("'no. 3. q'"));
        assert_eq!(html(&recipe).matches("<li>").count(), 7);
    }
}
