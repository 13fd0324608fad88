//! Change tracking: which tables are tracked, how transactions record row changes, and how a commit publishes them.
//!
//! A transaction records its changes in its log, so a rollback discards them. The commit allocates one version for each
//! affected database. A table that is not tracked costs one map lookup.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use super::tracking_errors as errors;
use crate::engine::instance::core::Core;
use crate::engine::instance::locks::{LockDuration, LockMode};
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::change_history::{ChangeHistory, NetChange, RowChange, TrackedChange};
use crate::engine::state::definitions::{
    ChangeRetention, Database, KeyDef, RetentionUnit, RowAction, TableDef,
};
use crate::engine::state::ids::{DatabaseId, TableKey};
use crate::engine::state::{State, same_row_key};
use crate::error::SqlError;
use crate::value::{Timestamp, Value};

/// How many keys of a table are remembered. The oldest are removed first, as if their retention period had expired.
const MOST_KEYS: usize = 1_000_000;

/// ALTER DATABASE .. SET CHANGE_TRACKING.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ChangeTrackingOption {
    /// `= ON [(..)]`
    On(RetentionChange),
    /// `= OFF`
    Off,
    /// `(..)`: the options of a database that is tracked.
    Change(RetentionChange),
}

/// The retention options that a statement names. The others keep their values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct RetentionChange {
    /// CHANGE_RETENTION.
    pub retention: Option<(u32, RetentionUnit)>,
    /// AUTO_CLEANUP.
    pub auto_cleanup: Option<bool>,
}

impl RetentionChange {
    fn of(self, before: ChangeRetention) -> ChangeRetention {
        let (period, unit) = self.retention.unwrap_or((before.period, before.unit));
        ChangeRetention { period, unit, auto_cleanup: self.auto_cleanup.unwrap_or(before.auto_cleanup) }
    }
}

/// A tracked table (`sys.change_tracking_tables`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TrackedTable {
    /// The table.
    pub table: TableKey,
    /// TRACK_COLUMNS_UPDATED.
    pub columns: bool,
    /// The version at which tracking began.
    pub begin_version: i64,
    /// The version up to which changes were forgotten.
    pub cleanup_version: Option<i64>,
}

impl TrackedTable {
    /// The oldest version since which all changes are known.
    pub(crate) fn min_valid_version(&self) -> i64 {
        self.cleanup_version.map_or(self.begin_version, |version| version.max(self.begin_version))
    }
}

impl State {
    /// The tables of a database that are tracked.
    pub(crate) fn tracked_tables(&self, database: DatabaseId) -> impl Iterator<Item = TrackedTable> {
        let of_database = self.changes.keys().filter(move |table| table.database == database);
        of_database.filter_map(|table| self.tracked_table(*table))
    }

    /// How a table is tracked, if it is.
    pub(crate) fn tracked_table(&self, table: TableKey) -> Option<TrackedTable> {
        let history = self.changes.get(&table)?;
        Some(TrackedTable {
            table,
            columns: history.tracks_columns(),
            begin_version: history.begin(),
            cleanup_version: history.cleaned_up(),
        })
    }

    /// Whether changes of the table are tracked.
    pub(crate) fn is_tracked(&self, table: TableKey) -> bool {
        self.changes.contains_key(&table)
    }
}

impl Tx<'_> {
    /// Computes a database's new change tracking setting.
    ///
    /// # Errors
    /// 5088 when it is on already; 5089 when it is off; 5090 for system databases; 22115 while tables are
    /// tracked.
    pub(in crate::engine) fn changed_tracking(
        &self,
        database: &Database,
        option: ChangeTrackingOption,
    ) -> Result<Option<ChangeRetention>, SqlError> {
        if database.is_system() {
            return Err(errors::system_database(&database.name));
        }
        match (option, database.change_tracking) {
            (ChangeTrackingOption::On(_), Some(_)) => Err(errors::database_tracked_already(&database.name)),
            (ChangeTrackingOption::On(change), None) => Ok(Some(change.of(ChangeRetention::default()))),
            (ChangeTrackingOption::Off, None) => Err(errors::database_tracks_nothing(&database.name, 1)),
            (ChangeTrackingOption::Change(_), None) => {
                Err(errors::database_tracks_nothing(&database.name, 2))
            }
            (ChangeTrackingOption::Change(change), Some(before)) => Ok(Some(change.of(before))),
            (ChangeTrackingOption::Off, Some(_)) => match self.state().tracked_tables(database.id).next() {
                Some(_) => Err(errors::tables_still_tracked(&database.name)),
                None => Ok(None),
            },
        }
    }

    /// ALTER TABLE .. ENABLE CHANGE_TRACKING.
    ///
    /// # Errors
    /// 1718 when the database is not tracked; 4996 when the table is; 4997 without a primary key; 3930.
    pub(crate) fn enable_change_tracking(&mut self, table: TableKey, columns: bool) -> Op<()> {
        self.require_writable()?;
        self.lock_object(table, LockMode::X, LockDuration::Transaction)?;

        let title = self.table_title(table);
        let database = self.database_state(table.database);
        if database.def.change_tracking.is_none() {
            return Err(errors::database_not_tracked(&database.def.name, &title).into());
        }
        if self.state().is_tracked(table) {
            return Err(errors::tracked_already(&title).into());
        }
        if self.table_def(table).and_then(TableDef::primary_key).is_none() {
            return Err(errors::no_key_to_track(&title).into());
        }

        let history = ChangeHistory::new(columns, database.change_version);
        self.put_changes(table, Some(history));
        // Other transactions may commit before this one, and this one's earlier changes are not tracked.
        self.transaction.log.push_change(table, TrackedChange::Restart);
        Ok(())
    }

    /// ALTER TABLE .. DISABLE CHANGE_TRACKING.
    ///
    /// # Errors
    /// 4998 when the table is not tracked; 3930.
    pub(crate) fn disable_change_tracking(&mut self, table: TableKey) -> Op<()> {
        self.require_writable()?;
        self.lock_object(table, LockMode::X, LockDuration::Transaction)?;
        if !self.state().is_tracked(table) {
            return Err(errors::not_tracked(&self.table_title(table)).into());
        }
        self.put_changes(table, None);
        Ok(())
    }

    /// The version of the last transaction that changed a tracked table of the current database; `None` where
    /// nothing is tracked.
    pub(crate) fn change_version(&self) -> Option<i64> {
        let database = self.database_state(self.database());
        database.def.change_tracking.map(|_| database.change_version)
    }

    /// Sets the WITH CHANGE_TRACKING_CONTEXT value of the running statement.
    pub(crate) fn set_change_context(&mut self, context: Option<Bytes>) {
        self.change_context = context;
    }

    /// The net changes of a table since a version, or all that are known. Only committed changes are returned, at any
    /// isolation level.
    pub(crate) fn tracked_changes(&self, table: TableKey, version: Option<i64>) -> Vec<NetChange> {
        let (Some(history), Some(def)) = (self.state().changes.get(&table), self.table_def(table)) else {
            return Vec::new();
        };
        let mut changes: Vec<NetChange> = history.since(version).collect();
        for change in &mut changes {
            if change.columns.as_ref().is_some_and(|columns| is_all_but_key(def, columns)) {
                change.columns = None;
            }
        }
        changes
    }

    /// Version and context of the last change of a row.
    pub(crate) fn last_change(&self, table: TableKey, key: &[Value]) -> Option<(i64, Option<Bytes>)> {
        self.state().changes.get(&table)?.last_of(key)
    }

    /// Notes that a row was inserted or deleted.
    pub(super) fn note_change(&mut self, table: TableKey, action: RowAction, row: &[Value]) {
        if !self.state().is_tracked(table) {
            return;
        }
        let Some(key) = self.table_def(table).and_then(TableDef::primary_key) else { return };
        let key = key_of(key, row);
        self.push_row_change(table, key, action, None);
    }

    /// Records that rows were updated in the `named` columns, given each row's old and new values. A change of key
    /// counts as a delete and an insert. All deletes are recorded before the first insert.
    pub(super) fn note_updates<'r>(
        &mut self,
        table: TableKey,
        rows: impl Iterator<Item = (&'r [Value], &'r [Value])>,
        named: &[usize],
    ) {
        let Some(history) = self.state().changes.get(&table) else { return };
        let Some(def) = self.table_def(table) else { return };
        let Some(primary) = def.primary_key().cloned() else { return };

        let names_key = named.iter().any(|place| primary.columns.contains(place));
        let columns: Option<Arc<[u16]>> = (history.tracks_columns() && !names_key)
            .then(|| named.iter().filter_map(|place| Some(def.columns.get(*place)?.id)).collect());

        let mut moved = Vec::new();
        for (before, after) in rows {
            let after = key_of(&primary, after);
            let before = if names_key { key_of(&primary, before) } else { Arc::clone(&after) };
            if names_key && !same_row_key(&before, &after) {
                self.push_row_change(table, before, RowAction::Delete, None);
                moved.push(after);
            } else {
                self.push_row_change(table, after, RowAction::Update, columns.clone());
            }
        }

        for key in moved {
            self.push_row_change(table, key, RowAction::Insert, None);
        }
    }

    /// Records that a table was truncated, without recording its individual rows.
    pub(in crate::engine) fn note_truncation(&mut self, table: TableKey) {
        if self.state().is_tracked(table) {
            self.transaction.log.push_change(table, TrackedChange::Restart);
        }
    }

    fn push_row_change(
        &mut self,
        table: TableKey,
        key: Arc<[Value]>,
        action: RowAction,
        columns: Option<Arc<[u16]>>,
    ) {
        let change = RowChange { key, action, columns, context: self.change_context.clone() };
        self.transaction.log.push_change(table, TrackedChange::Row(change));
    }
}

impl Core {
    /// Publishes the changes of a committing transaction, under one version for each database.
    pub(in crate::engine) fn publish_changes(
        &mut self,
        changes: Vec<(TableKey, TrackedChange)>,
        now: Timestamp,
    ) {
        let mut drawn: BTreeMap<DatabaseId, i64> = BTreeMap::new();
        for (table, change) in changes {
            let State { changes: histories, databases, .. } = &mut self.state;
            let (Some(history), Some(database)) =
                (histories.get_mut(&table), databases.get_mut(&table.database))
            else {
                continue;
            };
            match change {
                TrackedChange::Restart => history.restart(database.change_version),
                TrackedChange::Row(change) => {
                    let version = *drawn.entry(table.database).or_insert_with(|| {
                        database.change_version += 1;
                        database.change_version
                    });
                    history.note(&change, version, now);
                    let age = database.def.change_tracking.and_then(|retention| retention.age());
                    history.forget(age.map_or(Timestamp(i64::MIN), |age| now.minus(age)), MOST_KEYS);
                }
            }
        }
    }
}

fn key_of(key: &KeyDef, row: &[Value]) -> Arc<[Value]> {
    key.columns.iter().map(|place| row[*place].clone()).collect()
}

/// Whether the columns are all those that do not belong to the primary key: then no list of them is kept.
fn is_all_but_key(def: &TableDef, changed: &[u16]) -> bool {
    let in_key = |place: &usize| def.primary_key().is_some_and(|key| key.columns.contains(place));
    let mut others = def.columns.iter().enumerate().filter(|(place, _)| !in_key(place));
    others.all(|(_, column)| changed.contains(&column.id))
}
