//! A suggested fix as a value, so that no code has to search its wording.
//!
//! A [`Fix`] consists of prose, steps, SQL and commands, which the terminal and the web pages each render in their way.
//! Its `Display` writes the `cure` of all JSON: one text that can be pasted, in which the explanations are comments.
//!
//! `prose` has the parts to read, `commands` the commands that must reach one activator, and `common` the fixes that
//! several checks suggest.

pub(crate) mod commands;
mod common;
mod prose;

use std::fmt;

use serde::{Deserialize, Serialize};

pub(crate) use commands::ActivatorCommand;
pub(super) use common::{
    enable_broker, in_database, literal, local_route, new_owner, reroute, trust, usable_master_key,
};
pub(crate) use prose::{Prose, Span, Steps, code, prose, with_commands};

/// A suggested fix. A text converts into one that is only prose.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fix {
    parts: Vec<Part>,
    purpose: Option<Purpose>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Part {
    Prose(Prose),
    Steps(Steps),
    /// A T-SQL batch.
    Sql(String),
    Command(Command),
}

/// A command for a shell.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Command {
    /// A whole command, whose words are quoted.
    Line(String),
    Activator(ActivatorCommand),
}

/// What a fix achieves, for the code that decides by it. Most fixes need none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Purpose {
    /// It gives a permission or a role.
    Grant,
    /// It gives the permission to receive from a queue.
    GrantReceive,
    /// It creates an event notification.
    CreateNotification,
    /// It moves the failing messages of a queue to the dead letters.
    FreeQueue,
}

/// A T-SQL batch. Names come from the server, so they must be quoted.
pub(crate) fn sql(statements: impl Into<String>) -> Fix {
    Part::Sql(statements.into()).into()
}

/// A fix followed by a comment.
pub(crate) fn with_note(fix: &Fix, note: impl Into<Prose>) -> Fix {
    fix.clone().then(note.into())
}

/// A fix after a comment that says what to do first.
pub(crate) fn after_note(note: impl Into<Prose>, fix: &Fix) -> Fix {
    Fix::from(note.into()).then(fix.clone())
}

/// A shell command followed by a comment.
pub(crate) fn command(command: impl Into<Command>, note: impl Into<Prose>) -> Fix {
    Fix::from(Part::Command(command.into())).then(note.into())
}

impl Fix {
    /// Appends the parts of another fix, and takes its purpose if this one has none.
    pub(crate) fn then(mut self, next: impl Into<Self>) -> Self {
        let next = next.into();
        self.parts.extend(next.parts);
        self.purpose = self.purpose.or(next.purpose);
        self
    }

    pub(crate) fn with_purpose(self, purpose: Purpose) -> Self {
        Self { purpose: Some(purpose), ..self }
    }

    pub(crate) fn purpose(&self) -> Option<Purpose> {
        self.purpose
    }

    pub(crate) fn parts(&self) -> &[Part] {
        &self.parts
    }

    /// Whether it has something to run.
    pub(crate) fn has_code(&self) -> bool {
        self.parts.iter().any(Part::is_code)
    }

    /// Its parts without the comment that follows the last code.
    pub(crate) fn without_last_note(&self) -> &[Part] {
        match self.parts.iter().rposition(Part::is_code) {
            Some(last) => &self.parts[..=last],
            None => &self.parts,
        }
    }

    /// Its numbered steps, between what comes before and after them.
    pub(crate) fn around_steps(&self) -> Option<(Self, &Steps, Self)> {
        let of = |parts: &[Part]| Self { parts: parts.to_vec(), purpose: None };
        self.parts.iter().enumerate().find_map(|(at, part)| match part {
            Part::Steps(steps) => Some((of(&self.parts[..at]), steps, of(&self.parts[at + 1..]))),
            _ => None,
        })
    }

    /// The commands for an activator in all its parts.
    pub(crate) fn activator_commands(&mut self) -> Vec<&mut ActivatorCommand> {
        let mut commands = Vec::new();
        for part in &mut self.parts {
            match part {
                Part::Prose(prose) => commands.extend(prose.activator_commands()),
                Part::Steps(steps) => {
                    commands.extend(steps.items.iter_mut().flat_map(Prose::activator_commands))
                }
                Part::Command(Command::Activator(command)) => commands.push(command),
                Part::Command(Command::Line(_)) | Part::Sql(_) => {}
            }
        }
        commands
    }
}

impl Part {
    fn is_code(&self) -> bool {
        matches!(self, Self::Sql(_) | Self::Command(_))
    }

    fn text(&self) -> String {
        match self {
            Self::Prose(prose) => prose.to_string(),
            Self::Steps(steps) => steps.to_string(),
            Self::Sql(text) => text.clone(),
            Self::Command(command) => command.line(),
        }
    }
}

impl Command {
    pub(crate) fn line(&self) -> String {
        match self {
            Self::Line(line) => line.clone(),
            Self::Activator(command) => command.line(),
        }
    }
}

impl fmt::Display for Fix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.has_code() {
            return f.write_str(&joined(&self.parts));
        }

        // Steps share the comment of the prose that leads to them.
        let groups =
            self.parts.chunk_by(|part, next| matches!((part, next), (Part::Prose(_), Part::Steps(_))));
        let mut last_code = None;
        for group in groups {
            let text = joined(group);
            if group[0].is_code() {
                let line_break = if last_code.is_some() { "\n" } else { "" };
                write!(f, "{line_break}{text}")?;
                last_code = Some(&group[0]);
                continue;
            }

            // A name in a note must stay as it is, and must not be able to end its comment.
            let note = one_line(&text);
            match last_code {
                None if note.contains("*/") || note.contains("/*") => writeln!(f, "-- {note}")?,
                None => write!(f, "/* {note} */ ")?,
                Some(Part::Sql(_)) => write!(f, " -- {note}")?,
                Some(_) => write!(f, "  # {note}")?,
            }
        }
        Ok(())
    }
}

fn joined(parts: &[Part]) -> String {
    parts.iter().map(Part::text).collect::<Vec<_>>().join(" ")
}

fn one_line(note: &str) -> String {
    note.replace(|c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}'), " ")
}

impl From<Part> for Fix {
    fn from(part: Part) -> Self {
        Self { parts: vec![part], purpose: None }
    }
}

impl From<Steps> for Fix {
    fn from(steps: Steps) -> Self {
        Part::Steps(steps).into()
    }
}

impl<T: Into<Prose>> From<T> for Fix {
    fn from(prose: T) -> Self {
        Part::Prose(prose.into()).into()
    }
}

impl From<&str> for Command {
    fn from(line: &str) -> Self {
        Self::Line(line.to_owned())
    }
}

impl From<&String> for Command {
    fn from(line: &String) -> Self {
        Self::Line(line.clone())
    }
}

impl From<ActivatorCommand> for Command {
    fn from(command: ActivatorCommand) -> Self {
        Self::Activator(command)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn steps() -> Steps {
        let items = vec!["Wait.".into(), prose!["Run ", commands::kick("a b"), "."]];
        Steps { introduction: "Do this:".to_owned(), items, remark: "That is all.".to_owned() }
    }

    #[test]
    fn a_name_in_a_note_is_intact_and_cannot_leave_its_comment() {
        assert_eq!(after_note("a */ b /* c /*/", &sql("X;")).to_string(), "-- a */ b /* c /*/\nX;");
        assert_eq!(with_note(&sql("X;"), "a\r\nDROP").to_string(), "X; -- a  DROP");
        assert_eq!(command("x", "a\nrm").to_string(), "x  # a rm");
    }

    #[test]
    fn the_text_of_a_fix_can_be_pasted() {
        let list = "Do this: 1. Wait. 2. Run `ssbroker activator kick 'a b'`. That is all.";
        for (fix, text) in [
            (Fix::default(), String::new()),
            (Fix::from("Look.").then(steps()), format!("Look. {list}")),
            (Fix::from(steps()).then(sql("X;")), format!("/* {list} */ X;")),
            (command("x", "Look.").then(steps()), format!("x  # Look. {list}")),
            (after_note("a", &after_note("b", &sql("X;"))), "/* a */ /* b */ X;".to_owned()),
            (with_note(&sql("X;"), "a").then(sql("Y;")), "X; -- a\nY;".to_owned()),
        ] {
            assert_eq!(fix.to_string(), text);
        }
    }

    #[test]
    fn only_the_parts_and_not_their_words_say_what_a_fix_is() {
        let words = Fix::from("GRANT RECEIVE ON q TO u; then: 1. ssbroker dlq add q --failing. 2. Wait.");
        assert!(!words.has_code() && words.purpose().is_none() && words.around_steps().is_none());

        let grant = sql("X;").with_purpose(Purpose::Grant);
        assert_eq!(after_note("a", &grant).purpose(), Some(Purpose::Grant));
        assert_eq!(with_note(&grant, "a").without_last_note(), grant.parts());
    }
}
