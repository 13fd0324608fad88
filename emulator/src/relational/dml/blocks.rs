//! The block predicates of the table that a statement writes to.

use std::rc::Rc;

use super::shape::{RowStore, Shape};
use super::triggers::Triggers;
use crate::engine::{Op, PredicateKind, RowAction};
use crate::relational::environment::Context;
use crate::relational::row_security::RowTest;
use crate::value::Value;

/// The block predicates for one action. Each method raises error 33504 for a row that they do not allow.
#[derive(Default)]
pub(super) struct Blocks {
    old_rows: Option<Rc<RowTest>>,
    new_rows: Option<Rc<RowTest>>,
}

impl Blocks {
    /// Binds the predicates. None apply if a trigger runs instead of the action.
    pub(super) fn of(shape: &Shape, action: RowAction, ctx: &mut Context<'_, '_>) -> Op<Blocks> {
        let RowStore::Table(table) = shape.place else { return Ok(Blocks::default()) };
        let has_policy = ctx.tx.table_def(table).is_some_and(|def| !def.policies.is_empty());
        if !has_policy || Triggers::of(shape, action, ctx).run_instead() {
            return Ok(Blocks::default());
        }
        let mut bind = |kind| RowTest::of(table, kind, ctx);
        let (old_rows, new_rows) = match action {
            RowAction::Insert => (None, bind(PredicateKind::AfterInsert)?),
            RowAction::Update => (bind(PredicateKind::Block)?, bind(PredicateKind::AfterUpdate)?),
            RowAction::Delete => (bind(PredicateKind::Block)?, None),
        };
        Ok(Blocks { old_rows, new_rows })
    }

    /// Checks a row that is about to be updated or deleted.
    pub(super) fn check_old(&self, row: &[Value], ctx: &mut Context<'_, '_>) -> Op<()> {
        self.old_rows.as_ref().map_or(Ok(()), |test| test.require(row, ctx))
    }

    /// Checks a row that is about to be inserted.
    pub(super) fn check_inserted(&self, row: &[Value], ctx: &mut Context<'_, '_>) -> Op<()> {
        self.new_rows.as_ref().map_or(Ok(()), |test| test.require(row, ctx))
    }

    /// Checks the new values of a row. As documented, the predicate only applies if the statement changes a
    /// column that it uses.
    pub(super) fn check_updated(
        &self,
        (old, new): (&[Value], &[Value]),
        mut assigned: impl Iterator<Item = usize>,
        ctx: &mut Context<'_, '_>,
    ) -> Op<()> {
        let Some(test) = &self.new_rows else { return Ok(()) };
        // Computed columns change without being assigned.
        let mut differing = (0..new.len()).filter(|place| old[*place] != new[*place]);
        if assigned.any(|place| test.uses(place)) || differing.any(|place| test.uses(place)) {
            return test.require(new, ctx);
        }
        Ok(())
    }
}
