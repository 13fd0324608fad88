//! A suggested fix as HTML, for the status page and the console. Pure.

use crate::diagnosis::fix::{Fix, Part, Prose, Span};
use crate::printable;
use maud::{Markup, html};

/// The parts of a fix. `code` sets a statement or a command.
pub(crate) fn parts(fix: &Fix, code: fn(&str) -> Markup) -> Markup {
    html! {
        @for part in fix.parts() {
            @match part {
                Part::Prose(prose) => p.advice { (inline(&prose.clone().into_sentence())) },
                Part::Steps(steps) => {
                    p.advice { (with_code(&steps.introduction)) }
                    ol { @for item in &steps.items { li { (inline(item)) } } }
                    p.advice { (with_code(&steps.remark)) }
                },
                Part::Sql(statements) => (code(statements)),
                Part::Command(command) => (code(&command.line())),
                Part::Plain(text) => @if !text.is_empty() { (preformatted(text)) },
            }
        }
    }
}

/// A text as it is.
pub(super) fn preformatted(text: &str) -> Markup {
    html! { div.code { pre { (printable::lines(text)) } } }
}

fn inline(prose: &Prose) -> Markup {
    html! {
        @for span in prose.spans() {
            @match span {
                Span::Words(words) => (with_code(words)),
                Span::Command(command) => code { (printable::line(&command.line())) },
            }
        }
    }
}

/// Text between backticks is set as code.
pub(crate) fn with_code(text: &str) -> Markup {
    html! {
        @for (index, piece) in printable::line(text).split('`').enumerate() {
            @if index % 2 == 1 { code { (piece) } } @else { (piece) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{parts, preformatted};
    use crate::diagnosis::fix::{self, Fix, Part, commands, prose};
    use crate::diagnosis::recipes::poison_message;

    fn html(fix: &Fix) -> String {
        parts(fix, preformatted).into_string()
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
    fn steps_are_a_list_and_the_text_of_an_older_activator_stays_as_it_is() {
        let recipe = Fix::from(poison_message("'no. 3. q'"));
        assert_eq!(html(&recipe).matches("<li>").count(), 7);

        let old = Part::Plain(recipe.to_string()).into();
        assert_eq!(html(&old), format!(r#"<div class="code"><pre>{recipe}</pre></div>"#));
    }
}
