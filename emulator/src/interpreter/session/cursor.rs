//! Cursors: a query and, once it is opened, its rows and the current position.
//!
//! Unless it is `STATIC` or `FAST_FORWARD`, a cursor over one table sees changes. It acts as a dynamic cursor if an
//! index provides its order, and as a keyset cursor otherwise. Any other cursor holds a copy of its rows. A cursor over
//! a join fails when its copy is out of date. This module is pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::engine::RowId;
use crate::error::SqlError;
use crate::interpreter::errors;
use crate::relational::{CursorPlace, JoinedTables, TableRowsShown};
use crate::tsql::ast::name::{Ident, eq_ignore_case};
use crate::tsql::ast::query::SelectStatement;
use crate::value::{Column, SqlType, Value};

/// Names, types and values of variables at some moment.
pub(in crate::interpreter) type Captured = Arc<[(Arc<str>, SqlType, Value)]>;

/// A declared cursor.
#[derive(Debug)]
pub(in crate::interpreter) struct Cursor {
    /// The query that OPEN runs.
    pub(in crate::interpreter) query: Arc<SelectStatement>,
    /// The variables as they were when it was declared.
    pub(in crate::interpreter) variables: Captured,
    /// The session's `cursor_closings` when it was last used.
    pub(in crate::interpreter) closings: u64,
    /// Whether it was declared as a copy of its rows.
    pub(in crate::interpreter) is_copy: bool,
    /// Whether rows may be fetched in any order.
    pub(in crate::interpreter) scrolls: bool,
    /// Whether it is DYNAMIC, for `@@CURSOR_ROWS`.
    pub(in crate::interpreter) dynamic: bool,
    /// The columns that may be updated through it. `None` means read-only; an empty list means all columns.
    pub(in crate::interpreter) changes: Option<Vec<Ident>>,
    /// Its rows while it is open.
    pub(in crate::interpreter) rows: Option<CursorRows>,
}

/// The rows of an open cursor.
#[derive(Debug)]
pub(in crate::interpreter) struct CursorRows {
    /// Their columns.
    pub(in crate::interpreter) columns: Arc<[Column]>,
    /// The rows of a copy.
    rows: Vec<Vec<Value>>,
    /// The rows of a cursor over one table.
    pub(in crate::interpreter) table: Option<TableRowsShown>,
    /// The tables of a join whose changes SQL Server would show.
    pub(in crate::interpreter) joined: JoinedTables,
    /// How many of the rows already fetched are no longer in the result of that join.
    dropped: usize,
    /// The rows of a keyset that have been deleted.
    missing: BTreeSet<RowId>,
    /// Whether the last fetched row is gone, so that the cursor is positioned between `at` and the next row.
    between: bool,
    /// The 1-based position of the last fetched row: 0 before the first row, one past the end after the last row.
    at: i64,
}

/// Cursors by name, of a session or of a program.
#[derive(Debug, Default)]
pub(in crate::interpreter) struct Cursors {
    named: Vec<(String, Cursor)>,
}

/// Where FETCH goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::interpreter) enum Move {
    /// NEXT
    Next,
    /// PRIOR
    Prior,
    /// FIRST
    First,
    /// LAST
    Last,
    /// ABSOLUTE: counted from the end when negative.
    Absolute(i64),
    /// RELATIVE
    Relative(i64),
}

impl Cursors {
    /// Adds a cursor.
    ///
    /// # Errors
    /// 16915 when one of that name exists.
    pub(in crate::interpreter) fn declare(&mut self, name: &str, cursor: Cursor) -> Result<(), SqlError> {
        if self.find(name).is_some() {
            return Err(errors::cursor_exists(name));
        }
        self.named.push((name.to_owned(), cursor));
        Ok(())
    }

    /// The cursor of that name.
    pub(in crate::interpreter) fn find(&mut self, name: &str) -> Option<&mut Cursor> {
        self.named.iter_mut().find(|(known, _)| eq_ignore_case(known, name)).map(|(_, cursor)| cursor)
    }

    /// Like `find`, but returns a shared reference.
    pub(in crate::interpreter) fn get(&self, name: &str) -> Option<&Cursor> {
        self.named.iter().find(|(known, _)| eq_ignore_case(known, name)).map(|(_, cursor)| cursor)
    }

    /// Removes a cursor and returns whether it existed.
    pub(in crate::interpreter) fn remove(&mut self, name: &str) -> bool {
        let before = self.named.len();
        self.named.retain(|(known, _)| !eq_ignore_case(known, name));
        self.named.len() < before
    }

    /// Removes all cursors.
    pub(in crate::interpreter) fn clear(&mut self) {
        self.named.clear();
    }
}

impl Cursor {
    /// The value of `CURSOR_STATUS`: 1 with rows, 0 without, -1 if the cursor is closed.
    pub(in crate::interpreter) fn status(&self, closings: u64) -> i16 {
        self.rows
            .as_ref()
            .filter(|_| self.closings == closings)
            .map_or(-1, |rows| i16::from(rows.count() > 0))
    }

    /// The table row that the cursor is positioned on.
    ///
    /// # Errors
    /// 16917, 16929, 16931.
    pub(in crate::interpreter) fn place(&self) -> Result<CursorPlace, SqlError> {
        let rows = self.rows.as_ref().ok_or_else(errors::cursor_not_open)?;
        let (Some(shown), Some(columns)) = (&rows.table, &self.changes) else {
            return Err(errors::cursor_read_only());
        };
        let id = rows.current_id().ok_or_else(errors::cursor_at_no_row)?;
        Ok(CursorPlace { table: shown.table, id, columns: columns.clone() })
    }
}

impl CursorRows {
    /// Creates the rows, positioned before the first row.
    pub(in crate::interpreter) fn new(columns: Arc<[Column]>, rows: Vec<Vec<Value>>) -> CursorRows {
        CursorRows {
            columns,
            rows,
            table: None,
            joined: JoinedTables::default(),
            dropped: 0,
            missing: BTreeSet::new(),
            between: false,
            at: 0,
        }
    }

    /// Like `new`, for rows through which their table may be updated.
    pub(in crate::interpreter) fn of_table(shown: TableRowsShown) -> CursorRows {
        let columns = Arc::clone(&shown.columns);
        CursorRows { table: Some(shown), ..CursorRows::new(columns, Vec::new()) }
    }

    fn all(&self) -> &[Vec<Value>] {
        self.table.as_ref().map_or(&self.rows, |shown| &shown.rows)
    }

    fn current(&self) -> Option<&Vec<Value>> {
        self.all().get(usize::try_from(self.at).ok()?.checked_sub(1)?).filter(|_| !self.between)
    }

    /// The id of the table row that the cursor is positioned on.
    pub(in crate::interpreter) fn current_id(&self) -> Option<RowId> {
        Some(self.table.as_ref()?.id(self.current()?))
    }

    /// Whether the cursor is positioned on a keyset row that has been deleted.
    pub(in crate::interpreter) fn is_missing(&self) -> bool {
        self.current_id().is_some_and(|id| self.missing.contains(&id))
    }

    /// Refreshes the rows from `now`. A dynamic cursor keeps its position in the sort order. A keyset cursor keeps its
    /// rows and takes their new values; `exists` returns whether a row is still in the table.
    pub(in crate::interpreter) fn refresh(
        &mut self,
        mut now: TableRowsShown,
        dynamic: bool,
        exists: impl Fn(RowId) -> bool,
    ) {
        let Some(old) = self.table.take() else { return };
        if dynamic {
            let last = usize::try_from(self.at - 1).ok().map(|index| old.rows.get(index));
            if let Some(last) = last {
                let found = last.map(|last| now.rows.binary_search_by(|row| now.order(row, last)));
                self.between |= matches!(found, Some(Err(_)));
                self.at =
                    found.map_or(now.rows.len() + 1, |found| found.map_or_else(|at| at, |at| at + 1)) as i64;
            }
        } else {
            let mut changed: BTreeMap<RowId, Vec<Value>> =
                std::mem::take(&mut now.rows).into_iter().map(|row| (old.id(&row), row)).collect();
            self.missing = old.rows.iter().map(|row| old.id(row)).filter(|id| !exists(*id)).collect();
            now.rows = old
                .rows
                .iter()
                .map(|row| changed.remove(&old.id(row)).unwrap_or_else(|| row.clone()))
                .collect();
        }
        self.table = Some(now);
    }

    /// Whether a copy still has the rows that the cursor can reach, given the query's result as it is `now`.
    pub(in crate::interpreter) fn is_current(&mut self, now: &[Vec<Value>], scrolls: bool) -> bool {
        let passed = if scrolls { 0 } else { self.rows.len().min(self.at as usize) };
        let is_current = now.ends_with(&self.rows[passed..]) && now.len() + self.dropped <= self.rows.len();
        self.dropped = self.rows.len().saturating_sub(now.len());
        is_current
    }

    /// The number of rows.
    pub(in crate::interpreter) fn count(&self) -> usize {
        self.all().len()
    }

    /// Goes to another row; `None` beyond either end.
    pub(in crate::interpreter) fn fetch(&mut self, to: Move) -> Option<&[Value]> {
        let count = self.count() as i64;
        let back = i64::from(std::mem::take(&mut self.between));
        let target = match to {
            Move::Next => self.at.saturating_add(1),
            Move::Prior => self.at + back - 1,
            Move::First => 1,
            Move::Last => count,
            Move::Absolute(place) if place < 0 => count.saturating_add(1).saturating_add(place),
            Move::Absolute(place) => place,
            Move::Relative(distance) if distance < 0 => (self.at + back).saturating_add(distance),
            Move::Relative(distance) => self.at.saturating_add(distance),
        };
        self.at = target.clamp(0, count + 1);
        self.current().filter(|_| !self.is_missing()).map(|row| &row[..self.columns.len()])
    }
}

#[cfg(test)]
mod tests {
    use super::{CursorRows, Move};
    use crate::value::{Column, SqlType, Value};

    fn three() -> CursorRows {
        CursorRows::new(
            [Column::new("n", SqlType::Int)].into(),
            (1..=3).map(|number| vec![Value::Int(number)]).collect(),
        )
    }

    fn fetched(rows: &mut CursorRows, to: Move) -> Option<Value> {
        rows.fetch(to).map(|row| row[0].clone())
    }

    #[test]
    fn next_ends_after_the_last_row_and_prior_comes_back() {
        let mut rows = three();
        let all: Vec<_> = (0..4).map(|_| fetched(&mut rows, Move::Next)).collect();
        assert_eq!(all, [Some(Value::Int(1)), Some(Value::Int(2)), Some(Value::Int(3)), None]);
        assert_eq!(fetched(&mut rows, Move::Next), None);
        assert_eq!(fetched(&mut rows, Move::Prior), Some(Value::Int(3)));
    }

    #[test]
    fn places_count_from_either_end_and_from_here() {
        let mut rows = three();
        assert_eq!(fetched(&mut rows, Move::Absolute(-1)), Some(Value::Int(3)));
        assert_eq!(fetched(&mut rows, Move::Relative(-2)), Some(Value::Int(1)));
        assert_eq!(fetched(&mut rows, Move::Last), Some(Value::Int(3)));
        assert_eq!(fetched(&mut rows, Move::First), Some(Value::Int(1)));
        assert_eq!(fetched(&mut rows, Move::Absolute(0)), None);
        assert_eq!(fetched(&mut rows, Move::Absolute(9)), None);
    }
}
