//! `watch show`: the definition of a watch.

use serde_json::json;

use super::catalog;
use super::definition::{Operation, Watch, typed};
use super::stored::Stored;
use super::target::no_watch;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::server::ServerArguments;
use crate::cli::table::table;
use crate::cli::terminal;
use crate::client::{Broker, WATCH_SCHEMA, WATCH_SERVICES};
use crate::printable::{shell_option, shell_word};

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Arguments {
    /// Name of the watch
    name: String,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArguments,
}

pub(super) async fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let (broker, _waits) = crate::cli::script::connect(arguments.server.options(environment)?).await?;
    if arguments.json {
        terminal::say(to_json(&read(&broker, &arguments.name).await?));
    } else {
        let DefinitionLines { settings, command } = definition_lines(&broker, &arguments.name).await?;
        let lines = settings.into_iter().chain([("command", command)]);
        let rows: Vec<[String; 2]> = lines.map(|(label, value)| [label.to_owned(), value]).collect();
        terminal::say(table(&rows).trim_end());
    }
    Ok(ExitStatus::Done)
}

async fn read(broker: &Broker, name: &str) -> Result<Stored, CliError> {
    match catalog::watch(broker, &catalog::database(broker).await?, name).await? {
        Some(stored) => Ok(stored),
        None => Err(no_watch(broker, name).await),
    }
}

fn to_json(stored: &Stored) -> serde_json::Value {
    let watch = &stored.watch;
    let subscribers = watch.subscribers.iter().map(|it| {
        let queue = typed(WATCH_SCHEMA, &it.queue_name);
        let service = format!("{WATCH_SERVICES}{}", it.queue_name);
        json!({ "name": it.name, "queue": queue, "service": service })
    });
    json!({
        "name": watch.name, "table": typed(&watch.schema, &watch.table), "capture": watch.capture.word(),
        "queue": watch.has_queue.then(|| typed(WATCH_SCHEMA, &watch.name)),
        "service": watch.has_queue.then(|| watch.names().service), "columns": stored.sent,
        "all_columns": watch.columns.is_none(), "on": statements(watch), "key": watch.key,
        "where": watch.filter.as_ref().map(ToString::to_string), "changed": watch.changed,
        "subscribers": subscribers.collect::<Vec<_>>(), "command": command(watch),
    })
}

/// The definition of a watch, as it is shown.
pub(in crate::cli) struct DefinitionLines {
    /// Labels and values.
    pub(in crate::cli) settings: Vec<(&'static str, String)>,
    /// The command that adds such a watch.
    pub(in crate::cli) command: String,
}

pub(in crate::cli) async fn definition_lines(
    broker: &Broker,
    name: &str,
) -> Result<DefinitionLines, CliError> {
    let stored = read(broker, name).await?;
    let watch = &stored.watch;
    let all = if watch.columns.is_none() { " (all)" } else { "" };
    let mut lines = vec![
        ("name", watch.name.clone()),
        ("table", typed(&watch.schema, &watch.table)),
        ("capture", watch.capture.word().to_owned()),
    ];

    if watch.has_queue {
        lines.extend([("queue", typed(WATCH_SCHEMA, &watch.name)), ("service", watch.names().service)]);
    }

    lines.push(("columns", format!("{}{all}", stored.sent.join(", "))));
    lines.push(("on", statements(watch).join(", ")));
    lines.extend(watch.key.clone().map(|key| ("key", key)));
    lines.extend(watch.filter.as_ref().map(|filter| ("where", filter.to_string())));
    lines.extend((!watch.changed.is_empty()).then(|| ("changed", watch.changed.join(", "))));
    let subscribers = watch.subscribers.iter();
    lines.extend(
        subscribers
            .map(|it| ("subscriber", format!("{} ({})", it.name, typed(WATCH_SCHEMA, &it.queue_name)))),
    );

    Ok(DefinitionLines { settings: lines, command: command(watch) })
}

/// The command that would create the watch.
fn command(watch: &Watch) -> String {
    let table = typed(&watch.schema, &watch.table);
    let name = shell_option("as", &watch.name);
    let start =
        format!("ssbroker watch add {} {name} --capture {}", shell_word(&table), watch.capture.word());
    [vec![start], options(watch)].concat().join(" ")
}

/// The options of `watch add` in which a watch differs from the default, as they are typed.
pub(super) fn options(watch: &Watch) -> Vec<String> {
    let values = [
        ("columns", watch.columns.as_ref().map(|columns| columns.join(","))),
        ("on", (watch.operations != Operation::ALL).then(|| statements(watch).join(","))),
        ("key", watch.key.clone()),
        ("where", watch.filter.as_ref().map(ToString::to_string)),
        ("changed", (!watch.changed.is_empty()).then(|| watch.changed.join(","))),
    ];
    let given = values.into_iter().filter_map(|(name, value)| Some(shell_option(name, value?)));
    given.chain((!watch.has_queue).then(|| "--no-queue".to_owned())).collect()
}

fn statements(watch: &Watch) -> Vec<String> {
    watch.operations.iter().map(|each| each.statement().to_lowercase()).collect()
}
