//! Views that every server has but that are empty here. They exist so that tools which query them keep working.
//!
//! Their columns are in `empty_views.txt`.

use std::sync::LazyLock;

use super::{View, ViewColumn, optional, required};
use crate::engine::{DatabaseId, Op, Tx};
use crate::error::SqlError;
use crate::value::{Length, SqlType, Value};

static ALL: LazyLock<Vec<View>> = LazyLock::new(|| {
    let lines = include_str!("empty_views.txt").lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(view).collect()
});

/// The views. They are built once, so that they have the same lifetime as the other views.
pub(super) fn views() -> &'static [View] {
    &ALL
}

fn view(line: &'static str) -> Option<View> {
    let (title, columns) = line.split_once(": ")?;
    let (schema, name) = title.split_once('.')?;
    let columns: Vec<ViewColumn> = columns.split(", ").filter_map(column).collect();
    let rows = if NOT_EMPTY.contains(&name) { not_kept } else { nothing };
    Some(View { schema, name, columns: columns.leak(), rows })
}

/// Views that would have rows on SQL Server for objects that the emulator can create. Their columns are known, but
/// reading them is rejected.
const NOT_EMPTY: [&str; 7] = [
    "COLUMN_PRIVILEGES",
    "TABLE_PRIVILEGES",
    "messages",
    "sql_dependencies",
    "sql_expression_dependencies",
    "stats",
    "stats_columns",
];

fn not_kept(_tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Err(SqlError::unsupported("the rows of the views of messages, dependencies, statistics and privileges")
        .into())
}

fn nothing(_tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(Vec::new())
}

/// `name type`, with `?` where NULL is allowed.
fn column(text: &'static str) -> Option<ViewColumn> {
    let (name, ty) = text.split_once(' ')?;
    Some(match ty.strip_suffix('?') {
        Some(ty) => optional(name, type_of(ty)?),
        None => required(name, type_of(ty)?),
    })
}

fn type_of(text: &str) -> Option<SqlType> {
    let (name, length) = match text.trim_end_matches(')').split_once('(') {
        Some((name, length)) => (name, length),
        None => (text, "0"),
    };
    let number = length.parse::<u16>().ok();
    let length = number.map_or(Length::Max, Length::Limited);
    Some(match name {
        "bit" => SqlType::Bit,
        "tinyint" => SqlType::TinyInt,
        "smallint" => SqlType::SmallInt,
        "int" => SqlType::Int,
        "bigint" => SqlType::BigInt,
        "float" => SqlType::Float,
        "datetime" => SqlType::DateTime,
        "uniqueidentifier" => SqlType::UniqueIdentifier,
        "sql_variant" => SqlType::SqlVariant,
        "sysname" => SqlType::SYSNAME,
        "char" => SqlType::Char(number?),
        "nchar" => SqlType::NChar(number?),
        "binary" => SqlType::Binary(number?),
        "varchar" => SqlType::VarChar(length),
        "nvarchar" => SqlType::NVarChar(length),
        "varbinary" => SqlType::VarBinary(length),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::views;

    #[test]
    fn every_line_and_every_column_is_read() {
        let lines = include_str!("empty_views.txt").lines().filter(|line| !line.starts_with('#'));
        let written: Vec<(&str, usize)> = lines
            .map(|line| line.split_once(": ").unwrap())
            .map(|(name, columns)| (name, columns.split(", ").count()))
            .collect();
        let read: Vec<(String, usize)> = views()
            .iter()
            .map(|view| (format!("{}.{}", view.schema, view.name), view.columns.len()))
            .collect();
        assert_eq!(written.len(), read.len());
        for ((written, many), (read, found)) in written.into_iter().zip(read) {
            assert_eq!((written, many), (read.as_str(), found));
        }
    }
}
