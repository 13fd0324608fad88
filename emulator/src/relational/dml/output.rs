//! OUTPUT: rows built from the old and new values of a change, returned or stored.

use super::DmlOutcome;
use super::insert::store;
use super::insert_columns::Columns;
use super::new_row::RowMaker;
use super::shape::{RowStore, Shape};
use super::triggers::check_output;
use crate::engine::{Op, Permission, RowAction, RowFailure};
use crate::error::SqlError;
use crate::relational::environment::Context;
use crate::relational::errors;
use crate::relational::expression::scope::{Frame, Scope, ScopeColumn};
use crate::relational::query::{CommonTables, Projection};
use crate::tsql::ast::dml::OutputClause;
use crate::value::Value;

/// The OUTPUT clauses of a statement while it runs.
pub(super) struct Outputs<'s> {
    clauses: Vec<(&'s OutputClause, Projection, Vec<Vec<Value>>)>,
}

impl<'s> Outputs<'s> {
    /// Binds the clauses over the columns of `inserted`, `deleted` and the statement's sources, where the statement has
    /// them. `target` is the target table and the actions on it.
    ///
    /// # Errors
    /// Errors from the OUTPUT lists; 331 and 334 for tables with triggers.
    pub(super) fn bind(
        clauses: &'s [OutputClause],
        (target, actions): (&Shape, &[RowAction]),
        columns: &[ScopeColumn],
        ctx: &mut Context<'_, '_>,
    ) -> Op<Outputs<'s>> {
        check_output(target, actions, clauses, ctx)?;
        let scope = Scope::new(columns, None);
        let mut bound = Vec::with_capacity(clauses.len());
        for clause in clauses {
            let projection = Projection::bind_in(&clause.items, &scope, CommonTables::NONE, ctx)?;
            bound.push((clause, projection, Vec::new()));
        }
        Ok(Outputs { clauses: bound })
    }

    /// Checks that each OUTPUT INTO clause matches its target table.
    ///
    /// # Errors
    /// 207, 208, 213 and others of the target.
    pub(super) fn check(&self, ctx: &Context<'_, '_>) -> Op<()> {
        for (clause, projection, _) in &self.clauses {
            if let Some(into) = &clause.into {
                let shape = Shape::of(&into.target, Permission::Insert, ctx)?;
                let columns = Columns::of(&shape, &into.columns, ctx)?;
                columns.check_width(projection.columns().len())?;
                check_output_target(&shape, ctx)?;
            }
        }
        Ok(())
    }

    /// Whether there is no clause, so that no rows need be put together.
    pub(super) fn is_empty(&self) -> bool {
        self.clauses.is_empty()
    }

    /// Adds the OUTPUT rows for one changed row.
    ///
    /// # Errors
    /// Errors from the OUTPUT lists.
    pub(super) fn add(&mut self, row: &[Value], ctx: &mut Context<'_, '_>) -> Op<()> {
        for (_, projection, rows) in &mut self.clauses {
            rows.push(projection.row_in(&Frame::new(row, None), ctx)?);
        }
        Ok(())
    }

    /// Ends a change at the row that failed. Returns the rows that OUTPUT without INTO produced before that row.
    ///
    /// # Errors
    /// The failure itself, if there is no OUTPUT without INTO.
    pub(super) fn until(self, failure: RowFailure) -> Op<DmlOutcome> {
        let returned = self.clauses.into_iter().find(|(clause, ..)| clause.into.is_none());
        let Some((_, projection, mut rows)) = returned else { return Err(failure.into()) };
        rows.truncate(failure.place);
        let output = Some((projection.columns(), rows));
        Ok(DmlOutcome { output, failure: Some(failure.error), ..DmlOutcome::default() })
    }

    /// Stores the rows of OUTPUT INTO and returns the other OUTPUT rows.
    ///
    /// # Errors
    /// Errors from inserting the rows.
    pub(super) fn finish(self, count: usize, ctx: &mut Context<'_, '_>) -> Op<DmlOutcome> {
        let mut outcome = DmlOutcome { count, ..DmlOutcome::default() };
        for (clause, projection, rows) in self.clauses {
            match &clause.into {
                None => outcome.output = Some((projection.columns(), rows)),
                Some(into) => {
                    let shape = Shape::of(&into.target, Permission::Insert, ctx)?;
                    let columns = Columns::of(&shape, &into.columns, ctx)?;
                    check_output_target(&shape, ctx)?;
                    store_rows(&shape, &columns, rows, ctx)?;
                }
            }
        }
        Ok(outcome)
    }
}

/// Rejects OUTPUT INTO a table with an enabled trigger (331), foreign key (332) or CHECK constraint (333).
fn check_output_target(shape: &Shape, ctx: &Context<'_, '_>) -> Result<(), SqlError> {
    if let RowStore::Table(table) = shape.place {
        if RowAction::ALL.iter().any(|action| ctx.tx.has_triggers(table, *action)) {
            return Err(errors::output_into_triggers(&shape.name));
        }
        let incoming = ctx.tx.references_to(table);
        let outgoing = ctx.tx.table_def(table).into_iter().flat_map(|def| &def.foreign_keys);
        if let Some(key) = outgoing.chain(incoming.iter().map(|(_, key)| key)).find(|key| !key.disabled) {
            return Err(errors::output_into_foreign_key(&shape.name, &key.name));
        }
    }
    match shape.checks.first() {
        Some(check) => Err(errors::output_into_check(&shape.name, &check.name)),
        None => Ok(()),
    }
}

fn store_rows(shape: &Shape, columns: &Columns, rows: Vec<Vec<Value>>, ctx: &mut Context<'_, '_>) -> Op<()> {
    let maker = RowMaker::new(shape, ctx)?;
    let mut complete = Vec::with_capacity(rows.len());
    for row in rows {
        columns.check_width(row.len())?;
        complete.push(maker.inserted(shape, columns.spread(shape, row.into_iter().map(Some)), ctx)?);
    }
    store(shape, complete, ctx)?.all()?;
    Ok(())
}
