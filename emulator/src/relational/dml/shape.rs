//! The name and columns of a statement's target, which is a table or a table variable.

use crate::engine::{CheckDef, Interrupt, ModuleKind, ObjectKind, Op, Permission, TableColumn, TableKey};
use crate::error::SqlError;
use crate::relational::environment::Context;
use crate::relational::errors;
use crate::relational::expression::scope::{NameCase, Qualifier, ScopeColumn};
use crate::relational::names::engine_name;
use crate::tsql::ast::dml::DmlTarget;
use crate::tsql::ast::name::ObjectName;
use crate::value::SqlType;

/// Whether a statement stopped because a table does not exist.
pub(super) fn is_missing(interrupt: &Interrupt) -> bool {
    matches!(interrupt, Interrupt::Error(error) if error.number == errors::NO_OBJECT)
}

/// Whether a statement's target is a view.
pub(super) fn is_view(target: &DmlTarget, ctx: &Context<'_, '_>) -> bool {
    let DmlTarget::Table { name, .. } = target else { return false };
    let found = engine_name(name).and_then(|name| ctx.tx.resolve_object(&name));
    found.is_ok_and(|(_, it)| matches!(&it.kind, ObjectKind::Procedure(def) if def.kind == ModuleKind::View))
}

/// Rejects changes to a trigger's `inserted` and `deleted` tables, which are read-only.
fn refuse_trigger_table(name: &ObjectName, ctx: &Context<'_, '_>) -> Result<(), SqlError> {
    let known = name.parts.len() == 1 && ctx.env.table_variable(name.name().as_str()).is_some();
    if known { Err(errors::trigger_table_changed()) } else { Ok(()) }
}

/// The target that rows are written to.
#[derive(Debug, Clone)]
pub(super) struct Shape {
    /// The table or variable.
    pub(super) place: RowStore,
    /// Its name in errors.
    pub(super) name: String,
    /// Its columns.
    pub(super) columns: Vec<TableColumn>,
    /// Its CHECK constraints.
    pub(super) checks: Vec<CheckDef>,
}

/// A table or a table variable.
#[derive(Debug, Clone)]
pub(super) enum RowStore {
    /// A table.
    Table(TableKey),
    /// A table variable, by name.
    Variable(String),
}

impl Shape {
    /// Resolves a target that the statement names directly.
    ///
    /// # Errors
    /// 208 and 1087 for unknown targets, 229 without the permission, 416 for a queue, 4406 for any other object that is
    /// not a table.
    pub(super) fn of(target: &DmlTarget, permission: Permission, ctx: &Context<'_, '_>) -> Op<Shape> {
        match target {
            DmlTarget::Variable(name) => Ok(Shape::of_variable(name.as_str(), ctx)?),
            DmlTarget::Table { name, .. } => {
                refuse_trigger_table(name, ctx)?;
                let engine_name = engine_name(name)?;
                if crate::catalog::find(engine_name.schema.as_deref(), &engine_name.name).is_some() {
                    return Err(errors::not_updatable(&name.to_string()).into());
                }
                let (key, object) = ctx.tx.resolve_object(&engine_name)?;
                match object.kind {
                    ObjectKind::Table(_) => Ok(Shape::of_table(key, permission, ctx)?),
                    ObjectKind::Queue(_) => Err(errors::queue_is_not_written(&name.to_string()).into()),
                    ObjectKind::Procedure(_) => Err(SqlError::unsupported("a view as this target").into()),
                    _ => Err(errors::not_updatable(&name.to_string()).into()),
                }
            }
        }
    }

    /// A table by its key.
    ///
    /// # Errors
    /// 229 without the permission.
    pub(super) fn of_table(
        key: TableKey,
        permission: Permission,
        ctx: &Context<'_, '_>,
    ) -> Result<Shape, SqlError> {
        ctx.tx.require_on_table(permission, key)?;
        Ok(Shape::known(key, ctx))
    }

    /// A table that the statement changes without naming it.
    pub(super) fn known(key: TableKey, ctx: &Context<'_, '_>) -> Shape {
        let (columns, checks) =
            ctx.tx.table_def(key).map(|def| (def.columns.clone(), def.checks.clone())).unwrap_or_default();
        let name = ctx.tx.state().object(key).map_or_else(String::new, |object| object.name.to_string());
        Shape { place: RowStore::Table(key), name, columns, checks: enabled(checks) }
    }

    /// A table variable by its name.
    ///
    /// # Errors
    /// 1087
    pub(super) fn of_variable(name: &str, ctx: &Context<'_, '_>) -> Result<Shape, SqlError> {
        let table = ctx.env.table_variable(name).ok_or_else(|| errors::undeclared_table_variable(name))?;
        if !name.starts_with('@') {
            return Err(errors::trigger_table_changed());
        }
        if table.is_parameter() {
            return Err(errors::table_parameter_changed(name));
        }
        Ok(Shape {
            place: RowStore::Variable(name.to_owned()),
            name: name.to_owned(),
            columns: table.columns.clone(),
            checks: table.checks.clone(),
        })
    }

    /// Position of the column of that name.
    ///
    /// # Errors
    /// 207
    pub(super) fn position(&self, name: &str, case: NameCase) -> Result<usize, SqlError> {
        let found = self.columns.iter().position(|column| case.same(&column.column.name, name));
        found.ok_or_else(|| errors::unknown_column(name))
    }

    /// Whether a column gets its values from the engine alone.
    pub(super) fn is_generated(&self, index: usize) -> bool {
        let column = &self.columns[index];
        column.identity.is_some() || column.computed.is_some() || column.column.ty == SqlType::RowVersion
    }

    /// Returns the columns qualified with `inserted.` or `deleted.`, for name resolution.
    pub(super) fn pseudo_columns(&self, table: &str) -> Vec<ScopeColumn> {
        let qualifier = Qualifier::alias(table);
        let scoped = |column: &TableColumn| ScopeColumn::of_table(qualifier.clone(), column);
        self.columns.iter().map(scoped).collect()
    }
}

fn enabled(mut checks: Vec<CheckDef>) -> Vec<CheckDef> {
    checks.retain(|check| !check.disabled);
    checks
}
