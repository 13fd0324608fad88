//! The output of a command: results go to standard output, and everything else to standard error, or to the event log
//! in a service. Control characters are escaped here, in JSON too. A closed pipe is not an error.

use crate::activator::platform::{self, Severity};
use crate::printable;
use std::error::Error;
use std::fmt;
use std::io::{self, IsTerminal, Write};

/// Prints a result line.
pub(super) fn say(line: impl fmt::Display) {
    // The reader may have exited, as in `ssbroker ... | head`.
    let _ = write(line);
}

/// Prints a line for a command that has to know whether it was written.
pub(super) fn write(line: impl fmt::Display) -> io::Result<()> {
    write_unescaped(&printable::lines(&line.to_string()))
}

/// Prints text with colours. The caller must have escaped all untrusted parts.
pub(super) fn say_styled(text: &str) {
    let _ = write_unescaped(text);
}

/// Prints the content of a file or a body: byte for byte into a pipe or file, and escaped on a terminal.
pub(super) fn say_exactly(content: &[u8]) {
    let mut output = io::stdout().lock();
    let _ = match output.is_terminal() {
        true => output.write_all(printable::lines(&String::from_utf8_lossy(content)).as_bytes()),
        false => output.write_all(content),
    };
    let _ = output.flush();
}

fn write_unescaped(line: &str) -> io::Result<()> {
    let mut output = io::stdout().lock();
    writeln!(output, "{line}")?;
    output.flush()
}

/// Prints a diagnostic line to standard error. A service also writes it to the event log.
pub(super) fn remark(line: impl fmt::Display) {
    report(Severity::Warning, line);
}

fn report(severity: Severity, line: impl fmt::Display) {
    let line = line.to_string();
    let line = printable::lines(&line);
    if platform::has_event_log() {
        platform::log_event(severity, &line);
    }
    let _ = writeln!(io::stderr().lock(), "{line}");
}

/// Prints an error with all its causes on one line.
pub(super) fn complain(error: &dyn Error) {
    report(Severity::Error, format_args!("error: {}", chain(error)));
}

/// An error and its causes on one line. A cause whose text is already included is left out.
pub(super) fn chain(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let part = format!("{error:#}");
        if !text.contains(&part) {
            text.push_str(": ");
            text.push_str(&part);
        }
        cause = error.source();
    }
    text
}
