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

pub(crate) use broker::activation::{ActivationRequest, TaskEnd};
pub(crate) use broker::begin_dialog::{BeginDialog, Related};
pub(crate) use broker::conversation::End;
pub(crate) use broker::delivery::remote::handshake::ConnectionFault;
pub(crate) use broker::delivery::remote::packet::{Outgoing, Packet};
pub use broker::error_record::{ErrorRemoval, RecordedError};
pub(crate) use broker::event_notifications::{NewNotification, NotifyOn};
pub(crate) use broker::held_events::EventFault;
pub(crate) use broker::receive::{Filter, Receive, Waiting};
pub use broker::runtime_state::BrokerCounters;
pub(crate) use broker::select::BrokerRows;
pub(crate) use broker::subscriptions::{NotWatched, RowFilter, WatchedQuery};
pub(crate) use broker::system_messages::{DdlInstance, EventValue, ddl_event_body};
pub(crate) use ddl::broker_options::BrokerOption;
pub(crate) use ddl::broker_priorities::{Criterion, PriorityOptions};
pub(crate) use ddl::databases::{DatabaseOption, Termination};
pub(crate) use ddl::message_types::SentBy;
pub(crate) use ddl::objects::ObjectName;
pub(crate) use ddl::properties::PropertyChange;
pub(crate) use ddl::queues::MessageSelection;
pub(crate) use ddl::queues::{ActivationClause, ExecuteAs, QueueOptions};
pub(crate) use ddl::routes::RouteOptions;
pub(crate) use ddl::services::ContractChange;
pub(crate) use ddl::tcp_endpoints::TcpEndpointOptions;
pub(crate) use ddl::triggers::Definition;
pub(crate) use instance::activity::Activity;
pub(crate) use instance::application_locks::LockOwner;
pub use instance::core::CoreOptions;
pub(crate) use instance::core::{Core, LockInfo};
pub(crate) use instance::inspection::OpenTransaction;
pub(crate) use instance::inspection::RequestRow;
pub(crate) use instance::locks::{LockDuration, LockMode, Resource};
pub(crate) use instance::sessions::SessionSettings;
pub(crate) use instance::sessions::{LoginInfo, SessionInfo};
pub(crate) use instance::statement::{Call, Interrupt, Op, Step};
pub(crate) use instance::tx::{Principal, Tx};
pub(crate) use instance::wait_statistics::WaitCount;
pub(crate) use instance::work::WorkCounters;
pub(crate) use security::certificates::{CertificateChange, KeySource, NewCertificate};
pub(crate) use security::grants::GrantAction;
pub(crate) use security::logins::LoginChange;
pub(crate) use security::master_keys::MasterKeyChange;
pub(crate) use security::permission_rule::can_see;
pub(crate) use security::symmetric_keys::{NewSymmetricKey, Protector};
pub(crate) use security::users::UserFor;
pub(crate) use state::change_history::NetChange;
pub(crate) use state::definitions::{
    Activation, Body, Certificate, ChangeRetention, CheckDef, ColumnTest, Database, DialogSecurity, Endpoint,
    EventNotification, ForeignKeyDef, Grant, GrantState, Group, IndexFilter, IndexOptions, KeyDef,
    KeyProtection, Login, MasterKey, MessageKind, ModuleDef, ModuleKind, ModuleParameter, NotificationScope,
    Object, ObjectKind, Permission, PermissionKey, PredicateKind, PrivateKey, PropertyOwner, QueueDef,
    QueuedMessage, ReferentialAction, RetentionUnit, RowAction, Schema, SchemaCollection, Secret, Securable,
    SecurityPolicyDef, SecurityPredicate, SequenceDef, ServerRole, SymmetricKey, SynonymDef, TableColumn,
    TableDef, TcpEndpoint, TransmissionRow, TriggerDef, TriggerPlace, TypeReference, User, UserAccess,
    UserKind, UserType, UserTypeKind, Validation, X509,
};
pub(crate) use state::ids::{
    CertificateId, DatabaseId, FoldedName, ObjectId, ObjectKey, PrincipalId, QueueKey, RowId, SchemaId,
    SessionId, TableKey, TcpEndpointId, UserTypeId, same_name,
};
pub use state::ids::{IdSource, LoginId};
pub(crate) use state::{DatabaseState, State};
pub(crate) use tables::change_tracking::{ChangeTrackingOption, RetentionChange, TrackedTable};
pub(crate) use tables::rows::RowFailure;
pub(crate) use tables::rows::{Access, Inserted, ReadHint, ReadOptions, RowRead};
pub(crate) use tables::triggers::FiredTriggers;
