//! Catalog views and management views: the state of the instance, read as tables.
//!
//! Each view is a list of columns and a function that makes its rows from the engine's state; nothing is stored. Column
//! names, types and order are those of SQL Server 2022 (spec 3.4, 4.2, 5.1, 8 and the manual pages they name), since
//! scripts use `SELECT *`. Columns about features that the emulator lacks have a constant value, which is given in the
//! list. This module is independent of T-SQL.

mod broker;
mod certificates;
mod change_tracking;
mod columns;
mod compatibility;
mod constraints;
mod conversations;
mod databases;
mod empty;
mod endpoints;
mod indexes;
mod information_schema;
mod instance;
mod modules;
mod monitoring;
mod notifications;
mod objects;
mod parameters;
mod partitions;
mod permissions;
mod properties;
mod remote;
mod requests;
mod schema_collections;
mod security;
mod security_policies;
mod seek;
mod sequences;
mod standard_constraints;
mod synonyms;
mod time_zones;
mod transactions;
mod triggers;
mod types;

pub(crate) use columns::Facets;
pub(crate) use constraints::{constraint_id, find_constraint};
pub(crate) use conversations::Page;

use crate::engine::{BrokerRows, DatabaseId, Op, Securable, Tx, can_see};
use crate::value::{Collation, Column, NamedCollation, SqlType, Timestamp, Value};

/// A virtual view.
pub(crate) struct View {
    /// `sys` or `INFORMATION_SCHEMA`.
    pub(crate) schema: &'static str,
    /// Name without its schema.
    pub(crate) name: &'static str,
    columns: &'static [ViewColumn],
    rows: fn(&Tx<'_>, DatabaseId) -> Op<Vec<Vec<Value>>>,
}

impl View {
    /// The columns, in the order of the real view.
    pub(crate) fn columns(&self) -> Vec<Column> {
        self.columns.iter().map(|column| column.to_column()).collect()
    }

    /// Whether a name has the exact case that a case-sensitive database requires.
    pub(crate) fn is_spelled(&self, schema: Option<&str>, name: &str) -> bool {
        name == self.name && schema.is_none_or(|schema| schema == self.schema || schema == "dbo")
    }

    /// The collation of a column, where the database's names have the collation `names`. Views of the server, and
    /// columns that hold keywords, do not follow the database.
    pub(crate) fn collation_of(&self, column: &Column, names: NamedCollation) -> NamedCollation {
        const OF_SERVER: [&str; 11] = [
            "dm_",
            "server",
            "databases",
            "sql_logins",
            "endpoints",
            "tcp_",
            "service_broker_",
            "configurations",
            "sysdatabases",
            "syslogins",
            "sysprocesses",
        ];
        let is_keyword = column.name.ends_with("_desc")
            || matches!(column.name.as_str(), "type" | "state" | "permission_name");
        let of_server = OF_SERVER.iter().any(|start| self.name.starts_with(start));
        match column.collation {
            Collation::CaseInsensitive if is_keyword => NamedCollation::OF_KEYWORDS,
            Collation::CaseInsensitive if !of_server => names,
            collation => collation.into(),
        }
    }

    /// The broker rows that the view shows, if readers must wait for transactions that change them.
    pub(crate) fn broker_rows(&self, database: DatabaseId) -> Option<BrokerRows> {
        conversations::broker_rows(self.name, database)
    }

    /// The rows as the acting principal may see them, for the view of that database.
    pub(crate) fn rows(&self, tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
        let rows = (self.rows)(tx, database)?;
        if self.columns.iter().all(|column| column.always.is_none()) {
            return Ok(rows);
        }
        Ok(rows.into_iter().map(|row| self.completed(row)).collect())
    }

    /// Whether the view finds the rows of a conversation by its handle.
    pub(crate) fn has_handles(&self) -> bool {
        matches!(self.name, "conversation_endpoints" | "transmission_queue")
    }

    /// Completes a row by inserting the values of the constant columns.
    fn completed(&self, row: Vec<Value>) -> Vec<Value> {
        let mut own = row.into_iter();
        let value = |column: &ViewColumn| match column.always {
            Some(same) => Some(same.value(column.ty)),
            None => own.next(),
        };
        self.columns.iter().map_while(value).collect()
    }
}

/// The view with this name, ignoring case. Without a schema, or with `dbo`, only the compatibility views match.
pub(crate) fn find(schema: Option<&str>, name: &str) -> Option<&'static View> {
    let schema = match schema {
        Some(schema) if !schema.eq_ignore_ascii_case("dbo") => schema,
        _ if compatibility::VIEWS.iter().any(|view| view.name.eq_ignore_ascii_case(name)) => "sys",
        _ => return None,
    };
    families()
        .flatten()
        .find(|view| view.schema.eq_ignore_ascii_case(schema) && view.name.eq_ignore_ascii_case(name))
}

/// The id of a view, derived from its position among all views. It is negative, as on SQL Server.
pub(crate) fn view_id(schema: Option<&str>, name: &str) -> Option<i32> {
    let view = find(schema, name)?;
    let place = families().flatten().position(|other| (other.schema, other.name) == (view.schema, view.name));
    place.and_then(|place| i32::try_from(place).ok()).map(|place| -100 - place)
}

fn families() -> impl Iterator<Item = &'static [View]> {
    [
        broker::VIEWS,
        certificates::VIEWS,
        change_tracking::VIEWS,
        columns::VIEWS,
        compatibility::VIEWS,
        constraints::VIEWS,
        conversations::VIEWS,
        databases::VIEWS,
        empty::views(),
        endpoints::VIEWS,
        notifications::VIEWS,
        indexes::VIEWS,
        information_schema::VIEWS,
        instance::VIEWS,
        modules::VIEWS,
        monitoring::VIEWS,
        objects::VIEWS,
        parameters::VIEWS,
        partitions::VIEWS,
        permissions::VIEWS,
        remote::VIEWS,
        requests::VIEWS,
        schema_collections::VIEWS,
        security::VIEWS,
        sequences::VIEWS,
        synonyms::VIEWS,
        triggers::VIEWS,
        types::VIEWS,
        transactions::VIEWS,
        properties::VIEWS,
        standard_constraints::VIEWS,
        security_policies::VIEWS,
        time_zones::VIEWS,
    ]
    .into_iter()
}

/// One column of a view.
#[derive(Clone, Copy)]
struct ViewColumn {
    name: &'static str,
    ty: SqlType,
    nullable: bool,
    collation: Collation,
    /// The column's constant value, if it has one. Rows are then built without this column.
    always: Option<Same>,
}

/// A value that is the same in every row of a view.
#[derive(Clone, Copy)]
enum Same {
    Null,
    Number(i16),
    Text(&'static str),
}

impl Same {
    fn value(self, ty: SqlType) -> Value {
        match (self, ty) {
            (Same::Null, _) => Value::Null,
            (Same::Number(number), SqlType::Bit) => Value::Bit(number != 0),
            (Same::Number(number), SqlType::TinyInt) => Value::TinyInt(number as u8),
            (Same::Number(number), SqlType::SmallInt) => Value::SmallInt(number),
            (Same::Number(number), SqlType::BigInt) => Value::BigInt(number.into()),
            (Same::Number(number), SqlType::Real) => Value::Real(number.into()),
            (Same::Number(number), _) => Value::Int(number.into()),
            (Same::Text(text), SqlType::Char(length)) => fixed(text, length.into()),
            (Same::Text(text), SqlType::NChar(length)) => name(&format!("{text:<0$}", usize::from(length))),
            (Same::Text(text), _) => name(text),
        }
    }
}

impl ViewColumn {
    fn to_column(self) -> Column {
        Column { name: self.name.to_owned(), ty: self.ty, nullable: self.nullable, collation: self.collation }
    }
}

/// A column that is never NULL.
const fn required(name: &'static str, ty: SqlType) -> ViewColumn {
    ViewColumn { name, ty, nullable: false, collation: Collation::DEFAULT, always: None }
}

/// A column with the same value in every row.
const fn always(name: &'static str, ty: SqlType, value: Same) -> ViewColumn {
    ViewColumn { nullable: matches!(value, Same::Null), always: Some(value), ..required(name, ty) }
}

/// A flag that is off in every row.
const fn off(name: &'static str) -> ViewColumn {
    always(name, SqlType::Bit, Same::Number(0))
}

/// A flag that is on in every row.
const fn on(name: &'static str) -> ViewColumn {
    always(name, SqlType::Bit, Same::Number(1))
}

/// The columns of a view that starts with another view's columns. `N` is the total number of columns.
const fn joined<const N: usize>(inherited: &[ViewColumn], own: &[ViewColumn]) -> [ViewColumn; N] {
    let mut all = [inherited[0]; N];
    let mut at = 0;
    while at < N {
        all[at] = if at < inherited.len() { inherited[at] } else { own[at - inherited.len()] };
        at += 1;
    }
    all
}

/// A column that may be NULL.
const fn optional(name: &'static str, ty: SqlType) -> ViewColumn {
    ViewColumn { nullable: true, ..required(name, ty) }
}

/// A name that compares byte by byte: services, contracts, message types (U-45), broker instances and addresses.
const fn public_name(name: &'static str, ty: SqlType) -> ViewColumn {
    ViewColumn { collation: Collation::Binary, ..optional(name, ty) }
}

/// Whether the acting principal may see that the securable exists. Views omit securables that it may not see (spec 8).
fn visible(tx: &Tx<'_>, securable: Securable) -> bool {
    can_see(tx.state(), tx.principal(), securable)
}

/// `char(n)` text, padded.
fn fixed(text: &str, length: usize) -> Value {
    Value::varchar(&format!("{text:<length$}"))
}

fn bit(value: bool) -> Value {
    Value::Bit(value)
}

fn name(text: &str) -> Value {
    Value::nvarchar(text)
}

fn binary_name(text: &str) -> Value {
    Value::Text(crate::value::Text::unicode(text).with_collation(Collation::Binary))
}

fn datetime(moment: Timestamp) -> Value {
    Value::DateTime(moment.to_datetime())
}

/// A time that SQL Server reports in its local time zone.
fn local_datetime(tx: &Tx<'_>, moment: Timestamp) -> Value {
    datetime(tx.conditions().local_time(moment))
}

/// `1900-01-01`, which the views show for "never".
fn unset_datetime() -> Value {
    Value::DateTime(crate::value::DateTime { days: 0, thirds: 0 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn views_are_found_without_case_and_only_with_their_schema() {
        assert!(find(Some("SYS"), "Service_Queues").is_some());
        assert!(find(None, "service_queues").is_none());
        assert!(find(Some("dbo"), "service_queues").is_none());
        assert!(find(None, "sysdatabases").is_some() && find(Some("dbo"), "SysLogins").is_some());
    }

    #[test]
    fn values_that_are_the_same_in_every_row_have_the_type_of_their_column() {
        let constants =
            families().flatten().flat_map(|view| view.columns.iter().map(move |it| (view.name, it)));
        for (view, column) in constants {
            let Some(same) = column.always else { continue };
            let value = same.value(column.ty);
            let fits = match column.ty {
                SqlType::Bit => matches!(value, Value::Bit(_)),
                SqlType::TinyInt => matches!(value, Value::TinyInt(_)),
                SqlType::SmallInt => matches!(value, Value::SmallInt(_)),
                SqlType::Int => matches!(value, Value::Int(_)),
                SqlType::BigInt => matches!(value, Value::BigInt(_)),
                SqlType::Real => matches!(value, Value::Real(_)),
                ty if ty.is_text() => matches!(value, Value::Text(_)),
                _ => false,
            };
            assert!(fits || value.is_null(), "{view}.{}", column.name);
        }
    }

    /// M160: typed clients read a boolean.
    #[test]
    fn the_side_of_a_conversation_is_a_bit() {
        let columns = find(Some("sys"), "conversation_endpoints").map(View::columns).unwrap_or_default();
        let side = columns.iter().find(|column| column.name == "is_initiator");
        assert_eq!(side.map(|column| column.ty), Some(SqlType::Bit));
    }

    #[test]
    fn no_view_and_no_column_is_there_twice() {
        let mut names: Vec<_> = families().flatten().map(|view| (view.schema, view.name)).collect();
        names.sort_unstable();
        let count = names.len();
        names.dedup();
        assert_eq!(names.len(), count);
        for view in families().flatten() {
            let mut columns: Vec<_> = view.columns.iter().map(|column| column.name).collect();
            columns.sort_unstable();
            columns.dedup();
            assert_eq!(columns.len(), view.columns.len(), "{}", view.name);
        }
    }
}
