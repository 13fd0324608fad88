//! ALTER SCHEMA ... TRANSFER and `sp_rename`: move an existing schema object to another schema, or rename it (M023).
//!
//! Ids do not change, so references to the object stay valid: a queue keeps its services, messages and notifications.

use std::sync::Arc;

use super::objects::ObjectName;
use super::schema_binding::Change;
use crate::engine::errors;
use crate::engine::instance::locks::{LockDuration, LockMode};
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::definitions::{Object, ObjectKind, Permission, Securable};
use crate::engine::state::ids::{FoldedName, ObjectKey, SchemaId};
use crate::error::SqlError;

impl Tx<'_> {
    /// ALTER SCHEMA ... TRANSFER. The permissions on the object are dropped.
    ///
    /// # Errors
    /// 15151 when schema or object are missing or may not be changed; 15347 for a trigger, which follows its
    /// table; 15349 for a shipped object; 15530 when the schema has the name already; 3930.
    pub(crate) fn transfer_object(&mut self, schema: &str, name: &ObjectName) -> Op<()> {
        self.require_writable()?;
        let database = self.database();

        let refused = || errors::not_found_or_denied("alter", "schema", schema);
        let schemas = &self.database_state(database).schemas;
        let target = schemas.find(&FoldedName::new(schema)).map(|schema| schema.id).ok_or_else(refused)?;
        if !self.has_permission(Permission::Alter, Securable::Schema(database, target)) {
            return Err(refused().into());
        }

        let missing = || errors::not_found_or_denied("find", "object", &name.name);
        let (key, object) = self.find_object(name)?.ok_or_else(missing)?;
        let securable = Securable::Object(key.database, key.object);
        if key.database != database || !self.has_permission(Permission::Control, securable) {
            return Err(missing().into());
        }
        if matches!(object.kind, ObjectKind::Trigger(_)) {
            return Err(errors::cannot_transfer_child().into());
        }
        if object.is_system {
            return Err(errors::cannot_transfer_shipped().into());
        }

        if object.schema == target {
            return Ok(());
        }
        if self.is_taken(key, target, &object.name) {
            return Err(errors::object_exists(&object.name).into());
        }
        self.require_unbound(key, Change::Transfer)?;

        self.lock_object(key, LockMode::X, LockDuration::Transaction)?;
        self.drop_permissions_on(securable);
        self.put_object(key, Object { schema: target, ..Object::clone(&object) });

        for trigger in self.trigger_ids(key) {
            let key = ObjectKey::new(database, trigger);
            let Some(trigger) = self.state().object(key).cloned() else { continue };
            self.put_object(key, Object { schema: target, ..Object::clone(&trigger) });
        }
        Ok(())
    }

    /// sp_rename of a schema object.
    ///
    /// # Errors
    /// 15001 for a shipped object; 15225 without ALTER on it; 15335 when the name is taken; 3930.
    pub(crate) fn rename_object(&mut self, key: ObjectKey, new_name: &str) -> Op<()> {
        self.require_writable()?;
        let Some(object) = self.state().object(key).cloned() else { return Ok(()) };
        if object.is_system {
            return Err(errors::cannot_rename_shipped(&object.name).into());
        }
        self.require_rename(key)?;
        self.require_unbound(key, Change::Rename)?;
        if self.is_taken(key, object.schema, new_name) {
            return Err(errors::new_name_taken(new_name, "object").into());
        }
        self.lock_object(key, LockMode::X, LockDuration::Transaction)?;
        self.put_object(key, Object { name: new_name.into(), ..Object::clone(&object) });
        Ok(())
    }

    /// Fails unless the principal may rename an object or its parts.
    ///
    /// # Errors
    /// 15225, as for an object that is missing.
    pub(crate) fn require_rename(&self, key: ObjectKey) -> Result<(), SqlError> {
        if self.has_permission(Permission::Alter, Securable::Object(key.database, key.object)) {
            return Ok(());
        }
        let name = self.state().object(key).map(|object| object.name.to_string()).unwrap_or_default();
        Err(errors::nothing_to_rename(&name, None))
    }

    /// Whether another object of the schema has the name.
    fn is_taken(&self, key: ObjectKey, schema: SchemaId, name: &str) -> bool {
        let objects = &self.database_state(key.database).objects;
        objects.find(&(schema, FoldedName::new(name))).is_some_and(|other| other.id != key.object)
    }

    fn put_object(&mut self, key: ObjectKey, object: Object) {
        let object = Object { modified: self.next_modify_date(&object), ..object };
        self.put(key.database, key.object, Some(Arc::new(object)));
        self.push_effect(crate::engine::state::definitions::Effect::CatalogChanged);
    }
}
