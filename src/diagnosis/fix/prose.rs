//! The parts of a fix that are read and not run.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::ActivatorCommand;

/// Joins texts and commands into [`Prose`].
macro_rules! prose {
    ($($piece:expr),+ $(,)?) => {
        $crate::diagnosis::fix::Prose::default()$(.and($piece))+
    };
}
pub(crate) use prose;

/// One or more sentences.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Prose(Vec<Span>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Span {
    /// As in Markdown, backticks mark the name of a setting or a function. It holds no command.
    Words(String),
    /// A shell command or a statement, which is shown as it is and can be copied.
    Code(String),
    Command(ActivatorCommand),
}

/// A numbered list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Steps {
    /// Says what the steps achieve, and ends with a colon.
    pub(crate) introduction: String,
    pub(crate) items: Vec<Prose>,
    /// Follows the last step.
    pub(crate) remark: String,
}

/// A shell command or a statement within a sentence. Its names must be quoted.
pub(crate) fn code(text: impl Into<String>) -> Prose {
    Prose(vec![Span::Code(text.into())])
}

/// A fixed text, in which each pair of backticks holds a command. A command with a name in it needs [`code`], because
/// the name may contain a backtick.
pub(crate) fn with_commands(text: &'static str) -> Prose {
    let span = |(index, piece): (usize, &str)| match index % 2 {
        0 => Span::Words(piece.to_owned()),
        _ => Span::Code(piece.to_owned()),
    };
    Prose(text.split('`').enumerate().map(span).collect())
}

impl Prose {
    /// Continues the text, without adding a space.
    pub(crate) fn and(mut self, more: impl Into<Self>) -> Self {
        self.0.extend(more.into().0);
        self
    }

    pub(crate) fn spans(&self) -> &[Span] {
        &self.0
    }

    pub(crate) fn activator_commands(&mut self) -> impl Iterator<Item = &mut ActivatorCommand> {
        self.0.iter_mut().filter_map(|span| match span {
            Span::Command(command) => Some(command),
            Span::Words(_) | Span::Code(_) => None,
        })
    }

    /// The same with a capital letter and a full stop, for a place where it stands alone.
    pub(crate) fn into_sentence(mut self) -> Self {
        if let Some(Span::Words(words)) = self.0.first_mut() {
            let mut characters = words.chars();
            let capital: String = characters.next().into_iter().flat_map(char::to_uppercase).collect();
            *words = capital + characters.as_str();
        }

        let text = self.to_string();
        if text.is_empty() || text.ends_with(['.', ';', '?']) { self } else { self.and(".") }
    }
}

impl fmt::Display for Prose {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|span| match span {
            Span::Words(words) => f.write_str(words),
            Span::Code(code) => write!(f, "`{code}`"),
            Span::Command(command) => write!(f, "`{}`", command.line()),
        })
    }
}

impl fmt::Display for Steps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.introduction)?;
        for (item, number) in self.items.iter().zip(1..) {
            write!(f, " {number}. {item}")?;
        }
        write!(f, " {}", self.remark)
    }
}

impl From<String> for Prose {
    fn from(words: String) -> Self {
        Self(vec![Span::Words(words)])
    }
}

impl From<&str> for Prose {
    fn from(words: &str) -> Self {
        words.to_owned().into()
    }
}

impl From<&String> for Prose {
    fn from(words: &String) -> Self {
        words.clone().into()
    }
}

impl From<ActivatorCommand> for Prose {
    fn from(command: ActivatorCommand) -> Self {
        Self(vec![Span::Command(command)])
    }
}
