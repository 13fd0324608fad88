//! The undo log: what each change of a transaction replaced, and what its commit has to do.
//!
//! A record names a map entry and holds its previous value. Undoing restores the values in reverse order, and the keys
//! of a committed log show a store which entries to write. There are no closures.

use std::sync::Arc;

use uuid::Uuid;

use super::change_history::{ChangeHistory, TrackedChange};
use super::definitions::{
    BrokerPriority, Certificate, Contract, Database, Effect, Endpoint, EventNotification, Grant, Group,
    Login, MasterKey, MessageType, Object, PermissionKey, RemoteServiceBinding, Route, Schema,
    SchemaCollection, Service, StoredMessage, SymmetricKey, TcpEndpoint, TransmissionRow, User, UserType,
};
use super::definitions::{Property, PropertyOwner};
use super::effect_index::EffectIndex;
use super::ids::FoldedName;
use super::ids::{
    BindingId, CertificateId, ContractId, DatabaseId, KeyId, LoginId, MessageTypeId, ObjectId, PrincipalId,
    PriorityId, QueueKey, RouteId, RowId, SchemaCollectionId, SchemaId, ServiceId, TableKey, TcpEndpointId,
    UserTypeId,
};
use super::{Row, State, TableData};

/// An undo record: the entry that was changed and its previous value (`None` if there was no entry).
#[derive(Debug)]
pub(in crate::engine) enum Undo {
    /// A database's own row.
    Database(DatabaseId, Option<Arc<Database>>),
    /// A schema.
    Schema(DatabaseId, SchemaId, Option<Arc<Schema>>),
    /// A table, queue or procedure.
    Object(DatabaseId, ObjectId, Option<Arc<Object>>),
    /// An alias or table type.
    UserType(DatabaseId, UserTypeId, Option<Arc<UserType>>),
    /// An XML schema collection.
    SchemaCollection(DatabaseId, SchemaCollectionId, Option<Arc<SchemaCollection>>),
    /// A message type.
    MessageType(DatabaseId, MessageTypeId, Option<Arc<MessageType>>),
    /// A contract.
    Contract(DatabaseId, ContractId, Option<Arc<Contract>>),
    /// A service.
    Service(DatabaseId, ServiceId, Option<Arc<Service>>),
    /// A route.
    Route(DatabaseId, RouteId, Option<Arc<Route>>),
    /// A remote service binding.
    Binding(DatabaseId, BindingId, Option<Arc<RemoteServiceBinding>>),
    /// A broker priority.
    Priority(DatabaseId, PriorityId, Option<Arc<BrokerPriority>>),
    /// A master key.
    MasterKey(DatabaseId, KeyId, Option<Arc<MasterKey>>),
    /// A symmetric key.
    SymmetricKey(DatabaseId, KeyId, Option<Arc<SymmetricKey>>),
    /// A certificate.
    Certificate(DatabaseId, CertificateId, Option<Arc<Certificate>>),
    /// A TCP endpoint.
    TcpEndpoint(DatabaseId, TcpEndpointId, Option<Arc<TcpEndpoint>>),
    /// An event notification.
    EventNotification(DatabaseId, ObjectId, Option<Arc<EventNotification>>),
    /// A user or role.
    User(DatabaseId, PrincipalId, Option<Arc<User>>),
    /// A login.
    Login(LoginId, Option<Arc<Login>>),
    /// A permission.
    Permission(PermissionKey, Option<Grant>),
    /// An extended property.
    Property(DatabaseId, Box<((PropertyOwner, FoldedName), Option<Property>)>),
    /// A conversation endpoint.
    Endpoint(Uuid, Option<Arc<Endpoint>>),
    /// A conversation group.
    Group(Uuid, Option<Arc<Group>>),
    /// A message of a queue, by its queuing order.
    Message(QueueKey, i64, Option<Arc<StoredMessage>>),
    /// A row of the transmission queue, by its order.
    Transmission(i64, Option<Arc<TransmissionRow>>),
    /// A row of a table.
    Row(TableKey, RowId, Option<Arc<Row>>),
    /// The whole content of a table (CREATE, DROP, TRUNCATE, change of shape).
    Table(TableKey, Option<Box<TableData>>),
    /// The tracked changes of a table (ENABLE and DISABLE CHANGE_TRACKING, DROP).
    Changes(TableKey, Option<Box<ChangeHistory>>),
}

impl Undo {
    /// The database whose content was changed, where the record names it.
    pub(in crate::engine) fn database(&self) -> Option<DatabaseId> {
        match self {
            Undo::Schema(database, ..)
            | Undo::Object(database, ..)
            | Undo::UserType(database, ..)
            | Undo::SchemaCollection(database, ..)
            | Undo::MessageType(database, ..)
            | Undo::Contract(database, ..)
            | Undo::Service(database, ..)
            | Undo::Route(database, ..)
            | Undo::Binding(database, ..)
            | Undo::Priority(database, ..)
            | Undo::MasterKey(database, ..)
            | Undo::SymmetricKey(database, ..)
            | Undo::Certificate(database, ..)
            | Undo::EventNotification(database, ..)
            | Undo::User(database, ..) => Some(*database),
            Undo::Message(key, ..) | Undo::Row(key, ..) | Undo::Table(key, _) | Undo::Changes(key, _) => {
                Some(key.database)
            }
            Undo::Permission(key, _) => key.securable.database(),
            _ => None,
        }
    }

    /// Puts the entry back as it was.
    pub(in crate::engine) fn revert(self, state: &mut State) {
        match self {
            Undo::Database(id, before) => drop(state.put_database(id, before)),
            Undo::Schema(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::Object(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::UserType(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::SchemaCollection(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::MessageType(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::Contract(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::Service(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::Route(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::Binding(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::Priority(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::MasterKey(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::SymmetricKey(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::Certificate(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::TcpEndpoint(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::EventNotification(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::User(database, id, before) => drop(state.put_entry(database, id, before)),
            Undo::Login(id, before) => drop(state.logins.put(id, before)),
            Undo::Permission(key, before) => drop(put_in_map(&mut state.permissions, key, before)),
            Undo::Property(database, entry) => {
                if let Some(database) = state.databases.get_mut(&database) {
                    put_in_map(&mut database.properties, entry.0, entry.1);
                }
            }
            Undo::Endpoint(handle, before) => state.revert_endpoint(handle, before),
            Undo::Group(id, before) => drop(put_in_map(&mut state.groups, id, before)),
            Undo::Message(queue, order, before) => drop(state.put_message(queue, order, before)),
            Undo::Transmission(order, before) => drop(state.transmission.put(order, before)),
            Undo::Row(table, id, before) => drop(state.put_row(table, id, before)),
            Undo::Table(table, before) => drop(state.put_table(table, before)),
            Undo::Changes(table, before) => drop(state.put_changes(table, before)),
        }
    }
}

/// A place in a transaction's log to which it can be undone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(in crate::engine) struct Mark {
    undo: usize,
    effects: usize,
    changes: usize,
}

/// A transaction's log: its undo records, and the effects to apply when it commits.
#[derive(Debug, Default)]
pub(in crate::engine) struct Log {
    undo: Vec<Undo>,
    effects: Vec<Effect>,
    /// Few transactions need it.
    effect_index: Option<Box<EffectIndex>>,
    changes: Vec<(TableKey, TrackedChange)>,
}

impl Log {
    /// The current end of the log.
    pub(in crate::engine) fn mark(&self) -> Mark {
        Mark { undo: self.undo.len(), effects: self.effects.len(), changes: self.changes.len() }
    }

    /// How much a rollback would undo. This is used to choose deadlock victims.
    pub(in crate::engine) fn cost(&self) -> usize {
        self.undo.len() + self.effects.len()
    }

    /// Adds a record.
    pub(in crate::engine) fn push(&mut self, record: Undo) {
        self.undo.push(record);
    }

    /// Adds something to do at commit.
    pub(in crate::engine) fn push_effect(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    /// The index of the effects, which its reader must bring up to date.
    pub(in crate::engine) fn effect_index(&mut self) -> &mut EffectIndex {
        self.effect_index.get_or_insert_default()
    }

    /// Adds a change to a tracked table, to be published at commit.
    pub(in crate::engine) fn push_change(&mut self, table: TableKey, change: TrackedChange) {
        self.changes.push((table, change));
    }

    /// Takes the changes to tracked tables that the commit publishes, oldest first.
    pub(in crate::engine) fn take_changes(&mut self) -> Vec<(TableKey, TrackedChange)> {
        std::mem::take(&mut self.changes)
    }

    /// All records, oldest first.
    pub(in crate::engine) fn records(&self) -> &[Undo] {
        &self.undo
    }

    /// The records since `mark`, oldest first.
    pub(in crate::engine) fn records_since(&self, mark: Mark) -> &[Undo] {
        &self.undo[mark.undo..]
    }

    /// The effects to apply at commit.
    pub(in crate::engine) fn effects(&self) -> &[Effect] {
        &self.effects
    }

    /// Takes the effects to apply at commit.
    pub(in crate::engine) fn take_effects(&mut self) -> Vec<Effect> {
        self.effect_index = None;
        std::mem::take(&mut self.effects)
    }

    /// Restores the exact state at `mark`. Nothing else may have run since.
    pub(in crate::engine) fn put_back(&mut self, mark: Mark, state: &mut State) {
        for record in self.undo.drain(mark.undo..).rev() {
            match record {
                Undo::Endpoint(handle, before) => drop(state.put_endpoint(handle, before)),
                Undo::Message(queue, order, None) => state.take_back_message(queue, order),
                record => record.revert(state),
            }
        }
        self.discard_deferred(mark);
    }

    /// Undoes all changes since `mark`, latest first, and discards the effects added since.
    pub(in crate::engine) fn undo_to(&mut self, mark: Mark, state: &mut State) {
        for record in self.undo.drain(mark.undo..).rev() {
            record.revert(state);
        }
        self.discard_deferred(mark);
    }

    /// Discards the work for the commit that was added since `mark`.
    fn discard_deferred(&mut self, mark: Mark) {
        self.effects.truncate(mark.effects);
        if let Some(index) = &mut self.effect_index {
            index.truncate(mark.effects);
        }
        self.changes.truncate(mark.changes);
    }
}

/// Puts or removes an entry of a plain map, and returns the previous entry.
pub(in crate::engine) fn put_in_map<K: Ord, V>(
    map: &mut std::collections::BTreeMap<K, V>,
    key: K,
    value: Option<V>,
) -> Option<V> {
    match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    }
}
