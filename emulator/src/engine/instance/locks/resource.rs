//! The resources that can be locked.

use std::sync::Arc;

use uuid::Uuid;

use crate::engine::state::ids::{DatabaseId, ObjectKey, RowId, TableKey, TxnId};

/// A lockable resource.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Resource {
    /// A database: X while it is created, altered or dropped.
    Database(DatabaseId),
    /// A table, queue or procedure: IS and IX for users, X for DDL.
    Object(ObjectKey),
    /// A row of a table.
    Row(TableKey, RowId),
    /// A conversation group (spec 2.10); always X.
    Group(Uuid),
    /// A transaction's changes to queues and conversations. The transaction holds this in mode X as soon as a reader
    /// waits for the changes.
    Changes(TxnId),
    /// An application lock (`sp_getapplock`), by its name in a database.
    Application(DatabaseId, Arc<str>),
}

impl Resource {
    /// `resource_type` of `sys.dm_tran_locks`; conversation groups have none of their own there.
    pub(crate) fn type_name(&self) -> &'static str {
        match self {
            Resource::Database(_) => "DATABASE",
            Resource::Object(_) => "OBJECT",
            Resource::Row(..) => "RID",
            Resource::Group(_) => "CONVERSATION_GROUP",
            Resource::Changes(_) => "KEY",
            Resource::Application(..) => "APPLICATION",
        }
    }
}
