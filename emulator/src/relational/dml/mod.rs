//! INSERT, UPDATE, DELETE and MERGE, on tables and table variables.
//!
//! Every statement computes all its rows and values before it changes anything. It therefore never sees its own
//! changes, and if it has to wait, everything it has done so far can be undone.

mod blocks;
mod delete;
mod given_rows;
mod insert;
mod insert_columns;
mod matching;
mod merge;
mod merge_clauses;
mod new_row;
mod output;
mod references;
mod shape;
mod triggers;
mod update;

use std::sync::Arc;

use crate::engine::{Op, Permission, TableKey, Tx};
use crate::error::SqlError;
use crate::relational::environment::{Context, Environment};
use crate::relational::errors;
use crate::tsql::ast::query::With;
use crate::tsql::ast::{Expr, Literal};
use crate::value::{Column, Length, SqlType, Value};
use new_row::RowMaker;
use shape::Shape;

pub(crate) use delete::{check_delete, delete};
pub(crate) use given_rows::{sent_table, store_received};
pub(crate) use insert::{check_insert, insert, insert_returned};
pub(crate) use merge::{check_merge, merge};
pub(crate) use references::check_references;
pub(crate) use triggers::{ChangedColumns, TriggeredChange};
pub(crate) use update::{check_update, update};

/// How many bytes CHANGE_TRACKING_CONTEXT may have.
const LONGEST_CONTEXT: u16 = 128;

/// Columns and rows of a result.
pub(crate) type ResultSet = (Arc<[Column]>, Vec<Vec<Value>>);

/// The result of a data change, which may have failed partway.
#[derive(Debug, Default)]
pub(crate) struct DmlOutcome {
    /// Rows inserted, updated or deleted.
    pub(crate) count: usize,
    /// The rows that OUTPUT without INTO returned.
    pub(crate) output: Option<ResultSet>,
    /// The changes for which triggers must run.
    pub(crate) triggered: Vec<TriggeredChange>,
    /// An error that occurred after OUTPUT had returned rows. The client still gets those rows (documented; M for
    /// UPDATE), but the rest of the change must be rolled back.
    pub(crate) failure: Option<SqlError>,
}

impl DmlOutcome {
    /// Adds the triggers that the statement's cascades fire. None fires if its OUTPUT goes to the client (measured by
    /// others on SQL Server 2025).
    fn add_cascades(&mut self, cascades: Vec<TriggeredChange>) {
        if self.output.is_none() {
            self.triggered.extend(cascades);
        }
    }
}

/// Creates the context for a data change. Its WITH clause may set a CHANGE_TRACKING_CONTEXT.
///
/// # Errors
/// 137; 22109 for anything but binary values of at most 128 bytes.
fn changing<'c, 't>(
    with: &With,
    env: &'c mut dyn Environment,
    tx: &'c mut Tx<'t>,
) -> Result<Context<'c, 't>, SqlError> {
    let context = match &with.change_context {
        None => None,
        Some(Expr::Variable(name)) => {
            let found = env.variable(name.as_str());
            let (ty, value) = found.ok_or_else(|| errors::undeclared_variable(name.as_str()))?;
            let is_short = matches!(
                ty,
                SqlType::Binary(..=LONGEST_CONTEXT) | SqlType::VarBinary(Length::Limited(..=LONGEST_CONTEXT))
            );
            match value {
                _ if !is_short => return Err(errors::invalid_change_context()),
                Value::Binary(bytes) => Some(bytes.clone()),
                _ => None,
            }
        }
        Some(Expr::Literal(Literal::Binary(bytes))) if bytes.len() <= usize::from(LONGEST_CONTEXT) => {
            Some(bytes.clone().into())
        }
        Some(_) => return Err(errors::invalid_change_context()),
    };
    tx.set_change_context(context);
    Ok(Context::new(env, tx))
}

/// Checks the rows of a table against its constraints.
pub(crate) struct TableRows {
    shape: Shape,
    maker: RowMaker,
}

impl TableRows {
    /// Binds the constraints of `table`.
    ///
    /// # Errors
    /// 229, and errors from binding the constraints.
    pub(crate) fn of(table: TableKey, ctx: &mut Context<'_, '_>) -> Op<TableRows> {
        let shape = Shape::of_table(table, Permission::Alter, ctx)?;
        let maker = RowMaker::new(&shape, ctx)?;
        Ok(TableRows { shape, maker })
    }

    /// Checks an existing row.
    ///
    /// # Errors
    /// 515, 547. The messages include `statement`.
    pub(crate) fn check(&self, row: Vec<Value>, statement: &str, ctx: &mut Context<'_, '_>) -> Op<()> {
        self.maker.finished(&self.shape, row, statement, ctx).map(drop)
    }
}
