//! CREATE, ALTER and DROP TRIGGER, enabling and disabling triggers, and their order.

use std::sync::Arc;

use crate::engine::ddl::objects::{ObjectName, TEMPDB};
use crate::engine::errors;
use crate::engine::instance::locks::{LockDuration, LockMode};
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::definitions::{
    ModuleKind, Object, ObjectKind, Permission, RowAction, Securable, TableDef, TriggerDef, TriggerPlace,
};
use crate::engine::state::ids::{DatabaseId, FoldedName, ObjectId, ObjectKey, SchemaId, TableKey};
use crate::engine::tables::triggers::trigger_of;
use crate::error::SqlError;

/// How a trigger is defined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Definition {
    /// CREATE
    New,
    /// ALTER
    Known,
    /// CREATE OR ALTER
    Either,
}

impl Tx<'_> {
    /// CREATE, ALTER or CREATE OR ALTER TRIGGER. `def` specifies everything except the table, which is `table`.
    ///
    /// # Errors
    /// 8197 if the target is not a table, 2103 for a schema other than the table's, 2714 for a taken name, 208 for
    /// ALTER of a trigger that does not exist, 2110 when it belongs to another table, 2111 for a second INSTEAD OF
    /// trigger of one action; 229 without ALTER on the table, 3930.
    pub(crate) fn define_trigger(
        &mut self,
        name: &ObjectName,
        table: &ObjectName,
        def: TriggerDef,
        definition: Definition,
    ) -> Op<()> {
        self.require_writable()?;
        let found = self.find_object(table)?;
        let takes_it =
            |it: &Object| matches!(it.kind, ObjectKind::Table(_)) || (def.instead_of && is_view(it));
        let target = found.filter(|(key, object)| key.database != TEMPDB && takes_it(object));
        let (table_key, object) = target.ok_or_else(|| errors::no_trigger_target(&table.to_string()))?;

        self.require(Permission::Alter, Securable::Object(table_key.database, table_key.object))?;
        self.require_schema(name, table_key.database, object.schema)?;
        self.lock_object(table_key, LockMode::X, LockDuration::Transaction)?;

        let def = TriggerDef { table: table_key.object, ..def };
        let database = self.database_state(table_key.database);
        let known = database.objects.find(&(object.schema, FoldedName::new(&name.name))).cloned();
        let key = match (known, definition) {
            (None, Definition::Known) => {
                return Err(errors::invalid_object(&name.to_string()).state(6).into());
            }
            (Some(_), Definition::New) => return Err(errors::name_taken(&name.name, 2).into()),
            (Some(known), _) => Some(own_trigger(&known, table_key, name, &object.name)?),
            (None, _) => None,
        };
        self.refuse_second_instead_of(table_key, key, &def, name)?;

        match key {
            Some(key) => self.change_object(key, ObjectKind::Trigger(def)),
            None => {
                let kind = ObjectKind::Trigger(def);
                let trigger = self.add_object(table_key.database, object.schema, &name.name, kind)?;
                self.change_table(table_key, |def| def.triggers.push(trigger.object));
            }
        }
        Ok(())
    }

    /// DROP TRIGGER.
    ///
    /// # Errors
    /// 3701 when the trigger does not exist or the permission on its table is missing; 3930.
    pub(crate) fn drop_trigger(&mut self, name: &ObjectName) -> Op<()> {
        self.require_writable()?;
        let refused = || errors::cannot_drop("trigger", &name.to_string());
        let (key, trigger) = self.find_trigger(name)?.ok_or_else(refused)?;
        let table = ObjectKey::new(key.database, trigger.table);
        if !self.has_permission(Permission::Alter, Securable::Object(table.database, table.object)) {
            return Err(refused().into());
        }
        self.lock_object(table, LockMode::X, LockDuration::Transaction)?;
        self.change_table(table, |def| def.triggers.retain(|other| *other != key.object));
        self.remove_object(key);
        Ok(())
    }

    /// ENABLE or DISABLE TRIGGER, for the named triggers or all triggers of the table. `missing` creates the error for
    /// a name that is not a trigger of the table; in that case nothing is changed.
    ///
    /// # Errors
    /// 229 without ALTER on the table; the error from `missing`; 3930.
    pub(crate) fn switch_triggers(
        &mut self,
        table: TableKey,
        names: Option<&[ObjectName]>,
        enabled: bool,
        missing: impl Fn(&ObjectName) -> SqlError,
    ) -> Op<()> {
        self.require_writable()?;
        self.require(Permission::Alter, Securable::Object(table.database, table.object))?;
        self.lock_object(table, LockMode::X, LockDuration::Transaction)?;

        let wanted = match names {
            None => self.trigger_ids(table),
            Some(names) => {
                let of_table = |name: &ObjectName| match self.find_trigger(name)? {
                    Some((key, trigger)) if trigger.table == table.object => Ok(key.object),
                    _ => Err(missing(name)),
                };
                names.iter().map(of_table).collect::<Result<Vec<ObjectId>, SqlError>>()?
            }
        };

        for id in wanted {
            let key = ObjectKey::new(table.database, id);
            if let Some(trigger) = self.trigger(key).cloned() {
                self.change_object(key, ObjectKind::Trigger(TriggerDef { disabled: !enabled, ..trigger }));
            }
        }
        Ok(())
    }

    /// `sp_settriggerorder` for one action.
    ///
    /// # Errors
    /// 15165 for an unknown trigger, 15125 when the action does not fire it, 15133 for an INSTEAD OF trigger, 15130
    /// when the position is taken; 229, 3930.
    pub(crate) fn place_trigger(
        &mut self,
        name: &ObjectName,
        place: TriggerPlace,
        action: RowAction,
    ) -> Op<()> {
        self.require_writable()?;
        let title = name.to_string();
        let found = self.find_trigger(name)?.ok_or_else(|| errors::no_such_trigger(&title))?;
        let (key, mut trigger) = found;
        let table = ObjectKey::new(key.database, trigger.table);
        self.require(Permission::Alter, Securable::Object(table.database, table.object))?;

        let event = trigger.events.iter().position(|(event, _)| *event == action);
        let event = event.ok_or_else(|| errors::not_fired_by(&title, action.name()))?;
        if trigger.instead_of {
            return Err(errors::instead_of_has_no_order(&title).into());
        }

        let taken = self.triggers_of(table).any(|(other, def)| {
            other != key && place != TriggerPlace::Between && def.place(action) == Some(place)
        });
        if taken {
            return Err(errors::trigger_place_taken(action.name()).into());
        }

        self.lock_object(table, LockMode::X, LockDuration::Transaction)?;
        trigger.events[event].1 = place;
        self.change_object(key, ObjectKind::Trigger(trigger));
        Ok(())
    }

    fn find_trigger(&self, name: &ObjectName) -> Result<Option<(ObjectKey, TriggerDef)>, SqlError> {
        let found = self.find_object(name)?;
        Ok(found.and_then(|(key, object)| Some((key, trigger_of(&object)?.clone()))))
    }

    pub(super) fn change_table(&mut self, table: TableKey, change: impl FnOnce(&mut TableDef)) {
        let Some(mut def) = self.table_def(table).cloned() else { return };
        change(&mut def);
        self.change_object(table, ObjectKind::Table(def));
    }

    /// A trigger lives in the schema of its table.
    fn require_schema(
        &self,
        name: &ObjectName,
        database: DatabaseId,
        schema: SchemaId,
    ) -> Result<(), SqlError> {
        let Some(written) = name.schema.as_deref().filter(|schema| !schema.is_empty()) else { return Ok(()) };
        let named = self.database_state(database).schemas.find(&FoldedName::new(written));
        if named.is_some_and(|named| named.id == schema) {
            return Ok(());
        }
        Err(errors::trigger_in_other_schema(&name.to_string()))
    }

    fn refuse_second_instead_of(
        &self,
        table: TableKey,
        own: Option<ObjectKey>,
        def: &TriggerDef,
        name: &ObjectName,
    ) -> Result<(), SqlError> {
        if !def.instead_of {
            return Ok(());
        }
        let others = || self.triggers_of(table).filter(|(key, other)| Some(*key) != own && other.instead_of);
        let taken = def.events.iter().find(|(action, _)| others().any(|(_, it)| it.place(*action).is_some()));
        match taken {
            None => Ok(()),
            Some((action, _)) => Err(errors::second_instead_of(&name.to_string(), action.name())),
        }
    }
}

fn is_view(object: &Object) -> bool {
    matches!(&object.kind, ObjectKind::Procedure(module) if module.kind == ModuleKind::View)
}

/// The key of an object that is to be redefined as a trigger of the table.
fn own_trigger(
    known: &Arc<Object>,
    table: TableKey,
    name: &ObjectName,
    table_name: &str,
) -> Result<ObjectKey, SqlError> {
    let trigger = trigger_of(known).ok_or_else(|| errors::name_taken(&name.name, 2))?;
    if trigger.table != table.object {
        return Err(errors::trigger_of_other_table(&name.to_string(), table_name));
    }
    Ok(ObjectKey::new(table.database, known.id))
}
