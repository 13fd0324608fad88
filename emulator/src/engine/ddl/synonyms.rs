//! Synonyms: other names for tables, views, procedures and functions.

use std::sync::Arc;

use super::objects::ObjectName;
use crate::engine::errors;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::definitions::{Object, ObjectKind, Permission, SynonymDef};
use crate::engine::state::ids::ObjectKey;
use crate::error::SqlError;

impl Tx<'_> {
    /// CREATE SYNONYM; the object need not be there yet.
    ///
    /// # Errors
    /// 2714 when the name is taken; 2760 for an unknown schema; 262, 3930.
    pub(crate) fn create_synonym(&mut self, name: &ObjectName, base: ObjectName) -> Op<()> {
        let ObjectName { database, schema, name: own } = base;
        let def = SynonymDef { database, schema, name: own };
        self.create_object(name, Permission::CreateTable, ObjectKind::Synonym(def)).map(drop)
    }

    /// DROP SYNONYM.
    ///
    /// # Errors
    /// 3701 when the synonym does not exist or permission is missing; 3930.
    pub(crate) fn drop_synonym(&mut self, name: &ObjectName) -> Op<()> {
        self.require_writable()?;
        let key = self.droppable(name, "synonym", |kind| matches!(kind, ObjectKind::Synonym(_)))?;
        self.remove_object(key);
        Ok(())
    }

    /// The object that a name refers to. A synonym resolves to its base object.
    ///
    /// # Errors
    /// 5313 for a synonym whose object does not exist; 911, 916.
    pub(crate) fn find_meant(&self, name: &ObjectName) -> Result<Option<(ObjectKey, Arc<Object>)>, SqlError> {
        let found = self.find_object(name)?;
        let Some(ObjectKind::Synonym(base)) = found.as_ref().map(|(_, object)| &object.kind) else {
            return Ok(found);
        };
        let SynonymDef { database, schema, name: own } = base.clone();
        let database = database.or_else(|| name.database.clone());
        let meant = self.find_object(&ObjectName { database, schema, name: own })?;
        let meant = meant.filter(|(_, object)| !matches!(object.kind, ObjectKind::Synonym(_)));
        meant.map(Some).ok_or_else(|| errors::synonym_of_nothing(&name.to_string()))
    }
}
