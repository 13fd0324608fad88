//! The data that the engine stores: plain structs, one for each catalog row or stored item.
//!
//! Definitions are immutable once put (they are shared by `Arc`, and an old one is the undo record), so a change is a
//! new value. They are independent of storage, locks and undo.

mod broker;
mod certificates;
mod change_tracking;
mod conversation;
mod foreign_keys;
mod indexes;
mod keys;
mod objects;
mod principals;
mod properties;
mod security_policies;
mod sequences;
mod synonyms;
mod tcp_endpoints;
mod triggers;
mod types;

pub(crate) use broker::{
    BrokerPriority, Contract, ContractUsage, EventNotification, MessageType, NotificationScope,
    RemoteServiceBinding, Route, Service, Validation,
};
pub(crate) use certificates::{Certificate, PrivateKey, X509};
pub(crate) use change_tracking::{ChangeRetention, RetentionUnit};
pub(crate) use conversation::Reach;
pub(crate) use conversation::{
    Body, DialogSecurity, Endpoint, EndpointState, Group, Inbound, MessageKind, MessageStatus, OwnSide,
    PeerSide, QueuedMessage, StoredMessage, TransmissionRow,
};
pub(crate) use conversation::{Effect, PendingSend};
pub(crate) use foreign_keys::{ForeignKeyDef, ReferentialAction};
pub(crate) use indexes::IndexOptions;
pub(crate) use indexes::{ColumnTest, IndexFilter};
pub(crate) use keys::{KeyBytes, KeyProtection, MasterKey, SymmetricKey};
pub(crate) use objects::{
    Activation, ActivationUser, CheckDef, Database, KeyDef, ModuleDef, ModuleKind, ModuleParameter, Object,
    ObjectKind, QueueDef, Schema, TableColumn, TableDef, UserAccess,
};
pub(in crate::engine) use objects::{FIRST_USER_DATABASE, READ_COMMITTED_SNAPSHOT};
pub(crate) use principals::{
    Grant, GrantState, Login, Permission, PermissionKey, Secret, Securable, ServerRole, User, UserKind,
};
pub(crate) use properties::{Property, PropertyOwner};
pub(crate) use security_policies::SecurityPolicyDef;
pub(crate) use security_policies::{PredicateKind, SecurityPredicate};
pub(crate) use sequences::SequenceDef;
pub(crate) use sequences::SequenceRange;
pub(crate) use synonyms::SynonymDef;
pub(crate) use tcp_endpoints::TcpEndpoint;
pub(crate) use triggers::{RowAction, TriggerDef, TriggerPlace};
pub(crate) use types::{SchemaCollection, TypeReference, UserType, UserTypeKind};
