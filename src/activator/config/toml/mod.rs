//! Parses `activator.toml`, the native format, into the raw configuration.
//!
//! Every key is read by name and type. An unknown key is reported together with the most similar valid key.

mod process;
pub(crate) mod quoting;
mod table;

use super::fault::FaultReport;
use super::model::{LogFormat, LogLevel, LogRotation};
use super::quantity::parse_duration;
use super::raw::{
    Format, Located, RawAlerts, RawApplication, RawConfig, RawLog, RawNotification, RawPair, RawReenable,
    joined,
};
use crate::activator::text::LineIndex;
use quoting::{Misread, USE_SINGLE_QUOTES};
use std::net::SocketAddr;
use table::Table;
use toml::de::DeTable;
use toml_parser::lexer::TokenKind;

/// In a longer file only the first syntax error is reported, because the parser keeps every error in memory.
const LONGEST_RECOVERED: usize = 64 << 10;

/// Reads a whole file. Returns `None` if it is not valid TOML; the errors are then in the report.
pub(crate) fn read(text: &str, report: &mut FaultReport) -> Option<RawConfig> {
    let lines = LineIndex::new(text);
    let (document, errors) = match DeTable::parse(text) {
        Ok(document) => (Some(document), Vec::new()),
        Err(first) if text.len() > LONGEST_RECOVERED => (None, vec![first]),
        Err(_) => (None, DeTable::parse_recoverable(text).1),
    };
    for error in &errors {
        let offset = error.span().map_or(0, |span| span.start);
        let message = bare_word(text, offset).unwrap_or_else(|| one_line(error.message()));
        let hint = quoting::syntax_hint(text, offset).map(|hint| format!("; {hint}")).unwrap_or_default();
        report.fault(lines.line(offset), format!("not valid TOML: {message}{hint}"));
    }
    let document = document?;

    for Misread { span, deserves_warning } in quoting::misread_strings(text, document.get_ref()) {
        let line = lines.line(span.start);
        report.add_to_errors_of(line, USE_SINGLE_QUOTES);
        if deserves_warning {
            report.warn(line, format!("a value has a control character, such as a tab: {USE_SINGLE_QUOTES}"));
        }
    }

    let mut root = Table::root(document.get_ref(), &lines);
    let has_comments = toml_parser::Source::new(text).lex().any(|token| token.kind() == TokenKind::Comment);
    Some(RawConfig { has_comments, ..config(&mut root, report) })
}

/// Reads `state.dir` from a text that is not valid TOML.
pub(super) fn state_dir_despite_errors(text: &str) -> Option<String> {
    let document = (text.len() <= LONGEST_RECOVERED).then(|| DeTable::parse_recoverable(text).0)?;
    let state = document.get_ref().get("state")?.get_ref().as_table()?;
    state.get("dir")?.get_ref().as_str().map(str::to_owned)
}

/// The error message for a value that is an unquoted word, as in `max = four`.
fn bare_word(text: &str, offset: usize) -> Option<String> {
    let start = text[..offset].rfind('\n').map_or(0, |newline| newline + 1);
    let (key, value) = text[start..].lines().next()?.split_once('=')?;
    let word = value.trim_start().split([' ', '\t', ',', '#', ']', '}']).next()?;
    let is_word = word.starts_with(char::is_alphabetic) && !word.contains(['"', '\'', '=']);
    // The error position must be within this key's value, not after it.
    let is_there = offset >= start + key.len() && offset <= start + key.len() + 1 + value.len();
    let is_fault = is_word && is_there && !["true", "false", "inf", "nan"].contains(&word);
    // Show the value only for these keys, because any other line may hold a password.
    let is_shown = ["min", "max", "keep", "kind", "level", "format", "rotation"].contains(&key.trim());
    let place = if is_shown { format!("{} = {word}: ", key.trim()) } else { String::new() };
    is_fault.then(|| format!("{place}write a number in digits, and a string in quotes"))
}

fn one_line(message: &str) -> String {
    message.lines().collect::<Vec<_>>().join("; ")
}

fn config(root: &mut Table<'_>, report: &mut FaultReport) -> RawConfig {
    if root.boolean(report, "lenient").is_some_and(|lenient| lenient.value) {
        report.be_lenient();
    }

    let log = root.table(report, "log").map(|mut table| log(&mut table, report)).unwrap_or_default();
    let state_dir = root.table(report, "state").and_then(|mut table| {
        let dir = table.string(report, "dir");
        table.finish(report);
        dir
    });
    let metrics = root.table(report, "metrics").and_then(|mut table| {
        let listen = table.parsed(report, "listen", address);
        table.finish(report);
        listen
    });
    let history_table = root.table(report, "history").and_then(|mut table| {
        let service = table.string(report, "table");
        table.finish(report);
        service
    });
    let alerts = root.table(report, "alerts").map(|mut table| alerts(&mut table, report)).unwrap_or_default();
    let pair = root.table(report, "pair").map(|mut table| pair(&mut table, report)).unwrap_or_default();

    let mut notifications = Vec::new();
    for mut table in root.tables(report, "notification") {
        notifications.push(notification(&mut table, report));
    }
    let mut applications = Vec::new();
    for mut table in root.tables(report, "app") {
        applications.push(application(&mut table, report));
    }

    root.finish(report);
    RawConfig {
        format: Format::Toml,
        has_comments: false,
        notifications,
        applications,
        log,
        state_dir,
        history_table,
        metrics,
        alerts,
        pair,
    }
}

fn pair(table: &mut Table<'_>, report: &mut FaultReport) -> RawPair {
    let pair = RawPair {
        lease: table.string(report, "lease"),
        takeover: table.parsed(report, "takeover", parse_duration),
    };
    table.finish(report);
    pair
}

fn alerts(table: &mut Table<'_>, report: &mut FaultReport) -> RawAlerts {
    let alerts = RawAlerts {
        command: table.strings(report, "command"),
        url: table.string(report, "url"),
        stalled_after: table.parsed(report, "stalled_after", parse_duration),
    };
    table.finish(report);
    alerts
}

fn log(table: &mut Table<'_>, report: &mut FaultReport) -> RawLog {
    let levels = [
        ("error", LogLevel::Error),
        ("warn", LogLevel::Warn),
        ("info", LogLevel::Info),
        ("debug", LogLevel::Debug),
        ("trace", LogLevel::Trace),
    ];
    let formats = [("text", LogFormat::Text), ("json", LogFormat::Json)];
    let rotations =
        [("daily", LogRotation::Daily), ("hourly", LogRotation::Hourly), ("never", LogRotation::Never)];
    let log = RawLog {
        level: table.choice(report, "level", &levels).map(|level| level.value),
        format: table.choice(report, "format", &formats).map(|format| format.value),
        file: table.string(report, "file"),
        rotation: table.choice(report, "rotation", &rotations).map(|rotation| rotation.value),
        keep: table.number(report, "keep", 1, 100_000),
    };
    table.finish(report);
    log
}

fn notification(table: &mut Table<'_>, report: &mut FaultReport) -> RawNotification {
    let notification = RawNotification {
        name: table.required(report, "name", Table::string),
        description: None,
        id: None,
        connection: table.required(report, "connection", Table::string),
        enabled: table.boolean(report, "enabled"),
    };
    table.finish(report);
    notification
}

fn application(table: &mut Table<'_>, report: &mut FaultReport) -> RawApplication {
    let [server, database, schema, queue] = match table.required(report, "on", Table::table) {
        Some(mut on) => queue_address(&mut on, report),
        None => [None, None, None, None],
    };

    let name = table.required(report, "name", Table::string);
    let process = process::read(table, report);
    let command = match process.is_http() || process.http.is_some() {
        true => table.string(report, "command"),
        false => table.required(report, "command", Table::string),
    };
    let arguments = table.strings(report, "args");

    let application = RawApplication {
        line: table.line(),
        name,
        enabled: table.boolean(report, "enabled"),
        server,
        database,
        schema,
        queue,
        strict_server: table.boolean(report, "strict_server"),
        command,
        legacy_line: legacy_line(table, &arguments, report),
        arguments,
        work_dir: table.string(report, "work_dir"),
        min: table.number(report, "min", 0, u32::from(u16::MAX)),
        max: table.number(report, "max", 0, u32::from(u16::MAX)),
        process,
        environment: table.variables(report, "env"),
        pass_connection: table.boolean(report, "pass_connection"),
        reenable: table.nested(report, "reenable", reenable),
    };
    table.finish(report);
    application
}

/// `legacy = true`, or `legacy = { line = ".." }` for a command line whose quotes or spaces `args` cannot express.
fn legacy_line(
    app: &mut Table<'_>,
    arguments: &[Located<String>],
    report: &mut FaultReport,
) -> Option<Located<String>> {
    if !app.has_table("legacy") {
        let line = app.boolean(report, "legacy").filter(|legacy| legacy.value)?.line;
        return Some(Located { value: joined(arguments), line });
    }
    let mut legacy = app.table(report, "legacy")?;
    let line = legacy.required(report, "line", Table::string);
    legacy.finish(report);
    line
}

fn reenable(table: &mut Table<'_>, report: &mut FaultReport) -> Located<RawReenable> {
    let reenable = RawReenable {
        after: table.parsed(report, "after", parse_duration),
        at_most: table.number(report, "at_most", 1, 1000),
    };
    Located { value: reenable, line: table.line() }
}

fn address(text: &str) -> Result<SocketAddr, String> {
    text.parse()
        .map_err(|_| format!("'{text}' is not an address and a port, as in 127.0.0.1:9464 or [::]:9464"))
}

fn queue_address(on: &mut Table<'_>, report: &mut FaultReport) -> [Option<Located<String>>; 4] {
    let address = [
        on.string(report, "server"),
        on.string(report, "database"),
        on.required(report, "schema", Table::string),
        on.required(report, "queue", Table::string),
    ];
    on.finish(report);
    address
}

#[cfg(test)]
mod tests;
