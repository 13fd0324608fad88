//! Compile errors: the server rejects the text of a statement, whatever the data, the locks and the permissions are.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use crate::client::ServerError;

/// The errors of a missing table (208) or procedure (2812) are not listed, because ssbroker's objects are optional.
const COMPILE_ERRORS: &[&[u32]] = &[
    // Syntax.
    &[102, 103, 105, 111, 113, 148, 153, 154, 155, 156, 178, 191, 319, 321, 325, 1018, 1033, 4145, 10713],
    // Variables and labels.
    &[132, 133, 134, 135, 136, 137, 141, 1087],
    // The names of columns, functions and types.
    &[107, 195, 207, 209, 243, 264, 1011, 1013, 2715, 4104, 4121, 8155, 8156],
    // The number of columns and arguments.
    &[109, 110, 116, 119, 120, 121, 174, 189, 201, 205, 213, 313, 8144, 8145, 8146, 8162, 8178],
    // Types and collations.
    &[206, 257, 305, 306, 402, 446, 451, 457, 468, 529, 8116, 8117],
    // Grouping, ordering and subqueries.
    &[104, 130, 144, 145, 147, 408, 443, 1046, 4108, 8120, 8121, 8124, 8127],
    // Hints and plans.
    &[308, 362, 1047, 1065, 8622, 8623, 8624, 10724],
];

/// How many characters of a statement the log shows.
const LOGGED_LENGTH: usize = 120;

pub(super) fn is_compile_error(number: u32) -> bool {
    COMPILE_ERRORS.iter().any(|group| group.contains(&number))
}

/// Logs a compile error, unless this process has logged it before.
pub(super) fn log_once(error: &ServerError, statement: &str) {
    static LOGGED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

    if is_compile_error(error.number)
        && LOGGED.lock().unwrap_or_else(PoisonError::into_inner).insert(error.to_string())
    {
        tracing::error!(
            %error,
            statement = start_of(before_literals(statement), LOGGED_LENGTH),
            "the server cannot compile a statement of ssbroker; if `ssbroker doctor` finds no cause, report this as a bug"
        );
    }
}

/// A plain batch has no parameters, so its values are in its text.
fn before_literals(statement: &str) -> &str {
    let first = ["N'", "'", "0x"].into_iter().filter_map(|start| statement.find(start)).min();
    first.map_or(statement, |at| &statement[..at])
}

/// The first characters of a statement, on one line and without its lines of comments.
pub(super) fn start_of(statement: &str, length: usize) -> String {
    let lines = statement.lines().filter(|line| !line.trim_start().starts_with("--"));
    let text = lines.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ");
    if text.chars().count() > length { format!("{text:.length$} ...") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_logged_part_of_a_statement_has_no_text_or_body() {
        assert_eq!(before_literals("SET @key = N'ann'; SET @body = 0x01;"), "SET @key = ");
        assert_eq!(before_literals("SET @body = 0x01; SET @key = 'ann';"), "SET @body = ");
    }
}
