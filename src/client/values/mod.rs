//! The client's value types: names, identifiers, messages, bodies, rows, SQL values and backoff.
//!
//! These are plain values. This module does no IO and contains no statements.

mod backoff;
mod body;
#[cfg(feature = "json")]
mod change;
mod conversation_state;
mod dead_letter_cause;
mod envelope;
mod group_mark;
mod ids;
mod job_names;
mod message;
mod names;
mod nearest;
mod object_settings;
mod plural;
mod pool_group;
mod queue_location;
#[cfg(any(feature = "activator", feature = "entra"))]
mod retry_after;
#[cfg(feature = "serde")]
mod row_deserializer;
mod rows;
mod sql;
mod stack_trace;
mod target_rule;
mod time_zones;
mod trace_context;
mod truncation;

pub use backoff::Backoff;
pub use body::{Body, Charset, TextEncoding};
pub(crate) use body::{SentAs, Text, checked_xml_depth, declared_charset, detect, redeclare_encoding};
#[cfg(feature = "json")]
pub use change::{Change, ChangeSource, Operation};
pub use conversation_state::{ConversationFilter, ConversationState};
pub use dead_letter_cause::DeadLetterCause;
pub use envelope::Envelope;
pub(crate) use group_mark::GroupMark;
pub use ids::{ConversationGroup, ConversationHandle};
pub(crate) use job_names::JobNames;
pub(crate) use message::MessageColumns;
pub(crate) use message::MessageKey;
pub use message::{ErrorBody, Message, MessageKind, OutgoingMessage};
#[cfg(feature = "json")]
pub(crate) use names::quoted_varchar;
pub use names::{ContractName, MessageTypeName, QueueName, ServiceName};
pub(crate) use names::{END_OF_STREAM, quote, quoted_text};
pub(crate) use nearest::nearest;
pub(crate) use object_settings::QueueStatus;
pub use object_settings::{QueueSettings, RouteSettings, SentBy, Validation};
pub(crate) use plural::counted;
pub(crate) use pool_group::PoolGroup;
pub use queue_location::QueueLocation;
#[cfg(any(feature = "activator", feature = "entra"))]
pub(crate) use retry_after::retry_after;
pub use rows::{ColumnIndex, ResultSet, Results, Row};
pub use sql::{FromSqlValue, SqlDateTime, SqlType, SqlValue};
pub(crate) use stack_trace::split_stack_trace;
#[cfg(feature = "json")]
pub(crate) use stack_trace::without_stack_trace;
pub(crate) use target_rule::TargetRule;
pub(crate) use time_zones::windows_time_zone;
pub use trace_context::TraceContext;
pub(crate) use truncation::truncate_utf16;
