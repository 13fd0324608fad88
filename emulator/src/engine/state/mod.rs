//! All of the instance's stored data, as maps with their indexes.
//!
//! The whole engine and the catalog views may read it. Every change goes through `put` functions that only
//! [`crate::engine::Tx`] and undo call, so that each change has its undo record. This module is independent of locks,
//! sessions and permissions.

mod catalog;
pub(super) mod change_history;
pub(super) mod definitions;
pub(super) mod effect_index;
mod endpoints;
mod entities;
pub(super) mod ids;
pub(super) mod queue;
mod receive_order;
mod table;
mod transmission;
pub(super) mod undo;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use uuid::Uuid;

pub(crate) use catalog::{Catalog, Entity};
pub(crate) use endpoints::Endpoints;
pub(crate) use entities::DatabaseEntity;
pub(in crate::engine) use entities::UndoableEntity;
pub(crate) use table::{Row, TableData};
pub(in crate::engine) use table::{Superseded, same_row_key};
pub(crate) use transmission::Transmission;

use change_history::ChangeHistory;
use definitions::{
    BrokerPriority, Certificate, Contract, Database, Endpoint, EventNotification, Grant, Group, Login,
    MasterKey, MessageType, NotificationScope, Object, ObjectKind, PermissionKey, Property, PropertyOwner,
    RemoteServiceBinding, Route, Schema, SchemaCollection, Service, StoredMessage, SymmetricKey, TcpEndpoint,
    User, UserType,
};
use ids::{DatabaseId, FoldedName, ObjectId, QueueKey, RowId, TableKey};
use queue::QueueState;
use undo::put_in_map;

/// The whole instance.
#[derive(Debug, Clone, Default)]
pub(crate) struct State {
    /// Databases by id.
    pub databases: BTreeMap<DatabaseId, DatabaseState>,
    database_names: BTreeMap<FoldedName, DatabaseId>,
    /// Logins.
    pub logins: Catalog<Login>,
    /// Permissions of all databases and of the server.
    pub permissions: BTreeMap<PermissionKey, Grant>,
    /// Conversation endpoints of all databases.
    pub endpoints: Endpoints,
    /// Conversation groups by id.
    pub groups: BTreeMap<Uuid, Arc<Group>>,
    /// Messages of each queue; a queue without an entry is empty.
    pub queues: BTreeMap<QueueKey, QueueState>,
    /// Messages in transit, for all databases.
    pub transmission: Transmission,
    /// Rows of each table; every table has an entry.
    pub tables: BTreeMap<TableKey, TableData>,
    /// Committed changes of the tables that are tracked.
    pub(in crate::engine) changes: BTreeMap<TableKey, ChangeHistory>,
    /// Queues that have received a message since their monitors were last evaluated.
    pub(in crate::engine) filled_queues: BTreeSet<QueueKey>,
    /// Queues that may now need a monitor, or no longer need one.
    pub(in crate::engine) redefined_queues: BTreeSet<QueueKey>,
    catalog_version: u64,
}

/// One database and its catalogs.
#[derive(Debug, Clone)]
pub(crate) struct DatabaseState {
    /// Its row of `sys.databases`.
    pub def: Arc<Database>,
    /// Schemas.
    pub schemas: Catalog<Schema>,
    /// Tables, queues, procedures.
    pub objects: Catalog<Object>,
    /// Alias and table types.
    pub types: Catalog<UserType>,
    /// XML schema collections.
    pub schema_collections: Catalog<SchemaCollection>,
    /// Message types.
    pub message_types: Catalog<MessageType>,
    /// Contracts.
    pub contracts: Catalog<Contract>,
    /// Services.
    pub services: Catalog<Service>,
    /// Routes.
    pub routes: Catalog<Route>,
    /// Remote service bindings.
    pub bindings: Catalog<RemoteServiceBinding>,
    /// Broker priorities.
    pub priorities: Catalog<BrokerPriority>,
    /// The master key, if there is one.
    pub master_keys: Catalog<MasterKey>,
    /// Symmetric keys.
    pub symmetric_keys: Catalog<SymmetricKey>,
    /// Certificates.
    pub certificates: Catalog<Certificate>,
    /// TCP endpoints of the instance, in master.
    pub tcp_endpoints: Catalog<TcpEndpoint>,
    /// Event notifications.
    pub event_notifications: Catalog<EventNotification>,
    /// Users and roles.
    pub users: Catalog<User>,
    /// Extended properties by owner and name.
    pub(in crate::engine) properties: BTreeMap<(PropertyOwner, FoldedName), Property>,
    /// The version of the last transaction that changed a tracked table. The counter is not reset while tracking is
    /// disabled.
    pub(in crate::engine) change_version: i64,
    /// The last value that a `rowversion` column was given.
    pub(in crate::engine) row_version: u64,
}

impl DatabaseState {
    /// Makes names compare according to the database's collation, and returns whether they are all still distinct.
    pub(in crate::engine) fn follow_collation(&mut self) -> bool {
        let exact = self.def.name_collation().is_case_sensitive();
        self.schemas.set_case_sensitive(exact)
            & self.objects.set_case_sensitive(exact)
            & self.types.set_case_sensitive(exact)
            & self.schema_collections.set_case_sensitive(exact)
            & self.routes.set_case_sensitive(exact)
            & self.bindings.set_case_sensitive(exact)
            & self.priorities.set_case_sensitive(exact)
            & self.symmetric_keys.set_case_sensitive(exact)
            & self.certificates.set_case_sensitive(exact)
            & self.event_notifications.set_case_sensitive(exact)
            & self.users.set_case_sensitive(exact)
    }

    fn new(def: Arc<Database>) -> DatabaseState {
        DatabaseState {
            def,
            schemas: Catalog::default(),
            objects: Catalog::default(),
            types: Catalog::default(),
            schema_collections: Catalog::default(),
            message_types: Catalog::default(),
            contracts: Catalog::default(),
            services: Catalog::default(),
            routes: Catalog::default(),
            bindings: Catalog::default(),
            priorities: Catalog::default(),
            master_keys: Catalog::default(),
            symmetric_keys: Catalog::default(),
            certificates: Catalog::default(),
            tcp_endpoints: Catalog::default(),
            event_notifications: Catalog::default(),
            users: Catalog::default(),
            properties: BTreeMap::new(),
            change_version: 0,
            row_version: 2000,
        }
    }

    /// The event notifications with this scope, oldest first.
    pub(crate) fn notifications_on(&self, scope: NotificationScope) -> Vec<&Arc<EventNotification>> {
        let from_scope = self.event_notifications.named_from((scope, FoldedName::new("")));
        let mut found: Vec<_> = from_scope.take_while(|it| it.scope == scope).collect();
        found.sort_by_key(|it| it.id);
        found
    }
}

/// The queue whose monitor depends on a catalog entry.
fn monitored_queue(entry: &dyn Any) -> Option<ObjectId> {
    match (entry.downcast_ref(), entry.downcast_ref()) {
        (Some(Object { id, kind: ObjectKind::Queue(_), .. }), _)
        | (_, Some(EventNotification { scope: NotificationScope::Queue(id), .. })) => Some(*id),
        _ => None,
    }
}

impl State {
    /// The database of that id.
    pub(crate) fn database(&self, id: DatabaseId) -> Option<&DatabaseState> {
        self.databases.get(&id)
    }

    /// The database of that name.
    pub(crate) fn database_by_name(&self, name: &str) -> Option<&DatabaseState> {
        self.databases.get(self.database_names.get(&FoldedName::new(name))?)
    }

    /// Counts every change of a database or catalog entry, undone ones included.
    pub(crate) fn catalog_version(&self) -> u64 {
        self.catalog_version
    }

    /// A copy that has none of the tables whose names begin with `#`.
    pub(in crate::engine) fn without_temporary_tables(&self) -> State {
        let mut copy = self.clone();
        let tempdb = self.database_by_name("tempdb").into_iter();
        let objects = tempdb.flat_map(|it| it.objects.iter().map(|object| (it.def.id, object)));
        for (database, table) in objects.filter(|(_, object)| object.name.starts_with('#')) {
            copy.put_entry::<Object>(database, table.id, None);
            copy.put_table(TableKey::new(database, table.id), None);
        }
        copy
    }

    /// Replaces this state with another. The catalog version keeps increasing, so that nothing stays bound to the old
    /// state.
    pub(in crate::engine) fn replace(&mut self, other: State) {
        *self = State { catalog_version: self.catalog_version + 1, ..other };
    }

    /// The object of that key.
    pub(crate) fn object(&self, key: QueueKey) -> Option<&Arc<Object>> {
        self.databases.get(&key.database)?.objects.get(key.object)
    }

    /// The entry of `T` with that id in a database.
    pub(crate) fn entry<T: DatabaseEntity>(&self, database: DatabaseId, id: T::Id) -> Option<&Arc<T>> {
        T::catalog(self.databases.get(&database)?).get(id)
    }

    /// Puts, replaces or removes a database. A new database starts with empty catalogs, and a database must be emptied
    /// before it is removed.
    pub(in crate::engine) fn put_database(
        &mut self,
        id: DatabaseId,
        value: Option<Arc<Database>>,
    ) -> Option<Arc<Database>> {
        self.catalog_version += 1;
        let before = self.databases.get(&id).map(|database| Arc::clone(&database.def));
        if let Some(before) = &before {
            self.database_names.remove(&FoldedName::new(&before.name));
        }

        match value {
            None => {
                self.databases.remove(&id);
                self.queues.retain(|queue, _| queue.database != id);
            }
            Some(def) => {
                self.database_names.insert(FoldedName::new(&def.name), id);
                let state = self.databases.entry(id).or_insert_with(|| DatabaseState::new(Arc::clone(&def)));
                state.def = def;
                state.follow_collation();
                self.redefine_queues_of(id);
            }
        }
        before
    }

    fn redefine_queues_of(&mut self, database: DatabaseId) {
        let objects = self.databases.get(&database).into_iter().flat_map(|it| it.objects.iter());
        let queues = objects.filter_map(|object| monitored_queue(&**object));
        self.redefined_queues.extend(queues.map(|queue| QueueKey::new(database, queue)));
    }

    /// Puts, replaces or removes a catalog entry of an existing database, and returns the previous entry.
    pub(in crate::engine) fn put_entry<T: UndoableEntity>(
        &mut self,
        database: DatabaseId,
        id: T::Id,
        value: Option<Arc<T>>,
    ) -> Option<Arc<T>> {
        self.catalog_version += 1;
        let before = T::catalog_mut(self.databases.get_mut(&database)?).put(id, value.clone());
        let queues = before.iter().chain(&value).filter_map(|entry| monitored_queue(&**entry));
        self.redefined_queues.extend(queues.map(|queue| QueueKey::new(database, queue)));
        before
    }

    /// Puts, replaces or removes a message of a queue, and returns the previous message.
    pub(in crate::engine) fn put_message(
        &mut self,
        queue: QueueKey,
        order: i64,
        value: Option<Arc<StoredMessage>>,
    ) -> Option<Arc<StoredMessage>> {
        let endpoint = value.as_ref().and_then(|message| self.endpoints.get(message.handle));
        let group = endpoint.map_or(Uuid::nil(), |endpoint| endpoint.group);
        self.filled_queues.extend(value.is_some().then_some(queue));
        self.queues.entry(queue).or_default().put(order, value, group)
    }

    /// Replaces receivable messages of a queue with their taken versions, and returns the previous messages.
    pub(in crate::engine) fn put_taken_messages(
        &mut self,
        queue: QueueKey,
        taken: Vec<Arc<StoredMessage>>,
    ) -> Vec<Arc<StoredMessage>> {
        self.queues.get_mut(&queue).map_or_else(Vec::new, |queue| queue.put_taken(taken))
    }

    /// Removes a message that no other session has seen. The next message reuses its queuing order.
    pub(in crate::engine) fn take_back_message(&mut self, queue: QueueKey, order: i64) {
        if let Some(queue) = self.queues.get_mut(&queue) {
            queue.take_back(order);
        }
    }

    /// Puts, replaces or removes an endpoint, and returns the previous endpoint. If its group changes, its messages
    /// move too.
    pub(in crate::engine) fn put_endpoint(
        &mut self,
        handle: Uuid,
        value: Option<Arc<Endpoint>>,
    ) -> Option<Arc<Endpoint>> {
        let before = self.endpoints.put(handle, value.clone());
        if let (Some(before), Some(after)) = (&before, &value)
            && before.group != after.group
        {
            self.regroup(after);
        }
        before
    }

    /// Restores an endpoint but keeps its current inbound state. Deliveries do not wait for the lock of the
    /// conversation group (spec 2.10) and are not undone with a transaction of this side.
    pub(in crate::engine) fn revert_endpoint(&mut self, handle: Uuid, before: Option<Arc<Endpoint>>) {
        let merged = match (before, self.endpoints.get(handle)) {
            (Some(before), Some(current)) if before.inbound != current.inbound => {
                Some(Arc::new(Endpoint { inbound: current.inbound.clone(), ..(*before).clone() }))
            }
            (before, _) => before,
        };
        self.put_endpoint(handle, merged);
    }

    fn regroup(&mut self, endpoint: &Endpoint) {
        let service = self.entry::<Service>(endpoint.database, endpoint.service);
        let queue = service.map(|service| QueueKey::new(endpoint.database, service.queue));
        if let Some(queue) = queue.and_then(|queue| self.queues.get_mut(&queue)) {
            queue.regroup(endpoint.handle, endpoint.group);
        }
    }

    /// Puts, replaces or removes a row of an existing table, and returns the previous row.
    pub(in crate::engine) fn put_row(
        &mut self,
        table: TableKey,
        id: RowId,
        value: Option<Arc<Row>>,
    ) -> Option<Arc<Row>> {
        self.tables.get_mut(&table)?.put(id, value)
    }

    /// Puts, replaces or removes a whole table's content, and returns the previous content.
    pub(in crate::engine) fn put_table(
        &mut self,
        table: TableKey,
        value: Option<Box<TableData>>,
    ) -> Option<Box<TableData>> {
        put_in_map(&mut self.tables, table, value.map(|data| *data)).map(Box::new)
    }

    /// Begins or ends the tracking of a table, and returns the previous change history.
    pub(in crate::engine) fn put_changes(
        &mut self,
        table: TableKey,
        value: Option<Box<ChangeHistory>>,
    ) -> Option<Box<ChangeHistory>> {
        self.catalog_version += 1;
        put_in_map(&mut self.changes, table, value.map(|history| *history)).map(Box::new)
    }
}

#[cfg(test)]
mod tests;
