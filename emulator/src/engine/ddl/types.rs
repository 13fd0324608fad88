//! CREATE and DROP TYPE, and what depends on a type.

use std::sync::Arc;

use super::objects::ObjectName;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::DatabaseEntity;
use crate::engine::state::definitions::{
    Object, ObjectKind, Permission, Securable, TableDef, TypeReference, UserType, UserTypeKind,
};
use crate::engine::state::ids::{DatabaseId, FoldedName, SchemaId};
use crate::error::SqlError;

impl Tx<'_> {
    /// CREATE TYPE.
    ///
    /// # Errors
    /// 219 when the name is taken; 262, 2760, 3930.
    pub(crate) fn create_type(&mut self, name: &ObjectName, mut kind: UserTypeKind) -> Op<()> {
        self.require_writable()?;
        let database = self.database();
        let schema = self.schema_for_new(database, name)?;
        self.require_create(database, schema, Permission::CreateType)?;
        if self.database_state(database).types.find(&(schema, FoldedName::new(&name.name))).is_some() {
            return Err(SqlError::new(219, format!("there is a type '{name}' already")).into());
        }
        if let UserTypeKind::Table(def) = &mut kind {
            Arc::make_mut(def).number_columns();
        }
        let id = self.allocate::<UserType>(database);
        let object = self.allocate::<Object>(database);
        let name = name.name.as_str().into();
        self.put(database, id, Some(Arc::new(UserType { id, schema, name, object, kind })));
        Ok(())
    }

    /// DROP TYPE.
    ///
    /// # Errors
    /// 218 when the type does not exist or permission is missing; 3732 while it is in use; 3930.
    pub(crate) fn drop_type(&mut self, name: &ObjectName) -> Op<()> {
        self.require_writable()?;
        let database = self.database();
        let found = self.find_type(database, name);
        let found = found.filter(|it| self.may_drop(Securable::Type(database, it.id), it.schema));
        let missing = || SqlError::new(218, format!("there is no type '{name}', or no right to drop it"));
        let id = found.ok_or_else(missing)?.id;
        if let Some(dependent) = self.dependent(|reference| reference == TypeReference::User(id)) {
            let text = format!("the type '{name}' cannot be dropped while '{dependent}' uses it");
            return Err(SqlError::new(3732, text).into());
        }
        self.drop_permissions_on(Securable::Type(database, id));
        self.put::<UserType>(database, id, None);
        Ok(())
    }

    /// The alias or table type of that name.
    pub(crate) fn find_type(&self, database: DatabaseId, name: &ObjectName) -> Option<Arc<UserType>> {
        self.find_in_schema(database, name)
    }

    /// A name without a schema is looked up in the running module's schema, then the default schema, then `dbo`.
    pub(super) fn find_in_schema<T>(&self, database: DatabaseId, name: &ObjectName) -> Option<Arc<T>>
    where
        T: DatabaseEntity<Name = (SchemaId, FoldedName)>,
    {
        let catalog = T::catalog(self.state().database(database).filter(|_| name.database.is_none())?);
        let module = self.module().filter(|module| module.database == database && name.schema.is_none());
        let own = module.and_then(|module| self.state().object(module)).map(|module| module.schema);
        let mut schemas = own.into_iter().chain(self.schemas_to_search(database, name));
        schemas.find_map(|schema| catalog.find(&(schema, FoldedName::new(&name.name)))).cloned()
    }

    /// Dropping requires CONTROL on the securable or ALTER on its schema.
    pub(super) fn may_drop(&self, securable: Securable, schema: SchemaId) -> bool {
        self.has_permission(Permission::Control, securable)
            || self.has_permission(Permission::Alter, Securable::Schema(self.database(), schema))
    }

    /// Name of a table, table type or module with a column or parameter of such a type.
    pub(super) fn dependent(&self, is_meant: impl Fn(TypeReference) -> bool) -> Option<&str> {
        let in_table = |def: &TableDef| def.columns.iter().filter_map(|it| it.reference).any(&is_meant);
        let all = self.database_state(self.database());
        let objects = all.objects.iter().filter(|object| match &object.kind {
            ObjectKind::Table(def) => in_table(def),
            ObjectKind::Procedure(def) => def.signature.iter().filter_map(|it| it.reference).any(&is_meant),
            _ => false,
        });
        let types =
            all.types.iter().filter(|it| matches!(&it.kind, UserTypeKind::Table(def) if in_table(def)));
        objects.map(|it| &*it.name).chain(types.map(|it| &*it.name)).next()
    }
}
