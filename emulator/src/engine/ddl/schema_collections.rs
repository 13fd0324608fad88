//! CREATE, ALTER and DROP XML SCHEMA COLLECTION.

use std::sync::Arc;

use super::objects::ObjectName;
use crate::engine::errors;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::definitions::{Permission, SchemaCollection, Securable, TypeReference};
use crate::engine::state::ids::{DatabaseId, FoldedName};
use crate::error::SqlError;
use crate::xml::Schemas;

impl Tx<'_> {
    /// CREATE XML SCHEMA COLLECTION of the schemas in a text.
    ///
    /// # Errors
    /// 6348 when the name is taken; any error in the schemas; 262, 2760, 3930.
    pub(crate) fn create_schema_collection(&mut self, name: &ObjectName, text: &str) -> Op<()> {
        self.require_writable()?;
        let database = self.database();
        let schema = self.schema_for_new(database, name)?;
        self.require_create(database, schema, Permission::CreateXmlSchemaCollection)?;
        let known = &self.database_state(database).schema_collections;
        if known.find(&(schema, FoldedName::new(&name.name))).is_some() {
            return Err(SqlError::new(6348, format!("there is a collection '{name}' already")).into());
        }
        let schemas = Arc::new(Schemas::compile(None, text).map_err(SqlError::from)?);
        let id = self.allocate::<SchemaCollection>(database);
        let now = self.now();
        let name = name.name.as_str().into();
        self.put_definition(id, SchemaCollection { id, schema, name, created: now, modified: now, schemas });
        Ok(())
    }

    /// ALTER XML SCHEMA COLLECTION .. ADD.
    ///
    /// # Errors
    /// 6347 when the collection does not exist or permission is missing; any error in the schemas; 3930.
    pub(crate) fn add_to_schema_collection(&mut self, name: &ObjectName, text: &str) -> Op<()> {
        self.require_writable()?;
        let missing =
            || SqlError::new(6347, format!("there is no collection '{name}', or no right to alter it"));
        let old = self.permitted_collection(name, Permission::Alter).ok_or_else(missing)?;
        let schemas = Arc::new(Schemas::compile(Some(&old.schemas), text).map_err(SqlError::from)?);
        let new = SchemaCollection { modified: self.now(), schemas, ..SchemaCollection::clone(&old) };
        self.put_definition(old.id, new);
        Ok(())
    }

    /// DROP XML SCHEMA COLLECTION.
    ///
    /// # Errors
    /// 15151 when the collection does not exist or permission is missing; 6328 while it is in use; 3930.
    pub(crate) fn drop_schema_collection(&mut self, name: &ObjectName) -> Op<()> {
        self.require_writable()?;
        let database = self.database();
        let found = self.find_schema_collection(database, name);
        let found = found.filter(|it| self.may_drop(Securable::SchemaCollection(database, it.id), it.schema));
        let missing = || errors::not_found_or_denied("drop", "xml schema collection", &name.to_string());
        let id = found.ok_or_else(missing)?.id;
        let is_meant = |it| matches!(it, TypeReference::Xml { collection, .. } if collection == id);
        let message_type =
            self.database_state(database).message_types.iter().find(|it| it.collection == Some(id));
        if let Some(dependent) = self.dependent(is_meant).or(message_type.map(|it| &*it.name)) {
            let text = format!("the collection '{name}' cannot be dropped while '{dependent}' uses it");
            return Err(SqlError::new(6328, text).into());
        }
        self.drop_permissions_on(Securable::SchemaCollection(database, id));
        self.drop_definition::<SchemaCollection>(id);
        Ok(())
    }

    /// The collection of that name.
    pub(crate) fn find_schema_collection(
        &self,
        database: DatabaseId,
        name: &ObjectName,
    ) -> Option<Arc<SchemaCollection>> {
        self.find_in_schema(database, name)
    }

    /// The collection of that name in the current database, if the principal has the permission on it.
    pub(super) fn permitted_collection(
        &self,
        name: &ObjectName,
        permission: Permission,
    ) -> Option<Arc<SchemaCollection>> {
        let found = self.find_schema_collection(self.database(), name);
        found
            .filter(|it| self.has_permission(permission, Securable::SchemaCollection(self.database(), it.id)))
    }
}
