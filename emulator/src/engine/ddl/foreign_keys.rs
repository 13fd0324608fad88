//! Foreign keys in table definitions: which tables refer to which.
//!
//! The caller checks whether rows satisfy them, because defaults are expressions, which the engine does not evaluate.

use std::sync::Arc;

use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::{ForeignKeyDef, Object, ObjectKind, TableDef};
use crate::engine::state::ids::{ObjectId, TableKey};

impl Tx<'_> {
    /// Adds a foreign key to a table, and records it in the referenced table.
    pub(crate) fn add_foreign_key(&mut self, table: TableKey, key: ForeignKeyDef) {
        let parent = TableKey::new(table.database, key.table);
        self.change_definition(table, |def| def.foreign_keys.push(key));
        self.change_definition(parent, |def| {
            if !def.referenced_by.contains(&table.object) {
                def.referenced_by.push(table.object);
            }
        });
    }

    /// Changes the constraints in a table's definition, leaving its rows unchanged.
    pub(crate) fn change_definition(&mut self, table: TableKey, change: impl FnOnce(&mut TableDef)) {
        let Some(old) = self.state().object(table) else { return };
        let mut object = Object::clone(old);
        if let ObjectKind::Table(def) = &mut object.kind {
            change(def);
        }
        self.put(table.database, table.object, Some(Arc::new(object)));
    }

    /// The foreign keys that refer to a table, each with its own table.
    pub(crate) fn references_to(&self, table: TableKey) -> Vec<(TableKey, ForeignKeyDef)> {
        let tables = self.table_def(table).map_or(&[][..], |def| def.referenced_by.as_slice());
        let keys_of = |child: &ObjectId| {
            let child = TableKey::new(table.database, *child);
            let keys = self.table_def(child).map_or(&[][..], |def| def.foreign_keys.as_slice());
            keys.iter().filter(|key| key.table == table.object).map(move |key| (child, key.clone()))
        };
        tables.iter().flat_map(keys_of).collect()
    }

    /// A foreign key of another table that refers to this one.
    pub(in crate::engine) fn foreign_reference_to(&self, table: TableKey) -> Option<Arc<str>> {
        self.references_to(table).into_iter().find(|(child, _)| *child != table).map(|(_, key)| key.name)
    }
}
