//! Schema objects in general: names, look-up, creation, removal; and modules, whose text only the interpreter
//! reads.
//!
//! Queues and tables have files of their own, which use these.

use std::sync::Arc;
use std::time::Duration;

use super::schema_binding::Change;
use crate::engine::errors;
use crate::engine::instance::locks::{LockDuration, LockMode};
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::security::permission_rule::{self, can_see};
use crate::engine::security::principals;
use crate::engine::state::definitions::{ModuleDef, Object, ObjectKind, Permission, Securable};
use crate::engine::state::ids::{DatabaseId, FoldedName, ObjectKey, PrincipalId, SchemaId};
use crate::error::SqlError;
use crate::name_text::split_name;
use crate::value::Timestamp;

/// `tempdb`, where temporary objects live.
pub(in crate::engine) const TEMPDB: DatabaseId = DatabaseId(2);
/// The length to which the name of a temporary table is padded before its session suffix.
const TEMPORARY_NAME_LENGTH: usize = 116;

/// Name of a schema object as written.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct ObjectName {
    /// Database; `None` is the current one.
    pub database: Option<String>,
    /// Schema; `None` is the user's default schema, then `dbo`.
    pub schema: Option<String>,
    /// Name. `#name` is temporary and belongs to the session; `##name` is temporary and shared by all sessions.
    pub name: String,
}

impl ObjectName {
    /// A name without database and schema.
    pub(crate) fn plain(name: &str) -> ObjectName {
        ObjectName { name: name.to_string(), ..ObjectName::default() }
    }

    /// Parses a name of up to three parts.
    pub(crate) fn of_text(text: &str) -> Option<ObjectName> {
        let mut parts = split_name(text).filter(|parts| parts.len() <= 3)?;
        let mut next = || parts.pop().filter(|part| !part.is_empty());
        Some(ObjectName { name: next()?, schema: next(), database: next() })
    }

    pub(super) fn is_temporary(&self) -> bool {
        self.name.starts_with('#')
    }

    fn is_local(&self) -> bool {
        self.is_temporary() && !self.name.starts_with("##")
    }
}

impl std::fmt::Display for ObjectName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if let Some(database) = &self.database {
            write!(f, "{database}.")?;
        }
        match &self.schema {
            Some(schema) => write!(f, "{schema}.")?,
            None if self.database.is_some() => f.write_str(".")?,
            None => {}
        }
        f.write_str(&self.name)
    }
}

impl Tx<'_> {
    /// The object of that name, of any kind.
    ///
    /// # Errors
    /// 911 for an unknown database; 916 for a database that the principal cannot access.
    pub(crate) fn find_object(
        &self,
        name: &ObjectName,
    ) -> Result<Option<(ObjectKey, Arc<Object>)>, SqlError> {
        let database = self.database_of(name)?;
        let catalogs = self.database_state(database);
        let schemas = self.schemas_to_search(database, name);
        let find = |depth| {
            let folded = FoldedName::new(&self.stored_name(name, depth));
            schemas.iter().find_map(|schema| catalogs.objects.find(&(*schema, folded.clone())))
        };
        let found = if name.is_local() { (0..).map_while(find).last() } else { find(0) };
        Ok(found.map(|object| (ObjectKey::new(database, object.id), Arc::clone(object))))
    }

    /// The object that a name resolves to, of any kind.
    ///
    /// # Errors
    /// 208 when there is none; 5313 for a synonym whose object does not exist; 911, 916.
    pub(crate) fn resolve_object(&self, name: &ObjectName) -> Result<(ObjectKey, Arc<Object>), SqlError> {
        self.find_meant(name)?.ok_or_else(|| errors::invalid_object(&name.to_string()))
    }

    /// Adds a new object after checking its name and permissions, and locks it for the rest of the transaction.
    ///
    /// # Errors
    /// 2714 when the name is taken; 2760 for an unknown schema; 262 without `permission`; 911, 916, 3930.
    pub(super) fn create_object(
        &mut self,
        name: &ObjectName,
        permission: Permission,
        kind: ObjectKind,
    ) -> Op<ObjectKey> {
        self.require_writable()?;
        let database = self.database_of(name)?;
        let schema = self.schema_for_new(database, name)?;
        if !name.is_temporary() {
            self.require_create(database, schema, permission)?;
        }

        let objects = &self.database_state(database).objects;
        let find = |depth| objects.find(&(schema, FoldedName::new(&self.stored_name(name, depth))));
        // A temporary table hides those of the same name that callers have made.
        let depth = (0..)
            .map_while(find)
            .take_while(|it| name.is_local() && it.id < self.first_own_temporary)
            .count();
        let stored = self.stored_name(name, depth);
        if find(depth).is_some() {
            return Err(errors::name_taken(&name.name, taken_state(&kind)).into());
        }

        self.add_object(database, schema, &stored, kind)
    }

    /// Adds a new object whose name is known to be free, and locks it for the rest of the transaction.
    ///
    /// # Errors
    /// None of its own; blocks when others have the object locked.
    pub(in crate::engine) fn add_object(
        &mut self,
        database: DatabaseId,
        schema: SchemaId,
        name: &str,
        kind: ObjectKind,
    ) -> Op<ObjectKey> {
        let id = self.allocate::<Object>(database);
        let key = ObjectKey::new(database, id);
        self.lock_object(key, LockMode::X, LockDuration::Transaction)?;
        let now = self.now();
        let name = name.into();
        let object =
            Object { id, schema, name, owner: None, created: now, modified: now, is_system: false, kind };
        self.put(database, id, Some(Arc::new(object)));
        Ok(key)
    }

    /// Replaces the definition of an object and updates its modify date.
    pub(in crate::engine) fn change_object(&mut self, key: ObjectKey, kind: ObjectKind) {
        let Some(old) = self.state().object(key) else { return };
        let object = Object { kind, modified: self.next_modify_date(old), ..Object::clone(old) };
        self.put(key.database, key.object, Some(Arc::new(object)));
    }

    /// The `modify_date` for a change of an object: now, but at least one step of `datetime` after the last
    /// one, so that every change shows even if the clock has not moved.
    pub(in crate::engine) fn next_modify_date(&self, object: &Object) -> Timestamp {
        const DATETIME_STEP: Duration = Duration::from_nanos(3_333_400);
        self.now().max(object.modified.plus(DATETIME_STEP))
    }

    /// Removes an object and the permissions on it. The caller removes its content.
    pub(in crate::engine) fn remove_object(&mut self, key: ObjectKey) {
        self.drop_permissions_on(Securable::Object(key.database, key.object));
        self.put::<Object>(key.database, key.object, None);
    }

    /// CREATE (OR ALTER) of a module: procedure, view, function, trigger.
    ///
    /// # Errors
    /// 2714 when the name is taken and `or_alter` is off, 2010 when the other object is of another kind; 262,
    /// 2760, 3930.
    pub(crate) fn create_module(
        &mut self,
        name: &ObjectName,
        module: ModuleDef,
        permission: Permission,
        or_alter: bool,
    ) -> Op<ObjectKey> {
        if or_alter && self.find_object(name)?.is_some() {
            return self.alter_module(name, module);
        }
        self.check_binding(name, &module)?;
        self.create_object(name, permission, ObjectKind::Procedure(module))
    }

    /// ALTER of a module.
    ///
    /// # Errors
    /// 208 when there is none; 2010 when it is of another kind; 229 without ALTER on it; 3930.
    pub(crate) fn alter_module(&mut self, name: &ObjectName, module: ModuleDef) -> Op<ObjectKey> {
        self.require_writable()?;
        let (key, object) = self.resolve_object(name)?;
        match &object.kind {
            ObjectKind::Procedure(old) if old.kind == module.kind => {}
            _ => return Err(errors::other_kind(&name.name).into()),
        }
        self.require(Permission::Alter, Securable::Object(key.database, key.object))?;
        self.check_binding(name, &module)?;
        self.require_unbound(key, Change::DropOrAlter)?;
        self.lock_object(key, LockMode::X, LockDuration::Transaction)?;
        self.change_object(key, ObjectKind::Procedure(module));
        Ok(key)
    }

    /// The owner of an object.
    pub(crate) fn owner(&self, key: ObjectKey) -> Option<PrincipalId> {
        permission_rule::owner_of(self.state(), Securable::Object(key.database, key.object))
    }

    /// DROP of a module. `kind` is the word used in messages (`procedure`), and `is_kind` checks whether a module is of
    /// that kind.
    ///
    /// # Errors
    /// 3701 when there is no module of that kind or permission is missing; 3930.
    pub(crate) fn drop_module(
        &mut self,
        name: &ObjectName,
        kind: &str,
        is_kind: impl Fn(&ModuleDef) -> bool,
    ) -> Op<()> {
        self.require_writable()?;
        let key = self.droppable(
            name,
            kind,
            |object| matches!(object, ObjectKind::Procedure(module) if is_kind(module)),
        )?;
        self.lock_object(key, LockMode::X, LockDuration::Transaction)?;
        self.remove_triggers(key);
        self.remove_object(key);
        Ok(())
    }

    /// Finds an object that may be dropped. It must be of the expected kind, and the principal needs CONTROL on it or
    /// ALTER on its schema.
    ///
    /// # Errors
    /// 3701 when the object does not exist or permission is missing; 3705 for an object of another kind; 911, 916.
    pub(super) fn droppable(
        &self,
        name: &ObjectName,
        kind: &str,
        is_kind: impl Fn(&ObjectKind) -> bool,
    ) -> Result<ObjectKey, SqlError> {
        let refused = || errors::cannot_drop(kind, &name.to_string());
        let (key, object) = self.find_object(name)?.ok_or_else(refused)?;
        if !is_kind(&object.kind) {
            let known = can_see(self.state(), self.principal(), Securable::Object(key.database, key.object));
            let other = || errors::cannot_drop_as(kind, &name.to_string(), object.kind.title());
            return Err(if known { other() } else { refused() });
        }
        let own = self.has_permission(Permission::Control, Securable::Object(key.database, key.object));
        let schema = Securable::Schema(key.database, object.schema);
        if name.is_temporary() || own || self.has_permission(Permission::Alter, schema) {
            return self.require_unbound(key, Change::DropOrAlter).map(|()| key);
        }
        Err(refused())
    }

    /// The database that a name refers to.
    ///
    /// # Errors
    /// 911 for an unknown database; 916 for a database that the principal cannot access.
    pub(crate) fn database_of(&self, name: &ObjectName) -> Result<DatabaseId, SqlError> {
        if name.is_temporary() {
            return Ok(TEMPDB);
        }
        let Some(wanted) = name.database.as_deref().filter(|wanted| !wanted.is_empty()) else {
            return Ok(self.database());
        };
        let database =
            self.state().database_by_name(wanted).ok_or_else(|| errors::no_database(wanted))?.def.id;
        self.require_readable(database)?;
        let open = permission_rule::has_permission(
            self.state(),
            self.principal(),
            Permission::Connect,
            Securable::Database(database),
        );
        if open { Ok(database) } else { Err(errors::no_database_access(&self.login_name(), wanted)) }
    }

    /// The schema a new object goes into.
    ///
    /// # Errors
    /// 2760
    pub(super) fn schema_for_new(
        &self,
        database: DatabaseId,
        name: &ObjectName,
    ) -> Result<SchemaId, SqlError> {
        let default = self.default_schema(database);
        let wanted = name.schema.as_deref().filter(|wanted| !wanted.is_empty()).unwrap_or(&default);
        let schema = self.database_state(database).schemas.find(&FoldedName::new(wanted));
        schema.map(|schema| schema.id).ok_or_else(|| errors::no_schema(wanted))
    }

    /// Name of the schema that the object of that name is in, or would be created in.
    pub(crate) fn schema_name_of(&self, name: &ObjectName) -> Result<Arc<str>, SqlError> {
        let database = self.database_of(name)?;
        let schema = match self.find_object(name)? {
            Some((_, object)) => object.schema,
            None => self.schema_for_new(database, name)?,
        };
        let schema = self.database_state(database).schemas.get(schema);
        Ok(schema.map(|schema| Arc::clone(&schema.name)).unwrap_or_default())
    }

    /// Fails unless the principal may create objects of a kind in a schema.
    ///
    /// # Errors
    /// 262 without the database permission; 2760 without ALTER on the schema.
    pub(super) fn require_create(
        &self,
        database: DatabaseId,
        schema: SchemaId,
        permission: Permission,
    ) -> Result<(), SqlError> {
        self.require(permission, Securable::Database(database))?;
        if self.has_permission(Permission::Alter, Securable::Schema(database, schema)) {
            return Ok(());
        }
        let name = self.database_state(database).schemas.get(schema).map(|schema| Arc::clone(&schema.name));
        Err(errors::no_schema(name.as_deref().unwrap_or_default()))
    }

    /// Name of the login the principal acts with, for messages.
    pub(in crate::engine) fn login_name(&self) -> String {
        let login = self.principal().login.and_then(|login| self.state().logins.get(login));
        login.map_or_else(String::new, |login| login.name.to_string())
    }

    /// Name of the default schema of the principal in a database.
    fn default_schema(&self, database: DatabaseId) -> Arc<str> {
        let principal = self.principal();
        let user = if principal.database == database {
            Some(principal.user)
        } else {
            principal.login.and_then(|login| principals::user_of_login(self.state(), database, login))
        };
        let user = user.and_then(|user| self.database_state(database).users.get(user));
        user.map_or_else(|| "dbo".into(), |user| Arc::clone(&user.default_schema))
    }

    pub(super) fn schemas_to_search(&self, database: DatabaseId, name: &ObjectName) -> Vec<SchemaId> {
        let default = self.default_schema(database);
        let names = match name.schema.as_deref().filter(|schema| !schema.is_empty()) {
            Some(schema) => vec![schema],
            None => vec![&*default, "dbo"],
        };
        let schemas = &self.database_state(database).schemas;
        names.into_iter().filter_map(|name| Some(schemas.find(&FoldedName::new(name))?.id)).collect()
    }

    /// The name under which an object is stored. For a session's temporary object, it encodes the session and how many
    /// objects of the same name it hides.
    fn stored_name(&self, name: &ObjectName, depth: usize) -> String {
        let session = self.call().session.0;
        match depth {
            _ if !name.is_local() => name.name.clone(),
            0 => temporary_name(&name.name, session),
            _ => temporary_name(&format!("{:_<TEMPORARY_NAME_LENGTH$}{depth}", name.name), session),
        }
    }
}

/// The state of 2714 for the kind of object being created: queues as measured (M010), tables and triggers as captured.
fn taken_state(kind: &ObjectKind) -> u8 {
    match kind {
        ObjectKind::Queue(_) => 14,
        ObjectKind::Table(_) => 6,
        ObjectKind::Trigger(_) => 2,
        ObjectKind::Procedure(_)
        | ObjectKind::Sequence(_)
        | ObjectKind::Synonym(_)
        | ObjectKind::SecurityPolicy(_) => 3,
    }
}

/// Whether a stored name is that of a temporary object of the session.
pub(super) fn is_temporary_of(stored: &str, session: u64) -> bool {
    stored.starts_with('#') && !stored.starts_with("##") && stored.ends_with(&format!("{session:012X}"))
}

fn temporary_name(name: &str, session: u64) -> String {
    format!("{name:_<TEMPORARY_NAME_LENGTH$}{session:012X}")
}

#[cfg(test)]
#[path = "objects_tests.rs"]
mod tests;
