//! AUTO mode: nests tables in the order in which their columns first appear.
//!
//! Measured by others on SQL Server 2025: a computed column belongs to the table of the column before it. An outer
//! level merges consecutive rows that have equal values at that level; the innermost level never does.

use super::Origins;
use crate::relational::operators::compare::write_key;
use crate::value::{Collation, Value};

/// One table with the columns that belong to it.
#[derive(Debug)]
pub(super) struct Level {
    /// Its name.
    pub(super) name: String,
    /// The places of its columns.
    pub(super) columns: Vec<usize>,
}

/// The levels of a query, outermost first; `None` without any table.
pub(super) fn levels(origins: &Origins, count: usize) -> Option<Vec<Level>> {
    let first = origins.first.as_ref()?;
    let mut levels: Vec<Level> = Vec::new();
    let mut before: Vec<usize> = Vec::new();
    let mut current = 0;
    for column in 0..count {
        match origins.tables.get(column).and_then(Option::as_ref) {
            None if levels.is_empty() => before.push(column),
            None => levels[current].columns.push(column),
            Some(table) => {
                current = levels.iter().position(|level| level.name == *table).unwrap_or_else(|| {
                    levels.push(Level { name: table.clone(), columns: std::mem::take(&mut before) });
                    levels.len() - 1
                });
                levels[current].columns.push(column);
            }
        }
    }
    if levels.is_empty() {
        levels.push(Level { name: first.clone(), columns: before });
    }
    Some(levels)
}

/// Consecutive rows that are equal in these columns.
pub(super) fn together<'r>(
    rows: &'r [Vec<Value>],
    columns: &'r [usize],
) -> impl Iterator<Item = &'r [Vec<Value>]> {
    rows.chunk_by(|one, next| columns.iter().all(|column| same(&one[*column], &next[*column])))
}

/// NULL equals NULL here; xml equals nothing.
fn same(one: &Value, other: &Value) -> bool {
    let key = |value: &Value| {
        let mut key = Vec::new();
        write_key(value, Collation::DEFAULT, &mut key);
        key
    };
    !matches!(one, Value::Xml(_)) && key(one) == key(other)
}
