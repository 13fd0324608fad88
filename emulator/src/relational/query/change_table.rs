//! CHANGETABLE: the tracked changes of a table, or the last change of one row.

use std::cmp::Ordering;

use bytes::Bytes;

use super::CommonTables;
use crate::engine::{
    Access, KeyDef, NetChange, ObjectKind, Op, Permission, RowAction, TableColumn, TableKey,
};
use crate::error::SqlError;
use crate::relational::environment::Context;
use crate::relational::errors;
use crate::relational::expression::scope::Frame;
use crate::relational::expression::{Binder, Bound, coerce, value};
use crate::relational::names::engine_name;
use crate::relational::operators::compare::{compare, in_collation};
use crate::tsql::ast::name::Ident;
use crate::tsql::ast::query::{ChangeTable, ChangedRows};
use crate::tsql::ast::{Expr, ObjectName};
use crate::value::{Column, Length, SqlType, Value};

/// The table whose changes are queried.
pub(super) struct TrackedTable {
    key: TableKey,
    name: String,
    primary: KeyDef,
    /// The columns of the primary key.
    pub(super) key_columns: Vec<TableColumn>,
}

/// `CHANGETABLE(..)`
#[derive(Debug)]
pub(crate) struct Changes {
    table: TableKey,
    /// Name, type and collation of each column of the primary key, and its place in the table.
    columns: Vec<Column>,
    places: Vec<usize>,
    wanted: Wanted,
}

#[derive(Debug)]
enum Wanted {
    /// All changes since a version.
    Since(Bound),
    /// The last change of the row with these values in the key of that name.
    Row(String, Vec<Bound>),
}

impl TrackedTable {
    /// Finds the table.
    ///
    /// # Errors
    /// 208, 22105, 22107; 229 without SELECT and VIEW CHANGE TRACKING.
    pub(super) fn find(
        name: &ObjectName,
        ctes: CommonTables<'_>,
        ctx: &Context<'_, '_>,
    ) -> Result<TrackedTable, SqlError> {
        let engine_name = engine_name(name)?;
        if crate::catalog::find(engine_name.schema.as_deref(), &engine_name.name).is_some() {
            return Err(errors::changes_of_no_table(&name.to_string()));
        }
        let (key, object) = ctx.tx.resolve_object(&engine_name)?;
        let ObjectKind::Table(def) = &object.kind else {
            return Err(errors::changes_of_no_table(&name.to_string()));
        };
        let primary = def.primary_key().filter(|_| ctx.tx.state().is_tracked(key));
        let primary = primary.ok_or_else(|| errors::changes_not_tracked(&name.to_string()))?.clone();
        if !ctes.is_owned_alike(key, ctx.tx) {
            ctx.tx.require_on_table(Permission::Select, key)?;
            ctx.tx.require_on_table(Permission::ViewChangeTracking, key)?;
        }
        let key_columns = primary.columns.iter().map(|place| def.columns[*place].clone()).collect();
        Ok(TrackedTable { key, name: name.to_string(), primary, key_columns })
    }

    /// Name and type of each column of the primary key.
    fn columns(&self) -> Vec<Column> {
        self.key_columns.iter().map(|it| it.column.clone()).collect()
    }
}

impl Changes {
    /// Binds the CHANGETABLE arguments, and also returns the result columns that come before the key.
    ///
    /// # Errors
    /// 22103, 22110, 22111, and errors from expressions.
    pub(super) fn bind(
        written: &ChangeTable,
        table: TrackedTable,
        binder: &mut Binder<'_, '_, '_>,
    ) -> Op<(Changes, Vec<Column>)> {
        let context = || Column::new("SYS_CHANGE_CONTEXT", SqlType::VarBinary(Length::Limited(128)));
        let version = Column::new("SYS_CHANGE_VERSION", SqlType::BigInt);

        let (wanted, shown) = match &written.rows {
            ChangedRows::Since(version_asked) => {
                let since = coerce(binder.expression(version_asked)?, SqlType::BigInt)?;
                let shown = vec![
                    version,
                    Column::new("SYS_CHANGE_CREATION_VERSION", SqlType::BigInt),
                    Column::new("SYS_CHANGE_OPERATION", SqlType::NChar(1)),
                    Column::new("SYS_CHANGE_COLUMNS", SqlType::VarBinary(Length::Limited(4100))),
                    context(),
                ];
                (Wanted::Since(since), shown)
            }
            ChangedRows::Row { columns, values } => {
                let values = key_values(&table, columns, values, binder)?;
                (Wanted::Row(table.primary.name.to_string(), values), vec![version, context()])
            }
        };

        let columns = table.columns();
        let TrackedTable { key, primary, .. } = table;
        Ok((Changes { table: key, columns, places: primary.columns, wanted }, shown))
    }

    /// Returns the changes in primary key order, or the single requested row if it exists.
    ///
    /// # Errors
    /// Errors from expressions. Blocks on a row that another session has locked.
    pub(super) fn rows(&self, frame: &Frame<'_>, ctx: &mut Context<'_, '_>) -> Op<Vec<Vec<Value>>> {
        match &self.wanted {
            Wanted::Since(version) => {
                let version = match value(version, frame, ctx)? {
                    Value::BigInt(version) => Some(version),
                    _ => None,
                };
                let mut changes = ctx.tx.tracked_changes(self.table, version);
                changes.sort_by(|left, right| self.order(&left.key, &right.key));
                Ok(changes.into_iter().map(shown).collect())
            }
            Wanted::Row(key, values) => self.row(key, values, frame, ctx),
        }
    }

    fn row(
        &self,
        key: &str,
        values: &[Bound],
        frame: &Frame<'_>,
        ctx: &mut Context<'_, '_>,
    ) -> Op<Vec<Vec<Value>>> {
        let mut wanted = Vec::with_capacity(values.len());
        for (given, column) in values.iter().zip(&self.columns) {
            wanted.push(in_collation(value(given, frame, ctx)?, column.collation));
        }

        // Nothing equals NULL.
        if wanted.iter().any(Value::is_null) {
            return Ok(Vec::new());
        }

        let options = ctx.tx.read_options_in(self.table.database);
        let found = ctx.tx.rows(self.table, Access::Key(key, &wanted), options, |_| Ok(true))?;
        let Some(row) = found.first() else { return Ok(Vec::new()) };

        let own: Vec<Value> = self.places.iter().map(|place| row.values[*place].clone()).collect();
        let (version, context) = match ctx.tx.last_change(self.table, &own) {
            Some((version, context)) => (Value::BigInt(version), binary(context)),
            None => (Value::Null, Value::Null),
        };
        Ok(vec![[version, context].into_iter().chain(own).collect()])
    }

    fn order(&self, left: &[Value], right: &[Value]) -> Ordering {
        let pairs = self.columns.iter().zip(left.iter().zip(right));
        let orders = pairs.map(|(column, (left, right))| compare(left, right, column.collation));
        orders.fold(Ordering::Equal, Ordering::then)
    }
}

/// The values of VERSION in the order of the key.
fn key_values(
    table: &TrackedTable,
    columns: &[Ident],
    values: &[Expr],
    binder: &mut Binder<'_, '_, '_>,
) -> Op<Vec<Bound>> {
    let key = table.columns();
    let of_key = |name: &Ident| key.iter().position(|column| name.is(&column.name));
    let mut places = Vec::with_capacity(columns.len());
    for name in columns {
        places.push(of_key(name).ok_or_else(|| errors::not_in_key(name.as_str(), &table.name))?);
    }

    if columns.len() != key.len() {
        return Err(errors::incomplete_key(&table.name).into());
    }
    if values.len() != columns.len() {
        return Err(errors::key_value_count(&table.name).into());
    }

    let mut bound = Vec::with_capacity(values.len());
    for (wanted, column) in key.iter().enumerate() {
        let given = places.iter().position(|place| *place == wanted);
        let given = given.ok_or_else(|| errors::incomplete_key(&table.name))?;
        let given = binder.expression(&values[given])?;
        // Text is compared unconverted, because truncating it to the column's length could match a different key.
        let is_text = given.ty.is_text() && column.ty.is_text();
        bound.push(if is_text { given } else { coerce(given, column.ty)? });
    }
    Ok(bound)
}

fn shown(change: NetChange) -> Vec<Value> {
    let operation = match change.action {
        RowAction::Insert => "I",
        RowAction::Update => "U",
        RowAction::Delete => "D",
    };
    let own = [
        Value::BigInt(change.version),
        change.creation_version.map_or(Value::Null, Value::BigInt),
        Value::nvarchar(operation),
        binary(change.columns.as_deref().map(mask)),
        binary(change.context),
    ];
    own.into_iter().chain(change.key.iter().cloned()).collect()
}

/// SYS_CHANGE_COLUMNS: four bytes of zero, then each column's id in four.
fn mask(columns: &[u16]) -> Bytes {
    let ids = columns.iter().flat_map(|column| u32::from(*column).to_le_bytes());
    [0; 4].into_iter().chain(ids).collect()
}

fn binary(bytes: Option<Bytes>) -> Value {
    bytes.map_or(Value::Null, Value::Binary)
}
