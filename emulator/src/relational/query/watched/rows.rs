//! Whether a changed row satisfies the condition of a watched query, with the parameters it ran with.

use crate::engine::{RowFilter, TableKey, Tx};
use crate::error::SqlError;
use crate::relational::environment::{Context, Environment, SessionFacts};
use crate::relational::expression::scope::{Frame, Qualifier, Scope};
use crate::relational::expression::{Binder, holds};
use crate::relational::query::CommonTables;
use crate::relational::query::source_columns::{qualified, qualifier_of};
use crate::relational::tables::variable::TableVariable;
use crate::tsql::ast::Condition;
use crate::tsql::ast::name::{Ident, ObjectName, eq_ignore_case};
use crate::value::{SqlType, Value};

/// A condition on the rows of one table.
#[derive(Debug)]
pub(super) struct Matching {
    table: TableKey,
    qualifier: Qualifier,
    condition: Condition,
    session: Remembered,
}

impl Matching {
    /// The condition of a query, with the values its variables had.
    pub(super) fn new(
        table: TableKey,
        (name, alias): (&ObjectName, Option<&Ident>),
        condition: &Condition,
        variables: Vec<(String, SqlType, Value)>,
        facts: SessionFacts,
    ) -> Matching {
        let session = Remembered { variables, facts };
        Matching { table, qualifier: qualifier_of(name, alias), condition: condition.clone(), session }
    }
}

impl RowFilter for Matching {
    /// A row for which the condition cannot be evaluated counts as a match.
    fn takes(&self, row: &[Value], tx: &mut Tx<'_>) -> bool {
        let Some(table) = tx.table_def(self.table) else { return true };
        let columns = table.columns.iter().map(|column| column.column.clone()).collect();
        let columns = qualified(&self.qualifier, columns);
        let mut session = &self.session;
        let mut ctx = Context::new(&mut session, tx);
        let scope = Scope::new(&columns, None);
        let bound = Binder::new(&scope, CommonTables::NONE, &mut ctx).condition(&self.condition);
        let held = bound.and_then(|bound| holds(&bound, &Frame::new(row, None), &mut ctx));
        held.map_or(true, |held| held == Some(true))
    }
}

/// A snapshot of the session at the time it ran the query.
#[derive(Debug)]
struct Remembered {
    variables: Vec<(String, SqlType, Value)>,
    facts: SessionFacts,
}

/// A read-only environment, because conditions change nothing.
impl Environment for &Remembered {
    fn variable(&self, name: &str) -> Option<(&SqlType, &Value)> {
        let found = self.variables.iter().find(|(known, ..)| eq_ignore_case(known, name));
        found.map(|(_, ty, value)| (ty, value))
    }

    fn set_variable(&mut self, _name: &str, _value: Value) -> Result<(), SqlError> {
        Ok(())
    }

    fn table_variable(&self, _name: &str) -> Option<&TableVariable> {
        None
    }

    fn table_variable_mut(&mut self, _name: &str) -> Option<&mut TableVariable> {
        None
    }

    fn global(&self, _name: &str) -> Option<(SqlType, Value)> {
        None
    }

    fn session(&self) -> &SessionFacts {
        &self.facts
    }

    fn identity_inserted(&mut self, _value: i64) {}
}
