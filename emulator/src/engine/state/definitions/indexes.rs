//! The properties of an index other than its key columns.

use std::fmt;
use std::sync::Arc;

use super::KeyDef;
use crate::value::{Timestamp, Value};

/// The options of an index.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct IndexOptions {
    pub(crate) clustered: bool,
    /// For each key column, whether it is DESC.
    pub(crate) descending: Vec<bool>,
    /// Positions of the columns of INCLUDE.
    pub(crate) included: Vec<usize>,
    pub(crate) filter: Option<IndexFilter>,
    /// ALLOW_PAGE_LOCKS = OFF. The emulator has no pages, so this only shows in the catalog.
    pub(crate) no_page_locks: bool,
    /// After ALTER INDEX .. DISABLE, the index contains no rows.
    pub(crate) disabled: bool,
    /// When ALTER TABLE added it. `None` if it is as old as its table.
    pub(crate) added: Option<Timestamp>,
}

/// Whether a column's value satisfies one part of a filter.
pub(crate) type ColumnTest = Arc<dyn Fn(&Value) -> bool + Send + Sync>;

/// The WHERE clause of a filtered index.
#[derive(Clone)]
pub(crate) struct IndexFilter {
    /// `filter_definition`
    pub(crate) text: Arc<str>,
    /// The positions of columns, each with a test that a row must pass.
    pub(crate) tests: Vec<(usize, ColumnTest)>,
}

impl PartialEq for IndexFilter {
    fn eq(&self, other: &IndexFilter) -> bool {
        self.text == other.text
    }
}

impl Eq for IndexFilter {}

impl fmt::Debug for IndexFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl KeyDef {
    /// Whether the emulator keeps its entries in order. A unique key of one column has only a hash table.
    pub(crate) fn is_ordered(&self) -> bool {
        self.covers_all_rows() && (!self.unique || self.columns.len() > 1)
    }

    /// Whether the index contains this row.
    pub(crate) fn covers(&self, row: &[Value]) -> bool {
        !self.options.disabled
            && self.options.filter.iter().flat_map(|it| &it.tests).all(|(column, test)| test(&row[*column]))
    }

    /// Whether its columns uniquely identify every row of the table.
    pub(crate) fn identifies_rows(&self) -> bool {
        self.unique && self.covers_all_rows()
    }

    /// Whether the index contains every row of the table.
    pub(crate) fn covers_all_rows(&self) -> bool {
        !self.options.disabled && self.options.filter.is_none()
    }

    /// Whether its filter tests this column.
    pub(crate) fn filters_by(&self, column: usize) -> bool {
        self.options.filter.iter().flat_map(|it| &it.tests).any(|(tested, _)| *tested == column)
    }

    /// The positions of all columns that it depends on.
    pub(crate) fn positions_mut(&mut self) -> impl Iterator<Item = &mut usize> {
        let tested = self.options.filter.iter_mut().flat_map(|it| &mut it.tests).map(|(column, _)| column);
        self.columns.iter_mut().chain(&mut self.options.included).chain(tested)
    }
}
