//! DELETE.

use std::collections::HashSet;

use super::blocks::Blocks;
use super::matching::{Found, Matching};
use super::output::Outputs;
use super::references::{self, Change};
use super::shape::{RowStore, Shape, is_missing};
use super::triggers::Triggers;
use super::{DmlOutcome, changing};
use crate::engine::{Op, Permission, RowAction, RowId, Tx};
use crate::relational::environment::Environment;
use crate::relational::expression::scope::ScopeColumn;
use crate::relational::query::CommonTables;
use crate::tsql::ast::dml::Delete;

/// Runs a DELETE.
///
/// # Errors
/// 208, 1087, 229, 4406, and errors from conditions. Blocks on locked rows.
pub(crate) fn delete(statement: &Delete, env: &mut dyn Environment, tx: &mut Tx<'_>) -> Op<DmlOutcome> {
    let mut ctx = changing(&statement.with, env, tx)?;
    let matching = matching_of(statement);
    let found = matching.bind(&mut ctx)?;
    let mut outputs =
        Outputs::bind(&statement.output, target(&found), &shown_columns(statement, &found), &mut ctx)?;
    let (found, rows) = matching.rows(found, &mut ctx)?;

    let triggers = Triggers::of(&found.shape, RowAction::Delete, &ctx);
    let blocks = Blocks::of(&found.shape, RowAction::Delete, &mut ctx)?;

    let mut places = HashSet::new();
    let mut deleted = Vec::with_capacity(rows.len());
    for row in &rows {
        let Some(id) = found.rows.id(row) else { continue };
        blocks.check_old(found.rows.values(row), &mut ctx)?;

        let gone = match &found.shape.place {
            _ if triggers.run_instead() => true,
            RowStore::Table(key) => ctx.tx.delete_row(*key, RowId(id))?,
            RowStore::Variable(_) => places.insert(id as usize),
        };
        if gone {
            deleted.push(found.rows.values(row));
            if !outputs.is_empty() {
                outputs.add(&[found.rows.values(row), row].concat(), &mut ctx)?;
            }
        }
    }

    if let RowStore::Variable(name) = &found.shape.place
        && let Some(table) = ctx.env.table_variable_mut(name)
    {
        table.delete(&places);
    }

    let mut outcome = outputs.finish(deleted.len(), &mut ctx)?;
    if let RowStore::Table(key) = &found.shape.place
        && !triggers.run_instead()
        && references::concern(*key, &ctx)
    {
        let changes: Vec<Change> = deleted.iter().map(|row| (Some(row.to_vec()), None)).collect();
        outcome.add_cascades(references::follow(*key, &changes, "DELETE", &mut ctx)?);
    }

    let old = deleted.iter().map(|row| row.to_vec());
    outcome.triggered.extend(triggers.see(&found.shape, std::iter::empty(), old, |_| false));
    Ok(outcome)
}

/// The target table and the action on it, for OUTPUT.
fn target(found: &Found) -> (&Shape, &[RowAction]) {
    (&found.shape, &[RowAction::Delete])
}

/// Binds a DELETE without running it.
///
/// # Errors
/// The name and type errors of [`delete`].
pub(crate) fn check_delete(statement: &Delete, env: &mut dyn Environment, tx: &mut Tx<'_>) -> Op<()> {
    let mut ctx = changing(&statement.with, env, tx)?;
    let matching = matching_of(statement);
    let found = match matching.bind(&mut ctx) {
        Err(interrupt) if is_missing(&interrupt) => {
            return matching.check_without_target(interrupt, &mut ctx);
        }
        found => found?,
    };
    matching.bind_filter(&found, &mut ctx)?;
    Outputs::bind(&statement.output, target(&found), &shown_columns(statement, &found), &mut ctx)?.check(&ctx)
}

fn matching_of(statement: &Delete) -> Matching<'_> {
    Matching {
        target: &statement.target,
        from: &statement.from,
        filter: statement.filter.as_ref(),
        top: statement.top.as_ref(),
        ctes: CommonTables::of(&statement.with).limited_by(&statement.options),
        permission: Permission::Delete,
    }
}

/// The columns visible to OUTPUT: the old row and the sources.
fn shown_columns(statement: &Delete, found: &Found) -> Vec<ScopeColumn> {
    if statement.output.is_empty() {
        return Vec::new();
    }
    let mut columns = found.shape.pseudo_columns("deleted");
    columns.extend(found.columns.iter().cloned());
    columns
}
