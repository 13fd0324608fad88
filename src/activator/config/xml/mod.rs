//! Parses `EAService.config`, the format of Microsoft's External Activator, into the raw configuration.
//!
//! Strict: namespace, order, occurrence and lexical forms are those of the published `EAServiceConfig.xsd` (schema
//! version 1.0). [`super::validate`] checks the rules that the schema lacks (unique names, `min` not above `max`).
//! Lenient mode ignores unknown content, and missing elements that may be empty.

mod ancestor;
mod sequence;
mod value;

use super::fault::FaultReport;
use super::model::LogLevel;
use super::raw::{
    Format, Located, RawAlerts, RawApplication, RawConfig, RawLog, RawNotification, RawPair, RawProcess,
};
use super::reading::Reading;
use crate::activator::text::command_line::split_command_line;
use crate::activator::text::file::Decoded;
use crate::activator::text::xml_tree::{self, Element};
use crate::client::Charset;
use sequence::{Slot, attributes, empty, sequence, string};
use value::{boolean, unsigned};

/// Namespace of every element.
pub(crate) const NAMESPACE: &str =
    "http://schemas.microsoft.com/sqlserver/2008/10/servicebroker/externalactivator";

/// The words of the processing instruction that requests lenient mode. The schema allows processing instructions
/// anywhere, so adding it keeps a file valid.
const LENIENT: [&str; 2] = ["ssbroker", "lenient"];

/// Reads a whole file. `None` if it is not XML or has a different root element; the error is then added to the report.
pub(crate) fn read(source: &Decoded, reading: Reading, report: &mut FaultReport) -> Option<RawConfig> {
    let document = match xml_tree::parse(&source.text) {
        Ok(document) => document,
        Err(error) => {
            report.fault(error.line, format!("not well-formed XML: {}", error.message));
            return None;
        }
    };
    check_encoding(document.declared_encoding.as_deref(), source, report);
    let asks_for_lenience = |instruction: &String| instruction.split_ascii_whitespace().eq(LENIENT);
    if document.instructions.iter().any(asks_for_lenience) {
        report.be_lenient();
    }
    let root = &document.root;
    if ancestor::is_root(root) && reading.reads_ancestor() {
        return Some(RawConfig { has_comments: document.has_comments, ..ancestor::read(root, report) });
    }
    if root.name != "Activator" || root.namespace.as_deref() != Some(NAMESPACE) {
        report.fault(root.line, wrong_root(root));
        return None;
    }
    Some(RawConfig { has_comments: document.has_comments, ..activator(root, report) })
}

/// A file whose declaration contradicts its bytes was damaged by a conversion; its other characters are
/// suspect too.
fn check_encoding(declared: Option<&str>, source: &Decoded, report: &mut FaultReport) {
    let Some(declared) = declared else { return };
    let agrees = match declared.parse::<Charset>() {
        // A byte order mark overrides the declaration, as it does in Microsoft's External Activator.
        _ if source.has_mark => true,
        Ok(charset) if charset.is_utf16() => false,
        _ if source.text.is_ascii() => true,
        // Any bytes are valid in such a code page, including those of a file that an editor has converted to UTF-8.
        Ok(charset) if charset.encoding().is_single_byte() => {
            str::from_utf8(&charset.encoding().encode(&source.text).0).is_err()
        }
        known => known.is_ok(),
    };
    if !agrees {
        report.fault(1, format!("the file declares encoding '{declared}', but is in UTF-8; declare 'utf-8'"));
    }
}

fn wrong_root(root: &Element) -> String {
    if root.name != "Activator" {
        return format!("the root element must be <Activator>, not <{}>", root.name);
    }
    if ancestor::is_root(root) {
        return "this file is for Microsoft's 2005 sample activator; convert it to activator.toml with `ssbroker \
             activator convert FILE`"
            .to_owned();
    }
    match &root.namespace {
        None => format!("<Activator> has no namespace; add xmlns=\"{NAMESPACE}\""),
        Some(other) => format!("<Activator> is in namespace '{other}'; it must be '{NAMESPACE}'"),
    }
}

fn activator(root: &Element, report: &mut FaultReport) -> RawConfig {
    let [] = attributes(report, root, []);
    let [notifications, applications, log] = sequence(
        report,
        root,
        [
            Slot::once("NotificationServiceList"),
            Slot::once("ApplicationServiceList"),
            Slot::once("LogSettings").may_be_empty(),
        ],
    );
    RawConfig {
        format: Format::EaService,
        has_comments: false,
        notifications: list(notifications, "NotificationService", notification_service, report),
        applications: list(applications, "ApplicationService", application_service, report),
        log: log.first().map(|settings| log_settings(settings, report)).unwrap_or_default(),
        state_dir: None,
        history_table: None,
        pair: RawPair::default(),
        metrics: None,
        alerts: RawAlerts::default(),
    }
}

fn list<T>(
    lists: Vec<&Element>,
    item: &'static str,
    read: fn(&Element, &mut FaultReport) -> T,
    report: &mut FaultReport,
) -> Vec<T> {
    let mut items = Vec::new();
    for list in lists {
        let [] = attributes(report, list, []);
        let [found] = sequence(report, list, [Slot::one_or_more(item)]);
        items.extend(found.into_iter().map(|element| read(element, report)));
    }
    items
}

fn notification_service(element: &Element, report: &mut FaultReport) -> RawNotification {
    let [name, id, enabled] = attributes(report, element, ["name", "id", "enabled"]);
    let [description, connection] =
        sequence(report, element, [Slot::once("Description").may_be_empty(), Slot::once("ConnectionString")]);
    let description = description.first().map(|description| string(report, description));
    RawNotification {
        description,
        name,
        id: id.and_then(|id| unsigned(report, "id", &id, 0, u32::MAX)),
        enabled: enabled.and_then(|enabled| boolean(report, "enabled", &enabled)),
        connection: connection.first().and_then(|connection| unencrypted(connection, report)),
    }
}

fn unencrypted(connection: &Element, report: &mut FaultReport) -> Option<Located<String>> {
    let [] = attributes(report, connection, []);
    let [text] = sequence(report, connection, [Slot::once("Unencrypted")]);
    text.first().map(|text| string(report, text))
}

fn application_service(element: &Element, report: &mut FaultReport) -> RawApplication {
    let [name, enabled] = attributes(report, element, ["name", "enabled"]);
    let [on, launch, concurrency] = sequence(
        report,
        element,
        [Slot::once("OnNotification"), Slot::once("LaunchInfo"), Slot::once("Concurrency")],
    );

    let names = ["ServerName", "DatabaseName", "SchemaName", "QueueName"];
    let [server, database, schema, queue] = strings(on.first(), names, report);
    let [command, line, work_dir] = strings(launch.first(), ["ImagePath", "CmdLineArgs", "WorkDir"], report);
    let [min, max] = concurrency.first().map_or([None, None], |element| limits(element, report));
    let line = line.unwrap_or(Located { value: String::new(), line: element.line });

    RawApplication {
        line: element.line,
        name,
        enabled: enabled.and_then(|enabled| boolean(report, "enabled", &enabled)),
        server,
        database,
        schema,
        queue,
        strict_server: None,
        arguments: arguments(&line),
        legacy_line: Some(line),
        command,
        work_dir,
        min,
        max,
        process: RawProcess::default(),
        environment: Vec::new(),
        pass_connection: None,
        reenable: None,
    }
}

/// The arguments in a command line.
fn arguments(line: &Located<String>) -> Vec<Located<String>> {
    split_command_line(&line.value).into_iter().map(|value| Located { value, line: line.line }).collect()
}

/// The texts of the children of `parent`, which must be `names` in that order.
fn strings<const N: usize>(
    parent: Option<&&Element>,
    names: [&'static str; N],
    report: &mut FaultReport,
) -> [Option<Located<String>>; N] {
    let Some(parent) = parent else { return std::array::from_fn(|_| None) };
    let [] = attributes(report, parent, []);
    let slot = |name| match name {
        "ServerName" | "CmdLineArgs" | "WorkDir" => Slot::once(name).may_be_empty(),
        _ => Slot::once(name),
    };
    let found = sequence(report, parent, names.map(slot));
    found.map(|elements| elements.first().map(|element| string(report, element)))
}

/// `min` is restricted to 16 by the schema, `max` is an unsigned short.
fn limits(element: &Element, report: &mut FaultReport) -> [Option<Located<u32>>; 2] {
    let [min, max] = attributes(report, element, ["min", "max"]);
    empty(report, element);
    [
        min.and_then(|min| unsigned(report, "min", &min, 0, 16)),
        max.and_then(|max| unsigned(report, "max", &max, 0, u32::from(u16::MAX))),
    ]
}

fn log_settings(element: &Element, report: &mut FaultReport) -> RawLog {
    let [] = attributes(report, element, []);
    let [filters] = sequence(report, element, [Slot::once("LogFilter").may_be_empty()]);
    let mut level = None;
    for filter in filters {
        let [] = attributes(report, filter, []);
        let [flags] = sequence(report, filter, [Slot::any_number("TraceFlag")]);
        for flag in flags {
            level = level.max(trace_flag(flag, report));
        }
    }
    RawLog { level, ..RawLog::default() }
}

/// The log level that a trace flag selects. Microsoft never documented how levels, modules and entities combine. Here
/// the most verbose level wins. A flag for a specific module or entity produces a warning, because all of them are
/// always logged.
fn trace_flag(element: &Element, report: &mut FaultReport) -> Option<LogLevel> {
    let flag = string(report, element);
    let collapsed = flag.value.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
    match collapsed.as_str() {
        "Error" => Some(LogLevel::Error),
        "Warning" => Some(LogLevel::Warn),
        "Information" => Some(LogLevel::Info),
        "Verbose" | "All Levels" => Some(LogLevel::Debug),
        "All Modules" | "All Entities" => None,
        "Application Monitor"
        | "Configuration Manager"
        | "Global"
        | "Recovery Log"
        | "Imported Methods"
        | "Notification Service"
        | "Service Broker"
        | "Asynchronous Updates"
        | "Threads" => {
            report.warn(
                flag.line,
                format!(
                    "trace flag '{collapsed}' does not narrow the log; everything of the chosen level is \
                     logged"
                ),
            );
            None
        }
        other => {
            report.deviation(
                flag.line,
                format!("'{other}' is not a trace flag; the flags and their case are in EAServiceConfig.xsd"),
            );
            None
        }
    }
}

#[cfg(test)]
mod tests;
