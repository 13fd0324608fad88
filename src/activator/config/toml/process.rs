//! The keys of `[[app]]` that configure its processes.

use super::super::fault::FaultReport;
use super::super::model::{BodyEncoding, DeadLetter, HttpFormat, Scale};
use super::super::quantity::{parse_account, parse_duration, parse_rate, parse_size, parse_umask};
use super::super::raw::{Located, RawBackoff, RawFeed, RawHang, RawHttp, RawKind, RawLimits, RawProcess};
use super::table::Table;
use crate::client::MessageTypeName;
use crate::client::engine::EndFirst;

/// Reads the process keys from `app`.
pub(super) fn read(app: &mut Table<'_>, report: &mut FaultReport) -> RawProcess {
    let kinds = [
        ("launch", RawKind::Launch),
        ("resident", RawKind::Resident),
        ("feed", RawKind::Feed),
        ("http", RawKind::Http),
    ];
    RawProcess {
        kind: app.choice(report, "kind", &kinds),
        jobs: app.boolean(report, "jobs"),
        scale: app.choice(report, "scale", &Scale::CHOICES.map(|choice| (choice.name(), choice))),
        user: app.parsed(report, "user", parse_account),
        group: app.parsed(report, "group", parse_account),
        umask: app.parsed(report, "umask", parse_umask),
        timeout: app.parsed(report, "timeout", parse_duration),
        stop_grace: app.parsed(report, "stop_grace", parse_duration),
        hang: app.nested(report, "hang", hang).unwrap_or_default(),
        backoff: app.nested(report, "backoff", backoff).unwrap_or_default(),
        rate: app.parsed(report, "rate", parse_rate),
        limits: app.nested(report, "limits", limits).unwrap_or_default(),
        feed: app.nested(report, "feed", feed),
        http: app.nested(report, "http", http),
    }
}

fn hang(table: &mut Table<'_>, report: &mut FaultReport) -> RawHang {
    RawHang { after: table.parsed(report, "after", parse_duration), end: table.boolean(report, "end") }
}

fn backoff(table: &mut Table<'_>, report: &mut FaultReport) -> RawBackoff {
    RawBackoff {
        first: table.parsed(report, "first", parse_duration),
        max: table.parsed(report, "max", parse_duration),
        reset_after: table.parsed(report, "reset_after", parse_duration),
        give_up_after: table.number(report, "give_up_after", 0, 1_000_000),
    }
}

fn limits(table: &mut Table<'_>, report: &mut FaultReport) -> RawLimits {
    RawLimits {
        memory: table.parsed(report, "memory", parse_size),
        cpu: table.parsed(report, "cpu", parse_duration),
        files: table.number(report, "files", 16, i32::MAX.unsigned_abs()),
    }
}

fn feed(table: &mut Table<'_>, report: &mut FaultReport) -> Located<RawFeed> {
    let feed = RawFeed {
        system: table.boolean(report, "system"),
        file_above: table.parsed(report, "file_above", parse_size),
        idle: table.parsed(report, "idle", parse_duration),
        restart_after: table.number(report, "restart_after", 0, 1_000_000_000),
        ..delivery(table, report)
    };
    Located { value: feed, line: table.line() }
}

fn http(table: &mut Table<'_>, report: &mut FaultReport) -> Located<RawHttp> {
    let http = RawHttp {
        url: table.required(report, "url", Table::string),
        secrets: table.one_or_more_strings(report, "secret"),
        headers: table.variables(report, "headers"),
        ca: table.string(report, "ca"),
        format: table.choice(report, "format", &HttpFormat::CHOICES.map(|choice| (choice.name(), choice))),
        timeout: table.parsed(report, "timeout", parse_duration),
        success: table.numbers(report, "success", 200, 299),
        reply: table.string(report, "reply"),
        max_response: table.parsed(report, "max_response", parse_size),
        delivery: delivery(table, report),
    };
    Located { value: http, line: table.line() }
}

/// The keys that `[app.feed]` and `[app.http]` share.
fn delivery(table: &mut Table<'_>, report: &mut FaultReport) -> RawFeed {
    let dead_letters = [("table", DeadLetter::Table), ("end", DeadLetter::EndConversation)];
    RawFeed {
        batch: table.number(report, "batch", 1, 1000),
        attempts: table.number(report, "attempts", 1, 1000),
        retry: table.parsed(report, "retry", parse_duration),
        retry_schedule: table.one_or_more_strings(report, "retry_schedule"),
        dead_letter: table.choice(report, "dead_letter", &dead_letters),
        notify_sender: table.boolean(report, "notify_sender"),
        end: end(table, report),
        encoding: table.parsed(report, "encoding", BodyEncoding::parse),
        ..RawFeed::default()
    }
}

/// `end = "each"` or `end = { on = "TYPE" }`.
fn end(table: &mut Table<'_>, report: &mut FaultReport) -> Option<EndFirst> {
    if !table.has_table("end") {
        let parse = |word: &str| match word {
            "each" => Ok(EndFirst::Each),
            _ => Err("write \"each\", or { on = \"TYPE\" } with a message type".to_owned()),
        };
        return table.parsed(report, "end", parse).map(|end| end.value);
    }
    let mut end = table.table(report, "end")?;
    let on = end.required(report, "on", Table::string);
    end.finish(report);
    let Located { value, line } = on?;
    let name = MessageTypeName::new(value).map_err(|error| report.fault(line, format!("end.on: {error}")));
    name.ok().map(EndFirst::On)
}
