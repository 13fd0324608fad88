//! UPDATE.

use super::matching::{Found, Matching};
use super::new_row::{RowMaker, stored};
use super::output::Outputs;
use super::references::{self, Change};
use super::shape::{RowStore, Shape, is_missing};
use super::triggers::Triggers;
use super::{DmlOutcome, changing};
use crate::engine::{Op, Permission, RowAction, RowFailure, RowId, Tx};
use crate::error::SqlError;
use crate::relational::convert::{check_allowed, convert};
use crate::relational::environment::{Context, Environment};
use crate::relational::errors;
use crate::relational::expression::scope::{Frame, NameCase, Scope, ScopeColumn};
use crate::relational::expression::{Binder, Bound, value};
use crate::relational::query::CommonTables;
use crate::tsql::ast::Expr;
use crate::tsql::ast::dml::{Update, UpdateAssignment, ValueOrDefault};
use crate::tsql::ast::expr::AssignOp;
use crate::tsql::ast::name::{ObjectName, VariableName};
use crate::value::{SqlType, Value};

/// Runs an UPDATE.
///
/// # Errors
/// 207, 208, 264, 271, 515, 1087, 229, 2627, 2628, 4406, 8102, and errors from expressions. Blocks on locked rows.
pub(crate) fn update(statement: &Update, env: &mut dyn Environment, tx: &mut Tx<'_>) -> Op<DmlOutcome> {
    let mut ctx = changing(&statement.with, env, tx)?;
    let matching = matching_of(statement);
    let found = matching.bind(&mut ctx)?;
    let sets = bind_sets(&statement.assignments, &found, matching.ctes, &mut ctx)?;
    matching.check_cursor_columns(sets.iter().filter_map(|set| set.column), &found.shape, &ctx)?;
    let mut outputs = Outputs::bind(&statement.output, target(&found), &shown_columns(&found), &mut ctx)?;
    let maker = RowMaker::new(&found.shape, &mut ctx)?;

    let (found, rows) = matching.rows(found, &mut ctx)?;
    let mut changes = Vec::with_capacity(rows.len());
    for row in &rows {
        let Some(id) = found.rows.id(row) else { continue };
        let new = changed(&sets, &found, &maker, row, &mut ctx)?;
        if !outputs.is_empty() {
            outputs.add(&[&new, found.rows.values(row), row].concat(), &mut ctx)?;
        }
        changes.push((id, new));
    }

    let count = changes.len();
    let triggers = Triggers::of(&found.shape, RowAction::Update, &ctx);
    let instead = triggers.run_instead();
    let new = changes.iter().map(|(_, row)| row.clone());
    let old =
        rows.iter().filter(|row| found.rows.id(row).is_some()).map(|row| found.rows.values(row).to_vec());
    let is_set = |place| sets.iter().any(|set| set.column == Some(place));
    let triggered = triggers.see(&found.shape, new, old, is_set);

    let referring = match &found.shape.place {
        RowStore::Table(key) if !instead && references::concern(*key, &ctx) => Some(*key),
        _ => None,
    };
    let old = rows.iter().filter(|row| found.rows.id(row).is_some()).map(|row| found.rows.values(row));
    let pairs: Vec<Change> = match referring {
        None => Vec::new(),
        Some(_) => old.zip(&changes).map(|(old, (_, new))| (Some(old.to_vec()), Some(new.clone()))).collect(),
    };

    let named: Vec<usize> = sets.iter().filter_map(|set| set.column).collect();
    if !instead && let Err(failure) = store(&found, changes, &named, &mut ctx)? {
        return outputs.until(failure);
    }

    let mut outcome = outputs.finish(count, &mut ctx)?;
    if let Some(key) = referring {
        outcome.add_cascades(references::follow(key, &pairs, "UPDATE", &mut ctx)?);
    }
    outcome.triggered.extend(triggered);
    Ok(outcome)
}

/// The target table and the action on it, for OUTPUT.
fn target(found: &Found) -> (&Shape, &[RowAction]) {
    (&found.shape, &[RowAction::Update])
}

/// Binds an UPDATE without running it.
///
/// # Errors
/// The name and type errors of [`update`].
pub(crate) fn check_update(statement: &Update, env: &mut dyn Environment, tx: &mut Tx<'_>) -> Op<()> {
    let mut ctx = changing(&statement.with, env, tx)?;
    let matching = matching_of(statement);
    let found = match matching.bind(&mut ctx) {
        Err(interrupt) if is_missing(&interrupt) => {
            return matching.check_without_target(interrupt, &mut ctx);
        }
        found => found?,
    };
    bind_sets(&statement.assignments, &found, matching.ctes, &mut ctx)?;
    matching.bind_filter(&found, &mut ctx)?;
    Outputs::bind(&statement.output, target(&found), &shown_columns(&found), &mut ctx)?.check(&ctx)
}

fn matching_of(statement: &Update) -> Matching<'_> {
    Matching {
        target: &statement.target,
        from: &statement.from,
        filter: statement.filter.as_ref(),
        top: statement.top.as_ref(),
        ctes: CommonTables::of(&statement.with).limited_by(&statement.options),
        permission: Permission::Update,
    }
}

/// The columns visible to OUTPUT: the new row, the old row and the sources.
fn shown_columns(found: &Found) -> Vec<ScopeColumn> {
    let mut columns = found.shape.pseudo_columns("inserted");
    columns.extend(found.shape.pseudo_columns("deleted"));
    columns.extend(found.columns.iter().cloned());
    columns
}

/// One entry of SET, bound.
pub(super) struct Set {
    /// The position of the column, if the entry sets a column.
    pub(super) column: Option<usize>,
    variable: Option<(String, SqlType)>,
    /// `None` is DEFAULT.
    value: Option<Bound>,
}

/// Binds the entries of SET over the columns of the statement's rows.
///
/// # Errors
/// 207, 264, 271, 8102, and errors from expressions.
pub(super) fn bind_sets(
    assignments: &[UpdateAssignment],
    found: &Found,
    ctes: CommonTables<'_>,
    ctx: &mut Context<'_, '_>,
) -> Op<Vec<Set>> {
    let scope = Scope::new(&found.columns, None);
    let mut sets: Vec<Set> = Vec::with_capacity(assignments.len());
    for assignment in assignments {
        let (variable, column, op, value) = match assignment {
            UpdateAssignment::Set { variable, column, op, value } => (variable, column, op, value),
            UpdateAssignment::Method { column, method, arguments } => {
                let place = settable(column, found, ctx.name_case)?;
                let mut binder = Binder::new(&scope, ctes, ctx);
                let target = Expr::Column(column.clone());
                let name = column.name().as_str();
                let value = binder.xml_change(&target, name, method.as_str(), arguments)?;
                sets.push(Set { column: Some(place), variable: None, value: Some(value) });
                continue;
            }
        };

        let column = column.as_ref().map(|column| settable(column, found, ctx.name_case)).transpose()?;
        if let Some(place) = column
            && sets.iter().any(|set| set.column == Some(place))
        {
            return Err(errors::column_set_twice(&found.shape.columns[place].column.name).into());
        }

        let value = match value {
            ValueOrDefault::Default => None,
            ValueOrDefault::Value(value) => {
                let mut binder = Binder::new(&scope, ctes, ctx);
                Some(bind_value(assignment, *op, value, &mut binder)?)
            }
        };

        let variable = variable.as_ref().map(|name| declared(name, ctx)).transpose()?;
        let to =
            column.map(|place| found.shape.columns[place].column.ty).or(variable.as_ref().map(|(_, ty)| *ty));
        if let (Some(value), Some(to)) = (&value, to)
            && !value.is_null_constant()
            && value.ty != to
        {
            check_allowed(value.ty, to, false)?;
        }

        sets.push(Set { column, variable, value });
    }
    Ok(sets)
}

/// The table column that a name in SET means.
fn settable(name: &ObjectName, found: &Found, case: NameCase) -> Result<usize, SqlError> {
    let own = name.name().as_str();
    let place = match found.rows.mapped(own) {
        None => found.shape.position(own, case)?,
        Some(mapped) => mapped.ok_or_else(|| errors::not_updatable(own))?,
    };
    let column = &found.shape.columns[place];
    match () {
        () if column.identity.is_some() => Err(errors::identity_update(own)),
        () if column.computed.is_some() => Err(errors::computed_column(own)),
        () if column.column.ty == SqlType::RowVersion => Err(errors::rowversion_update()),
        () => Ok(place),
    }
}

/// Binds the assigned value. For a compound assignment, combines it with the current value.
fn bind_value(
    assignment: &UpdateAssignment,
    op: AssignOp,
    value: &Expr,
    binder: &mut Binder<'_, '_, '_>,
) -> Op<Bound> {
    let (AssignOp::Combine(op), UpdateAssignment::Set { variable, column, .. }) = (op, assignment) else {
        return binder.expression(value);
    };
    let left = match (column, variable) {
        (Some(column), _) => Expr::Column(column.clone()),
        (None, Some(variable)) => Expr::Variable(variable.clone()),
        (None, None) => return binder.expression(value),
    };
    binder.expression(&Expr::Binary { op, left: Box::new(left), right: Box::new(value.clone()) })
}

fn declared(name: &VariableName, ctx: &Context<'_, '_>) -> Result<(String, SqlType), SqlError> {
    let (ty, _) =
        ctx.env.variable(name.as_str()).ok_or_else(|| errors::undeclared_variable(name.as_str()))?;
    Ok((name.as_str().to_owned(), *ty))
}

/// Computes a row's new values, and assigns the variables in SET.
///
/// # Errors
/// 515, 547, 2628, 33504, and errors from expressions.
pub(super) fn changed(
    sets: &[Set],
    found: &Found,
    maker: &RowMaker,
    row: &[Value],
    ctx: &mut Context<'_, '_>,
) -> Op<Vec<Value>> {
    let frame = Frame::new(row, None);
    let old = found.rows.values(row);
    maker.update_blocks.check_old(old, ctx)?;

    let mut new = old.to_vec();
    ctx.sequence_values.clear();
    for set in sets {
        let mut given = match (&set.value, set.column) {
            (Some(bound), _) => value(bound, &frame, ctx)?,
            (None, Some(place)) => maker.default_of(place, ctx)?,
            (None, None) => Value::Null,
        };

        if let Some(place) = set.column {
            given = stored(given, &found.shape, place, ctx)?;
            new[place] = given.clone();
        }
        if let Some((variable, ty)) = &set.variable {
            ctx.env.set_variable(variable, convert(given, *ty, None, false)?)?;
        }
    }

    let new = maker.updated(&found.shape, new, ctx)?;
    maker.update_blocks.check_updated((old, &new), sets.iter().filter_map(|set| set.column), ctx)?;
    Ok(new)
}

/// Gives rows of the target their new values; `named` are the columns that SET names. A failure is 2627 or
/// 2601.
pub(super) fn store(
    found: &Found,
    changes: Vec<(u64, Vec<Value>)>,
    named: &[usize],
    ctx: &mut Context<'_, '_>,
) -> Op<Result<(), RowFailure>> {
    match &found.shape.place {
        RowStore::Table(key) => {
            let changes = changes.into_iter().map(|(id, row)| (RowId(id), row)).collect();
            Ok(ctx.tx.try_update_rows(*key, changes, named)?.map(drop))
        }
        RowStore::Variable(name) => {
            let changes = changes.into_iter().map(|(id, row)| (id as usize, row)).collect();
            let table =
                ctx.env.table_variable_mut(name).ok_or_else(|| errors::undeclared_table_variable(name))?;
            Ok(table.update(changes))
        }
    }
}
