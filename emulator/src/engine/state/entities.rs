//! How each catalog family is named, numbered, stored and undone.

use std::ops::RangeInclusive;
use std::sync::Arc;

use super::definitions::{
    BrokerPriority, Certificate, Contract, EventNotification, Login, MasterKey, MessageType,
    NotificationScope, Object, RemoteServiceBinding, Route, Schema, SchemaCollection, Service, SymmetricKey,
    TcpEndpoint, User, UserType,
};
use super::ids::{
    BindingId, CertificateId, ContractId, DatabaseId, FoldedName, KeyId, LoginId, MessageTypeId, NameKey,
    ObjectId, PrincipalId, PriorityId, RouteId, SchemaCollectionId, SchemaId, ServiceId, TcpEndpointId,
    UserTypeId,
};
use super::undo::Undo;
use super::{Catalog, DatabaseState, Entity};

/// An entity kept in a catalog of a database.
pub(crate) trait DatabaseEntity: Entity + Sized {
    /// Its catalog.
    fn catalog(database: &DatabaseState) -> &Catalog<Self>;
}

/// How such an entity is changed and how the change is undone.
pub(in crate::engine) trait UndoableEntity: DatabaseEntity + 'static {
    /// Its catalog, to change.
    fn catalog_mut(database: &mut DatabaseState) -> &mut Catalog<Self>;

    /// The undo record that restores `before`.
    fn undo(database: DatabaseId, id: Self::Id, before: Option<Arc<Self>>) -> Undo;
}

/// Ids of user-made message types, contracts, services, routes, bindings and priorities (spec 1.1).
const BROKER_IDS: RangeInclusive<i32> = 65536..=i32::MAX;
/// Ids of user-made schema objects, and the step between them. SQL Server's ids look similar but follow no rule.
const OBJECT_IDS: RangeInclusive<i32> = 245_575_913..=1_900_000_000;
/// Ids of event notifications. They are distinct from those of schema objects, because both appear in the same catalog
/// views.
const NOTIFICATION_IDS: RangeInclusive<i32> = 245_575_921..=1_900_000_000;
/// Ids of user-made principals and schemas; the fixed roles and their schemas follow.
const PRINCIPAL_IDS: RangeInclusive<i32> = 5..=16383;
const OBJECT_ID_STEP: i32 = 16;
/// Ids of certificates and of symmetric keys.
const CERTIFICATE_IDS: RangeInclusive<i32> = 256..=i32::MAX;
/// Ids of the types that users make; `sysname` is 256.
const TYPE_IDS: RangeInclusive<i32> = 257..=i32::MAX;

macro_rules! entity {
    ($entity:ident, $id:ident, $catalog:ident, $undo:ident, $user_ids:expr, $step:expr, $name:ty, $key:expr) => {
        impl Entity for $entity {
            type Id = $id;
            type Name = $name;
            const FIRST_USER_ID: i32 = *$user_ids.start();
            const LAST_USER_ID: i32 = *$user_ids.end();
            const ID_STEP: i32 = $step;

            fn id(&self) -> $id {
                self.id
            }

            fn name_key(&self) -> $name {
                let key: fn(&$entity) -> $name = $key;
                key(self)
            }

            fn exact_name_key(&self) -> $name {
                self.name_key().exact()
            }
        }

        impl DatabaseEntity for $entity {
            fn catalog(database: &DatabaseState) -> &Catalog<$entity> {
                &database.$catalog
            }
        }

        impl UndoableEntity for $entity {
            fn catalog_mut(database: &mut DatabaseState) -> &mut Catalog<$entity> {
                &mut database.$catalog
            }

            fn undo(database: DatabaseId, id: $id, before: Option<Arc<$entity>>) -> Undo {
                Undo::$undo(database, id, before)
            }
        }
    };
}

entity!(Schema, SchemaId, schemas, Schema, PRINCIPAL_IDS, 1, FoldedName, |it| FoldedName::new(&it.name));
entity!(Object, ObjectId, objects, Object, OBJECT_IDS, OBJECT_ID_STEP, (SchemaId, FoldedName), |it| {
    (it.schema, FoldedName::new(&it.name))
});
entity!(MessageType, MessageTypeId, message_types, MessageType, BROKER_IDS, 1, Arc<str>, |it| {
    Arc::clone(&it.name)
});
entity!(Contract, ContractId, contracts, Contract, BROKER_IDS, 1, Arc<str>, |it| Arc::clone(&it.name));
entity!(Service, ServiceId, services, Service, BROKER_IDS, 1, Arc<str>, |it| Arc::clone(&it.name));
entity!(Route, RouteId, routes, Route, BROKER_IDS, 1, FoldedName, |it| FoldedName::new(&it.name));
entity!(RemoteServiceBinding, BindingId, bindings, Binding, BROKER_IDS, 1, FoldedName, |it| {
    FoldedName::new(&it.name)
});
entity!(BrokerPriority, PriorityId, priorities, Priority, BROKER_IDS, 1, FoldedName, |it| {
    FoldedName::new(&it.name)
});
entity!(
    EventNotification,
    ObjectId,
    event_notifications,
    EventNotification,
    NOTIFICATION_IDS,
    OBJECT_ID_STEP,
    (NotificationScope, FoldedName),
    |it| (it.scope, FoldedName::new(&it.name))
);
entity!(MasterKey, KeyId, master_keys, MasterKey, MasterKey::ID.0..=MasterKey::ID.0, 1, FoldedName, |_| {
    FoldedName::new(MasterKey::NAME)
});
entity!(Certificate, CertificateId, certificates, Certificate, CERTIFICATE_IDS, 1, FoldedName, |it| {
    FoldedName::new(&it.name)
});
entity!(SymmetricKey, KeyId, symmetric_keys, SymmetricKey, CERTIFICATE_IDS, 1, FoldedName, |it| {
    FoldedName::new(&it.name)
});
entity!(TcpEndpoint, TcpEndpointId, tcp_endpoints, TcpEndpoint, BROKER_IDS, 1, FoldedName, |it| {
    FoldedName::new(&it.name)
});
entity!(UserType, UserTypeId, types, UserType, TYPE_IDS, 1, (SchemaId, FoldedName), |it| {
    (it.schema, FoldedName::new(&it.name))
});
entity!(
    SchemaCollection,
    SchemaCollectionId,
    schema_collections,
    SchemaCollection,
    BROKER_IDS,
    1,
    (SchemaId, FoldedName),
    |it| (it.schema, FoldedName::new(&it.name))
);
entity!(User, PrincipalId, users, User, PRINCIPAL_IDS, 1, FoldedName, |it| FoldedName::new(&it.name));

impl Entity for Login {
    type Id = LoginId;
    type Name = FoldedName;
    const FIRST_USER_ID: i32 = 257;

    fn id(&self) -> LoginId {
        self.id
    }

    fn name_key(&self) -> FoldedName {
        match self.contained_in {
            None => FoldedName::new(&self.name),
            // It is found through its user, never by name.
            Some(_) => FoldedName::new(&format!("\0{}", self.id.0)),
        }
    }
}
