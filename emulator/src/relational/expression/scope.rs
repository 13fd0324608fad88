//! Scopes hold the columns that a name can refer to during binding. Frames hold the corresponding rows during
//! evaluation.
//!
//! Scopes and frames nest in the same way: a subquery sees its own columns first, then those of the enclosing query.

use std::cell::Cell;
use std::sync::Arc;

use super::Collating;
use crate::engine::{Database, TableColumn};
use crate::error::SqlError;
use crate::relational::errors;
use crate::tsql::ast::name::{ObjectName, eq_ignore_case};
use crate::value::{Collation, Column, SqlType, Value};

/// A column in scope.
#[derive(Debug, Clone)]
pub(crate) struct ScopeColumn {
    /// The column's qualifier: an alias, or the table's name as written.
    pub(crate) qualifier: Qualifier,
    /// Name and type.
    pub(crate) column: Column,
    /// Whether name lookup skips the column, as for the row key that UPDATE and DELETE use.
    pub(crate) hidden: bool,
    /// Its collation and collation precedence.
    pub(crate) collating: Collating,
}

/// The name of the placeholder for all columns of a table that does not exist yet.
const ANY: &str = "\0";

impl ScopeColumn {
    /// A visible column of which only the value's collation is known. Its text follows the database unless it
    /// is binary.
    pub(crate) fn new(qualifier: Qualifier, column: Column) -> ScopeColumn {
        let collating = match column.collation {
            Collation::CaseInsensitive => Collating::COERCIBLE,
            Collation::Binary => Collating::implicit(Collation::Binary.into()),
        };
        ScopeColumn { qualifier, column, hidden: false, collating }
    }

    /// A column of a table.
    pub(crate) fn of_table(qualifier: Qualifier, column: &TableColumn) -> ScopeColumn {
        let collating = Collating::implicit(column.collation);
        ScopeColumn { qualifier, column: column.column.clone(), hidden: false, collating }
    }

    /// A placeholder for all columns of a table that does not exist yet.
    pub(crate) fn any(qualifier: Qualifier) -> ScopeColumn {
        ScopeColumn { hidden: true, ..ScopeColumn::new(qualifier, Column::new(ANY, SqlType::Int)) }
    }

    fn is_any(&self) -> bool {
        self.hidden && self.column.name == ANY
    }
}

/// The name of a source in FROM. Each of the source's columns has a clone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Qualifier {
    /// Alias or table name; empty for a source without one.
    pub(crate) name: Arc<str>,
    /// Schema, when a table was named with it and has no alias.
    pub(crate) schema: Option<Arc<str>>,
    /// Whether the source is `inserted` or `deleted` of an AFTER trigger.
    pub(crate) is_trigger_table: bool,
}

impl Qualifier {
    /// A source known by an alias.
    pub(crate) fn alias(name: &str) -> Qualifier {
        Qualifier { name: name.into(), ..Qualifier::default() }
    }

    /// Whether a name written before a column means this source.
    pub(crate) fn is(&self, table: &str, schema: Option<&str>, case: NameCase) -> bool {
        let own_schema = self.schema.as_deref();
        let schema_fits = schema.is_none_or(|schema| own_schema.is_some_and(|own| case.same(own, schema)));
        let is_keyword = || ["inserted", "deleted"].iter().any(|word| word.eq_ignore_ascii_case(table));
        schema_fits && eq_ignore_case(&self.name, table) && (case.same(&self.name, table) || is_keyword())
    }
}

/// Whether column names and aliases are case-sensitive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NameCase {
    /// Case-insensitive.
    Ignored,
    /// Case-sensitive, as in a database with a case-sensitive collation.
    Exact,
}

impl NameCase {
    /// How names compare in a database.
    pub(crate) fn of(database: Option<&Database>) -> NameCase {
        let exact = database.is_some_and(|it| it.name_collation().is_case_sensitive());
        if exact { NameCase::Exact } else { NameCase::Ignored }
    }

    /// Whether two names are the same.
    pub(crate) fn same(self, left: &str, right: &str) -> bool {
        // `$action` is a keyword.
        if self == NameCase::Exact && !left.starts_with('$') {
            left == right
        } else {
            eq_ignore_case(left, right)
        }
    }
}

/// The columns in scope at one nesting level.
pub(crate) struct Scope<'p> {
    columns: &'p [ScopeColumn],
    parent: Option<&'p Scope<'p>>,
    /// In a grouped query: for each source column, the index of its grouping key, if it is a key.
    keys: Option<Vec<Option<usize>>>,
    /// How many levels up the names bound so far have reached.
    reach: Cell<usize>,
}

/// Where a column's value is found: how many frames up, and where in that frame's row.
#[derive(Debug, Clone)]
pub(crate) struct Found {
    /// Frames to go up.
    pub(crate) level: usize,
    /// Place in the row.
    pub(crate) index: usize,
    /// The column.
    pub(crate) scoped: ScopeColumn,
}

impl<'p> Scope<'p> {
    /// No columns at all.
    pub(crate) fn empty() -> Scope<'static> {
        Scope::new(&[], None)
    }

    /// A level below `parent`.
    pub(crate) fn new(columns: &'p [ScopeColumn], parent: Option<&'p Scope<'p>>) -> Scope<'p> {
        Scope { columns, parent, keys: None, reach: Cell::new(0) }
    }

    /// The same level after grouping: only the columns with a place in `keys` are left.
    pub(crate) fn grouped(&self, keys: Vec<Option<usize>>) -> Scope<'p> {
        Scope {
            columns: self.columns,
            parent: self.parent,
            keys: Some(keys),
            reach: Cell::new(self.reach.get()),
        }
    }

    /// The columns of this level.
    pub(crate) fn columns(&self) -> &'p [ScopeColumn] {
        self.columns
    }

    /// Iterates over this scope and the enclosing scopes, innermost first.
    pub(crate) fn levels(&self) -> impl Iterator<Item = &Scope<'p>> {
        std::iter::successors(Some(self), |scope| scope.parent)
    }

    /// How many levels up the bound names refer; 0 means that no outer scope was used.
    pub(crate) fn reach(&self) -> usize {
        self.reach.get()
    }

    /// Records that a nested expression refers to a scope `levels` above this one.
    pub(crate) fn note_reach(&self, levels: usize) {
        self.reach.set(self.reach.get().max(levels));
    }

    /// Finds a column by its name with up to three qualifiers.
    ///
    /// # Errors
    /// 207 and 4104 for unknown names, 209 for ambiguous names, 8120 for columns that are not available after grouping.
    pub(crate) fn find(&self, name: &ObjectName, case: NameCase) -> Result<Found, SqlError> {
        let mut level = 0;
        let mut scope = Some(self);
        while let Some(current) = scope {
            if let Some(index) = current.position(name, case)? {
                let index = current.visible(index, name)?;
                self.note_path(level);
                return Ok(index.at(level));
            }
            scope = current.parent;
            level += 1;
        }
        if let Some(found) = self.of_missing_table() {
            return Ok(found);
        }
        Err(match name.parts.len() {
            1 => errors::unknown_column(name.name().as_str()),
            _ => errors::unbound_identifier(&name.to_string()),
        })
    }

    /// Whether some columns of this level are unknown, because a table does not exist yet.
    pub(crate) fn is_open(&self) -> bool {
        self.columns.iter().any(ScopeColumn::is_any)
    }

    /// Resolves an unknown name to the placeholder column of a missing table, if one is in scope.
    fn of_missing_table(&self) -> Option<Found> {
        let found = |(level, scope): (usize, &Scope<'_>)| {
            let index = scope.columns.iter().position(ScopeColumn::is_any)?;
            Some(Found { level, index, scoped: scope.columns[index].clone() })
        };
        self.levels().enumerate().find_map(found)
    }

    fn position(&self, name: &ObjectName, case: NameCase) -> Result<Option<usize>, SqlError> {
        let table = name.schema().map(|part| part.as_str());
        let schema = name.database().map(|part| part.as_str());
        let wanted = |column: &ScopeColumn| {
            !column.hidden
                && case.same(&column.column.name, name.name().as_str())
                && table.is_none_or(|table| column.qualifier.is(table, schema, case))
        };
        let mut found = self.columns.iter().enumerate().filter(|(_, column)| wanted(column));
        let first = found.next().map(|(index, _)| index);
        if found.next().is_some() {
            return Err(errors::ambiguous_column(name.name().as_str()));
        }
        Ok(first)
    }

    fn visible(&self, index: usize, name: &ObjectName) -> Result<Found, SqlError> {
        let scoped = self.columns[index].clone();
        let index = match &self.keys {
            None => index,
            Some(keys) => keys[index].ok_or_else(|| errors::not_grouped(&name.to_string()))?,
        };
        Ok(Found { level: 0, index, scoped })
    }

    fn note_path(&self, level: usize) {
        let mut scope = Some(self);
        for distance in (1..=level).rev() {
            let Some(current) = scope else { return };
            current.note_reach(distance);
            scope = current.parent;
        }
    }
}

impl Found {
    /// Whether this is a column of a table that does not exist yet. Its type is unknown.
    pub(crate) fn is_of_missing_table(&self) -> bool {
        self.scoped.is_any()
    }

    fn at(self, level: usize) -> Found {
        Found { level, ..self }
    }
}

/// The current row, and the current rows of the enclosing queries.
#[derive(Clone, Copy)]
pub(crate) struct Frame<'r> {
    row: &'r [Value],
    /// The values of the query's window functions for this row.
    windows: &'r [Value],
    outer: Option<&'r Frame<'r>>,
}

/// The value returned for a position that does not exist.
const MISSING: &Value = &Value::Null;

impl<'r> Frame<'r> {
    /// No row.
    pub(crate) const EMPTY: Frame<'static> = Frame { row: &[], windows: &[], outer: None };

    /// Creates a frame for `row`, nested in `outer`.
    pub(crate) fn new(row: &'r [Value], outer: Option<&'r Frame<'r>>) -> Frame<'r> {
        Frame { row, windows: &[], outer }
    }

    /// The same row with the values of its window functions.
    pub(crate) fn with_windows(self, windows: &'r [Value]) -> Frame<'r> {
        Frame { windows, ..self }
    }

    /// The value of a window function.
    pub(crate) fn window(&self, place: usize) -> &'r Value {
        self.windows.get(place).unwrap_or(MISSING)
    }

    /// The value at a place that binding has found.
    pub(crate) fn value(&self, level: usize, index: usize) -> &'r Value {
        let mut frame = *self;
        for _ in 0..level {
            match frame.outer {
                Some(outer) => frame = *outer,
                None => return MISSING,
            }
        }
        frame.row.get(index).unwrap_or(MISSING)
    }
}

#[cfg(test)]
mod tests {
    use super::{Frame, Qualifier, Scope, ScopeColumn};
    use crate::tsql::ast::name::{Ident, ObjectName};
    use crate::value::{Column, SqlType, Value};

    fn column(table: &str, name: &str) -> ScopeColumn {
        ScopeColumn::new(Qualifier::alias(table), Column::new(name, SqlType::Int))
    }

    fn name(text: &str) -> ObjectName {
        ObjectName { parts: text.split('.').map(Ident::new).collect() }
    }

    #[test]
    fn inner_columns_hide_outer_ones_and_reach_is_noted() {
        let (outer, inner) = ([column("o", "a"), column("o", "b")], [column("i", "a")]);
        let outer = Scope::new(&outer, None);
        let inner = Scope::new(&inner, Some(&outer));
        assert_eq!(inner.find(&name("A"), super::NameCase::Ignored).unwrap().level, 0);
        assert_eq!(inner.reach(), 0);
        let found = inner.find(&name("o.b"), super::NameCase::Ignored).unwrap();
        assert_eq!((found.level, found.index), (1, 1));
        assert_eq!((inner.reach(), outer.reach()), (1, 0));
    }

    #[test]
    fn unknown_and_ambiguous_names_are_told_apart() {
        let columns = [column("x", "a"), column("y", "a")];
        let scope = Scope::new(&columns, None);
        assert_eq!(scope.find(&name("a"), super::NameCase::Ignored).unwrap_err().number, 209);
        assert_eq!(scope.find(&name("y.a"), super::NameCase::Ignored).unwrap().index, 1);
        assert_eq!(scope.find(&name("c"), super::NameCase::Ignored).unwrap_err().number, 207);
        assert_eq!(scope.find(&name("z.a"), super::NameCase::Ignored).unwrap_err().number, 4104);
    }

    #[test]
    fn grouping_leaves_its_keys_only() {
        let columns = [column("x", "a"), column("x", "b")];
        let scope = Scope::new(&columns, None).grouped(vec![None, Some(0)]);
        assert_eq!(scope.find(&name("b"), super::NameCase::Ignored).unwrap().index, 0);
        assert_eq!(scope.find(&name("a"), super::NameCase::Ignored).unwrap_err().number, 8120);
    }

    #[test]
    fn frames_answer_by_level() {
        let (outer, inner) = ([Value::Int(1)], [Value::Int(2)]);
        let outer = Frame::new(&outer, None);
        let inner = Frame::new(&inner, Some(&outer));
        assert_eq!(inner.value(1, 0), &Value::Int(1));
        assert_eq!(inner.value(0, 0), &Value::Int(2));
    }
}
