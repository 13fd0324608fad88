//! INSERT: values, defaults, the rows of a query.

use std::sync::Arc;

use super::insert_columns::{Columns, target_of};
use super::new_row::RowMaker;
use super::output::Outputs;
use super::references::{self, Change};
use super::shape::{RowStore, Shape, is_missing};
use super::triggers::Triggers;
use super::{DmlOutcome, changing};
use crate::engine::{Inserted, Interrupt, Op, ReadOptions, RowAction, RowFailure, Tx};
use crate::error::SqlError;
use crate::relational::convert::check_allowed;
use crate::relational::environment::{Context, Environment};
use crate::relational::errors;
use crate::relational::expression::scope::{Frame, Scope};
use crate::relational::expression::{Binder, Bound, value, whole_number};
use crate::relational::query::{CommonTables, Plan, bind_query, refuse_for, table_lock};
use crate::tsql::ast::dml::{DmlTarget, Insert, InsertSource, ValueOrDefault};
use crate::tsql::ast::query::{Query, TableHint, Top};
use crate::value::{SqlType, Value};

/// Runs an INSERT.
///
/// # Errors
/// 109, 110, 120, 121, 213 for numbers of values that do not match, 544 for identity values, 515, 2628, 2627, and
/// errors from expressions and queries.
pub(crate) fn insert(statement: &Insert, env: &mut dyn Environment, tx: &mut Tx<'_>) -> Op<DmlOutcome> {
    let mut ctx = changing(&statement.with, env, tx)?;
    let (shape, columns) = target_of(statement, &mut ctx)?;
    follow_hints(&statement.target, &shape, &mut ctx)?;
    let ctes = CommonTables::of(&statement.with).limited_by(&statement.options);
    let given = match &statement.source {
        InsertSource::DefaultValues => vec![vec![None; shape.columns.len()]],
        InsertSource::Values(rows) => {
            let bound = bind_values(rows, &shape, &columns, ctes, &mut ctx)?;
            values(&bound, &shape, &columns, &mut ctx)?
        }
        InsertSource::Query(query) => {
            let plan = bind_given(query, &shape, &columns, ctes, &mut ctx)?;
            let rows = plan.run(None, None, &mut ctx)?;
            ctx.drawn_by_row = plan.drawn_by_row(&rows);
            rows.into_iter().map(|row| columns.spread(&shape, row.into_iter().map(Some))).collect()
        }
        InsertSource::Execute(_) => return Err(SqlError::unsupported("INSERT .. EXEC here").into()),
    };
    complete(statement, &shape, given, &mut ctx)
}

/// Applies the target's table hints. The remaining lock hints request no more than an INSERT locks anyway.
fn follow_hints(target: &DmlTarget, shape: &Shape, ctx: &mut Context<'_, '_>) -> Op<()> {
    let (DmlTarget::Table { hints, .. }, RowStore::Table(key)) = (target, &shape.place) else {
        return Ok(());
    };
    if hints.contains(&TableHint::NoWait) {
        ctx.tx.refuse_to_wait();
    }
    let lock = table_lock(hints, ReadOptions::default(), true);
    lock.map_or(Ok(()), |(mode, duration)| ctx.tx.lock_object(*key, mode, duration))
}

/// Binds an INSERT without running it.
///
/// # Errors
/// The errors of [`insert`] for names, types and the number of values.
pub(crate) fn check_insert(statement: &Insert, env: &mut dyn Environment, tx: &mut Tx<'_>) -> Op<()> {
    let mut ctx = changing(&statement.with, env, tx)?;
    let ctes = CommonTables::of(&statement.with).limited_by(&statement.options);
    let (shape, columns) = match target_of(statement, &mut ctx) {
        Err(interrupt) if is_missing(&interrupt) => {
            return check_without_target(statement, ctes, interrupt, &mut ctx);
        }
        target => target?,
    };
    match &statement.source {
        InsertSource::Values(rows) => drop(bind_values(rows, &shape, &columns, ctes, &mut ctx)?),
        InsertSource::Query(query) => drop(bind_given(query, &shape, &columns, ctes, &mut ctx)?),
        InsertSource::DefaultValues | InsertSource::Execute(_) => {}
    }
    Outputs::bind(&statement.output, target(&shape), &shape.pseudo_columns("inserted"), &mut ctx)?.check(&ctx)
}

/// Checks an INSERT whose table does not exist yet. VALUES cannot refer to columns, so it can be bound without the
/// table.
fn check_without_target(
    statement: &Insert,
    ctes: CommonTables<'_>,
    missing: Interrupt,
    ctx: &mut Context<'_, '_>,
) -> Op<()> {
    if let InsertSource::Values(rows) = &statement.source {
        for item in rows.iter().flatten() {
            if let ValueOrDefault::Value(expr) = item {
                Binder::new(&Scope::empty(), ctes, ctx).expression(expr)?;
            }
        }
    }
    if !ctx.env.may_come_later() {
        return Err(missing);
    }
    match &statement.source {
        InsertSource::Query(query) => bind_query(query, None, ctes, ctx).map(drop),
        _ => Ok(()),
    }
}

/// Binds the query of an INSERT, whose columns must fit.
fn bind_given(
    query: &Query,
    shape: &Shape,
    columns: &Columns,
    ctes: CommonTables<'_>,
    ctx: &mut Context<'_, '_>,
) -> Op<Plan> {
    refuse_for(query.for_clause.as_ref(), "INSERT")?;
    let plan = bind_query(query, None, ctes, ctx)?;
    columns.check_query(query, &plan.columns, shape)?;
    Ok(plan)
}

/// Inserts the rows that a procedure or dynamic SQL returned.
///
/// # Errors
/// 213 if a row has the wrong number of values, and the errors of INSERT.
pub(crate) fn insert_returned(
    statement: &Insert,
    rows: &[Vec<Value>],
    env: &mut dyn Environment,
    tx: &mut Tx<'_>,
) -> Op<DmlOutcome> {
    let mut ctx = changing(&statement.with, env, tx)?;
    let (shape, columns) = target_of(statement, &mut ctx)?;
    follow_hints(&statement.target, &shape, &mut ctx)?;
    let mut given = Vec::with_capacity(rows.len());
    for row in rows {
        columns.check_width(row.len())?;
        given.push(columns.spread(&shape, row.iter().cloned().map(Some)));
    }
    complete(statement, &shape, given, &mut ctx)
}

/// The rows that were stored, in order.
pub(super) struct Stored {
    rows: Vec<Arc<[Value]>>,
    /// The error for the first row that was not stored: 2627, 2601 or 515.
    failure: Option<SqlError>,
}

impl Stored {
    /// All rows, if none has failed.
    pub(super) fn all(self) -> Result<Vec<Arc<[Value]>>, SqlError> {
        self.failure.map_or(Ok(self.rows), Err)
    }
}

/// Stores complete rows in the target, and stops at the first row that fails.
pub(super) fn store(shape: &Shape, rows: Vec<Vec<Value>>, ctx: &mut Context<'_, '_>) -> Op<Stored> {
    match &shape.place {
        RowStore::Variable(name) => {
            let table = ctx
                .env
                .table_variable_to_extend(name)
                .ok_or_else(|| errors::undeclared_table_variable(name))?;
            let mut stored: Vec<Arc<[Value]>> = rows.iter().map(|row| row.clone().into()).collect();
            let failure = table.insert_all(rows).err();
            if let Some(failure) = &failure {
                stored.truncate(failure.place);
            }
            Ok(Stored { rows: stored, failure: failure.map(|failure| failure.error) })
        }
        RowStore::Table(key) => {
            let mut stored = Vec::with_capacity(rows.len());
            for row in rows {
                let kept: Arc<[Value]> = row.clone().into();
                match ctx.tx.insert_row(*key, row) {
                    Ok(Inserted::Row(_)) => stored.push(kept),
                    Ok(Inserted::Ignored) => {}
                    Err(Interrupt::Error(error)) => {
                        return Ok(Stored { rows: stored, failure: Some(error) });
                    }
                    Err(blocked) => return Err(blocked),
                }
            }
            Ok(Stored { rows: stored, failure: None })
        }
    }
}

/// Binds VALUES. DEFAULT becomes `None`.
fn bind_values(
    rows: &[Vec<ValueOrDefault>],
    shape: &Shape,
    columns: &Columns,
    ctes: CommonTables<'_>,
    ctx: &mut Context<'_, '_>,
) -> Op<Vec<Vec<Option<Bound>>>> {
    if rows.iter().any(|row| row.len() != rows[0].len()) {
        return Err(errors::uneven_values().into());
    }

    let mut bound = Vec::with_capacity(rows.len());
    for row in rows {
        columns.check_values(row.len())?;

        let mut items = Vec::with_capacity(row.len());
        for (item, place) in row.iter().zip(columns.places()) {
            items.push(match item {
                ValueOrDefault::Default => None,
                ValueOrDefault::Value(expr) => {
                    let item = Binder::new(&Scope::empty(), ctes, ctx).expression(expr)?;
                    check_assignable(&item, shape.columns[*place].column.ty)?;
                    Some(item)
                }
            });
        }
        bound.push(items);
    }
    Ok(bound)
}

/// Evaluates VALUES.
fn values(
    rows: &[Vec<Option<Bound>>],
    shape: &Shape,
    columns: &Columns,
    ctx: &mut Context<'_, '_>,
) -> Op<Vec<Vec<Option<Value>>>> {
    let mut given = Vec::with_capacity(rows.len());
    for row in rows {
        let mut evaluated = Vec::with_capacity(row.len());

        for item in row {
            evaluated.push(item.as_ref().map(|item| value(item, &Frame::EMPTY, ctx)).transpose()?);
        }
        given.push(columns.spread(shape, evaluated.into_iter()));
        ctx.drawn_by_row.push_back(std::mem::take(&mut ctx.sequence_values));
    }
    Ok(given)
}

/// Whether a value can go into a column of that type.
///
/// # Errors
/// 206, 257
pub(super) fn check_assignable(bound: &Bound, to: SqlType) -> Result<(), SqlError> {
    if bound.is_null_constant() || bound.ty == to { Ok(()) } else { check_allowed(bound.ty, to, false) }
}

/// Completes the given rows, stores them and produces the OUTPUT rows.
fn complete(
    statement: &Insert,
    shape: &Shape,
    mut given: Vec<Vec<Option<Value>>>,
    ctx: &mut Context<'_, '_>,
) -> Op<DmlOutcome> {
    let mut outputs =
        Outputs::bind(&statement.output, target(shape), &shape.pseudo_columns("inserted"), ctx)?;
    if let Some(limit) = limit(statement.top.as_ref(), given.len(), ctx)? {
        given.truncate(limit);
    }

    let triggers = Triggers::of(shape, RowAction::Insert, ctx);
    let maker = RowMaker::new(shape, ctx)?;
    let stored = if triggers.run_instead() {
        let offered = given.into_iter().map(|row| Ok(maker.offered(shape, row, ctx)?.into()));
        Stored { rows: offered.collect::<Op<Vec<Arc<[Value]>>>>()?, failure: None }
    } else {
        // An INSERT inside a trigger keeps the identity value of the statement that fired the trigger.
        if !given.is_empty()
            && ctx.env.session().running_trigger().is_none()
            && shape.columns.iter().all(|it| it.identity.is_none())
        {
            ctx.env.identity_cleared();
        }
        let rows = given.into_iter().map(|row| maker.inserted(shape, row, ctx)).collect::<Op<_>>()?;
        store(shape, rows, ctx)?
    };

    if !outputs.is_empty() {
        for row in &stored.rows {
            outputs.add(row, ctx)?;
        }
    }
    let stored = match stored {
        Stored { rows, failure: None } => rows,
        Stored { rows, failure: Some(error) } => {
            return outputs.until(RowFailure { place: rows.len(), error });
        }
    };

    let mut outcome = outputs.finish(stored.len(), ctx)?;
    if let RowStore::Table(key) = &shape.place
        && !triggers.run_instead()
        && references::concern(*key, ctx)
    {
        let changes: Vec<Change> = stored.iter().map(|row| (None, Some(row.to_vec()))).collect();
        outcome.add_cascades(references::follow(*key, &changes, "INSERT", ctx)?);
    }

    let inserted = stored.iter().map(|row| row.to_vec());
    outcome.triggered.extend(triggers.see(shape, inserted, std::iter::empty(), |_| true));
    Ok(outcome)
}

/// The target table and the action on it, for OUTPUT.
fn target(shape: &Shape) -> (&Shape, &[RowAction]) {
    (shape, &[RowAction::Insert])
}

/// Returns the row limit set by the TOP clause of a data change.
///
/// # Errors
/// 1060; 40510 for PERCENT.
pub(super) fn limit(top: Option<&Top>, total: usize, ctx: &mut Context<'_, '_>) -> Op<Option<usize>> {
    let Some(top) = top else { return Ok(None) };
    let bound = Binder::new(&Scope::empty(), CommonTables::NONE, ctx).expression(&top.count)?;
    if !top.percent {
        return whole_number(&bound, &Frame::EMPTY, ctx).map(Some);
    }
    let percent = whole_number(&bound, &Frame::EMPTY, ctx)?.min(100);
    Ok(Some((total * percent).div_ceil(100)))
}
