//! The engine: one instance with its databases, queues, conversations, tables, transactions and locks.
//!
//! The engine has no SQL text to interpret, no tokens, no sockets, no clock and no async; callers pass in the time. The
//! entry point is [`Core`]. It manages sessions and transactions directly. Everything else goes through
//! [`Core::statement`], whose closure gets a [`Tx`] with one method per operation. A statement that has to wait returns
//! [`Step::Blocked`] and is run again after a wake-up.
//!
//! | module | contents |
//! |---|---|
//! | `instance` | sessions, transactions, locks, and the lifecycle of a statement |
//! | `broker` | conversations, messages, delivery, and queue readers |
//! | `ddl` | CREATE, ALTER and DROP, one file for each kind of object |
//! | `security` | logins, users, roles, permissions, master keys |
//! | `tables` | rows of tables, which triggers their changes fire, change tracking |
//! | `state` | all stored data: definitions, queues, rows, and their identifiers |
//! | `faults` | faults that a test can inject |

mod broker;
#[cfg(test)]
mod conformance;
mod ddl;
pub(crate) mod errors;
mod faults;
mod instance;
mod security;
mod state;
mod tables;
#[cfg(test)]
mod testing;

pub use broker::activation::{ActivationRequest, MonitorRow, MonitorState, TaskEnd, TaskRow};
pub use broker::begin_dialog::{BeginDialog, Related};
pub use broker::conversation::End;
pub(crate) use broker::delivery::remote::handshake::ConnectionFault;
pub(crate) use broker::delivery::remote::packet::{Outgoing, Packet};
pub use broker::error_record::{ErrorRemoval, RecordedError};
pub use broker::event_notifications::{NewNotification, NotifyOn};
pub use broker::held_events::EventFault;
pub use broker::receive::{Filter, Receive, Waiting};
pub use broker::runtime_state::BrokerCounters;
pub use broker::select::BrokerRows;
pub(crate) use broker::subscriptions::{NotWatched, RowFilter, WatchedQuery};
pub(crate) use broker::system_messages::{DdlInstance, EventValue, ddl_event_body};
pub use ddl::broker_options::BrokerOption;
pub use ddl::broker_priorities::{Criterion, PriorityOptions};
pub use ddl::databases::{DatabaseOption, Termination};
pub use ddl::message_types::SentBy;
pub use ddl::objects::ObjectName;
pub(crate) use ddl::properties::PropertyChange;
pub(crate) use ddl::queues::MessageSelection;
pub use ddl::queues::{ActivationClause, ExecuteAs, QueueOptions};
pub use ddl::routes::RouteOptions;
pub use ddl::services::ContractChange;
pub use ddl::tcp_endpoints::TcpEndpointOptions;
pub use ddl::triggers::Definition;
pub use instance::activity::{Activity, Request};
pub use instance::application_locks::LockOwner;
pub use instance::core::{Core, CoreOptions, LockInfo};
pub(crate) use instance::inspection::OpenTransaction;
pub use instance::inspection::{RequestRow, WaitRow};
pub use instance::locks::{LockDuration, LockMode, Resource};
pub(crate) use instance::sessions::SessionSettings;
pub use instance::sessions::{LoginInfo, SessionInfo};
pub use instance::statement::{Call, Interrupt, Op, Step, Wait, WaitOn};
pub use instance::tx::{Principal, Tx};
pub use instance::wait_statistics::WaitCount;
pub use instance::work::WorkCounters;
pub use security::certificates::{CertificateChange, KeySource, NewCertificate};
pub use security::grants::GrantAction;
pub use security::logins::LoginChange;
pub use security::master_keys::MasterKeyChange;
pub use security::permission_rule::can_see;
pub use security::symmetric_keys::{NewSymmetricKey, Protector};
pub use security::users::UserFor;
pub use state::change_history::NetChange;
pub use state::definitions::{
    Activation, ActivationUser, Body, BrokerPriority, Certificate, ChangeRetention, CheckDef, Contract,
    ContractUsage, Database, DialogSecurity, Endpoint, EndpointState, EventNotification, ForeignKeyDef,
    Grant, GrantState, Group, Inbound, KeyBytes, KeyDef, KeyProtection, Login, MasterKey, MessageKind,
    MessageStatus, MessageType, ModuleDef, ModuleKind, ModuleParameter, NotificationScope, Object,
    ObjectKind, OwnSide, PeerSide, Permission, PermissionKey, PrivateKey, QueueDef, QueuedMessage,
    ReferentialAction, RemoteServiceBinding, RetentionUnit, Route, RowAction, Schema, SchemaCollection,
    Secret, Securable, SequenceDef, ServerRole, Service, StoredMessage, SymmetricKey, SynonymDef,
    TableColumn, TableDef, TcpEndpoint, TransmissionRow, TriggerDef, TriggerPlace, TypeReference, User,
    UserAccess, UserKind, UserType, UserTypeKind, Validation, X509,
};
pub(crate) use state::definitions::{
    ColumnTest, IndexFilter, PredicateKind, PropertyOwner, SecurityPredicate,
};
pub use state::definitions::{IndexOptions, SecurityPolicyDef};
pub use state::ids::{
    BindingId, CertificateId, ContractId, DatabaseId, FoldedName, IdSource, KeyId, LoginId, MessageTypeId,
    NumericId, ObjectId, ObjectKey, PrincipalId, PriorityId, QueueKey, RouteId, RowId, SchemaCollectionId,
    SchemaId, ServiceId, SessionId, TableKey, TcpEndpointId, TxnId, UserTypeId, same_name,
};
pub use state::queue::QueueState;
pub use state::{
    Catalog, DatabaseEntity, DatabaseState, Endpoints, Entity, Row, State, TableData, Transmission,
};
pub use tables::change_tracking::{ChangeTrackingOption, RetentionChange, TrackedTable};
pub(crate) use tables::rows::RowFailure;
pub use tables::rows::{Access, Inserted, ReadHint, ReadOptions, RowRead};
pub use tables::triggers::FiredTriggers;
