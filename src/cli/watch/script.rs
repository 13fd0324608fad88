//! Writes the scripts that create and remove a watch. Pure.
//!
//! The templates have the statements, and this file the expressions that depend on a table's columns. In both, `t` is
//! the table, `c` its CHANGETABLE, `i` and `d` the inserted and deleted rows, and `p` a key with the columns `k0`,
//! `k1` and so on.

use minijinja::context;
use minijinja::value::Serde;

use super::definition::{Backfill, Capture, Operation, Watch};
use super::shape::{Column, Selection};
use crate::cli::exit::CliError;
use crate::cli::setup::{quoted_text, render};
use crate::client::quote;

/// As in `ssbroker_internal.append`.
const LANES: u8 = 16;

/// Types that FOR JSON writes without loss.
const JSON_TYPES: &str = "bit tinyint smallint int real float date time smalldatetime datetime datetime2 datetimeoffset \
     char varchar nchar nvarchar binary varbinary timestamp uniqueidentifier xml sql_variant json";

pub(super) fn add(watch: &Watch, selection: &Selection<'_>, backfill: Backfill) -> Result<String, CliError> {
    let Selection { columns, key, order } = selection;
    let is_tracking = watch.capture == Capture::Tracking;
    let each_key = |separator: &str, write: &dyn Fn(usize, &str, bool) -> String| {
        let parts = key
            .iter()
            .enumerate()
            .map(|(at, (column, is_descending))| write(at, &quote(&column.name), *is_descending));
        parts.collect::<Vec<_>>().join(separator)
    };
    let direction = |is_descending: bool| if is_descending { " DESC" } else { "" };
    let key_columns: Vec<&Column> = key.iter().map(|(column, _)| *column).collect();
    let declarations =
        key_columns.iter().enumerate().map(|(at, column)| format!("k{at} {}", declared_type(column)));
    let statements: Vec<&str> = watch.operations.iter().map(|each| each.statement()).collect();
    let tracked: Vec<String> = statements.iter().map(|statement| format!("'{}'", &statement[..1])).collect();
    let json = |text: &str| serde_json::Value::from(text).to_string();
    let values = context! {
        name => watch.name.clone(),
        names => Serde(&watch.names()),
        schema => watch.schema.clone(),
        table_name => watch.table.clone(),
        table => watch.quoted_table(),
        capture => watch.capture.word(),
        is_tracking => is_tracking,
        backfill => Serde(&backfill),
        operations => watch.operations.iter().copied().map(Operation::letter).collect::<String>(),
        tracked_operations => tracked.join(", "),
        statements => Serde(&statements),
        key_column => watch.key.clone().unwrap_or_default(),
        has_all_columns => u8::from(watch.columns.is_none()),
        columns => columns.iter().map(|column| column.name.clone()).collect::<Vec<_>>(),
        source => format!("\",\"schema\":{},\"table\":{},\"seq\":", json(&watch.schema), json(&watch.table)),
        dropped => dropped(columns),
        row_json => row_json(columns, ""),
        key_json => row_json(&key_columns, "c."),
        // One conversation keeps the event that announces a reload in order with all others.
        lane => if is_tracking { "0".to_owned() } else { lane(order) },
        key_declarations => declarations.collect::<Vec<_>>().join(", "),
        aliased_keys => each_key(", ", &|at, name, _| format!("{name} AS k{at}")),
        table_keys => each_key(", ", &|_, name, _| format!("t.{name}")),
        key_order => each_key(", ", &|_, name, is_descending| format!("t.{name}{}", direction(is_descending))),
        reverse_order => each_key(", ", &|at, _, is_descending| format!("k{at}{}", direction(!is_descending))),
        is_same_row => each_key(" AND ", &|at, _, _| format!("d.k{at} = i.k{at}")),
        has_deleted_key => each_key(" AND ", &|at, name, _| format!("{name} = d.k{at}")),
        is_changed_row => each_key(" AND ", &|_, name, _| format!("t.{name} = c.{name}")),
        is_at_position => each_key(" AND ", &|at, name, _| format!("t.{name} = p.k{at}")),
        is_after_position => is_after_position(key, 0),
    };
    render(include_str!("templates/add.sql"), values).map_err(cannot_write)
}

pub(super) fn remove(watch: &Watch) -> Result<String, CliError> {
    let values = context! {
        name => watch.name.clone(),
        names => Serde(&watch.names()),
        table => watch.quoted_table(),
        is_tracking => watch.capture == Capture::Tracking,
    };
    render(include_str!("templates/remove.sql"), values).map_err(cannot_write)
}

fn cannot_write(error: minijinja::Error) -> CliError {
    CliError::usage("the script cannot be written").because(error)
}

/// A row of NULLs in an outer scope. An unqualified column resolves to it once the table lacks that column.
fn dropped(columns: &[&Column]) -> String {
    let names: Vec<String> = columns.iter().map(|column| quote(&column.name)).collect();
    format!("(VALUES ({})) AS dropped ({})", vec!["NULL"; names.len()].join(", "), names.join(", "))
}

/// The columns as a JSON object.
fn row_json(columns: &[&Column], qualifier: &str) -> String {
    let mut renamed = Vec::new();
    let mut fields = Vec::new();
    for column in columns {
        // FOR JSON PATH reads a dot as nesting. The placeholder cannot match in a value, where quotes are escaped.
        let mut alias = column.name.clone();
        if alias.contains('.') {
            alias = format!("ssbroker column {}", renamed.len());
            renamed.push((
                format!("\"{alias}\":"),
                format!("{}:", serde_json::Value::from(column.name.as_str())),
            ));
        }
        let name = format!("{qualifier}{}", quote(&column.name));
        fields.push(format!("{} AS {}", json_value(&name, &column.type_name), quote(&alias)));
    }
    let json =
        format!("(SELECT {} FOR JSON PATH, WITHOUT_ARRAY_WRAPPER, INCLUDE_NULL_VALUES)", fields.join(", "));
    renamed.iter().fold(json, |json, (placeholder, name)| {
        let (placeholder, name) = (quoted_text(placeholder), quoted_text(name));
        format!("REPLACE({json} COLLATE Latin1_General_BIN2, {placeholder}, {name}) COLLATE DATABASE_DEFAULT")
    })
}

/// Exact numbers become strings, which JavaScript does not round. So do the types that FOR JSON rejects.
fn json_value(column: &str, type_name: &str) -> String {
    match type_name {
        "money" | "smallmoney" => format!("CONVERT(nvarchar(50), {column}, 2)"),
        "bigint" | "decimal" | "numeric" => format!("CAST({column} AS nvarchar(50))"),
        "image" => format!("CAST({column} AS varbinary(max))"),
        _ if JSON_TYPES.split_whitespace().any(|known| known == type_name) => column.to_owned(),
        _ => format!("CAST({column} AS nvarchar(max))"),
    }
}

/// Selects a conversation by the values of these columns. Texts that differ only in case or trailing spaces can be
/// the same key, so they get the same conversation.
fn lane(columns: &[&Column]) -> String {
    let bytes = |column: &&Column| {
        let name = quote(&column.name);
        let value = if column.collation.is_some() { format!("UPPER(RTRIM({name}))") } else { name };
        format!("ISNULL(CAST({value} AS varbinary(400)), 0x)")
    };
    let bytes: Vec<String> = columns.iter().map(bytes).collect();
    format!("CAST(SUBSTRING(HASHBYTES('SHA2_256', {}), 1, 1) AS int) % {LANES}", bytes.join(" + "))
}

/// Whether a row comes after the position in the order of the key, from its column `at` on. Each level starts with
/// a range, so that the server can seek.
fn is_after_position(key: &[(&Column, bool)], at: usize) -> String {
    let (column, is_descending) = key[at];
    let (name, beyond) = (quote(&column.name), if is_descending { '<' } else { '>' });
    let is_beyond = format!("t.{name} {beyond} p.k{at}");
    if at + 1 == key.len() {
        return is_beyond;
    }
    format!("t.{name} {beyond}= p.k{at} AND ({is_beyond} OR {})", is_after_position(key, at + 1))
}

/// The type of a column that holds and sorts the same values as this column of a key.
fn declared_type(column: &Column) -> String {
    let Column { type_name, max_length, digits, scale, .. } = column;
    let declared = match type_name.as_str() {
        "nchar" | "nvarchar" => format!("{type_name}({})", max_length / 2),
        "char" | "varchar" | "binary" | "varbinary" => format!("{type_name}({max_length})"),
        "decimal" | "numeric" => format!("{type_name}({digits}, {scale})"),
        "time" | "datetime2" | "datetimeoffset" => format!("{type_name}({scale})"),
        "timestamp" => "binary(8)".to_owned(),
        _ => quote(type_name),
    };
    // A collation cannot be quoted, and has only letters, digits and underscores.
    let collation = column.collation.as_ref().map(|name| format!(" COLLATE {name}")).unwrap_or_default();
    format!("{declared}{collation} NOT NULL")
}
