//! Rows of tables: reading under the isolation levels and hints, inserting, updating, deleting.
//!
//! Writers hold X locks on their rows until the transaction ends, and a deleted row stays as a ghost until then. A READ
//! COMMITTED reader needs no lock on a row that no other transaction has locked, because nothing runs between the check
//! and the read. If the row is locked, the reader waits. The caller evaluates expressions.

use std::sync::Arc;

use crate::engine::errors;
use crate::engine::instance::locks::{LockDuration, LockMode, Resource};
use crate::engine::instance::tx::{Interrupt, Op, Tx};
use crate::engine::state::definitions::{KeyDef, RowAction};
use crate::engine::state::ids::{DatabaseId, RowId, TableKey, TxnId};
use crate::engine::state::{Row, Superseded};
use crate::error::SqlError;
use crate::request::IsolationLevel;
use crate::value::Value;

/// What a reader does about rows that others have locked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ReadHint {
    /// Waits for them (READ COMMITTED).
    #[default]
    Wait,
    /// Reads them as they are (NOLOCK, READ UNCOMMITTED).
    NoLock,
    /// Skips them (READPAST).
    ReadPast,
    /// Reads the last committed version (READ COMMITTED in a database with READ_COMMITTED_SNAPSHOT).
    Version,
}

/// How rows are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct ReadOptions {
    /// What to do about locked rows.
    pub hint: ReadHint,
    /// The lock held on selected rows until the transaction ends: S for REPEATABLE READ, U for UPDLOCK and rows about
    /// to be changed, X for XLOCK.
    pub lock: Option<LockMode>,
    /// Keeps others from adding rows until the transaction ends (SERIALIZABLE, HOLDLOCK): locks the table S.
    pub whole_table: bool,
    /// Stops after this many rows have been selected.
    pub limit: Option<usize>,
}

/// Which rows are examined.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Access<'a> {
    /// All of them, in order of insertion.
    Scan,
    /// The rows with a given key: the index's name, and the values of its first columns in the declared types. Unless
    /// these are all the columns of a unique key, this includes rows that had the values before an uncommitted update.
    Key(&'a str, &'a [Value]),
    /// Like `Key`, but without the rows whose next column is above this integer or `datetime2`.
    KeyUpTo(&'a str, &'a [Value], &'a Value),
}

/// A row read.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct RowRead {
    /// Its id, by which it is updated and deleted.
    pub id: RowId,
    /// Its values.
    pub values: Arc<[Value]>,
}

/// The outcome of an insert.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Inserted {
    /// The row was inserted.
    Row(RowId),
    /// A key with IGNORE_DUP_KEY has that value; nothing was inserted.
    Ignored,
}

/// An error in one row of a multi-row change.
#[derive(Debug)]
pub(crate) struct RowFailure {
    /// The index of the row, starting at 0.
    pub(crate) place: usize,
    /// The error.
    pub(crate) error: SqlError,
}

impl From<RowFailure> for Interrupt {
    fn from(failure: RowFailure) -> Interrupt {
        Interrupt::Error(failure.error)
    }
}

impl Tx<'_> {
    /// Like `read_options_in`, for the current database.
    #[cfg(test)]
    pub(crate) fn read_options(&self) -> ReadOptions {
        self.read_options_in(self.database())
    }

    /// What the session's isolation level means for reading in a database, before hints.
    pub(crate) fn read_options_in(&self, database: DatabaseId) -> ReadOptions {
        let plain = ReadOptions::default();
        match self.isolation() {
            IsolationLevel::ReadUncommitted => ReadOptions { hint: ReadHint::NoLock, ..plain },
            IsolationLevel::ReadCommitted => self.read_committed(database),
            IsolationLevel::Snapshot => plain,
            IsolationLevel::RepeatableRead => ReadOptions { lock: Some(LockMode::S), ..plain },
            IsolationLevel::Serializable => {
                ReadOptions { lock: Some(LockMode::S), whole_table: true, ..plain }
            }
        }
    }

    /// How READ COMMITTED reads in a database: by waiting for other transactions, or from the last committed versions.
    pub(crate) fn read_committed(&self, database: DatabaseId) -> ReadOptions {
        let reads_versions = self.state().database(database).is_some_and(|it| it.def.reads_versions());
        let hint = if reads_versions { ReadHint::Version } else { ReadHint::Wait };
        ReadOptions { hint, ..ReadOptions::default() }
    }

    /// The session's isolation level.
    pub(crate) fn isolation(&self) -> IsolationLevel {
        self.session().map(|session| session.info.isolation).unwrap_or_default()
    }

    /// The rows for which `keep` returns `true`, in order of insertion.
    ///
    /// # Errors
    /// Any error from `keep`. Depending on the options, blocks on rows and tables that others have locked.
    pub(crate) fn rows(
        &mut self,
        table: TableKey,
        access: Access<'_>,
        options: ReadOptions,
        mut keep: impl FnMut(&[Value]) -> Result<bool, SqlError>,
    ) -> Op<Vec<RowRead>> {
        let mut taken = Vec::new();
        for id in self.row_ids(table, access, options)? {
            if options.limit.is_some_and(|limit| taken.len() >= limit) {
                break;
            }
            let Some(row) = self.read_row(table, id, options)? else { continue };
            if keep(&row.values)? && self.keep_locked(table, id, options)? {
                taken.push(row);
            }
        }
        Ok(taken)
    }

    /// The rows that a reader has to look at, in order of insertion. The table is locked as the options say.
    ///
    /// # Errors
    /// None of its own; blocks on a table that others have locked.
    pub(crate) fn row_ids(
        &mut self,
        table: TableKey,
        access: Access<'_>,
        options: ReadOptions,
    ) -> Op<Vec<RowId>> {
        self.lock_for_reading(table, options)?;
        // An index finds rows by their current values. If another transaction may be changing them, scan all rows for
        // versions.
        let is_changing = || self.core.locks.is_contended(self.transaction(), &Resource::Object(table));
        let access = if options.hint == ReadHint::Version && is_changing() { Access::Scan } else { access };
        Ok(self.candidates(table, access))
    }

    /// Whether [`row_after`](Tx::row_after) lists the rows in the order of this column. The table is locked as the
    /// options say.
    pub(crate) fn is_sorted_by(&mut self, table: TableKey, column: usize, options: ReadOptions) -> Op<bool> {
        self.lock_for_reading(table, options)?;
        Ok(self.state().tables.get(&table).is_some_and(|data| data.is_sorted_by(column)))
    }

    /// The row that follows `after` in the order of insertion or, if `backwards`, in the reverse order.
    pub(crate) fn row_after(&self, table: TableKey, after: Option<RowId>, backwards: bool) -> Option<RowId> {
        self.state().tables.get(&table)?.row_after(after, backwards)
    }

    /// The value of the next column at a position among the rows that [`Access::KeyUpTo`] or, without a limit,
    /// [`Access::Key`] finds. The position counts from 0 in the order of the index, and may skip uncommitted rows.
    pub(crate) fn value_in_index(
        &self,
        table: TableKey,
        (index, prefix, limit): (&str, &[Value], Option<&Value>),
        position: usize,
    ) -> Option<Value> {
        self.state().tables.get(&table)?.value_in_index(index, prefix, limit, position).cloned()
    }

    /// The first or last `count` rows of a part of an index, in its order. The table is locked as the options say.
    pub(crate) fn first_in_index(
        &mut self,
        table: TableKey,
        part: (&str, &[Value], Option<&Value>),
        backwards: bool,
        count: usize,
        options: ReadOptions,
    ) -> Op<Option<Vec<RowId>>> {
        self.lock_for_reading(table, options)?;
        Ok(self.state().tables.get(&table).and_then(|data| data.first_in_index(part, backwards, count)))
    }

    /// Whether a reader may have to wait for a row of the table, or read an older version of it. A transaction that has
    /// locked a row also has a lock on its table.
    pub(crate) fn may_wait_for_rows(&self, table: TableKey, options: ReadOptions) -> bool {
        matches!(options.hint, ReadHint::Wait | ReadHint::Version)
            && self.core.locks.is_contended(self.transaction(), &Resource::Object(table))
    }

    /// The `count` rows with the greatest values of a column, the greatest first, if an index lists them.
    pub(crate) fn last_in_index(&self, table: TableKey, column: usize, count: usize) -> Option<Vec<RowId>> {
        self.state().tables.get(&table)?.last_in_index(column, count)
    }

    /// Reads a row, unless it is gone or has to be skipped. No lock stays on it: the reader decides whether it selects
    /// the row, and [`keep_locked`](Tx::keep_locked) locks only the selected rows.
    ///
    /// # Errors
    /// None of its own; blocks on a row that others have locked, as the options say.
    pub(crate) fn read_row(
        &mut self,
        table: TableKey,
        id: RowId,
        options: ReadOptions,
    ) -> Op<Option<RowRead>> {
        let row = self.readable_row(table, id, options)?;
        Ok(row.map(|row| RowRead { id, values: Arc::clone(&row.values) }))
    }

    /// Inserts a row. The values must be complete and of the columns' types. Waits for open transactions that have
    /// inserted or deleted a row with the same key.
    ///
    /// # Errors
    /// 2627, 2601 for a duplicate key; 3930.
    pub(crate) fn insert_row(&mut self, table: TableKey, values: Vec<Value>) -> Op<Inserted> {
        self.require_writable()?;
        self.lock_object(table, LockMode::IX, LockDuration::Transaction)?;
        if let Some(key) = self.taken_key(table, |_| false, &values)? {
            if key.ignore_duplicates {
                return Ok(Inserted::Ignored);
            }
            return Err(self.duplicate(table, &key, &values).into());
        }
        let data = self.core.state.tables.get_mut(&table);
        let id = data.expect("a table resolved in this statement has its data").allocate_row();
        self.lock(Resource::Row(table, id), LockMode::X, LockDuration::Transaction)?;
        let values: Arc<[Value]> = values.into();
        self.write_row(table, id, Arc::clone(&values), None);
        self.note_change(table, RowAction::Insert, &values);
        Ok(Inserted::Row(id))
    }

    /// Like `try_update_rows`, for all columns.
    ///
    /// # Errors
    /// 2627, 2601 for a duplicate key; 3930.
    #[cfg(test)]
    pub(crate) fn update_rows(&mut self, table: TableKey, changes: Vec<(RowId, Vec<Value>)>) -> Op<usize> {
        let all: Vec<usize> = (0..self.table_def(table).map_or(0, |def| def.columns.len())).collect();
        Ok(self.try_update_rows(table, changes, &all)??)
    }

    /// Updates rows all at once: keys must be unique after all changes are made. Rows that no longer exist are ignored.
    /// Returns the number of rows changed.
    ///
    /// The UPDATE names the columns at the positions in `named`. A failure identifies the first change whose key
    /// duplicates that of an earlier change or an unchanged row.
    ///
    /// # Errors
    /// 3930; a failure is 2627 or 2601.
    pub(crate) fn try_update_rows(
        &mut self,
        table: TableKey,
        changes: Vec<(RowId, Vec<Value>)>,
        named: &[usize],
    ) -> Op<Result<usize, RowFailure>> {
        self.require_writable()?;
        self.lock_object(table, LockMode::IX, LockDuration::Transaction)?;

        let mut changed = Vec::with_capacity(changes.len());
        for (place, (id, values)) in changes.into_iter().enumerate() {
            if let Some(before) = self.lock_live_row(table, id)? {
                let values: Arc<[Value]> = values.into();
                self.write_row(table, id, Arc::clone(&values), None);
                changed.push((id, place, values, before));
            }
        }

        for (at, (_, place, values, _)) in changed.iter().enumerate() {
            let is_own_or_later = |row| changed[at..].iter().any(|(id, ..)| *id == row);
            if let Some(key) = self.taken_key(table, is_own_or_later, values)? {
                let error = self.duplicate(table, &key, values);
                return Ok(Err(RowFailure { place: *place, error }));
            }
        }

        let rows = changed.iter().map(|(.., after, before)| (&before.values[..], &after[..]));
        self.note_updates(table, rows, named);
        Ok(Ok(changed.len()))
    }

    /// Deletes a row; `false` if it is gone already.
    ///
    /// # Errors
    /// 3930
    pub(crate) fn delete_row(&mut self, table: TableKey, id: RowId) -> Op<bool> {
        self.require_writable()?;
        self.lock_object(table, LockMode::IX, LockDuration::Transaction)?;
        let Some(row) = self.lock_live_row(table, id)? else { return Ok(false) };
        self.write_row(table, id, Arc::clone(&row.values), Some(self.transaction()));
        self.note_change(table, RowAction::Delete, &row.values);
        Ok(true)
    }

    /// Writes a row, keeping its last committed version if a reader may need it.
    fn write_row(&mut self, table: TableKey, id: RowId, values: Arc<[Value]>, deleted_by: Option<TxnId>) {
        let by = self.transaction();
        let reads_versions = self.state().database(table.database).is_some_and(|it| it.def.reads_versions());
        let data = self.state().tables.get(&table);
        let row = data.and_then(|data| data.get(id));
        let own = row.and_then(|row| row.superseded.clone()).filter(|superseded| superseded.by == by);
        let is_moved = || data.zip(row).is_some_and(|(data, row)| data.is_moved(&row.values, &values));
        let committed = || Superseded { by, values: row.map(|row| Arc::clone(&row.values)) };
        let superseded = own.or_else(|| (reads_versions || is_moved()).then(committed));
        self.put_row(table, id, Some(Arc::new(Row { values, deleted_by, superseded })));
    }

    /// Fails if two live rows of the table have the same unique key.
    pub(in crate::engine) fn check_all_keys(&self, table: TableKey) -> Op<()> {
        let Some(data) = self.state().tables.get(&table) else { return Ok(()) };
        for (id, row) in data.iter().filter(|(_, row)| row.deleted_by.is_none()) {
            let is_other =
                |other: &RowId| *other != id && data.get(*other).is_some_and(|it| it.deleted_by.is_none());
            let taken = data.same_keys(&row.values).find(|(_, rows)| rows.iter().any(is_other));
            if let Some((key, _)) = taken {
                return Err(self.duplicate(table, key, &row.values).into());
            }
        }
        Ok(())
    }

    fn lock_for_reading(&mut self, table: TableKey, options: ReadOptions) -> Op<()> {
        self.note_read();
        if options.whole_table {
            // A reader that intends to update takes U. With S, two such readers would wait for each other and deadlock.
            let mode = match options.lock {
                Some(LockMode::U | LockMode::X) => LockMode::U,
                _ => LockMode::S,
            };
            return self.lock_object(table, mode, LockDuration::Transaction);
        }
        match options.lock {
            Some(LockMode::U | LockMode::X) => {
                self.lock_object(table, LockMode::IX, LockDuration::Transaction)
            }
            Some(_) => self.lock_object(table, LockMode::IS, LockDuration::Transaction),
            None if options.hint == ReadHint::NoLock => Ok(()),
            None => self.lock_object(table, LockMode::IS, LockDuration::Statement),
        }
    }

    fn candidates(&self, table: TableKey, access: Access<'_>) -> Vec<RowId> {
        let Some(data) = self.state().tables.get(&table) else { return Vec::new() };
        let found = match access {
            Access::Scan => None,
            Access::Key(key, values) => data.seek(key, values, None),
            Access::KeyUpTo(key, values, limit) => data.seek(key, values, Some(limit)),
        };
        found.unwrap_or_else(|| data.iter().map(|(id, _)| id).collect())
    }

    /// The row as this reader may see it: waits for it, skips it, or reads it as it is.
    fn readable_row(&mut self, table: TableKey, id: RowId, options: ReadOptions) -> Op<Option<Arc<Row>>> {
        if options.hint == ReadHint::Version {
            return Ok(self.committed_row(table, id));
        }
        let resource = Resource::Row(table, id);
        let contended = self.core.locks.is_contended(self.transaction(), &resource);
        if contended && options.hint != ReadHint::NoLock {
            let mode = options.lock.unwrap_or(LockMode::S);
            if options.hint == ReadHint::Wait {
                self.lock(resource, mode, LockDuration::Statement)?;
            } else if !self.try_lock(resource, mode, LockDuration::Statement) {
                return Ok(None);
            }
        }
        let row = self.state().tables.get(&table).and_then(|data| data.get(id));
        Ok(row.filter(|row| row.deleted_by.is_none()).cloned())
    }

    /// The row as it was committed last, or as this transaction has left it.
    fn committed_row(&self, table: TableKey, id: RowId) -> Option<Arc<Row>> {
        let row = self.state().tables.get(&table)?.get(id)?;
        match &row.superseded {
            // The running transaction is not among the open ones.
            Some(superseded) if self.core.transactions.contains_key(&superseded.by) => {
                superseded.values.as_ref().map(|values| Arc::new(Row::new(Arc::clone(values))))
            }
            _ => Some(row).filter(|row| row.deleted_by.is_none()).cloned(),
        }
    }

    /// Keeps a selected row locked, if the options require it. Returns `false` if the row has to be skipped after all.
    ///
    /// # Errors
    /// 1205, 1222; blocks on a row that others have locked, unless READPAST skips it.
    pub(crate) fn keep_locked(&mut self, table: TableKey, id: RowId, options: ReadOptions) -> Op<bool> {
        let Some(mode) = options.lock else { return Ok(true) };
        let resource = Resource::Row(table, id);
        if options.hint == ReadHint::ReadPast {
            return Ok(self.try_lock(resource, mode, LockDuration::Transaction));
        }
        self.lock(resource, mode, LockDuration::Transaction)?;
        Ok(true)
    }

    fn lock_live_row(&mut self, table: TableKey, id: RowId) -> Op<Option<Arc<Row>>> {
        self.lock(Resource::Row(table, id), LockMode::X, LockDuration::Transaction)?;
        let row = self.state().tables.get(&table).and_then(|data| data.get(id));
        Ok(row.filter(|row| row.deleted_by.is_none()).cloned())
    }

    /// The unique key that these values would violate, ignoring the rows that `except` matches. Waits for rows with the
    /// same key that other transactions are changing, because their deletes and inserts may be rolled back.
    fn taken_key(
        &mut self,
        table: TableKey,
        except: impl Fn(RowId) -> bool,
        values: &[Value],
    ) -> Op<Option<KeyDef>> {
        let Some(data) = self.core.state.tables.get(&table) else { return Ok(None) };
        let same: Vec<(KeyDef, RowId)> = data
            .same_keys(values)
            .flat_map(|(key, rows)| rows.iter().filter(|id| !except(**id)).map(|id| (key.clone(), *id)))
            .collect();
        for (key, id) in same {
            let resource = Resource::Row(table, id);
            if self.core.locks.is_contended(self.transaction(), &resource) {
                self.lock(resource, LockMode::S, LockDuration::Statement)?;
            }
            let row = self.state().tables.get(&table).and_then(|data| data.get(id));
            if row.is_some_and(|row| row.deleted_by.is_none()) {
                return Ok(Some(key));
            }
        }
        Ok(None)
    }

    fn duplicate(&self, table: TableKey, key: &KeyDef, values: &[Value]) -> SqlError {
        let table = self.table_title(table);
        let shown: Vec<String> = key.columns.iter().map(|column| shown(&values[*column])).collect();
        let shown = format!("({})", shown.join(", "));
        match (key.constraint, key.primary) {
            (true, true) => errors::duplicate_key(&table, &key.name, "PRIMARY KEY", &shown),
            (true, false) => errors::duplicate_key(&table, &key.name, "UNIQUE KEY", &shown),
            (false, _) => errors::duplicate_index_key(&table, &key.name, &shown),
        }
    }
}

/// A key value in a message.
fn shown(value: &Value) -> String {
    match value {
        Value::Null => "<NULL>".to_string(),
        Value::Bit(value) => u8::from(*value).to_string(),
        Value::TinyInt(value) => value.to_string(),
        Value::SmallInt(value) => value.to_string(),
        Value::Int(value) => value.to_string(),
        Value::BigInt(value) => value.to_string(),
        Value::Decimal(value) => value.to_string(),
        Value::Text(value) | Value::Xml(value) => value.to_string(),
        Value::Uuid(value) => value.to_string(),
        other => format!("{other:?}"),
    }
}

#[cfg(test)]
#[path = "rows_tests.rs"]
mod tests;
