//! Tables as objects: CREATE, ALTER, DROP, TRUNCATE, identity values. Rows are in `tables/rows.rs`.

use std::sync::Arc;

use super::objects::{ObjectName, TEMPDB, is_temporary_of};
use crate::engine::errors;
use crate::engine::instance::core::Core;
use crate::engine::instance::locks::{LockDuration, LockMode};
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::security::permission_rule::can_see;
use crate::engine::state::definitions::{Object, ObjectKind, Permission, Securable, TableColumn, TableDef};
use crate::engine::state::ids::{DatabaseId, ObjectId, ObjectKey, SessionId, TableKey};
use crate::engine::state::{Row, TableData};
use crate::error::SqlError;
use crate::value::{Timestamp, Value};

impl Tx<'_> {
    /// CREATE TABLE.
    ///
    /// # Errors
    /// 2714 when the name is taken; 2760 for an unknown schema; 262 without CREATE TABLE; 3930.
    pub(crate) fn create_table(&mut self, name: &ObjectName, mut def: TableDef) -> Op<TableKey> {
        def.number_columns();
        let data = TableData::new(&def);
        let key = self.create_object(name, Permission::CreateTable, ObjectKind::Table(def))?;
        self.put_table(key, Some(data));
        Ok(key)
    }

    /// The table of that name with its definition.
    ///
    /// # Errors
    /// 208 when the object does not exist or is not a table; 911, 916.
    pub(crate) fn resolve_table(&self, name: &ObjectName) -> Result<(TableKey, Arc<Object>), SqlError> {
        let (key, object) = self.resolve_object(name)?;
        match object.kind {
            ObjectKind::Table(_) => Ok((key, object)),
            _ => Err(errors::invalid_object(&name.to_string())),
        }
    }

    /// The table that TRUNCATE names.
    ///
    /// # Errors
    /// 4701 when the object does not exist; 4708 when it is not a table; 911, 916.
    pub(crate) fn table_to_truncate(&self, name: &ObjectName) -> Result<TableKey, SqlError> {
        let title = name.to_string();
        let (key, object) = self.find_object(name)?.ok_or_else(|| errors::cannot_truncate_missing(&title))?;
        match &object.kind {
            ObjectKind::Table(_) => Ok(key),
            other => Err(errors::cannot_truncate(&title, other.title())),
        }
    }

    /// The table that ALTER TABLE names.
    ///
    /// # Errors
    /// 4902 when the object does not exist; 4909 when it is not a table; 911, 916.
    pub(crate) fn table_to_alter(&self, name: &ObjectName) -> Result<(TableKey, Arc<Object>), SqlError> {
        let title = name.to_string();
        let (key, object) = self.find_object(name)?.ok_or_else(|| errors::cannot_alter_missing(&title))?;
        match &object.kind {
            ObjectKind::Table(_) => Ok((key, object)),
            other => Err(errors::cannot_alter_as_table(&title, other.title())),
        }
    }

    /// The definition of a table that exists.
    pub(crate) fn table_def(&self, table: TableKey) -> Option<&TableDef> {
        match &self.state().object(table)?.kind {
            ObjectKind::Table(def) => Some(def),
            _ => None,
        }
    }

    /// ALTER TABLE: replaces the definition, and converts each row to the new shape with `convert`.
    ///
    /// # Errors
    /// 229 without ALTER; 2627 or 2601 when the new definition causes duplicate keys; any error from `convert`; 3930.
    pub(crate) fn alter_table(
        &mut self,
        table: TableKey,
        mut def: TableDef,
        mut convert: impl FnMut(&[Value]) -> Result<Vec<Value>, SqlError>,
    ) -> Op<()> {
        self.require_writable()?;
        self.require(Permission::Alter, Securable::Object(table.database, table.object))?;
        self.lock_object(table, LockMode::X, LockDuration::Transaction)?;
        def.number_columns();
        self.require_unbound_columns(table, &def)?;

        let mut data = TableData::new(&def);
        let Some(old) = self.state().tables.get(&table) else { return Ok(()) };
        data.set_last_identity(old.last_identity());
        for (id, row) in old.iter() {
            // Indexes compare text in the collation that it carries.
            let stored = |(value, column): (Value, &TableColumn)| match value {
                Value::Text(text) => Value::Text(text.with_collation(column.column.collation)),
                other => other,
            };
            let values = convert(&row.values)?.into_iter().zip(&def.columns).map(stored).collect();
            data.put(id, Some(Arc::new(Row { deleted_by: row.deleted_by, ..Row::new(values) })));
        }

        self.change_object(table, ObjectKind::Table(def));
        self.put_table(table, Some(data));
        self.check_all_keys(table)
    }

    /// DROP TABLE.
    ///
    /// # Errors
    /// 3701 when there is no such table or permission is missing; 3726 when other tables refer to it; 3930.
    pub(crate) fn drop_table(&mut self, name: &ObjectName) -> Op<()> {
        self.require_writable()?;
        let key = self.droppable(name, "table", |kind| matches!(kind, ObjectKind::Table(_)))?;
        if let Some(constraint) = self.foreign_reference_to(key) {
            return Err(errors::dropped_table_is_referenced(&name.to_string(), &constraint).into());
        }
        self.lock_object(key, LockMode::X, LockDuration::Transaction)?;
        self.remove_triggers(key);
        self.put_table(key, None);
        self.put_changes(key, None);
        self.remove_object(key);
        Ok(())
    }

    /// Drops a temporary table, unless the name now refers to a table that a caller of the running program created.
    pub(crate) fn drop_own_temporary(&mut self, name: &ObjectName) -> Op<()> {
        match self.find_object(name)? {
            Some((key, _)) if key.object >= self.first_own_temporary => self.drop_table(name),
            _ => Ok(()),
        }
    }

    /// TRUNCATE TABLE: removes all rows and resets the identity counter.
    ///
    /// # Errors
    /// 229 without ALTER; 3930.
    pub(crate) fn truncate_table(&mut self, table: TableKey) -> Op<()> {
        self.require_writable()?;
        self.require_on_table(Permission::Alter, table)?;
        if let Some(constraint) = self.foreign_reference_to(table) {
            return Err(errors::truncated_table_is_referenced(&self.table_title(table), &constraint).into());
        }
        self.lock_object(table, LockMode::X, LockDuration::Transaction)?;
        let Some(def) = self.table_def(table) else { return Ok(()) };
        let data = TableData::new(def);
        self.put_table(table, Some(data));
        self.note_truncation(table);
        Ok(())
    }

    /// The next value for `rowversion` columns of the table's database. It is consumed even if the statement is undone.
    pub(crate) fn next_row_version(&mut self, database: DatabaseId) -> u64 {
        let Some(database) = self.core.state.databases.get_mut(&database) else { return 0 };
        database.row_version += 1;
        database.row_version
    }

    /// `@@DBTS`
    pub(crate) fn last_row_version(&self) -> u64 {
        self.database_state(self.database()).row_version
    }

    /// DBCC CHECKIDENT .. RESEED. A table that never had a row starts with the new value; any other table continues
    /// after it. Without a value, the counter catches up with the rows.
    ///
    /// # Errors
    /// 229 without ALTER.
    pub(crate) fn reseed(&mut self, table: TableKey, value: Option<i64>) -> Op<()> {
        self.require_on_table(Permission::Alter, table)?;
        let Some((place, (_, increment))) = self.table_def(table).and_then(TableDef::identity) else {
            return Ok(());
        };
        let Some(data) = self.core.state.tables.get_mut(&table) else { return Ok(()) };
        if let Some(value) = value {
            let unused = data.writes().total == 0;
            data.set_last_identity(Some(if unused { value.saturating_sub(increment) } else { value }));
            return Ok(());
        }
        let used: Vec<i64> = data.iter().filter_map(|(_, row)| row.values[place].whole_number()).collect();
        used.into_iter().for_each(|value| self.note_identity(table, value));
        Ok(())
    }

    /// The next value of a table's identity column; `None` if it has none. A value is used up even when the
    /// statement is undone, unless it is beyond the column's type.
    pub(crate) fn next_identity(&mut self, table: TableKey) -> Option<i64> {
        let def = self.table_def(table)?;
        let (place, (seed, increment)) = def.identity()?;
        let ty = def.columns[place].column.ty;
        let data = self.core.state.tables.get_mut(&table)?;
        let next = data.last_identity().map_or(seed, |last| last.saturating_add(increment));
        if ty.holds(next) {
            data.set_last_identity(Some(next));
        }
        Some(next)
    }

    /// Records a value written into the identity column under IDENTITY_INSERT. Later values continue from the greatest.
    pub(crate) fn note_identity(&mut self, table: TableKey, value: i64) {
        let Some((_, (_, increment))) = self.table_def(table).and_then(TableDef::identity) else { return };
        let Some(data) = self.core.state.tables.get_mut(&table) else { return };
        let further =
            data.last_identity().is_none_or(|last| if increment < 0 { value < last } else { value > last });
        if further {
            data.set_last_identity(Some(value));
        }
    }

    /// Fails unless the principal has a permission on a table. A session may always use its own temporary tables.
    ///
    /// # Errors
    /// 229
    pub(crate) fn require_on_table(&self, permission: Permission, table: TableKey) -> Result<(), SqlError> {
        if table.database == TEMPDB && self.is_own_temporary(table) {
            return Ok(());
        }
        self.require(permission, Securable::Object(table.database, table.object))
    }

    /// An object, if the principal may see its metadata. Ownership chains do not apply to metadata (documented).
    pub(crate) fn visible_object(&self, key: ObjectKey) -> Option<&Arc<Object>> {
        let object = self.state().object(key)?;
        let is_visible = (key.database == TEMPDB && self.is_own_temporary(key))
            || can_see(self.state(), self.principal(), Securable::Object(key.database, key.object));
        is_visible.then_some(object)
    }

    /// Name of a table for messages: `schema.table`.
    pub(crate) fn table_title(&self, table: TableKey) -> String {
        let Some(object) = self.state().object(table) else { return String::new() };
        let schema = self.database_state(table.database).schemas.get(object.schema);
        format!("{}.{}", schema.map_or("", |schema| &*schema.name), object.name)
    }

    fn is_own_temporary(&self, table: TableKey) -> bool {
        let name = self.state().object(table).map(|object| &object.name);
        name.is_some_and(|name| name.starts_with("##") || is_temporary_of(name, self.call().session.0))
    }
}

impl Core {
    /// The id that the next temporary table will get.
    pub(crate) fn next_temporary_id(&self) -> ObjectId {
        self.state.database(TEMPDB).map_or(ObjectId(0), |tempdb| tempdb.objects.next_id())
    }

    /// Drops the temporary tables of a session that ends or is reset.
    pub(in crate::engine) fn drop_temporary_tables(&mut self, session: SessionId, now: Timestamp) {
        let Some(tempdb) = self.state.database(TEMPDB) else { return };
        let own = tempdb.objects.iter().filter(|object| is_temporary_of(&object.name, session.0));
        let keys: Vec<ObjectKey> = own.map(|object| ObjectKey::new(TEMPDB, object.id)).collect();
        if keys.is_empty() {
            return;
        }
        let dropped = self.background(TEMPDB, now, |tx| {
            for key in keys {
                tx.put_table(key, None);
                tx.remove_object(key);
            }
            Ok(())
        });
        assert!(dropped.is_ok(), "dropping takes no locks and delivers nothing");
    }
}
