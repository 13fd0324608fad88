//! Writes the scripts of the `watch` commands from their templates. Pure.

use aws_lc_rs::digest::{SHA256, digest};
use minijinja::value::Serde;
use minijinja::{Value, context};

use super::definition::{Backfill, Capture, Names, Operation, Repair, Subscriber, Watch};
use super::row_json::json_text;
use super::shape::{Column, Selection};
use crate::cli::exit::CliError;
use crate::cli::setup::{render, render_batch};
use crate::client::quoted_text;

const QUEUE: &str = include_str!("templates/queue.sql");
const ASSESS: &str = include_str!("templates/assess.sql");
const ADD: &str = concat!(
    include_str!("templates/events.sql"),
    include_str!("templates/reader.sql"),
    include_str!("templates/trigger.sql"),
    include_str!("templates/add.sql")
);

/// The extra actions of a script that adds or refreshes a watch.
#[derive(Clone, Copy)]
pub(super) struct Plan {
    pub(super) repair: Repair,
    pub(super) backfill: Backfill,
    /// Whether a later refresh adds the table's new columns.
    pub(super) has_all_columns: bool,
}

pub(super) fn add(watch: &Watch, selection: &Selection<'_>, plan: Plan) -> Result<String, CliError> {
    let fingerprint = fingerprint(watch, selection, plan)?;
    write(&format!("{ASSESS}{ADD}"), values(watch, selection, plan, &fingerprint))
}

/// The batch that finds out what that script would do. Its row has `is_intact`, `repair` and `reason`.
pub(super) fn dry_run(watch: &Watch, selection: &Selection<'_>, plan: Plan) -> Result<String, CliError> {
    let template = format!("{ASSESS}{}", include_str!("templates/dry_run.sql"));
    let values = values(watch, selection, plan, &fingerprint(watch, selection, plan)?);
    render_batch(&template, values).map_err(unwritable)
}

/// A hash of the objects that a script creates, independent of its repair and backfill settings.
fn fingerprint(watch: &Watch, selection: &Selection<'_>, plan: Plan) -> Result<String, CliError> {
    let plain = Plan { repair: Repair::Auto, backfill: Backfill::Never, ..plan };
    let script = write(&format!("{ASSESS}{ADD}"), values(watch, selection, plain, ""))?;
    Ok(hex::encode(digest(&SHA256, script.as_bytes())))
}

fn values(watch: &Watch, selection: &Selection<'_>, plan: Plan, fingerprint: &str) -> Value {
    let statements: Vec<&str> = watch.operations.iter().map(|each| each.statement()).collect();
    let tracked: Vec<String> = statements.iter().map(|statement| format!("'{}'", &statement[..1])).collect();
    let text_or_null = |text: Option<&str>| text.map_or_else(|| "NULL".to_owned(), quoted_text);
    let route = route(&watch.names().service);

    let own = context! {
        name => watch.name.clone(),
        names => Serde(&watch.names()),
        has_queue => u8::from(watch.has_queue),
        fingerprint,
        table => watch.quoted_table(),
        capture => watch.capture.word(),
        is_tracking => watch.capture == Capture::Tracking,
        is_complete => watch.operations == Operation::ALL,
        is_upgrade => plan.repair == Repair::Later,
        repair => Serde(&plan.repair),
        backfill => Serde(&plan.backfill),
        operations => watch.operation_letters(),
        tracked_operations => tracked.join(", "),
        statements => Serde(&statements),
        key_column => text_or_null(watch.key.as_deref()),
        stored_filter => text_or_null(watch.filter.as_ref().map(ToString::to_string).as_deref()),
        has_all_columns => u8::from(plan.has_all_columns),
        column_rows => column_rows(selection),
        source => format!("\",\"schema\":{},\"table\":{},\"seq\":", json_text(&watch.schema), json_text(&watch.table)),
        route => route.clone(),
    };

    let common = selection.common_parts();
    let reader = selection.reader_parts(watch.capture);
    minijinja::value::merge_maps([
        own,
        common,
        reader,
        selection.trigger_parts(&route),
        selection.order_parts(),
    ])
}

pub(super) fn remove(name: &str) -> Result<String, CliError> {
    write(include_str!("templates/remove.sql"), context! { name, names => Serde(&Names::of(name, "")) })
}

pub(super) fn subscribe(watch: &str, subscriber: &Subscriber) -> Result<String, CliError> {
    write(include_str!("templates/subscribe.sql"), of_subscriber(watch, subscriber))
}

pub(super) fn unsubscribe(watch: &str, subscriber: &Subscriber) -> Result<String, CliError> {
    write(include_str!("templates/unsubscribe.sql"), of_subscriber(watch, subscriber))
}

fn of_subscriber(watch: &str, subscriber: &Subscriber) -> Value {
    let names = Names::of(&subscriber.queue_name, "");
    context! { name => watch, names => Serde(&names), subscriber => Serde(subscriber) }
}

fn write(template: &str, values: Value) -> Result<String, CliError> {
    render(&format!("{QUEUE}{template}"), values).map_err(unwritable)
}

fn unwritable(error: minijinja::Error) -> CliError {
    CliError::usage("the script cannot be written").because(error)
}

/// What `ssbroker_internal.route_of` returns for the events of this service, as a literal.
fn route(service: &str) -> String {
    let text = format!("//ssbroker/pump\n{service}\nDEFAULT\n");
    let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    format!("0x{}", hex::encode_upper(digest(&SHA256, &bytes)))
}

/// A row of VALUES for each column that the watch uses, with its type and what it is used for.
fn column_rows(selection: &Selection<'_>) -> Vec<String> {
    let key: Vec<&Column> = selection.key.iter().map(|(column, _)| *column).collect();
    let roles = [&selection.columns, &key, &selection.order, &selection.filtered, &selection.compared];
    let row = |column: &&Column| {
        let flags = roles.map(|role| if column.is_among(role) { "1" } else { "0" });
        let Column { name, type_name, digits, scale, .. } = column;
        let length = if column.is_among(&key) { column.max_length.to_string() } else { String::new() };
        let details = match column.is_among(&key) || column.is_among(&selection.filtered) {
            true => quoted_text(&format!(
                "{digits},{scale},{},{length}",
                column.collation.as_deref().unwrap_or("")
            )),
            false => "NULL".to_owned(),
        };
        format!("({}, {}, {details}, {})", quoted_text(name), quoted_text(type_name), flags.join(", "))
    };
    selection.used.iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::super::shape::{Key, Shape};
    use super::*;

    /// The emulator has neither these types nor columnstore indexes.
    #[test]
    fn json_and_vector_columns_are_compared_as_text_and_the_table_gets_no_row_lock_hint() {
        let column =
            |name: &str| Column { name: name.to_owned(), type_name: name.to_owned(), ..Column::default() };
        let shape = Shape {
            columns: ["int", "json", "vector"].map(column).into(),
            keys: vec![Key { is_primary: true, parts: vec![("int".to_owned(), false)] }],
            ..Shape::default()
        };
        let watch = Watch {
            name: "t".to_owned(),
            schema: "dbo".to_owned(),
            table: "t".to_owned(),
            capture: Capture::Trigger,
            operations: Operation::ALL.into(),
            columns: None,
            key: Some("json".to_owned()),
            filter: None,
            changed: Vec::new(),
            has_queue: true,
            subscribers: Vec::new(),
        };
        let plan = Plan { repair: Repair::Auto, backfill: Backfill::Never, has_all_columns: true };
        let script = add(&watch, &shape.select(&watch).unwrap(), plan).unwrap();
        for name in ["json", "vector"] {
            assert!(
                script.contains(&format!("CAST(CAST([{name}] AS nvarchar(max)) AS varbinary(max))")),
                "{script}"
            );
            assert!(!script.contains(&format!("CAST([{name}] AS varbinary")), "{script}");
        }
        let hints: Vec<&str> =
            script.split("[dbo].[t] AS t WITH (").skip(1).filter_map(|rest| rest.split(')').next()).collect();
        let locking: Vec<&str> = hints.into_iter().filter(|hint| *hint != "NOLOCK").collect();
        assert_eq!(locking, ["REPEATABLEREAD, FORCESEEK"; 2]);
    }
}
