//! Sequences: CREATE, ALTER, DROP, and their values.
//!
//! A sequence's current value is stored where tables store their last identity value, so it advances whether or not the
//! transaction commits.

use super::objects::ObjectName;
use crate::engine::errors;
use crate::engine::instance::locks::{LockDuration, LockMode};
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::TableData;
use crate::engine::state::definitions::{
    ObjectKind, Permission, Securable, SequenceDef, SequenceRange, TableDef,
};
use crate::engine::state::ids::ObjectKey;
use crate::error::SqlError;

impl Tx<'_> {
    /// CREATE SEQUENCE.
    ///
    /// # Errors
    /// 2714 when the name is taken; 2760 for an unknown schema; 262, 3930.
    pub(crate) fn create_sequence(&mut self, name: &ObjectName, def: SequenceDef) -> Op<()> {
        let key = self.create_object(name, Permission::CreateTable, ObjectKind::Sequence(def))?;
        self.put_table(key, Some(TableData::new(&TableDef::default())));
        Ok(())
    }

    /// The sequence of that name.
    ///
    /// # Errors
    /// 208 when there is none, 11726 when the object is something else.
    pub(crate) fn resolve_sequence(&self, name: &ObjectName) -> Result<(ObjectKey, SequenceDef), SqlError> {
        let (key, object) = self.resolve_object(name)?;
        match object.kind {
            ObjectKind::Sequence(def) => Ok((key, def)),
            _ => Err(errors::no_sequence(&name.to_string())),
        }
    }

    /// ALTER SEQUENCE; `restart` says that the next value is the first again.
    ///
    /// # Errors
    /// 229 without ALTER; 3930.
    pub(crate) fn alter_sequence(&mut self, key: ObjectKey, def: SequenceDef, restart: bool) -> Op<()> {
        self.require_writable()?;
        self.require(Permission::Alter, Securable::Object(key.database, key.object))?;
        self.lock_object(key, LockMode::X, LockDuration::Transaction)?;
        self.change_object(key, ObjectKind::Sequence(def));
        if restart {
            self.put_table(key, Some(TableData::new(&TableDef::default())));
        }
        Ok(())
    }

    /// DROP SEQUENCE.
    ///
    /// # Errors
    /// 3701 when the sequence does not exist or permission is missing; 3930.
    pub(crate) fn drop_sequence(&mut self, name: &ObjectName) -> Op<()> {
        self.require_writable()?;
        let key = self.droppable(name, "sequence object", |kind| matches!(kind, ObjectKind::Sequence(_)))?;
        self.lock_object(key, LockMode::X, LockDuration::Transaction)?;
        self.put_table(key, None);
        self.remove_object(key);
        Ok(())
    }

    /// The value given out last; `None` before the first.
    pub(crate) fn last_of_sequence(&self, key: ObjectKey) -> Option<i64> {
        self.state().tables.get(&key)?.last_identity()
    }

    /// The next value.
    ///
    /// # Errors
    /// 229 without UPDATE; 11728 at the end of a sequence that does not cycle.
    pub(crate) fn next_of_sequence(&mut self, key: ObjectKey) -> Result<i64, SqlError> {
        match self.range_of_sequence(key, 1)? {
            Some(range) => Ok(range.first),
            None => Err(errors::sequence_exhausted(self.state().object(key).map_or("", |it| &*it.name))),
        }
    }

    /// Takes the next `size` values, at least one. Takes none if a sequence that does not cycle has too few.
    ///
    /// # Errors
    /// 229 without UPDATE.
    pub(crate) fn range_of_sequence(
        &mut self,
        key: ObjectKey,
        size: i64,
    ) -> Result<Option<SequenceRange>, SqlError> {
        self.require(Permission::Update, Securable::Object(key.database, key.object))?;
        let Some(ObjectKind::Sequence(def)) = self.state().object(key).map(|object| &object.kind) else {
            return Ok(None);
        };
        let range = def.range_after(self.last_of_sequence(key), size);
        if let Some((range, data)) = range.zip(self.core.state.tables.get_mut(&key)) {
            data.set_last_identity(Some(range.last));
        }
        Ok(range)
    }
}
