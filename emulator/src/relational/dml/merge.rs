//! MERGE: matches source rows with target rows, and applies the first matching clause to each.
//!
//! All rows and values are computed before anything changes. Deletes run first, then updates, then inserts, so that a
//! key freed by one action is available to the next.

use super::blocks::Blocks;
use super::insert::{limit, store as insert_rows};
use super::insert_columns::Columns;
use super::matching::{Found, Matching, lock_for_change};
use super::merge_clauses::{BoundAction, BoundMerge, right_for};
use super::output::Outputs;
use super::references::{self, Change};
use super::shape::{RowStore, is_missing};
use super::triggers::{TriggeredChange, Triggers};
use super::update::{changed, store as update_rows};
use super::{DmlOutcome, changing};
use crate::engine::{Op, Permission, RowAction, RowId, Tx};
use crate::error::SqlError;
use crate::relational::environment::{Context, Environment};
use crate::relational::errors;
use crate::relational::expression::scope::{Frame, Qualifier, ScopeColumn};
use crate::relational::expression::{Bound, holds, value};
use crate::relational::query::{CommonTables, Source, rows_of, scan};
use crate::tsql::ast::ObjectName;
use crate::tsql::ast::dml::{DmlTarget, Merge, MergeAction, MergeWhen};
use crate::tsql::ast::query::TableSource;
use crate::value::{Column, SqlType, Value};

/// Runs a MERGE.
///
/// # Errors
/// 8672 if two source rows match the same changed target row, and the errors of INSERT, UPDATE and DELETE.
pub(crate) fn merge(statement: &Merge, env: &mut dyn Environment, tx: &mut Tx<'_>) -> Op<DmlOutcome> {
    let mut ctx = changing(&statement.with, env, tx)?;
    let (found, bound, mut outputs) = bind(statement, &mut ctx)?;

    let (found, mut pairs) = matched(found, &bound, &mut ctx)?;
    pairs.retain(|pair| pair.clause.is_some());
    if let Some(limit) = limit(statement.top.as_ref(), pairs.len(), &mut ctx)? {
        pairs.truncate(limit);
    }

    let changes = Changes::of(&pairs, &bound, &found, &mut ctx)?;
    let count = pairs.len();
    for (pair, row) in pairs.iter().zip(&changes.shown) {
        if !outputs.is_empty() {
            let source = &pair.row[found.rows.width + 1..];
            let action =
                Value::nvarchar(bound.clauses[pair.clause.unwrap_or_default()].action.row_action().name());
            outputs.add(&[&row.inserted[..], &row.deleted[..], source, &[action]].concat(), &mut ctx)?;
        }
    }

    let triggered = triggered(statement, &pairs, &changes, (&bound, &found), &ctx)?;
    let referring = match &found.shape.place {
        RowStore::Table(key) if references::concern(*key, &ctx) => Some(*key),
        _ => None,
    };
    let rows: Vec<Change> = match referring {
        Some(_) => pairs.iter().zip(&changes.shown).map(|(pair, row)| row.change(pair, &bound)).collect(),
        None => Vec::new(),
    };

    let named: Vec<usize> = (0..found.rows.width).filter(|place| bound.sets(*place)).collect();
    changes.apply(&found, &named, &mut ctx)?;
    let mut outcome = DmlOutcome { triggered, ..outputs.finish(count, &mut ctx)? };

    if let Some(key) = referring {
        outcome.add_cascades(references::follow(key, &rows, "MERGE", &mut ctx)?);
    }
    Ok(outcome)
}

/// Builds the trigger input for each action of the MERGE, including actions that affected no rows.
fn triggered(
    statement: &Merge,
    pairs: &[Pair],
    changes: &Changes,
    (bound, found): (&BoundMerge, &Found),
    ctx: &Context<'_, '_>,
) -> Result<Vec<TriggeredChange>, SqlError> {
    let mut triggered = Vec::new();
    for action in actions_of(statement) {
        let triggers = Triggers::of(&found.shape, action, ctx);
        if triggers.run_instead() {
            return Err(SqlError::unsupported("MERGE into a table with INSTEAD OF triggers"));
        }
        let clause = |pair: &Pair| &bound.clauses[pair.clause.unwrap_or_default()].action;
        let rows =
            || pairs.iter().zip(&changes.shown).filter(|(pair, _)| clause(pair).row_action() == action);
        let inserted = rows().filter(|_| action != RowAction::Delete).map(|(_, row)| row.inserted.clone());
        let deleted = rows().filter(|_| action != RowAction::Insert).map(|(_, row)| row.deleted.clone());
        triggered.extend(triggers.see(&found.shape, inserted, deleted, |place| bound.sets(place)));
    }
    Ok(triggered)
}

/// Returns the distinct actions of the clauses, in the order in which triggers run.
fn actions_of(statement: &Merge) -> impl Iterator<Item = RowAction> {
    let has =
        |action: &RowAction| statement.clauses.iter().any(|clause| row_action(&clause.action) == *action);
    RowAction::ALL.into_iter().filter(has)
}

fn row_action(action: &MergeAction) -> RowAction {
    match action {
        MergeAction::Update(_) => RowAction::Update,
        MergeAction::Delete => RowAction::Delete,
        MergeAction::Insert { .. } => RowAction::Insert,
    }
}

/// Binds a MERGE without running it.
///
/// # Errors
/// The errors of [`merge`] for names, types and the number of values.
pub(crate) fn check_merge(statement: &Merge, env: &mut dyn Environment, tx: &mut Tx<'_>) -> Op<()> {
    let mut ctx = changing(&statement.with, env, tx)?;
    match bind(statement, &mut ctx) {
        Err(interrupt) if is_missing(&interrupt) && ctx.env.may_come_later() => Ok(()),
        bound => bound?.2.check(&ctx),
    }
}

fn bind<'s>(statement: &'s Merge, ctx: &mut Context<'_, '_>) -> Op<(Found, BoundMerge, Outputs<'s>)> {
    let target = match &statement.alias {
        Some(alias) => DmlTarget::Table { name: ObjectName::single(alias.clone()), hints: Vec::new() },
        None => statement.target.clone(),
    };
    let sources = [target_source(statement), statement.source.clone()];
    let ctes = CommonTables::of(&statement.with).limited_by(&statement.options);
    let matching = Matching {
        target: &target,
        from: &sources,
        filter: None,
        top: None,
        ctes,
        permission: permission_of(statement),
    };

    let found = matching.bind(ctx)?;
    let bound = BoundMerge::bind(statement, &found, ctes, ctx)?;

    let mut columns = found.shape.pseudo_columns("inserted");
    columns.extend(found.shape.pseudo_columns("deleted"));
    columns.extend(found.columns[found.rows.width + 1..].iter().cloned());
    // Each of these columns is NULL for some action.
    columns.iter_mut().for_each(|column| column.column.nullable = true);
    columns.push(action_column());

    let actions: Vec<RowAction> = actions_of(statement).collect();
    let outputs = Outputs::bind(&statement.output, (&found.shape, &actions), &columns, ctx)?;
    Ok((found, bound, outputs))
}

fn target_source(statement: &Merge) -> TableSource {
    let alias = statement.alias.clone();
    match &statement.target {
        DmlTarget::Table { name, hints } => {
            TableSource::Table { name: name.clone(), alias, hints: hints.clone() }
        }
        DmlTarget::Variable(name) => TableSource::Variable { name: name.clone(), alias },
    }
}

/// The permission that is checked first. The others are checked where they are needed.
fn permission_of(statement: &Merge) -> Permission {
    statement.clauses.first().map_or(Permission::Update, |clause| right_for(&clause.action))
}

fn action_column() -> ScopeColumn {
    ScopeColumn::new(Qualifier::default(), Column::new("$action", SqlType::nvarchar(10)))
}

/// A row of the target, of the source or of both, and the clause that deals with it.
struct Pair {
    row: Vec<Value>,
    clause: Option<usize>,
}

/// Every row of both sides with its clause.
fn matched(found: Found, bound: &BoundMerge, ctx: &mut Context<'_, '_>) -> Op<(Found, Vec<Pair>)> {
    let (found, left, right) = found.into_sides()?;
    let no_target = vec![Value::Null; found.rows.width + 1];
    let no_source = vec![Value::Null; found.columns.len() - no_target.len()];

    let targets = target_rows(left, ctx)?;
    let mut met = vec![false; targets.len()];
    let mut changed = vec![None; targets.len()];
    let mut pairs = Vec::new();

    for source in rows_of(&right, None, None, ctx)? {
        let mut alone = true;
        for (place, target) in targets.iter().enumerate() {
            ctx.env.note_work()?;
            let row = [target.as_slice(), source.as_slice()].concat();
            if holds(&bound.on, &Frame::new(&row, None), ctx)? != Some(true) {
                continue;
            }

            alone = false;
            met[place] = true;
            let clause = bound.clause_for(MergeWhen::Matched, &row, ctx)?;
            let deletes = clause.map(|clause| matches!(bound.clauses[clause].action, BoundAction::Delete));
            match (changed[place], deletes) {
                // A row may be deleted for several rows of the source.
                (Some(true), Some(true)) => continue,
                (Some(_), Some(_)) => return Err(errors::merge_matches_twice().into()),
                (before, _) => changed[place] = before.or(deletes),
            }
            pairs.push(Pair { row, clause });
        }

        if alone {
            let row = [no_target.as_slice(), source.as_slice()].concat();
            let clause = bound.clause_for(MergeWhen::NotMatchedByTarget, &row, ctx)?;
            pairs.push(Pair { row, clause });
        }
    }

    for (target, _) in targets.iter().zip(&met).filter(|(_, met)| !**met) {
        let row = [target.as_slice(), no_source.as_slice()].concat();
        let clause = bound.clause_for(MergeWhen::NotMatchedBySource, &row, ctx)?;
        pairs.push(Pair { row, clause });
    }

    Ok((found, pairs))
}

fn target_rows(mut source: Source, ctx: &mut Context<'_, '_>) -> Op<Vec<Vec<Value>>> {
    lock_for_change(&mut source);
    match scan(&source, None, None, None, ctx)? {
        Some(rows) => Ok(rows),
        None => rows_of(&source, None, None, ctx),
    }
}

/// What a changed row looks like in OUTPUT; NULLs where there is no such row.
struct Shown {
    inserted: Vec<Value>,
    deleted: Vec<Value>,
}

impl Shown {
    /// The row before and after.
    fn change(&self, pair: &Pair, bound: &BoundMerge) -> Change {
        match bound.clauses[pair.clause.unwrap_or_default()].action.row_action() {
            RowAction::Insert => (None, Some(self.inserted.clone())),
            RowAction::Update => (Some(self.deleted.clone()), Some(self.inserted.clone())),
            RowAction::Delete => (Some(self.deleted.clone()), None),
        }
    }
}

/// Everything that changes.
#[derive(Default)]
struct Changes {
    shown: Vec<Shown>,
    updated: Vec<(u64, Vec<Value>)>,
    deleted: Vec<u64>,
    inserted: Vec<Vec<Value>>,
}

impl Changes {
    fn of(pairs: &[Pair], bound: &BoundMerge, found: &Found, ctx: &mut Context<'_, '_>) -> Op<Changes> {
        let nothing = || vec![Value::Null; found.rows.width];
        let delete_blocks = Blocks::of(&found.shape, RowAction::Delete, ctx)?;

        let mut changes = Changes::default();
        for pair in pairs {
            let Some(clause) = pair.clause else { continue };
            let old = found.rows.values(&pair.row).to_vec();
            let id = found.rows.id(&pair.row);
            let shown = match (&bound.clauses[clause].action, id) {
                (BoundAction::Update(sets), Some(id)) => {
                    let new = changed(sets, found, &bound.maker, &pair.row, ctx)?;
                    changes.updated.push((id, new.clone()));
                    Shown { inserted: new, deleted: old }
                }
                (BoundAction::Delete, Some(id)) => {
                    delete_blocks.check_old(&old, ctx)?;
                    changes.deleted.push(id);
                    Shown { inserted: nothing(), deleted: old }
                }
                (BoundAction::Insert(columns, values), _) => {
                    let new = new_row(columns, values, &pair.row, bound, found, ctx)?;
                    changes.inserted.push(new.clone());
                    Shown { inserted: new, deleted: nothing() }
                }
                (BoundAction::Update(_) | BoundAction::Delete, None) => {
                    return Err(SqlError::unsupported("MERGE that changes rows which are not there").into());
                }
            };
            changes.shown.push(shown);
        }

        Ok(changes)
    }

    /// Applies the changes. `named` lists the columns that any of the clauses sets.
    fn apply(self, found: &Found, named: &[usize], ctx: &mut Context<'_, '_>) -> Op<()> {
        match &found.shape.place {
            RowStore::Table(key) => {
                for id in &self.deleted {
                    ctx.tx.delete_row(*key, RowId(*id))?;
                }
            }
            // Deleting from a table variable shifts the positions of later rows, so its deletes run last.
            RowStore::Variable(_) => {}
        }
        update_rows(found, self.updated, named, ctx)??;
        insert_rows(&found.shape, self.inserted, ctx)?.all()?;
        if let RowStore::Variable(name) = &found.shape.place
            && let Some(table) = ctx.env.table_variable_mut(name)
        {
            table.delete(&self.deleted.iter().map(|id| *id as usize).collect());
        }
        Ok(())
    }
}

fn new_row(
    columns: &Columns,
    values: &[Option<Bound>],
    row: &[Value],
    bound: &BoundMerge,
    found: &Found,
    ctx: &mut Context<'_, '_>,
) -> Op<Vec<Value>> {
    let frame = Frame::new(row, None);
    let mut given = Vec::with_capacity(values.len());
    ctx.sequence_values.clear();
    for item in values {
        given.push(match item {
            Some(item) => Some(value(item, &frame, ctx)?),
            None => None,
        });
    }
    ctx.drawn_by_row.push_back(std::mem::take(&mut ctx.sequence_values));
    bound.maker.inserted(&found.shape, columns.spread(&found.shape, given.into_iter()), ctx)
}
