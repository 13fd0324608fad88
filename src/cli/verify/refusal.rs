//! An error that the server has raised for a statement of ssbroker, and its forms in a report. Pure.

use serde::{Deserialize, Serialize};

use crate::cli::compile_errors::{is_compile_error, start_of};
use crate::client::ServerError;

/// How many characters of a statement the terminal shows. The JSON report has all of it.
const SHOWN_LENGTH: usize = 160;

pub(super) const ERROR_LOG: &str = "the error log";
/// The pump of version 1 logs a warning, and disabling Service Broker kills the pump's session (error 596).
const EXPECTED_IN_LOG: [&str; 2] = ["Warning: ", "in the kill state"];

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Refusal {
    /// A stored or logged text may have none.
    pub(super) number: Option<u32>,
    pub(super) procedure: Option<String>,
    pub(super) line: Option<u32>,
    pub(super) message: String,
    /// The statement, or the table or log that has the error.
    pub(super) source: String,
    /// The script and line of a batch after which the installation has continued.
    pub(super) batch: Option<String>,
}

impl Refusal {
    pub(super) fn new(error: &ServerError, statement: &str) -> Self {
        Self {
            number: Some(error.number),
            procedure: Some(error.procedure.clone()).filter(|name| !name.is_empty()),
            line: Some(error.line).filter(|line| *line > 0),
            message: error.message.clone(),
            source: statement.to_owned(),
            batch: None,
        }
    }

    /// A text that the pump has stored or logged. It describes an error as `error 207 in relay, line 5`.
    pub(super) fn from_text(text: &str, source: &str) -> Self {
        let lower = text.to_ascii_lowercase();
        let origin =
            lower.match_indices("error ").find_map(|(at, word)| read_origin(&text[at + word.len()..]));
        let origin = origin.or_else(|| read_uncaught(text));
        Self { message: text.to_owned(), source: source.to_owned(), ..origin.unwrap_or_default() }
    }

    /// Whether this fails a check that has otherwise passed. A rejected batch counts only against installing.
    pub(super) fn fails_check(&self, is_about_installing: bool) -> bool {
        if self.batch.is_some() { is_about_installing } else { self.number.is_some_and(is_compile_error) }
    }

    /// Whether this may be a compile error of the pump. SQL Server logs an uncaught error of an activated procedure
    /// without its number.
    pub(super) fn may_be_compile_error(&self) -> bool {
        self.number.is_none()
            && self.source == ERROR_LOG
            && self.message.contains("pump_queue")
            && !EXPECTED_IN_LOG.iter().any(|text| self.message.contains(text))
    }

    /// Whether both are one error of one statement. Several scripts can have the same batch.
    pub(super) fn repeats(&self, other: &Self) -> bool {
        (self.number, &self.message, self.source.trim())
            == (other.number, &other.message, other.source.trim())
    }

    /// The number, procedure and line. They reveal nothing about the user's server or data.
    pub(super) fn origin(&self) -> String {
        let parts = [
            Some(self.number.map_or_else(|| "a message".to_owned(), |number| format!("error {number}"))),
            self.procedure.as_ref().map(|name| format!(" in {name}")),
            self.line.map(|line| format!(", line {line}")),
            self.batch.as_ref().map(|place| format!(", of the batch at {place}")),
        ];
        parts.into_iter().flatten().collect()
    }

    pub(super) fn describe(&self) -> String {
        format!("{}: {}\n    from: {}", self.origin(), self.message, start_of(&self.source, SHOWN_LENGTH))
    }
}

/// Reads `207 in relay, line 5`. Dynamic SQL has no procedure.
fn read_origin(text: &str) -> Option<Refusal> {
    let (number, rest) = text.split_once(" in ")?;
    let (procedure, rest) = rest.split_once(", line ")?;
    let line = rest.split(|it: char| !it.is_ascii_digit()).next()?;
    Some(Refusal {
        number: Some(number.parse().ok()?),
        procedure: Some(procedure.to_owned()).filter(|name| !name.is_empty() && !name.contains(' ')),
        line: line.parse().ok(),
        ..Refusal::default()
    })
}

/// Reads `Msg 207, Level 16, State 1, Line 5`, as the emulator logs an error that no CATCH block has seen.
fn read_uncaught(text: &str) -> Option<Refusal> {
    let (number, rest) = text.split_once("Msg ")?.1.split_once(", Level ")?;
    let line = rest.split_once(", Line ").and_then(|(_, rest)| rest.split(':').next()?.parse().ok());
    Some(Refusal { number: Some(number.parse().ok()?), line, ..Refusal::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_logged_error_of_the_pump_without_a_number_may_be_a_compile_error() {
        for (queue, text, expected) in [
            ("pump_queue", "Invalid column name 'x'.", true),
            ("pump_queue", "Error 1205 in relay, line 5: Deadlock.", false),
            ("pump_queue", "Warning: Null value is eliminated by an aggregate.", false),
            ("pump_queue", "Cannot continue the execution because the session is in the kill state.", false),
            ("qb_1", "Invalid column name 'x'.", false),
        ] {
            let line = format!("running on queue '{queue}' output the following:  '{text}'");
            assert_eq!(Refusal::from_text(&line, ERROR_LOG).may_be_compile_error(), expected, "{line}");
        }
    }

    #[test]
    fn the_origin_is_read_from_the_pumps_texts() {
        for (text, origin) in [
            (
                "output the following: 'Error 207 in relay, line 5: Invalid column.'",
                "error 207 in relay, line 5",
            ),
            ("Error 102 in , line 1: Incorrect syntax.", "error 102, line 1"),
            (
                "An error occurred in Ü. (error 8622 in s.send_lane, line 40)",
                "error 8622 in s.send_lane, line 40",
            ),
            ("says: Msg 207, Level 16, State 1, Line 47: Invalid column.", "error 207, line 47"),
            ("The last run was rejected with error 207.", "a message"),
        ] {
            assert_eq!(Refusal::from_text(text, "the log").origin(), origin);
        }
    }
}
