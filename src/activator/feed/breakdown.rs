//! Why a handler can take no more messages, and how that is worded in a dead letter. Pure.

use crate::activator::launch::Outcome;
use std::fmt;

/// The most bytes of stderr in a reason. Together with the first line they fit the column of 2,000 characters.
const MAX_STDERR: usize = 1_500;
/// The most characters of stderr in the first line of a reason.
const MAX_SUMMARY: usize = 300;

/// How a handler process has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Exit {
    pub(crate) outcome: Outcome,
    /// The last lines that the process wrote to stderr.
    pub(crate) stderr: String,
}

/// Why a feed cannot continue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Breakdown {
    Exited(Exit),
    /// A timeout, a protocol error or an error of the server. The process may still be running.
    Other(String),
}

impl Breakdown {
    pub(super) fn is_clean_exit(&self) -> bool {
        matches!(self, Self::Exited(Exit { outcome: Outcome::Code(0), .. }))
    }

    /// The reason for the failure of the message in flight. `dlq list` shows only the first line, so that line
    /// repeats the line of stderr that probably names the exception.
    pub(super) fn reason(&self) -> String {
        let Self::Exited(Exit { outcome, stderr }) = self else { return self.to_string() };
        let mut reason = format!("the handler ended with {outcome}");
        let Some(line) = error_of_node(stderr).or(stderr.lines().last()) else { return reason };
        let summary: String = line.trim().chars().take(MAX_SUMMARY).collect();
        reason += &format!(": {summary}");
        if summary != stderr.trim() {
            reason += &format!("\nits last lines on stderr:\n{}", end_of(stderr));
        }
        reason
    }
}

/// The error with which Node.js has crashed. Node.js prints a line of source, a line of `^`, the error with its stack
/// and its properties, and at last its own version.
fn error_of_node(stderr: &str) -> Option<&str> {
    let lines: Vec<&str> = stderr.lines().filter(|line| !line.trim().is_empty()).collect();
    let (_, report) = lines.split_last().filter(|(last, _)| last.starts_with("Node.js v"))?;
    let is_marker = |line: &&str| line.trim().chars().all(|it| it == '^');
    if let Some(marker) = report.iter().rposition(is_marker) {
        return report.get(marker + 1).copied();
    }

    // A very long line of source gets no marker. The stack and the properties are indented.
    report.iter().rev().find(|line| line.starts_with(char::is_alphabetic)).copied()
}

/// The last whole lines that fit into [`MAX_STDERR`] bytes. If the last line alone is longer, returns the end of it.
fn end_of(text: &str) -> &str {
    let end =
        (text.len().saturating_sub(MAX_STDERR)..).find_map(|start| text.get(start..)).unwrap_or_default();
    match end.split_once('\n') {
        Some((_cut, whole)) if end.len() < text.len() => whole,
        _ => end,
    }
}

impl From<String> for Breakdown {
    fn from(reason: String) -> Self {
        Self::Other(reason)
    }
}

/// The short form, for the log, which has the handler's stderr already.
impl fmt::Display for Breakdown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exited(exit) => write!(f, "it has ended with {}", exit.outcome),
            Self::Other(reason) => f.write_str(reason),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Breakdown, Exit, Outcome};

    fn reason(outcome: Outcome, stderr: &str) -> String {
        Breakdown::Exited(Exit { outcome, stderr: stderr.to_owned() }).reason()
    }

    #[test]
    fn the_first_line_has_the_exit_status_and_the_last_line_of_stderr() {
        assert_eq!(reason(Outcome::Signal(9), ""), "the handler ended with signal 9");
        assert_eq!(reason(Outcome::Code(2), "no route"), "the handler ended with exit code 2: no route");
        assert_eq!(
            reason(Outcome::Code(1), "Traceback\nKeyError: 'vat'"),
            "the handler ended with exit code 1: KeyError: 'vat'\nits last lines on stderr:\nTraceback\nKeyError: 'vat'"
        );
    }

    #[test]
    fn a_crash_of_node_is_named_by_its_error() {
        let source = "handling 7\nfile:///a.mjs:2\n  print();\n  ^^^^^\n";
        for (before, error, after) in [
            (source, "Error: no paper", "\nin tray 2\n    at print (file:///a.mjs:2:3) {\n  code: 'E1'\n}"),
            (
                source,
                "no paper",
                "\n(Use `node --trace-uncaught ...` to show where the exception was thrown)",
            ),
            ("handling 7\n", "TypeError: x", "\n    at print (file:///a.mjs:1:9000) {\n  code: 'E1'\n}"),
        ] {
            let reason = reason(Outcome::Code(1), &format!("{before}\n{error}{after}\n\nNode.js v20.20.2"));
            assert_eq!(reason.lines().next(), Some(&*format!("the handler ended with exit code 1: {error}")));
        }
    }

    #[test]
    fn long_output_keeps_its_end_and_fits_the_column() {
        for stderr in ["größer\n".repeat(500) + "the end", "😀".repeat(1_000) + "the end"] {
            let reason = reason(Outcome::Code(1), &stderr);
            assert!(reason.ends_with("the end") && reason.encode_utf16().count() <= 2_000, "{reason}");
        }
    }
}
